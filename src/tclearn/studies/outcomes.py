"""From the outcome of a run with training, cryptography and ledger to a row of measures."""

from collections.abc import Iterable, Sequence
from itertools import pairwise
from math import isfinite

import numpy as np

from tclearn.config.scenario import Scenario
from tclearn.fl.data import Cohort
from tclearn.fl.performance import Evaluation, Metric
from tclearn.fl.scoring import Score
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.wire import Purpose
from tclearn.simulation.coalition.bootstrap import Coalition
from tclearn.simulation.coalition.evaluation import HeldOutScores
from tclearn.simulation.coalition.learning.scorable import reported_score
from tclearn.simulation.coalition.learning.update_log import UpdateOutcome, UpdateRow
from tclearn.simulation.coalition.outcome import Outcome, RoundRow
from tclearn.simulation.engine.payload import Work
from tclearn.simulation.runs.measurements.performance_files import group_by_site

from .measures import (
    CURVE,
    JACKKNIFE,
    METRIC,
    RECALLS,
    SAMPLING,
    SITE_PATIENTS,
    Row,
    Value,
    stage_measure,
)
from .patient_sets import count_patients, describe_sets, jackknife_test_set


def measure_run(outcome: Outcome) -> Row:
    """The measures of a run, in the order of `measures.MEASURES`."""
    traffic = outcome.traffic.values()
    times = [0, *(row.decided_us for row in outcome.rounds)]
    scores = [
        row.global_score
        for row in outcome.rounds
        if row.type is RecordType.ACCEPTED and row.global_score is not None
    ]
    statuses = {name.value: finding.status.value for name, finding in outcome.findings.items()}
    return {
        "agreement": statuses["agreement"],
        "validity": statuses["validity"],
        "termination": statuses["termination"],
        "accountability": statuses["accountability"],
        "messages": sum(each.message_count for each in traffic),
        "bytes": sum(each.size_bytes for each in traffic),
        "lost": sum(each.lost_count for each in traffic),
        "chain": statuses["chain"],
        "containment": statuses["containment"],
        "first_score": outcome.first_score,
        "final_score": outcome.final_score,
        "best_score": max([outcome.first_score, *scores]),
        "first_loss": _finite(outcome.first_loss),
        "final_loss": _finite(outcome.final_loss),
        "accepted": outcome.accepted_count,
        "rejected": outcome.rejected_count,
        **_measure_test_scores(outcome.on_test),
        "epsilon": None
        if outcome.privacy_loss is None
        else max(outcome.privacy_loss.epsilon.values(), default=0.0),
        **measure_updates(outcome),
        "accused": len(outcome.accused),
        "quarantined_honest": len(outcome.quarantined_honest),
        "simulated_us": outcome.time_us,
        "round_us": _mean(after - before for before, after in pairwise(times)),
        "busy_us": sum(row.busy_us for row in outcome.instances),
        "signatures": sum(row.signature_count for row in outcome.instances),
        **{stage_measure(work): _spent(outcome, work) for work in Work},
        "check_peer_us": _spent(outcome, Work.CHECK) // max(1, len(outcome.instances)),
        **{stage_measure(freight): _spent(outcome, freight) for freight in Purpose},
    }


def _measure_test_scores(test_scores: HeldOutScores | None) -> Row:
    """The measures on T; none without T."""
    if test_scores is None:
        return dict.fromkeys(
            (
                "test_score",
                "test_auroc",
                "test_recall",
                "trigger_rate",
                *(f"test_{each}" for each in (*_WITHOUT, "gain")),
            )
        )
    alone = test_scores.without.get("local_with_global")
    return {
        "test_score": test_scores.coalition,
        "test_auroc": _score_auroc(test_scores.rows),
        "test_recall": min(test_scores.recalls.values(), default=None),
        "trigger_rate": test_scores.triggered,
        **{f"test_{each}": test_scores.without.get(each) for each in _WITHOUT},
        "test_gain": None if alone is None else test_scores.coalition - alone,
    }


def _score_auroc(evaluation: Evaluation | None) -> int | None:
    if evaluation is None or "auroc" not in evaluation.tallies:
        return None
    return evaluation.score(Metric("auroc", "auroc"), np.arange(len(evaluation.samples)))


