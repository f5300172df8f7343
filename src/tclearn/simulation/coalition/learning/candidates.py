"""Converts candidates between the types of `fl` and those of the ledger."""

from tclearn.crypto.digest import Digest, sha256
from tclearn.fl.candidate import Candidate, ModelClaim
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.model import ModelFile
from tclearn.ledger.format.norm import NormRule, short_count_in


def model_file(candidate: Candidate) -> ModelFile:
    """The ledger's reference to a model file."""
    claim = candidate.claim
    return ModelFile(claim.file_digest, claim.tensor_digest, len(candidate.file))


def model_candidate(
    candidate: Candidate,
    base: Digest,
    scheme: str,
    updates: tuple[UpdateEntry, ...],
    total: bytes = b"",
    rule: NormRule | None = None,
) -> ModelCandidate:
    """The ledger's record of a candidate."""
    score = candidate.claim.global_score_ppm
    opens = sha256(total) if total else None
    short_count = None if rule is None else short_count_in(rule, total)
    return ModelCandidate(
        model_file(candidate), base, scheme, score, updates, opens, short_count=short_count
    )


def claim_of(candidate: ModelCandidate) -> ModelClaim:
    """The claim that a validator checks for a recorded candidate."""
    return ModelClaim(candidate.model.file, candidate.model.tensors, candidate.global_score)
