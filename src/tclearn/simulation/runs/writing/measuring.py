"""Turns the outcome of a simulation into the tables and the summary of its run.

An audit repeats the simulation, calls `write_results` and compares what it writes. Every result
must therefore follow from the run's inputs alone, and never from the clock or the folder's name.
"""

from collections.abc import Mapping
from dataclasses import fields, replace
from math import isfinite

from tclearn.config.scenario import Scenario
from tclearn.ledger.storage.folder_names import replica_name

from ...coalition.bootstrap import Coalition
from ...coalition.evaluation import with_baseline_models
from ...coalition.learning.scorable import find_unscored, reported_score
from ...coalition.outcome import Outcome
from ...coalition.workers import Workers
from ...engine.directory import RunDirectory
from ...screening.result import Screening
from ..measurements.drill_measures import measure_drill, read_only_periods
from ..measurements.performance_files import measure_dimensions, write_performance
from ..measurements.record_scores import measure_records, published_row_counts
from ..measurements.shortening import find_shortening
from ..measurements.threshold_he_attacks import try_cheats
from ..measurements.warnings import list_warnings
from ..measurements.wire_meter import WireMeter
from ..summary import (
    RUNNING,
    InvariantResult,
    Loss,
    PrivacySummary,
    ReplicaEnd,
    Score,
    Signatures,
    Summary,
)
from ..summary_parts.defences import search_result
from ..summary_parts.dosing import measure_dosing_baselines
from ..summary_parts.norm_proofs import count_proofs
from ..summary_parts.selection import count_selection
from .metrics import write_tables


def begin_summary(scenario: Scenario, coalition: Coalition) -> Summary:
    """What the inputs of a run say of it before its first round."""
    plan = coalition.plan
    unscored = find_unscored(plan.model, plan.thresholds, coalition.cohort, scenario.hospitals)
    provider = next(key.provider for key in coalition.keys.values())
    return Summary(
        status=RUNNING,
        scenario=scenario.name,
        seed=scenario.seed,
        signatures=Signatures(scenario.signature, provider),
        chain_id=coalition.chain_id.hex(),
        unscored=tuple(unscored) or None,
    )


def write_results(
    directory: RunDirectory,
    scenario: Scenario,
    coalition: Coalition,
    beginning: Summary,
    outcome: Outcome,
    workers: Workers,
    meter: WireMeter | None,
) -> Summary:
    """Write the tables of a simulation that has stopped, and return its summary."""
    write_tables(outcome, directory.metrics)
    if outcome.stopped_by is None and outcome.on_test is not None:
        on_test = with_baseline_models(outcome.on_test, scenario, coalition, workers)
        outcome = replace(outcome, on_test=on_test)
    summary = summarise_outcome(beginning, outcome)
    summary = _with_measurements(summary, scenario, coalition, outcome)
    summary = replace(summary, warnings=tuple(list_warnings(scenario, coalition, outcome)) or None)
    summary = replace(summary, wire=None if meter is None else meter.counted)
    summary = replace(summary, dimensions=measure_dimensions(scenario, coalition))
    if outcome.stopped_by is None:
        summary = replace(summary, records=measure_records(scenario, coalition, directory.path))
        summary = replace(summary, rows=published_row_counts(scenario, coalition))
        performance = write_performance(directory, scenario, coalition, outcome)
        summary = replace(summary, performance=performance)
    if scenario.recall is not None and outcome.stopped_by is None:
        summary = replace(summary, drill=measure_drill(directory, coalition, outcome))
    if scenario.protocol.read_only_after_us is not None:
        summary = replace(summary, read_only=read_only_periods(directory.trace))
    return summary


