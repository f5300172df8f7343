"""A saboteur in the key exchange: it keeps keys from honest hospitals, so that sums need it.

The tactics `false-keys` and `covert-keys` publish false commitments about the secrets of honest
victims, so that the leader leaves the victims out. As the leader, a saboteur leaves honest members
out itself (`small-epoch`), or falsifies the commitment of an honest pair (`false-epoch`).
"""

from dataclasses import replace

from tclearn.consensus.quorums.sets import greatest_quorum
from tclearn.crypto.digest import sha256
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.ledger.secure_aggregation.key_exchange import KeyCard

from ....engine.payload import Effects
from ...state.slot import Slot
from ..epochs import EpochExchange
from .saboteur import Saboteur


class SabotagedExchange(EpochExchange):
    """A key exchange under `false-keys`, `covert-keys`, `small-epoch` or `false-epoch`."""

    def __init__(self, slot: Slot) -> None:
        super().__init__(slot)
        self._saboteur = Saboteur(slot)

    def _publish(self, card: KeyCard) -> Effects:
        saboteur = self._saboteur
        if saboteur.tactics & {"false-keys", "covert-keys"}:
            saboteur.note_act()
            # With fewer victims than liars, the group without the victims is the largest.
            victim_count = max(1, len(saboteur.find_saboteurs(self._awaited)))
            victims = saboteur.find_honest(self._awaited - {self._slot.leader})[:victim_count]
            held = tuple(
                (node, sha256(pair) if node in victims else pair, part)
                for node, pair, part in card.held
            )
            card = replace(card, held=held)
        return super()._publish(card)

    def _put_to_vote(self, candidate: EpochCandidate) -> Effects:
        proposed = candidate
        if "small-epoch" in self._saboteur.tactics:
            proposed = self._shrink(proposed)
        if "false-epoch" in self._saboteur.tactics:
            proposed = self._falsify(proposed)
        if proposed != candidate:
            self._saboteur.note_act()
        return super()._put_to_vote(proposed)

    def _shrink(self, candidate: EpochCandidate) -> EpochCandidate:
        """Return the epoch with as many honest members removed as still leaves a quorum."""
        members = frozenset(candidate.members)
        for victim in self._saboteur.find_honest(members):
            if greatest_quorum(members - {victim}, self._slot.state.members.quorum_sets):
                members -= {victim}
        return self._exchange.candidate(candidate.number, members)

    def _falsify(self, candidate: EpochCandidate) -> EpochCandidate:
        """Return the epoch with a false commitment for one honest pair, which then has no keys."""
        honest = self._saboteur.find_honest(candidate.members)
        if len(honest) <= 1:
            return candidate
        true_commitment = candidate.commitment(*honest[-2:])
        return replace(
            candidate, pairs=candidate.pairs.replace(true_commitment, sha256(true_commitment))
        )
