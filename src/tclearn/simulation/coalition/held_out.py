"""Scores a model on the test set T, in one pass that serves the summary and the tables."""

from dataclasses import dataclass, field, replace

import numpy as np

from tclearn.fl.attacks.attack import Target
from tclearn.fl.evaluation.cut_off import choose_cut_off
from tclearn.fl.evaluation.performance import Evaluation, Metric, evaluate_rows, list_metrics
from tclearn.fl.evaluation.scoring import Score, evaluate, tally
from tclearn.fl.models.model import Weights
from tclearn.fl.tasks import CLASSIFICATION, Tallies

from .backdoors import list_planted, measure_triggers
from .bootstrap import Coalition
from .learning.plan import TrainingPlan


@dataclass(frozen=True, slots=True)
class HeldOutModel:
    """The results of one model on T."""

    score_ppm: int
    """The score that the run reports."""
    recalls: dict[str, int]
    """The recall by class, in millionths; for a policy, the expected outcome. May be empty."""
    rows: Evaluation | None
    """The model's results on each row; None for a policy, which predicts nothing."""
    tallies: Tallies
    """The per-row values from which the run's `quality_score` is computed."""
    triggers: dict[Target, int] = field(default_factory=dict)
    """For each backdoor trigger, the rate in millionths at which it yields the attacker's class."""
    triggers_at_cut_off: dict[Target, int] = field(default_factory=dict)
    """The rates of `triggers` when the model classifies by its risk cut-off; empty if it has no
    cut-off."""


def quality_score(plan: TrainingPlan) -> Score:
    """Return the metric that is used to judge whether a model is useful.

    For classes it is the balanced accuracy, unless `validation.report` asks for the AUROC: a useful
    model of a rare class may be less accurate than a constant.
    """
    if plan.model.task is CLASSIFICATION and plan.report != "auroc":
        return "balanced-accuracy"
    return plan.reported_score


def score_held_out(
    coalition: Coalition, weights: Weights, *, is_baseline: bool = False
) -> HeldOutModel:
    """Score a model on T. A baseline trains without clipping, so it gets no risk offset.

    Raises:
        DataError: T has no score.
    """
    spec = coalition.plan.model
    test_set = coalition.cohort.test_set
    reported = coalition.plan.reported_score
    quality = quality_score(coalition.plan)
    labels = np.unique(test_set.labels).tolist() if spec.task.has_classes else []
    classes = {coalition.cohort.class_names[label]: label for label in labels}
    if spec.task.is_policy:
        outcomes = {}
        for name, label in classes.items():
            patients = test_set.take(np.flatnonzero(test_set.labels == label))
            outcomes[name] = evaluate(spec, weights, patients, reported)
        tallies = tally(spec, weights, test_set, quality)
        # A policy's quality is its reported score, so one treatment of T gives both.
        treated = Evaluation(spec.task, test_set, {quality: tallies}, predictions=None)
        return HeldOutModel(treated.score_all(Metric(quality, quality)), outcomes, None, tallies)
    metrics = list_metrics(spec, reported)
    by_class = [Metric(name, "accuracy", label) for name, label in classes.items()]
    offset = 0 if is_baseline else coalition.plan.fit_risk_offset(weights)
    tallied = [*metrics, *by_class, Metric(quality, quality)]
    rows = evaluate_rows(spec, weights, test_set, tallied, offset)
    rows = replace(rows, cut_off=choose_cut_off(spec, weights, coalition.cohort.global_set, offset))
    recalls = {metric.name: rows.score_all(metric) for metric in by_class}
    planted = list_planted(coalition)
    at_cut_off = {}
    if rows.cut_off is not None:
        at_cut_off = measure_triggers(coalition, weights, planted, rows.cut_off)
    return HeldOutModel(
        score_ppm=rows.score_all(metrics[0]),
        recalls=recalls,
        rows=rows,
        tallies=rows.tallies[quality],
        triggers=measure_triggers(coalition, weights, planted, is_baseline=is_baseline),
        triggers_at_cut_off=at_cut_off,
    )
