"""Verifies a single record and its inclusion proof, without the ledger.

Witnesses cosign a log without checking its content. The seal is therefore verified too, against a
genesis that the reader trusts. Rules that depend on earlier records are not checked: the proposer's
turn, and whether the chain allows the record there.
"""

from dataclasses import dataclass

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..codes import Code
from ..errors import Violation
from ..format.block import Block, decode_block
from ..format.checkpoint import Checkpoint, log_origin
from ..format.genesis import Genesis
from ..seal_verification import build_seal_context, check_genesis, check_seal, signature_count
from ..signatures import check_all
from ..state import ChainState
from ..transparency.policy import Policy
from ..transparency.proofs import LogProofFile, verify_proof


@dataclass(frozen=True, slots=True)
class ProvenRecord:
    """A block whose inclusion was verified."""

    block: Block
    """The record."""
    core_hash: Digest
    owner: NodeId
    """The owner of the log that contains the block."""
    checkpoint: Checkpoint
    """The cosigned checkpoint of the log that contains the block."""
    signature_count: int
    """The number of signatures in the block's seal, all of which are valid."""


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
    block, value = decode_block(payload)
    checkpoint = proof.note.checkpoint
    height = block.core.height
    owner = NodeId(checkpoint.origin.rpartition("/")[2])
    chain_id = block.core.chain if height else value
    if chain_id != trusted.chain_id:
        raise Violation(Code.BAD_CHAIN, f"the chain {trusted.chain_id.hex()}", chain_id.hex())
    verify_proof(proof, payload, log_origin(chain_id, owner), policy)
    if proof.index != height:
        raise Violation(Code.BAD_HEIGHT, f"index {height}", str(proof.index))
    _check_seal(block, value, trusted, owner)
    return ProvenRecord(block, value, owner, checkpoint, signature_count(block))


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
