"""Makes candidate models from updates, and converts them to the types of the ledger."""

from collections.abc import Sequence

from tclearn.config.errors import SimulationError
from tclearn.crypto.digest import Digest, sha256
from tclearn.fl.admission import UpdateStatus
from tclearn.fl.aggregation.mean import fedavg
from tclearn.fl.candidate import Candidate, ModelClaim, make_claim
from tclearn.fl.model import read_with_moments, to_bytes
from tclearn.fl.update import Update
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.model import ModelFile
from tclearn.ledger.format.norm import NormRule, short_count_in
from tclearn.ledger.state import ChainState

from .plan import TrainingPlan


def make_candidate(plan: TrainingPlan, file: bytes) -> Candidate:
    """Return a model with the score that it has on G."""
    return Candidate(file, make_claim(file, plan.on_g(file).global_ppm))


def average_updates(plan: TrainingPlan, base_file: bytes, updates: Sequence[Update]) -> Candidate:
    """Return the base plus the mean of unproven updates, weighted by rows."""
    return make_candidate(plan, plan.advance(base_file, fedavg(updates), retry=False))


def apply_total(
    plan: TrainingPlan, base_file: bytes, total: bytes, count: int, state: ChainState
) -> Candidate:
    """Return the candidate after `state`, from the file of the sum of `count` proven updates."""
    file = plan.proven_sum(base_file, total, count, state.bound_step, retry=not state.is_new)
    if file is None:
        raise SimulationError("expected hidden updates to be proven")
    return make_candidate(plan, file)


def admit_updates(
    plan: TrainingPlan, base_file: bytes, updates: Sequence[Update], state: ChainState
) -> tuple[Candidate | None, tuple[UpdateStatus, ...]]:
    """Return the aggregate of a round's admitted updates, if any, and the status of each."""
    file, statuses = plan.step(base_file, updates, retry=not state.is_new)
    return (make_candidate(plan, file) if file else None), statuses


def negate_weights(plan: TrainingPlan, candidate: Candidate) -> Candidate:
    """Return the proposal of a malicious leader: the candidate with every weight negated."""
    weights, moments = read_with_moments(plan.model, candidate.file)
    negated = {name: -each for name, each in weights.items()}
    return make_candidate(plan, to_bytes({**negated, **moments}))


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
