"""The quorum sets that result if some planned changes of membership are refused or expire.

A scenario's `notices` can make hospitals join, leave or change whom they trust. Attackers may make
any of these changes fail, so the ledger's thresholds must also be measured for the memberships that
would result.
"""

from collections.abc import Iterator, Sequence
from itertools import chain, combinations, islice
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.config.schema.notices import Join, Leave, Trust, declared_after
from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.notice import Action, membership
from tclearn.ledger.format.protection import MEMBERS_MAX, MEMBERS_MIN
from tclearn.ledger.membership import RefusedChange, quorum_sets_after

COMBINATIONS_MAX: Final = 1024
"""The sets of failed changes that are tried, the smallest first: all for up to ten changes."""

_Change = Join | Leave | Trust


def list_alternatives(scenario: Scenario, genesis: Genesis) -> Iterator[tuple[str, QuorumSets]]:
    """Yield the quorum sets that result if membership changes fail, each with a description.

    The same quorum sets may be yielded more than once.
    """
    changes = _list_changes(scenario)
    places = range(len(changes))
    subsets = chain.from_iterable(combinations(places, size + 1) for size in places)
    for subset in islice(subsets, COMBINATIONS_MAX):
        failed = [changes[place] for place in subset]
        others = [changes[place] for place in places if place not in subset]
        names = " and ".join(f"the {change.kind} of {change.hospital}" for change in failed)
        # An expired change may still be decided after the others.
        for sets in _apply_all([*others, *failed], genesis):
            yield f"after a failure of {names}", sets


def describe_untried(scenario: Scenario) -> str:
    """A note that some combinations of failed changes are not tried; empty if all are."""
    change_count = len(_list_changes(scenario))
    if 2**change_count - 1 <= COMBINATIONS_MAX:
        return ""
    return (
        f"it may tolerate fewer if many of the {change_count} changes of membership fail, "
        f"because only {COMBINATIONS_MAX} combinations were tried"
    )


def _list_changes(scenario: Scenario) -> list[_Change]:
    changes = (notice for notice in scenario.notices if isinstance(notice, _Change))
    return sorted(changes, key=lambda change: change.from_round)


def _apply_all(changes: Sequence[_Change], genesis: Genesis) -> Iterator[QuorumSets]:
    sets = genesis.quorum_sets
    for change in changes:
        if (after := _apply(change, sets, genesis)) is not None:
            sets = after
            yield sets


def _apply(change: _Change, before: QuorumSets, genesis: Genesis) -> QuorumSets | None:
    """The quorum sets after a change; None if honest members refuse it."""
    is_possible = (change.hospital in before) != isinstance(change, Join)
    has_support = greatest_quorum(before.keys() - set(change.against), before)
    members = set(before) if isinstance(change, Trust) else before.keys() ^ {change.hospital}
    if not is_possible or not has_support or not members:
        return None
    if genesis.masks and not MEMBERS_MIN <= len(members) <= MEMBERS_MAX:
        return None
    declared = declared_after(change, before) if change.quorum_sets else None
    notice = membership(Action(change.kind), change.hospital, change.reason, None, declared)
    try:
        return quorum_sets_after(before, genesis, notice, sorted(members))
    except RefusedChange:
        return None
