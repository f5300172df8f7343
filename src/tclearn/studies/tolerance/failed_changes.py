"""The quorum sets that result if some planned changes of membership are refused or expire."""

from collections.abc import Iterator, Sequence
from itertools import chain, combinations, islice
from typing import Final

from tclearn.config.notices import Join, Leave, MembershipChange, Trust, declared_after
from tclearn.config.scenario import Scenario
from tclearn.consensus.quorums.analysis import Fbas, disjoint_quorums
from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum, majority_of, two_thirds_of
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.protection import MEMBERS_MAX, MEMBERS_MIN
from tclearn.ledger.membership import DECLARED

COMBINATIONS_MAX: Final = 1024
"""The sets of failed changes that are tried, the smallest first: all for up to ten changes."""


def list_alternatives(scenario: Scenario, genesis: Genesis) -> Iterator[tuple[str, QuorumSets]]:
    """Yield each possible membership with its condition in words; one may come more than once."""
    planned = (each for each in scenario.notices if isinstance(each, Join | Leave | Trust))
    changes = sorted(planned, key=lambda each: each.from_round)
    places = range(len(changes))
    subsets = chain.from_iterable(combinations(places, size + 1) for size in places)
    for subset in islice(subsets, COMBINATIONS_MAX):
        failed = [changes[each] for each in subset]
        others = [changes[each] for each in places if each not in subset]
        names = " and ".join(f"the {each.kind} of {each.hospital}" for each in failed)
        # An expired change may still be decided after the others.
        for sets in _apply_all([*others, *failed], genesis):
            yield f"after a failure of {names}", sets


def _apply_all(changes: Sequence[MembershipChange], genesis: Genesis) -> Iterator[QuorumSets]:
    sets = genesis.quorum_sets
    for change in changes:
        if (after := _apply(change, sets, genesis)) is not None:
            sets = after
            yield sets


def _apply(change: MembershipChange, before: QuorumSets, genesis: Genesis) -> QuorumSets | None:
    """The quorum sets after a change; None if honest members refuse it (`ledger.membership`)."""
    is_possible = (change.hospital in before) != isinstance(change, Join)
    has_support = greatest_quorum(before.keys() - set(change.against), before)
    members = set(before) if isinstance(change, Trust) else before.keys() ^ {change.hospital}
    if not is_possible or not has_support or not members:
        return None
    if genesis.masks and not MEMBERS_MIN <= len(members) <= MEMBERS_MAX:
        return None
    if genesis.protocol == "authority":
        return dict.fromkeys(sorted(members), next(iter(before.values())))
    if genesis.rule != DECLARED:
        rule = majority_of if genesis.rule == "majority" else two_thirds_of
        return dict.fromkeys(sorted(members), rule(sorted(members)))
    after = declared_after(change, before)
    others = members - {change.hospital}
    if isinstance(change, Trust) and any(after[each] != before[each] for each in others):
        return None
    is_safe = greatest_quorum(members, after) and disjoint_quorums(Fbas(after)) is None
    return after if is_safe else None
