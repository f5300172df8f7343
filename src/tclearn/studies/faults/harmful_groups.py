"""Finds the fewest groups of hospitals that together halt, outvote or split a coalition."""

from functools import lru_cache
from itertools import chain, combinations
from typing import Final, TypeAlias

from tclearn.crypto.keys.identity import NodeId

from ..bounds.quorums import Power, Quorums

Groups: TypeAlias = tuple[tuple[NodeId, ...], ...]

_TRIED_MAX: Final = 2**16
"""The most sets of groups that are tried."""


@lru_cache(maxsize=16)  # every batch of a cell asks again
def find_harmful_groups(groups: Groups, quorums: Quorums, power: Power) -> Groups | None:
    """Return a smallest set of groups with a power; empty if none has it, None if out of reach.

    Among equally small sets, that with the largest groups is taken.
    """
    by_size = sorted(groups, key=len, reverse=True)
    teams = chain.from_iterable(combinations(by_size, count) for count in range(len(groups) + 1))
    for tried, team in enumerate(teams):
        has_power = quorums.can(power, set(chain(*team)))
        if has_power is None or tried == _TRIED_MAX:
            return None
        if has_power:
            return team
    return ()
