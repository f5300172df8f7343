"""Checks a block's authors' signatures, files and proofs, as an audit does.

A draft passes these checks when it arrives, and so does a decided block that a peer sends.
"""

from collections.abc import Iterable, Mapping

from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import TensorFileError
from tclearn.crypto.identity_cache import cache_by_identity
from tclearn.crypto.tensors import tensor_digest
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.verify import check_exhibit
from tclearn.ledger.format.block import Block, Core, list_block_files
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.collection import CollectionCandidate, check_pledge
from tclearn.ledger.format.model import ModelFile
from tclearn.ledger.format.norm import (
    NormRule,
    ProofFile,
    check_committed,
    check_direction,
    check_short_count,
    check_total,
)
from tclearn.ledger.format.notice import EvidenceNotice
from tclearn.ledger.seal_verification import build_seal_context, check_attestations
from tclearn.ledger.secure_aggregation.masking import check_masked_sum
from tclearn.ledger.secure_aggregation.messages import CollectionFiles
from tclearn.ledger.state import ChainState, epoch_of

from ..wire.verifier import Verifier
from .incarnation import Incarnation

Files = Mapping[Digest, bytes]
"""Files by their SHA-256."""

_tensor_digest = cache_by_identity(2)(tensor_digest)
"""A cached `tensor_digest`, since all hospitals receive the same model."""


def check_content(incarnation: Incarnation, block: Block, files: Files) -> None:
    """Check the authors' signatures and the files of a block that the chain takes next.

    Raises:
        SignatureError: An author's signature is invalid.
        Violation: A signature or a file is missing, or a file is not what the block claims.
    """
    shared = incarnation.shared
    state = incarnation.replica.state
    context = build_seal_context(state, incarnation.node)
    nonce = shared.restarts.nonce_of(block.core.slot)
    shared.verifier.check_all(check_attestations(block, context.under(nonce)))

    names = list_block_files(block)
    if files.keys() != set(names):
        raise Violation(Code.BAD_FILE, _describe_files(names), _describe_files(files))
    candidate = block.core.body
    if isinstance(candidate, ModelCandidate):
        _check_model_file(candidate.model, files[candidate.model.file])
    if isinstance(candidate, EvidenceNotice) and block.seal.exhibit is not None:
        # Only the seal names the file of the evidence, and nobody has signed that name.
        check_exhibit(files[block.seal.exhibit], candidate, shared.genesis, state.memberships)
    check_proofs(block.core, files, state, shared.verifier, incarnation.replica.collection_files())


def _describe_files(names: Iterable[Digest]) -> str:
    return ", ".join(f"the file {name.hex()}" for name in names) or "no file"


def _check_model_file(model: ModelFile, file: bytes) -> None:
    try:
        actual = ModelFile(model.file, _tensor_digest(file), len(file))
    except TensorFileError as error:
        raise Violation(Code.BAD_PROPOSAL, "a strict safetensors file", str(error)) from None
    if actual != model:
        raise Violation(Code.BAD_PROPOSAL, "the stated size and tensors of the model", "others")


def check_proofs(
    core: Core,
    files: Files,
    state: ChainState,
    verifier: Verifier,
    collection_files: CollectionFiles | None = None,
) -> None:
    """Check the proofs of a candidate's updates, and that its total opens their commitments.

    `files` has all that the block names. `collection_files` are those of the open collection.

    Raises:
        Violation: ``BAD_PROOF_FILE``, ``BAD_PROOF`` or ``BAD_TOTAL``.
    """
    candidate = core.body
    rule = state.genesis.norm
    if rule is None or not isinstance(candidate, ModelCandidate | CollectionCandidate):
        return

    def check_proof(entry: UpdateEntry) -> ProofFile:
        file = _read(files, entry.proof)
        return verifier.check_proof(rule, entry, core.slot, core.prev, candidate.base, file)

    if isinstance(candidate, CollectionCandidate):
        check_masked_sum(rule, candidate, files[candidate.masked])
        members = epoch_of(state).candidate.members
        for entry in candidate.updates:
            check_direction(entry, check_proof(entry), candidate.direction)
            check_pledge(entry, files[entry.update], members)
    elif collection_files is not None:
        # The proofs of masked updates were checked with their collection.
        _check_total(rule, candidate, collection_files.commitments, files)
    else:
        commitments = {}
        for entry in candidate.entries:
            proof = check_proof(entry)
            check_committed(rule, entry, proof)
            commitments[entry] = proof.commitment
        _check_total(rule, candidate, (commitments[entry] for entry in candidate.updates), files)


def _check_total(
    rule: NormRule, candidate: ModelCandidate, commitments: Iterable[bytes], files: Files
) -> None:
    """Check that a candidate's total opens the sum of its updates' commitments.

    A proof bounds only what is committed. This check ties the model to exactly those commitments.
    """
    total = _read(files, candidate.total)
    check_total(rule, list(commitments), total)
    check_short_count(rule, candidate.short_count, total)


def _read(files: Files, name: Digest | None) -> bytes:
    if name is None:
        raise Violation(Code.BAD_NORM, "a total and proofs where norms are proven", "none")
    return files[name]
