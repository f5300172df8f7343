"""Turns the outcome of a simulation into the tables and the summary of its run.

An audit repeats the simulation, calls `write_results` and compares what it writes. Every result
must therefore follow from the run's inputs alone, and never from the clock or the folder's name.

G is the shared validation set.
"""

from dataclasses import replace
from typing import Any

from tclearn.config.scenario import Scenario
from tclearn.fl.evaluation.cut_off import choose_cut_off
from tclearn.fl.models.model_files import from_bytes, without_extras
from tclearn.formatting.humanize import finite_or_none
from tclearn.ledger.storage.folder_names import replica_name, unescape

from ...coalition.bootstrap import Coalition
from ...coalition.evaluation import with_baseline_models
from ...coalition.learning.scorable import find_unscored
from ...coalition.outcome import Outcome
from ...coalition.sites import name_hospital_sites
from ...coalition.workers import Workers
from ...engine.directory import RunDirectory
from ..measurements.wire_meter import WireMeter
from ..stored.preprocessing_file import write_preprocessing
from ..summary import PARTS, RUNNING, InvariantResult, ReplicaEnd, Signatures, Summary
from ..summary_parts.part import StoppedRun, SummaryPart
from ..summary_parts.rounds import Loss, Score
from .metrics import write_tables


def begin_summary(scenario: Scenario, coalition: Coalition) -> Summary:
    """Return the summary of a run before its first round, which follows from its inputs."""
    plan = coalition.plan
    unscored = find_unscored(plan.model, plan.thresholds, coalition.cohort, scenario.hospitals)
    provider = next(key.provider for key in coalition.keys.values())
    return Summary(
        status=RUNNING,
        scenario=scenario.name,
        seed=scenario.seed,
        signatures=Signatures(scenario.signature, provider),
        chain_id=coalition.chain_id.hex(),
        sites=name_hospital_sites(scenario, coalition.cohort),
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
    _write_final_preprocessing(directory, coalition, outcome)
    if outcome.stopped_by is None and outcome.on_test is not None:
        on_test = with_baseline_models(outcome.on_test, scenario, coalition, workers)
        outcome = replace(outcome, on_test=on_test)
    run = StoppedRun(
        scenario=scenario,
        coalition=coalition,
        outcome=outcome,
        directory=directory,
        traffic=None if meter is None else meter.counted,
    )
    values: dict[str, Any] = {
        part.field: part.measure(run)
        for part in PARTS
        if isinstance(part, SummaryPart) and part.measure is not None
    }
    return replace(summarise_outcome(beginning, outcome), **values)


def _write_final_preprocessing(
    directory: RunDirectory, coalition: Coalition, outcome: Outcome
) -> None:
    """Store the preprocessing with the final cut-off and risk offset, so that users need no G."""
    scored = None if outcome.on_test is None else outcome.on_test.rows
    plan, model = coalition.plan, without_extras(outcome.model)
    cut_off, offset = (None, 0.0) if scored is None else (scored.cut_off, scored.risk_offset)
    if scored is None and plan.has_risk_offset:  # predictions need it without a test set too
        weights = from_bytes(plan.model, model)
        offset = plan.fit_risk_offset(weights)
        cut_off = choose_cut_off(plan.model, weights, plan.global_set)
    cut_offs = {} if cut_off is None else {model: cut_off.log_odds}
    inputs = coalition.cohort.describe_inputs()
    write_preprocessing(directory, inputs, coalition.genesis_content, cut_offs, (model, offset))


def summarise_outcome(beginning: Summary, outcome: Outcome) -> Summary:
    """Add to a summary what every simulation reports: its ending, invariants, counts and heads."""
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
        disagreement=outcome.disagreement,
        accepted=outcome.accepted_count,
        rejected=outcome.rejected_count,
        without_candidate=outcome.empty_count,
        global_score=Score(outcome.first_score, outcome.final_score),
        global_loss=Loss(finite_or_none(outcome.first_loss), finite_or_none(outcome.final_loss)),
        accused=dict(outcome.accused),
        suspected=dict(outcome.suspected) or None,
        quarantined_honest=outcome.quarantined_honest,
        simulated_us=outcome.time_us,
        trace_events=outcome.event_count,
        trace_digest=outcome.trace_digest.hex(),
        chain_head=outcome.chain_head.hex(),
        replicas={
            unescape(replica_name(row.instance)): ReplicaEnd(row.height, row.chain_head.hex())
            for row in outcome.instances
        },
    )
