"""Steps that a run takes one at a time, as single calls for tests and benchmarks."""

from functools import partial

from tclearn.fl.data import (
    Cohort,
    Dataset,
    Fractions,
    Partition,
    Preparation,
    Samples,
    build_cohort,
    divide,
)
from tclearn.fl.data.cohort import DEFAULT_PREPARATION
from tclearn.fl.models.model import ModelSpec
from tclearn.fl.validation.validate import (
    BOTH_CHECKS,
    AcceptanceThreshold,
    Check,
    ModelClaim,
    Thresholds,
    Validation,
    measure,
    score_on_local,
    validate_measured,
)


def split(
    dataset: Dataset,
    hospital_count: int,
    partition: Partition,
    *,
    global_ppm: int,
    local_ppm: int,
    seed: int,
    test_ppm: int = 0,
    preparation: Preparation = DEFAULT_PREPARATION,
) -> Cohort:
    """Divide a data set over hospitals and prepare it: `divide`, then `build_cohort`."""
    fractions = Fractions(global_ppm, local_ppm, test_ppm)
    division = divide(dataset, hospital_count, partition, fractions, seed)
    return build_cohort(dataset, division, preparation)


def validate(
    spec: ModelSpec,
    file: bytes,
    claim: ModelClaim,
    reference: AcceptanceThreshold,
    thresholds: Thresholds,
    global_set: Samples,
    local_set: Samples,
    *,
    checks: frozenset[Check] = BOTH_CHECKS,
) -> Validation:
    """Return the verdict of the hospital that holds this local validation set.

    Args:
        file: The candidate's weights as received.
        reference: The reference scores.
        thresholds: The tolerated loss below the reference.
        checks: The scores to check; integrity, including the claimed score, is always checked.

    Raises:
        DataError: G or L does not fit this model.
    """
    measured = measure(spec, file, claim, thresholds, global_set)
    if isinstance(measured, Validation):
        return measured
    score_on_l = partial(score_on_local, spec, measured.weights, thresholds, local_set)
    return validate_measured(spec, measured, reference, thresholds, score_on_l, checks=checks)
