"""A saboteur in an unmasking: it keeps back or falsifies what would open the sum or convict it.

This overrides the steps of the honest `Unmasking`, whose module explains seeds, shares, answers and
vectors. The quoted names, such as "false-shares", are the tactics that a scenario can choose for
the `sabotage` fault.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from tclearn.config.faults import hospital_of
from tclearn.crypto.masking import pair_of
from tclearn.fl.validation.candidate import Candidate
from tclearn.ledger.evidence.files import UnmaskingEvidence
from tclearn.ledger.secure_aggregation.messages import AnswerMessage, SeedMessage
from tclearn.ledger.state import build_roster

from ....engine.payload import NO_COST, Cost, Effects, Post
from ...learning.combination.candidates import negate_weights
from ...state.slot import Slot
from ..colluding_answers import make_balancing_claim, replace_claim
from ..unmasking import Unmasking
from .saboteur import Saboteur


class SabotagedUnmasking(Unmasking):
    """Proposes no sound model, forwards nothing, reveals no shares and accuses nobody."""

    def __init__(self, slot: Slot) -> None:
        super().__init__(slot)
        self._saboteur = Saboteur(slot)
        self._tactics = self._saboteur.tactics
        self._authors = self._opening.summed.authors
        self._awaits_spot_checks = False
        """Whether it withholds its vectors until it has all others, and so knows which masks are
        checked."""
        if "common-mask" in self._tactics:
            self._allies = self._saboteur.find_saboteurs(set(self._authors) - {slot.node})
            self._earlier_allies = frozenset(ally for ally in self._allies if ally < slot.node)

    def _propose(self) -> Effects:
        if self._slot.leads:
            self._saboteur.note_act()
        # Only it can open a sum whose seeds it withholds. A bad model may then pass for the cause.
        has_bad_model = self._saboteur.keeps_epoch or self._withholds_seeds
        return super()._propose() if has_bad_model else ()

    @property
    def _withholds_seeds(self) -> bool:
        return "false-shares" in self._tactics and self._saboteur.is_first(self._authors)

    def _make_model(self, file: bytes) -> Candidate:
        return negate_weights(self._slot.plan, super()._make_model(file))

    def _forward(self) -> Effects:
        return ()

    def _keep_evidence(self, pieces: Iterable[UnmaskingEvidence]) -> None:
        """Discard the evidence, which an honest hospital would keep."""

    def _reveal(self, message: SeedMessage | None, cost: Cost = NO_COST) -> Effects:
        slot = self._slot
        if message is None or message.shares or (message.pairs and not message.own_seed):
            return ()
        effects = super()._reveal(message, cost)
        if not message.own_seed or self._saboteur.keeps_epoch:
            return effects
        if self._withholds_seeds:
            return ()
        if "partial-seeds" in self._tactics:
            leaders = {slot.state.leader_at(self._collection.slot + step) for step in (1, 2)}
            peers = tuple(peer for peer in slot.config.peers if hospital_of(peer) not in leaders)
            return (Post(peers, replace(message, slot=slot.number), cost),)
        return effects

    # Disputes

    @property
    def _colludes(self) -> bool:
        return "common-mask" in self._tactics and bool(self._allies)

    def _answer(self) -> Effects:
        if self._colludes:
            return super()._answer()
        if "two-answers" in self._tactics:
            return tuple(self._answer_each_differently())
        return () if self._saboteur.is_first(self._authors) else super()._answer()

    def _answer_each_differently(self) -> Iterator[Post]:
        """Send each honest hospital another answer, which lies about other authors' masks.

        Those authors hear the truth about their own masks, and so reveal no seed.
        """
        slot = self._slot
        keys = self._slot.incarnation.masks
        honest = self._saboteur.find_honest(self._authors)
        if self._masked_update is None or keys is None or not honest:
            return
        truth = self._opening.dispute.answer()
        for node in self._saboteur.find_honest(slot.state.members.nodes):
            # So many then seem late that the receiver would blame the network.
            following = sorted(honest, key=lambda author: author <= node)
            partner, *others = following[: max(1, build_roster(slot.state).colluders)]
            rule = self._opening.summed.norm
            claim = make_balancing_claim(self._masked_update, keys, truth, partner, rule)
            answer = replace_claim(truth, "own", partner, claim)
            for other in others:
                answer = replace_claim(answer, "others", other, claim)
            message = AnswerMessage(slot.number, answer, slot.signer.sign_false_answer(answer))
            yield Post(slot.config.instances_of(node), message, slot.incarnation.signing)

    def _reveal_vectors(self) -> Effects:
        if not self._colludes:
            return super()._reveal_vectors() if "two-answers" in self._tactics else ()
        self._awaits_spot_checks = self._slot.node > self._allies[-1]
        return () if self._awaits_spot_checks else super()._reveal_vectors()

    def _find_cheats(self) -> Effects:
        """As the last colluder, reveal the vectors only if the checks miss the false claims."""
        node, dispute = self._slot.node, self._opening.dispute
        if not self._awaits_spot_checks or self._masked_update is None or dispute.unseen != {node}:
            return ()
        self._awaits_spot_checks = False
        if node != self._saboteur.find_saboteurs(build_roster(self._slot.state).nodes)[-1]:
            return ()  # it has forged too, and the colluder who would back it was left out
        checked_pairs = dispute.draw({**dispute.responses, node: self._masked_update.response})
        forged_pairs = map(pair_of, self._allies, [*self._allies[1:], node], strict=False)
        return super()._reveal_vectors() if set(forged_pairs).isdisjoint(checked_pairs) else ()
