"""Finds the fewest groups of hospitals that together halt, outvote or split a coalition."""

from collections.abc import Iterable
from functools import lru_cache
from itertools import chain, combinations
from typing import Final, TypeAlias

from tclearn.crypto.keys.identity import NodeId

from ..bounds.formula import AtLeast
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
    counts = range(len(groups) + 1)
    teams: Iterable[Groups] = chain.from_iterable(combinations(by_size, count) for count in counts)
    common, everybody = quorums.common, frozenset(chain(*groups))
    if power != "cut" and common is not None and common == AtLeast(common.threshold, everybody):
        # All votes are equal, so no groups do more harm than the largest.
        teams = (tuple(by_size[:count]) for count in counts)
    for tried, team in enumerate(teams):
        has_power = quorums.can(power, set(chain(*team)))
        if has_power is None or tried == _TRIED_MAX:
            return None
        if has_power:
            return team
    return ()
