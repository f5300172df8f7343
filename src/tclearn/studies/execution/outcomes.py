"""Turns the outcome of a run with training, cryptography and ledger into a row of measures.

G is the shared validation set.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from types import MappingProxyType

from tclearn.config.faults import Backdoor, MissedClass
from tclearn.config.scenario import Scenario
from tclearn.fl.data import Cohort
from tclearn.fl.evaluation.performance import Evaluation, Metric
from tclearn.fl.evaluation.scoring import Score
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.tasks import CLASSIFICATION
from tclearn.loading.scenario import has_plugins
from tclearn.simulation.adversaries.fault_log import FaultAccount
from tclearn.simulation.coalition.backdoors import list_fitting, measure_triggers
from tclearn.simulation.coalition.bootstrap import Coalition
from tclearn.simulation.coalition.outcome import Outcome
from tclearn.simulation.runs.measurements.deciding_settings import find_deciding_settings
from tclearn.simulation.runs.measurements.performance_files import group_by_site

from ..faults.empty_slots import account_for_time_limit
from ..faults.idle_faults import count_idle_faults
from ..measures import (
    BY_HOSPITAL,
    CURVE,
    JACKKNIFE,
    MEASURES,
    METRIC,
    RECALLS,
    SAMPLING,
    SITE_PATIENTS,
    TEST_CURVE,
    Fidelity,
    Row,
    Value,
)
from ..measures.rows import CAUGHT, CAUGHT_MEASURES, DECIDING, FAILED_BASELINES, TIME_CURVE
from ..measures.run_readings import RunReadings
from .hospitals import measure_hospitals
from .patient_sets import count_class_patients, count_patients, describe_sets, jackknife_test_set


def measure_run(
    scenario: Scenario,
    outcome: Outcome,
    coalition: Coalition,
    fidelity: Fidelity,
    test_scores: Mapping[int, int] = MappingProxyType({}),
    membership_ppm: int | None = None,
) -> Row:
    """The measures of a run in the order of `MEASURES`, and then its details.

    `test_scores` are those of the run's models on the test set T, by the height of their block.
    """
    heights = [row.model_height for row in outcome.rounds if row.ends_round]
    trained_scores = [test_scores[height] for height in heights if height in test_scores]
    readings = RunReadings(outcome, scenario.rounds, trained_scores, membership_ppm)
    row = {
        name: compute(readings)
        for name, measure in MEASURES.items()
        if fidelity in measure.fidelities and (compute := measure.learning or measure.full)
    }
    curve = [outcome.first_score, *(score for _, score in readings.scores)]
    accounts = *_account_for_faults(scenario, outcome), *account_for_time_limit(row, scenario)
    idle_counts = count_idle_faults(accounts)
    caught = _count_caught(readings) if fidelity == "learning" else {}
    details = _measure_details(scenario, outcome, coalition)
    curves: Row = {CURVE: curve, TEST_CURVE: _align_test_scores(outcome, heights, test_scores)}
    if fidelity == "full":
        times_us = [0, *(row.decided_us for row in outcome.rounds if row.ends_round)]
        curves = {**curves, TIME_CURVE: times_us}
    return {**row, **curves, **idle_counts, **caught, **details}


def _align_test_scores(
    outcome: Outcome, heights: Sequence[int], test_scores: Mapping[int, int]
) -> dict[str, int]:
    """Return the scores on the test set T by round, for the models that `CURVE` scores on G."""
    by_height = dict(test_scores)
    if outcome.on_test is not None:
        final_height = outcome.rounds[-1].model_height if outcome.rounds else 0
        by_height[final_height] = outcome.on_test.coalition
    in_force = [0, *heights]
    return {str(number): by_height[at] for number, at in enumerate(in_force) if at in by_height}


def _count_caught(readings: RunReadings) -> Row:
    """Count the attackers that a full run caught; `learning` fidelity has no columns for them."""
    counts = {name: count(readings) for name in CAUGHT_MEASURES if (count := MEASURES[name].full)}
    return {CAUGHT: counts} if any(counts.values()) else {}


def measure_targets(
    outcome: Outcome, coalition: Coalition, faults: Sequence[Backdoor | MissedClass]
) -> int | None:
    """Return the final model's highest rate on the test set for these targeted attacks.

    The run need not have had the attacks. The result is None if no attack fits the data.
    """
    if outcome.on_test is None or coalition.plan.model.task is not CLASSIFICATION:
        return None
    weights = from_bytes(coalition.plan.model, outcome.model)
    rates = measure_triggers(coalition, weights, list_fitting(faults, coalition))
    return max(rates.values(), default=None)


def _account_for_faults(scenario: Scenario, outcome: Outcome) -> Sequence[FaultAccount]:
    """Report whether each fault acted. A `poison` fault that only cast false votes is idle."""
    accounts = outcome.accounts.faults
    # Reviewers may stop a poisoner by its data, before it has made any update.
    if scenario.review is not None or any(update.origin.poisoned for update in outcome.updates):
        return accounts
    return [replace(fault, acted=False) if fault.kind == "poison" else fault for fault in accounts]


def _measure_details(scenario: Scenario, outcome: Outcome, coalition: Coalition) -> Row:
    """Return a row's details: scores by class, site and hospital, and the inputs of intervals."""
    sets = describe_sets(scenario, coalition.cohort)
    details: dict[str, Value] = {SAMPLING: sets}
    details[BY_HOSPITAL] = measure_hospitals(scenario, outcome, coalition)
    if deciding := find_deciding_settings(scenario, coalition.cohort, outcome):
        details[DECIDING] = [finding.value for finding in deciding]
    test_result = outcome.on_test
    if test_result is None:
        return details
    if test_result.failures:
        if has_plugins(scenario):  # an error of custom code may quote a patient's value
            reasons = dict.fromkeys(test_result.failures, "a run of the scenario says why")
            test_result = replace(test_result, failures=reasons)
        details[FAILED_BASELINES] = "; ".join(test_result.describe_failures())
    details[RECALLS] = dict(test_result.recalls)
    if test_result.rows is None:
        return details

    # The jackknife and the scores of sites need the results of single rows.
    plan = coalition.plan
    score_name = plan.reported_score
    details[METRIC] = score_name
    if sets["T"]["origin"] == "given":
        details[JACKKNIFE] = jackknife_test_set(scenario, coalition, test_result, score_name)
        if plan.model.task.has_classes:
            sets["T"]["class_patients"] = count_class_patients(coalition.cohort.test_set)
    return {**details, **_score_sites(test_result.rows, coalition.cohort, score_name)}


def _score_sites(evaluation: Evaluation, cohort: Cohort, score_name: Score) -> Row:
    """The scores on each site's rows of T, such as `test_auroc.north`, and each site's size."""
    sites = {site: rows for site, rows in group_by_site(cohort) if site is not None}
    metrics = {"test_score": Metric(score_name, score_name)}
    if "auroc" in evaluation.tallies:
        metrics["test_auroc"] = Metric("auroc", "auroc")
    scores = {
        f"{name}.{site}": evaluation.score(metric, rows)
        for name, metric in metrics.items()
        for site, rows in sites.items()
    }
    sizes = {site: count_patients(cohort.test_set, rows) for site, rows in sites.items()}
    return {**scores, SITE_PATIENTS: sizes}