def _with_measurements(
    summary: Summary, scenario: Scenario, coalition: Coalition, outcome: Outcome
) -> Summary:
    """Add what only runs with proofs, selection, a dosing policy or a joint key measure."""
    norm = coalition.plan.norm
    if norm is not None:
        summary = replace(summary, proofs=count_proofs(outcome, norm.quantizer))
        if norm.rule.adaptive is not None:
            bounds = tuple(norm.at(row.bound_step).quantizer.clip for row in outcome.defences)
            summary = replace(summary, bounds=bounds)
        if norm.rule.search is not None:
            summary = replace(summary, search=search_result(outcome.defences))
    if scenario.training.scheme == "fedavg":
        summary = replace(summary, weights=scenario.weights)
    if scenario.selection is not None:
        summary = replace(summary, selection=count_selection(outcome.updates))
        summary = replace(summary, shortened=find_shortening(scenario, coalition, outcome.updates))
    plan = coalition.plan
    name = reported_score(plan.model.task, plan.thresholds.score)
    summary = replace(
        summary,
        test_score_name=None if name.endswith("accuracy") or plan.model.task.is_policy else name,
    )
    if plan.model.task.is_policy and summary.test_recalls:
        summary = replace(
            summary, dosing=measure_dosing_baselines(coalition.cohort, summary.test_recalls)
        )
    joint = scenario.protection is not None and scenario.protection.aggregation == "he-threshold"
    if joint and norm is not None and outcome.stopped_by is None:
        summary = replace(summary, cheats=try_cheats(coalition, norm))
    return summary


def measure_screening(
    scenario: Scenario, coalition: Coalition, outcome: Outcome
) -> Screening | None:
    """Screen the test set with the accepted model, if the scenario asks for it.

    This has real times and fresh randomness, so it is no part of `write_results`.
    """
    if scenario.screening is None or outcome.stopped_by is not None:
        return None
    from ...screening.trial import screen_test_set

    count = scenario.screening.patients
    return screen_test_set(coalition.cohort, outcome.model, count, scenario.seed)


def summarise_outcome(beginning: Summary, outcome: Outcome) -> Summary:
    """The summary of a run that has stopped."""
    test_scores, privacy_loss = outcome.on_test, outcome.privacy_loss
    return replace(
        beginning,
        status=outcome.ending.value,
        reason=outcome.reason or None,
        as_expected=outcome.as_expected,
        verdicts={
            invariant.value: InvariantResult(
                finding.status.value,
                outcome.expected[invariant].value,
                finding.reason,
                finding.time_us,
            )
            for invariant, finding in outcome.findings.items()
        },
        accepted=outcome.accepted_count,
        rejected=outcome.rejected_count,
        without_candidate=outcome.empty_count,
        global_score=Score(outcome.first_score, outcome.final_score),
        global_loss=Loss(_finite(outcome.first_loss), _finite(outcome.final_loss)),
        test_score=None
        if test_scores is None
        else {"coalition": test_scores.coalition, **test_scores.without},
        test_recalls=None if test_scores is None else dict(test_scores.recalls),
        certified=None if test_scores is None else _by_text(test_scores.certified) or None,
        trigger_success=None if test_scores is None else test_scores.triggered,
        privacy=None
        if privacy_loss is None
        else PrivacySummary(
            **{each.name: getattr(privacy_loss, each.name) for each in fields(PrivacySummary)}
        ),
        outages=outcome.outages or None,
        accused=dict(outcome.accused),
        suspected=dict(outcome.suspected) or None,
        quarantined_honest=outcome.quarantined_honest,
        simulated_us=outcome.time_us,
        trace_events=outcome.event_count,
        trace_digest=outcome.trace_digest.hex(),
        chain_head=outcome.chain_head.hex(),
        replicas={
            replica_name(row.instance): ReplicaEnd(row.height, row.chain_head.hex())
            for row in outcome.instances
        },
    )


def _by_text(numbers: Mapping[int, int]) -> dict[str, int]:
    return {str(number): part for number, part in numbers.items()}


def _finite(number: float | None) -> float | None:
    """Replace NaN and infinities, which JSON lacks, by None."""
    return number if number is not None and isfinite(number) else None
