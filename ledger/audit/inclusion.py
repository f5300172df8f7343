"""Verifies a single record and its inclusion proof, without the ledger.

Witnesses cosign a log without checking its content. The seal is therefore verified too, against a
genesis that the reader trusts. Rules that depend on earlier records are not checked: the proposer's
turn, and whether the chain allows the record there. An anchor has roots but no keys, so it
shows only that the record was in the anchored log.
"""

from dataclasses import dataclass, replace

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.merkle import leaf_hash

from ..codes import Code
from ..errors import Violation
from ..format.block import Block, decode_block
from ..format.checkpoint import Checkpoint, log_origin
from ..format.genesis import Genesis
from ..format.note_fields import quote_untrusted
from ..seal_verification import build_seal_context, check_genesis, check_seal, signature_count
from ..signatures import check_all
from ..state import ChainState
from ..transparency.anchor import Anchor
from ..transparency.policy import Policy
from ..transparency.proofs import LogProofError, LogProofFile, check_inclusion, verify_proof


@dataclass(frozen=True, slots=True)
class ProvenRecord:
    """A block whose inclusion was verified."""

    block: Block
    """The record."""
    core_hash: Digest
    owner: NodeId
    """The owner of the log that contains the block."""
    checkpoint: Checkpoint
    """The cosigned or anchored checkpoint of the log that contains the block."""
    signature_count: int | None
    """The number of signatures in the block's seal, all valid; None if none was verified."""


def check_record(
    payload: bytes, proof: LogProofFile, trusted: ChainState, policy: Policy
) -> ProvenRecord:
    """Check that a block is in a log, and that its signers were authorised.

    Args:
        payload: The record as it is stored, without its header.
        trusted: The chain, at least after its genesis, which gives the members of each slot.
        policy: The signatures that the checkpoint needs.

    Raises:
        CheckpointError: The block is not in the log, or the checkpoint has too few signatures.
        Violation: It is not a block of the chain, or its commit certificate is invalid.
    """
    record = _read_record(payload, proof, trusted.chain_id)
    verify_proof(proof, payload, log_origin(trusted.chain_id, record.owner), policy)
    _check_seal(record.block, record.core_hash, trusted, record.owner)
    return replace(record, signature_count=signature_count(record.block))


def check_anchored_record(payload: bytes, proof: LogProofFile, anchor: Anchor) -> ProvenRecord:
    """Check that a block is in a log whose size and root an anchor holds.

    Raises:
        CheckpointError: The anchor has no such log, or the block is not in it.
        Violation: It is not a block of the anchor's chain.
    """
    record = _read_record(payload, proof, anchor.chain_id)
    anchored = [
        Checkpoint(log.note.checkpoint.origin, log.size, log.root)
        for log in anchor.replicas
        if log.note.checkpoint.origin == record.checkpoint.origin
    ]
    if not anchored:
        raise LogProofError("a log that the anchor lists", quote_untrusted(record.owner))
    if all(checkpoint.size != record.checkpoint.size for checkpoint in anchored):
        raise LogProofError(
            f"a proof for the {anchored[0].size} blocks that the anchor covers",
            f"one for {record.checkpoint.size}; ask for one from 'ledger prove --anchor'",
        )
    if record.checkpoint not in anchored:
        raise LogProofError(f"the root {anchored[0].root.hex()}", record.checkpoint.root.hex())
    check_inclusion(proof, leaf_hash(payload))
    return record


def _read_record(payload: bytes, proof: LogProofFile, trusted_id: Digest) -> ProvenRecord:
    """Decode a record, and check that its proof has its height and that the chain is trusted."""
    block, value = decode_block(payload)
    checkpoint, height = proof.note.checkpoint, block.core.height
    chain_id = block.core.chain if height else value
    if chain_id != trusted_id:
        raise Violation(Code.BAD_CHAIN, f"the chain {trusted_id.hex()}", chain_id.hex())
    if proof.index != height:
        raise Violation(Code.BAD_HEIGHT, f"index {height}", str(proof.index))
    owner = NodeId(checkpoint.origin.rpartition("/")[2])
    return ProvenRecord(block, value, owner, checkpoint, None)


def _check_seal(block: Block, value: Digest, trusted: ChainState, owner: NodeId) -> None:
    slot = block.core.slot
    proposer = block.core.proposer
    if owner not in trusted.logs:
        raise Violation(Code.UNKNOWN_REPLICA, "the log of a member or applicant", owner)
    if proposer is not None and proposer not in trusted.trust_at(slot).nodes:
        raise Violation(Code.BAD_PROPOSER, f"a member of slot {slot}", proposer)
    if isinstance(block.core.body, Genesis):
        check_all(check_genesis(block, trusted.genesis))
    check_all(check_seal(block, value, build_seal_context(trusted, owner, slot), proposer or owner))