def measure_details(scenario: Scenario, outcome: Outcome, coalition: Coalition) -> Row:
    """The learning curve, the scores by class and by site, and what intervals need of T and G."""
    in_force = _list_scores_in_force(outcome.rounds, outcome.first_score)
    sets = describe_sets(scenario, coalition.cohort)
    details: dict[str, Value] = {
        CURVE: [outcome.first_score, *(score for _, score in in_force)],
        SAMPLING: sets,
    }
    on_test = outcome.on_test
    if on_test is None:
        return details
    details[RECALLS] = dict(on_test.recalls)
    if on_test.rows is None:
        return details
    plan = coalition.plan
    reported = reported_score(plan.model.task, plan.thresholds.score)
    details[METRIC] = reported
    if sets["T"]["origin"] == "given":
        details[JACKKNIFE] = jackknife_test_set(scenario, coalition, on_test, reported)
    return {**details, **_score_sites(on_test.rows, coalition.cohort, reported)}


def _score_sites(evaluation: Evaluation, cohort: Cohort, reported: Score) -> Row:
    """The scores on each site's rows of T, such as `test_auroc.north`, and each site's size."""
    sites = {site: rows for site, rows in group_by_site(cohort) if site is not None}
    metrics = {"test_score": Metric(reported, reported)}
    if "auroc" in evaluation.tallies:
        metrics["test_auroc"] = Metric("auroc", "auroc")
    scores = {
        f"{name}.{site}": evaluation.score(metric, rows)
        for name, metric in metrics.items()
        for site, rows in sites.items()
    }
    sizes = {site: count_patients(cohort.test_set, rows) for site, rows in sites.items()}
    return {**scores, SITE_PATIENTS: sizes}


_WITHOUT = ("global", "local", "local_with_global", "pooled")


def _spent(outcome: Outcome, stage: Work | Purpose) -> int:
    """The total of all hospitals for a stage: microseconds, or bytes sent."""
    rows = [row for row in outcome.stages if row.stage is stage]
    return sum(row.busy_us + row.sent.size_bytes for row in rows)


def _mean(numbers: Iterable[int]) -> int | None:
    """Rounded down; None of none."""
    values = list(numbers)
    return sum(values) // len(values) if values else None


def _finite(number: float | None) -> float | None:
    """A number as JSON knows numbers."""
    return number if number is not None and isfinite(number) else None


def measure_updates(outcome: Outcome) -> dict[str, Value]:
    """The measures that come from the updates themselves, in the order of `measures.MEASURES`."""
    honest = [row for row in outcome.updates if not row.origin.poisoned]
    poisoned = [row for row in outcome.updates if row.origin.poisoned]
    forged = [row for row in outcome.updates if row.origin.forged]
    admitted = _fated(poisoned, UpdateOutcome.ACCEPTED)
    began = min((row.slot for row in poisoned), default=None)
    in_force = _list_scores_in_force(outcome.rounds, outcome.first_score)
    attacked = [score for slot, score in in_force if began is not None and slot >= began]
    return {
        "mean_score": sum(score for _, score in in_force) // len(in_force) if in_force else None,
        "lowest_score": min(attacked, default=None),
        "honest_count": len(honest),
        "honest_rejected": _fated(honest, UpdateOutcome.REJECTED),
        "false_alarm_rate": _fated(honest, UpdateOutcome.REJECTED) / len(honest)
        if honest
        else None,
        "honest_left_out": _fated(honest, UpdateOutcome.LEFT_OUT, UpdateOutcome.OUTRANKED),
        "honest_over_bound": _over(honest),
        "honest_over_rate": _over(honest) / len(honest) if honest else None,
        "poisoned_count": len(poisoned),
        "poisoned_accepted": admitted,
        "detection_rate": 1 - admitted / len(poisoned) if poisoned else None,
        "poisoned_over_bound": _over(poisoned),
        "poisoned_over_rate": _over(poisoned) / len(poisoned) if poisoned else None,
        "forged_updates": len(forged),
        "forged_refused": sum(bool(row.refused_by) for row in forged),
        "longest_honest": max(
            (row.origin.norm for row in honest if isfinite(row.origin.norm)), default=None
        ),
    }


def _fated(rows: Sequence[UpdateRow], *fates: UpdateOutcome) -> int:
    return sum(row.fate in fates for row in rows)


def _over(rows: Sequence[UpdateRow]) -> int:
    return sum(row.origin.over_bound for row in rows)


def _list_scores_in_force(rounds: Sequence[RoundRow], first_score: int) -> list[tuple[int, int]]:
    """After each round of learning: its height, and the score on G of the model accepted last."""
    score, scores = first_score, []
    for row in rounds:
        if row.type is RecordType.ACCEPTED and row.global_score is not None:
            score = row.global_score
        if row.type in (RecordType.ACCEPTED, RecordType.REJECTED):
            scores.append((row.height, score))
    return scores
