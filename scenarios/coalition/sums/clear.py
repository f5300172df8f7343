"""What the leader of a round puts to the vote: a model made of the updates, or whose are opened.

A liar puts something else to the vote. What an honest leader makes all others can make again.
"""

from collections.abc import Sequence
from dataclasses import replace

from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.admission import UpdateStatus
from tclearn.fl.update import Update, delta_to_bytes
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.hiding.collecting import collected
from tclearn.ledger.state import epoch_of

from ...adversaries import Interposer
from ...runtime.payload import Effects
from ..learning.candidates import model_candidate
from ..learning.norms import sum_of_payloads
from ..state.incarnation import Incarnation
from ..state.proposing import proposed, proposed_draft
from ..state.shared import Shared
from ..state.slot import OpenSlot
from ..wire.contribution import Contribution, sorted_by_author
from ..wire.messages import Draft, UpdateMessage
from ..wire.sealing import accepted_core
from .encrypted import SumExchange, proposed_mean


class Combining:
    """Makes one hospital's candidates, where it leads."""

    def __init__(
        self, node: NodeId, interposer: Interposer | None, shared: Shared, sums: SumExchange
    ) -> None:
        """Make none yet.

        Args:
            node: Who leads.
            interposer: What it lies by; None of an honest one.
            shared: What all hospitals share.
            sums: Opens encrypted sums with the others.
        """
        self._node = node
        self._interposer = interposer
        self._shared = shared
        self._sums = sums

    def combine(self, open_slot: OpenSlot, mine: Incarnation) -> Effects:
        """Put the mean of the updates to the vote; a liar something else."""
        open_slot.proposed = True
        if mine.replica.state.genesis.masks:
            return self._collect(open_slot, mine)
        if mine.sums is not None:
            return self._sums.ask(open_slot, mine, mine.sums)
        framed = self._framed(open_slot)
        if mine.learner.combines and not framed:
            return self._admit(open_slot, mine)
        parts = framed or sorted_by_author(open_slot.updates)
        total = self._total(parts, mine)
        made = mine.learner.combine(mine.replica.model, _updates(parts), total)
        if framed:
            made = mine.learner.spoiled(made)
        return (proposed_mean(open_slot, mine, self._shared, self._node, made, parts, total),)

    def _admit(self, open_slot: OpenSlot, mine: Incarnation) -> Effects:
        """Put to the vote what the admitted updates make, and show everybody all of them.

        Where none is admitted there is no candidate, and the slot ends without one.
        """
        state, parts = mine.replica.state, sorted_by_author(open_slot.updates)
        made, fates = mine.learner.admitted(mine.replica.model, _updates(parts))
        if made is None:
            return ()
        chosen = [
            part for part, fate in zip(parts, fates, strict=True) if fate is UpdateStatus.ADMITTED
        ]
        entries = tuple(part.entry for part in chosen)
        candidate = model_candidate(
            made, state.model.tensors, self._shared.rules.scheme, entries, b""
        )
        seals = tuple(NodeSeal(part.entry.author, part.signature) for part in chosen)
        shown = tuple(
            UpdateMessage(
                open_slot.slot,
                state.model.tensors,
                part.entry,
                b"" if part.update is None else delta_to_bytes(part.update.delta),
                part.signature,
            )
            for part in parts
        )
        files = (made.file, seals, (), b"", shown)
        now_us = self._shared.now()
        return (proposed(open_slot, state, now_us, self._node, candidate, *files),)

    def _collect(self, open_slot: OpenSlot, mine: Incarnation) -> Effects:
        """Put to the vote whose hidden updates are opened; nothing where too few came."""
        state = mine.replica.state
        if len(open_slot.updates) < epoch_of(state).threshold:
            return ()
        parts = sorted_by_author(open_slot.updates)
        entries = tuple(part.entry for part in parts)
        candidate, masked = collected(entries, [part.payload for part in parts], state)
        if self._interposer is not None and self._interposer.adds_wrongly(open_slot.slot):
            masked = bytes([masked[0] ^ 1]) + masked[1:]
            candidate = replace(candidate, masked=sha256(masked))
        draft = Draft(
            accepted_core(state, candidate, self._shared.now(), self._node),
            candidate,
            b"",
            tuple(NodeSeal(part.entry.author, part.signature) for part in parts),
            tuple(part.proof for part in parts),
            masked,
            tuple(part.pledge for part in parts),
        )
        return (proposed_draft(open_slot, draft),)

    def _framed(self, open_slot: OpenSlot) -> Sequence[Contribution]:
        """The one update beside which a liar puts a bad model; none of an honest leader."""
        victim = None if self._interposer is None else self._interposer.victim(open_slot.slot)
        return [part for author, part in open_slot.updates.items() if author == victim]

    def _total(self, parts: Sequence[Contribution], mine: Incarnation) -> bytes:
        """What opens the sum of the commitments; empty where nothing is proven."""
        rule = mine.replica.state.genesis.norm
        if rule is None:
            return b""
        return sum_of_payloads(rule, [part.payload for part in parts])


def _updates(parts: Sequence[Contribution]) -> Sequence[Update]:
    """The updates of contributions that are not hidden."""
    return [part.update for part in parts if part.update is not None]
