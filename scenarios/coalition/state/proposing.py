"""From a candidate to the input that has the node of its leader put it to the vote."""

from typing import Final

from tclearn.consensus.messages import Propose
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.block import core_hash
from tclearn.ledger.format.body import Candidate, candidate_digest
from tclearn.ledger.format.candidate import EndCandidate
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.state import ChainState

from ..wire.messages import Draft, UpdateMessage
from ..wire.sealing import accepted_core, rejected_core
from .slot import OpenSlot

AHEAD: Final = 2
"""A hospital asks for something in the second slot after its last block, so that all hear of it."""

Motion = tuple[Candidate, bytes, tuple[NodeSeal, ...]]
"""What is put to the vote in the place of a model: a notice or the end, the file that goes with it,
and the signatures of its authors."""


def end_of(state: ChainState) -> EndCandidate:
    """The candidate that ends a ledger."""
    return EndCandidate(state.height + 1, state.accepted_count, state.model.tensors)


def proposed(
    open_slot: OpenSlot,
    state: ChainState,
    now_us: int,
    node: NodeId,
    candidate: Candidate,
    file: bytes,
    seals: tuple[NodeSeal, ...] = (),
    proofs: tuple[bytes, ...] = (),
    total: bytes = b"",
    handed_in: tuple[UpdateMessage, ...] = (),
) -> Propose:
    """Keep a draft of a candidate in the open slot, and propose it."""
    core = accepted_core(state, candidate, now_us, node)
    draft = Draft(core, candidate, file, seals, proofs, total, handed_in=handed_in)
    return proposed_draft(open_slot, draft)


def proposed_draft(open_slot: OpenSlot, draft: Draft) -> Propose:
    """Keep a draft in the open slot, and propose what it is about."""
    values = core_hash(draft.core), core_hash(rejected_core(draft.core))
    proposal = Propose(open_slot.slot, candidate_digest(draft.candidate), *values)
    open_slot.keep_draft(draft, proposal)
    return proposal
