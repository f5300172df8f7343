"""Finds the fewest groups of hospitals that together halt, outvote or split a coalition.

A group is a set of hospitals that fail together, such as those of one country. A `Power` names what
the faulty groups should achieve. The search enumerates sets of groups by increasing size.
"""

from collections.abc import Iterable
from functools import lru_cache
from itertools import chain, combinations
from typing import Final, TypeAlias

from tclearn.crypto.keys.identity import NodeId

from ..bounds.quorums import Power, Quorums

Groups: TypeAlias = tuple[tuple[NodeId, ...], ...]

_TRIED_MAX: Final = 2**16
"""The maximum number of sets of groups to enumerate."""


@lru_cache(maxsize=16)  # every batch of a cell asks again
def find_harmful_groups(
    groups: Groups, quorums: Quorums, power: Power, stopped: frozenset[NodeId]
) -> Groups | None:
    """Return the fewest groups that can carry out an attack; empty if none can, None if unknown.

    Among equally small sets, that with the largest groups is taken, and then the first. Hospitals
    that have `stopped` anyway help to halt the others, and cannot help with anything else.
    """
    by_size = sorted(groups, key=lambda group: len(set(group) - stopped), reverse=True)
    counts = range(len(groups) + 1)
    teams: Iterable[Groups] = chain.from_iterable(combinations(by_size, count) for count in counts)
    if power != "cut" and quorums.has_equal_votes:
        # All votes are equal, so no groups do more harm than the largest.
        teams = (tuple(by_size[:count]) for count in counts)
    for tried, team in enumerate(teams):
        members = set(chain(*team))
        acting = members | stopped if power in ("halt", "cut") else members - stopped
        has_power = quorums.can(power, acting)
        if has_power is None or tried == _TRIED_MAX:
            return None
        if has_power:
            return team
    return ()
