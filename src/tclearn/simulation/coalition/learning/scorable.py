"""Finds the data sets on which a score cannot rank models, such as one without events.

G is the shared validation set, L a hospital's local validation set, and T the test set.
"""

from collections.abc import Sequence
from dataclasses import replace

from tclearn.config.errors import DataMismatchError
from tclearn.fl.data import Cohort, Samples
from tclearn.fl.data.timeline import RecordSet, Timeline
from tclearn.fl.errors import DataError
from tclearn.fl.evaluation.scoring import Score, try_evaluate
from tclearn.fl.models.model import ModelSpec, Weights, initial_weights
from tclearn.fl.tasks import Task
from tclearn.fl.validation.validate import (
    Thresholds,
    estimate,
    explain_unscored_global,
    score_on_local,
)


def choose_reported_score(task: Task, score: Score, report: Score | None) -> Score:
    """The score that results report on T, given `validation.score` and `validation.report`."""
    if report is not None:
        return report
    return task.reported if score in ("likelihood", "class-likelihood", "fit") else score


def check_public_sets(
    spec: ModelSpec, thresholds: Thresholds, report: Score | None, cohort: Cohort
) -> None:
    """Check that the task has the score, and that G and T can be scored.

    Raises:
        DataMismatchError: The task lacks the score, or a set cannot be scored.
    """
    score = thresholds.score
    scores = spec.task.scores
    if _always_scores(spec, thresholds) and report is None:
        return
    if score not in scores:
        problem = f"expected one of {', '.join(scores)} for the '{spec.task.name}' task"
        raise DataMismatchError(("validation", "score"), f"{problem}, found {score!r:.60}")
    weights = initial_weights(spec, 0)
    global_set = cohort.global_set
    test_set = cohort.test_set
    has_withdrawals = cohort.row_counts is not None and cohort.row_counts.withdrawn > 0
    when = " after the withdrawals" if has_withdrawals else ""
    if estimate(spec, weights, global_set, score, thresholds.epsilon_global_ppm) is None:
        _check_zero_start(spec, global_set, score, thresholds.epsilon_global_ppm)
        problem = f"the {len(global_set)} rows of G have too few different outcomes for the {score}"
        if "G" in cohort.given_sets:
            raise DataMismatchError(("data",), f"{problem}{when}; give G more rows")
        raise DataMismatchError(("data", "global_fraction"), f"{problem}{when}; raise it")
    score = choose_reported_score(spec.task, score, report)
    if len(test_set) and try_evaluate(spec, weights, test_set, score) is None:
        _check_zero_start(spec, test_set, score, epsilon_ppm=0)
        problem = f"the {len(test_set)} rows of T have too few different outcomes for the {score}"
        raise DataMismatchError(
            ("data", "test_fraction"), f"{problem}{when}; raise it, or enlarge data.test"
        )


def _check_zero_start(
    spec: ModelSpec, unscored: Samples, score: Score, epsilon_ppm: int | None
) -> None:
    """Raise an error that blames `model.from_zero`, if random weights would have a score."""
    if spec.start != "zero":
        return
    weights = initial_weights(replace(spec, start="uniform"), 0)
    if estimate(spec, weights, unscored, score, epsilon_ppm) is not None:
        problem = f"a model that starts at zero predicts the same for all rows, and has no {score}"
        raise DataMismatchError(("model", "from_zero"), f"{problem}; set it to false")


def check_withdrawals(
    spec: ModelSpec, thresholds: Thresholds, timeline: Timeline, round_count: int
) -> None:
    """Before a run, find a withdrawal that leaves G without a score, however the votes go.

    Raises:
        DataMismatchError: A withdrawal leaves G without a score.
    """
    for number in sorted(set(timeline.global_set.withdrawals(round_count).values())):
        # A block joins G by a vote, so at the earliest in the round after its arrival.
        block_count = timeline.available(max(1, number - 1))
        problem = explain_withdrawal(spec, thresholds, timeline.global_set, block_count, number)
        if problem is not None:
            raise DataMismatchError(("withdraw",), problem)


def explain_withdrawal(
    spec: ModelSpec, thresholds: Thresholds, records: RecordSet, block_count: int, round_number: int
) -> str | None:
    """Explain why withdrawals leave G without a score in a round; None if they do not.

    G consists of its first `block_count` blocks of data.
    """
    remaining = records.at(block_count, round_number)
    row_count = len(records.rows(block_count, 0))
    if len(remaining) == row_count or _always_scores(spec, thresholds):
        return None
    score = thresholds.score
    weights = initial_weights(spec, 0)
    if estimate(spec, weights, remaining, score, thresholds.epsilon_global_ppm) is not None:
        return None
    return (
        f"in round {round_number}, G has too few different outcomes for the {score}: withdrawals "
        f"leave {len(remaining)} of its {row_count} rows; give G more rows, or withdraw fewer "
        "patients"
    )


def score_global_set(
    spec: ModelSpec, weights: Weights, global_set: Samples, score: Score, round_number: int
) -> int:
    """Score a model on the G of one round, which may be smaller than that of the last.

    Raises:
        DataError: This G has no score.
    """
    on_g = estimate(spec, weights, global_set, score, epsilon_ppm=0)
    if on_g is None:
        raise DataError(f"in round {round_number}, {explain_unscored_global(score)}")
    return on_g.ppm


def find_unscored(
    spec: ModelSpec, thresholds: Thresholds, cohort: Cohort, hospitals: Sequence[str]
) -> list[str]:
    """The hospitals whose L has rows but no score, so that they vote by G alone."""
    if _always_scores(spec, thresholds):
        return []
    weights = initial_weights(spec, 0)
    return [
        hospital
        for hospital, share in zip(hospitals, cohort.shares, strict=True)
        if len(share.local) and score_on_local(spec, weights, thresholds, share.local) is None
    ]


def _always_scores(spec: ModelSpec, thresholds: Thresholds) -> bool:
    """Whether any set with at least one row has a score, whatever its classes."""
    is_fixed = None not in (thresholds.epsilon_global_ppm, thresholds.epsilon_local_ppm)
    return is_fixed and spec.task.has_classes and thresholds.score != "auroc"
