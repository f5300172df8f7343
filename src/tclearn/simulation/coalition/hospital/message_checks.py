"""Checks an update on arrival, and finds the authors of false updates in a refused draft."""

from itertools import chain, repeat

from tclearn.ledger.candidates import check_updates
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.codec import check_reads_back, codec
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.norm import check_committed
from tclearn.ledger.format.notice import Misconduct

from ..state.slot import Slot
from ..wire.drafts import Draft
from ..wire.messages import UpdateMessage

_ENTRY = codec(UpdateEntry)


def check_update(slot: Slot, message: UpdateMessage) -> None:
    """Check that a draft could list an update; `Aggregation.check` checks its content.

    Raises:
        SignatureError: The author did not sign it.
        Violation: The chain would not take it, or it was not invited.
    """
    state = slot.state
    entry = message.entry
    check_reads_back(_ENTRY, entry)
    slot.verifier.check_update(state, message.base, entry, message.signature)
    if slot.has_false_count(entry):
        slot.accuse_of_update(message, Misconduct.ROWS)
    check_updates(state, message.base, (entry,))
    if not slot.leads or entry.author not in slot.invited:
        expected = f"an update for {slot.leader} by an author whose turn it is"
        raise Violation(Code.BAD_AUTHOR, expected, entry.author)


def accuse_false_authors(slot: Slot, draft: Draft) -> None:
    """Store evidence of the false row counts and proofs that authors signed in a refused draft."""
    candidate = draft.candidate
    if not isinstance(candidate, ModelCandidate | CollectionCandidate):
        return
    proofs = chain(draft.proofs, repeat(b""))
    for entry, seal, proof in zip(candidate.entries, draft.attestations, proofs, strict=False):
        update = UpdateMessage(slot.number, candidate.base, entry, b"", seal.signature, proof)
        if slot.has_false_count(entry):
            slot.accuse_of_update(update, Misconduct.ROWS)
        elif _has_false_proof(slot, update):
            slot.accuse_of_update(update, Misconduct.NORM)


def _has_false_proof(slot: Slot, update: UpdateMessage) -> bool:
    genesis = slot.state.genesis
    if genesis.norm is None:
        return False
    entry = update.entry
    try:
        file = slot.verifier.check_proof(
            genesis.norm, entry, slot.number, slot.state.head, update.base, update.proof
        )
        if not genesis.masks:
            check_committed(genesis.norm, entry, file)
    except Violation as violation:
        # Another file than the signed one is `BAD_PROOF_FILE`, and no fault of the author.
        return violation.code == Code.BAD_PROOF
    return False
