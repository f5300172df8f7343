"""Tracks what honest hospitals decided and recorded, to diagnose a violation of agreement.

A hospital that depends on a liar is *befouled*: it may decide a value for which it never gets a
certificate, and then copy the block of the others. That violates agreement, but is not a fork.
Source: Mazières, The Stellar Consensus Protocol (2015), section 4.
"""

from collections import defaultdict
from collections.abc import Iterable, Set
from dataclasses import dataclass, field

from tclearn.consensus.quorums.sets import QuorumSets
from tclearn.crypto.digest import Digest
from tclearn.ledger.state import ChainState

from ..accounts import Disagreement
from .causes import sort_names
from .tolerance import SEARCH_STEPS_MAX


@dataclass(slots=True)
class _Slot:
    holders: defaultdict[Digest, set[str]] = field(default_factory=lambda: defaultdict(set))
    """By value, the honest instances that decided or recorded it."""
    recorded: set[Digest] = field(default_factory=set)
    """The values that an honest replica holds."""

    @property
    def is_disputed(self) -> bool:
        return len(self.holders) > 1

    def find_values(self, instances: Set[str]) -> set[Digest]:
        return {value for value, holders in self.holders.items() if holders & instances}

    def find_misled(self, intact: Set[str]) -> set[str]:
        for reference in (self.find_values(intact), self.recorded):
            if len(reference) == 1:
                wrong = self.holders.keys() - reference
                return {instance for value in wrong for instance in self.holders[value]}
        return set()  # no side is more right than the other


class Decisions:
    """The values that honest instances decided or recorded, in recent or disputed slots."""

    def __init__(self) -> None:
        self._slots: defaultdict[int, _Slot] = defaultdict(_Slot)

    def add(self, instance: str, slot: int, value: Digest, *, is_recorded: bool) -> None:
        """Note that an honest instance has decided a value, or recorded its block."""
        self._slots[slot].holders[value].add(instance)
        if is_recorded:
            self._slots[slot].recorded.add(value)

    def forget(self, height: int) -> None:
        """Drop the undisputed slots up to a height."""
        for number, slot in list(self._slots.items()):
            if number <= height and not slot.is_disputed:
                del self._slots[number]

    def judge(self, chain: ChainState, honest: Set[str], correct: Set[str]) -> Disagreement:
        """Describe the disagreement: whether it is a fork, who was misled, and who is intact.

        Each disputed slot is judged by the quorum sets that `chain` has for it.
        """
        disputed = {number: slot for number, slot in self._slots.items() if slot.is_disputed}
        trusts = {members.since: members.quorum_sets for members in map(chain.trust_at, disputed)}
        # A hospital that stops has not failed in the slots that it still decided.
        deciders = (set[str]().union(*slot.holders.values()) for slot in disputed.values())
        running = set(honest).intersection(*deciders)
        intact = _find_intact(trusts.values(), correct | running)

        slots, known = disputed.values(), intact or set()
        do_agree = all(len(slot.find_values(known)) <= 1 for slot in slots)
        return Disagreement(
            is_recorded=any(len(slot.recorded) > 1 for slot in slots),
            misled=sort_names({name for slot in slots for name in slot.find_misled(known)}),
            intact=None if intact is None else sort_names(intact),
            do_intact_agree=do_agree if intact else None,
        )


def find_befouled(quorum_sets: QuorumSets, correct: Set[str]) -> set[str]:
    """The correct members that are not intact; none if the search gives up."""
    intact = _find_intact([quorum_sets], correct)
    return set() if intact is None else set(correct).intersection(quorum_sets) - intact


def _find_intact(trusts: Iterable[QuorumSets], correct: Set[str]) -> set[str] | None:
    """The hospitals that are intact under each of some quorum sets; None if a search gives up."""
    from tclearn.consensus.quorums.analysis import Fbas, UndecidedError, deadline, intact

    intact_hospitals = set(correct)
    for quorum_sets in trusts:
        faulty = quorum_sets.keys() - correct
        try:
            intact_hospitals &= intact(Fbas(quorum_sets), faulty, deadline.after(SEARCH_STEPS_MAX))
        except UndecidedError:
            return None
    return intact_hospitals
