"""What a saboteur knows in a slot: its tactics and its accomplices.

A saboteur has the `sabotage` fault, and tries to make rounds of secure aggregation fail. An *epoch*
is the period in which one set of hospitals holds masking keys. If few honest hospitals are among
them, no sum is large enough without the saboteurs, so saboteurs try to keep such an epoch alive.
"""

from collections.abc import Iterable

from tclearn.config.faults import Sabotage
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.state import build_roster, epoch_of

from ....adversaries import FaultTimeline
from ...learning.combination.sum_sizes import count_summed_min
from ...state.slot import Slot


def is_sabotaging(slot: Slot) -> bool:
    """Whether this hospital has the `sabotage` fault in the round of a slot."""
    interposer = slot.config.interposer
    if interposer is None:
        return False
    return interposer.timeline.find(Sabotage, slot.node, slot.state.round_count + 1) is not None


class Saboteur:
    """A hospital in a slot for which `is_sabotaging` holds."""

    def __init__(self, slot: Slot) -> None:
        self._slot = slot
        timeline = FaultTimeline.of(slot.scenario)
        self._faults = timeline.find_by_hospital(Sabotage, slot.state.round_count + 1)
        self.tactics = frozenset(self._faults[slot.node].tactics)

    def find_saboteurs(self, nodes: Iterable[NodeId]) -> list[NodeId]:
        """The saboteurs among some hospitals, sorted."""
        return sorted(self._faults.keys() & nodes)

    def find_honest(self, nodes: Iterable[NodeId]) -> list[NodeId]:
        """The hospitals in `nodes` that do not sabotage, sorted."""
        return sorted(set(nodes) - self._faults.keys())

    def is_first(self, nodes: Iterable[NodeId]) -> bool:
        """Whether this is the first saboteur in `nodes`, who acts so that the rest need not."""
        return self.find_saboteurs(nodes)[:1] == [self._slot.node]

    @property
    def is_needed(self) -> bool:
        """Whether a sum needs saboteurs, because the honest key holders alone are too few."""
        state = self._slot.state
        honest = self.find_honest(filter(state.search.admits, build_roster(state).nodes))
        return len(honest) < count_summed_min(self._slot.scenario, state)

    @property
    def keeps_epoch(self) -> bool:
        """Whether the saboteurs cooperate in a round they lead, in order to propose a bad model.

        The round is lost either way, but a failed sum would end the epoch, in which sums depend on
        them.
        """
        is_own_round = self._slot.leader in self._faults
        return "small-epoch" in self.tactics and is_own_round and self.is_needed

    @property
    def spares_leader(self) -> bool:
        """Whether to contribute honestly in the first round of an epoch (`covert-keys`).

        The leader who chose the key holders then has no reason to leave this saboteur out next
        time.
        """
        state = self._slot.state
        return "covert-keys" in self.tactics and epoch_of(state).round_count == state.round_count

    def note_act(self) -> None:
        """Tell the observer that the fault has changed or withheld a message."""
        interposer = self._slot.config.interposer
        if interposer is not None:
            interposer.log.acted(self._faults[self._slot.node])
