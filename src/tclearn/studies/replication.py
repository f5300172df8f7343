"""Runs one seeded replication of a study, and returns its row.

A row contains no wall time, path or signature. With equal versions it is byte-identical in every
process.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from tclearn.config.faults import hospital_of
from tclearn.config.scenario import Scenario
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.run import TrialOutcome, run_trial
from tclearn.simulation.consensus_only.trial import Trial
from tclearn.simulation.engine.directory import MemoryRun
from tclearn.simulation.engine.findings import Finding, Status
from tclearn.simulation.engine.protocols import protocol_kind

from .incentives import PRICED
from .judgement import judge_decisions
from .measures import Row, measures_of

if TYPE_CHECKING:
    from tclearn.simulation.coalition.bootstrap import Coalition
    from tclearn.simulation.coalition.outcome import Outcome

_CONSISTENT: Final = (
    Property.CONSISTENCY,
    Property.SINGLE_DECISION,
    Property.COMMIT_AFTER_PREPARE,
)
"""The properties that one honest hospital can violate alone."""


def protocol_row(trial: Trial) -> Row:
    """Run agreement alone, and measure it."""
    return measure_trial(trial, run_trial(trial))


def measure_trial(trial: Trial, outcome: TrialOutcome) -> Row:
    """The measures of a trial, in the order of `measures.MEASURES`."""
    first_us, two_thirds_us, latency_us = _latencies(trial, outcome)
    findings = outcome.findings
    return {
        "agreement": findings[Property.AGREEMENT].status.value,
        "validity": findings[Property.VALIDITY].status.value,
        "termination": findings[Property.TERMINATION].status.value,
        "judgement": judge_decisions(trial, outcome).value,
        "consistency": _all_held(findings[each] for each in _CONSISTENT).value,
        "accountability": _accountability(outcome).value,
        "latency_us": latency_us,
        "first_us": first_us,
        "two_thirds_us": two_thirds_us,
        "messages": outcome.message_count,
        "bytes": outcome.size_bytes,
        "lost": outcome.lost_count,
        "events": outcome.event_count,
        "end_us": outcome.end_us,
        "culprits": len(outcome.culprits),
        "wrongly_convicted": len(outcome.wrongly_convicted),
        **dict.fromkeys(PRICED),  # a cell with incentives fills these in
        **protocol_kind(trial.protocol).properties.report(outcome.marks),
    }


def _all_held(findings: Iterable[Finding]) -> Status:
    """Violated if one is; else what the others are."""
    statuses = {each.status for each in findings}
    if Status.VIOLATED in statuses:
        return Status.VIOLATED
    return Status.HELD if Status.HELD in statuses else Status.UNDECIDED


def _accountability(outcome: TrialOutcome) -> Status:
    blamed = {who for _, blame in outcome.forks if blame is not None for who in blame.culprits}
    return Status.VIOLATED if (outcome.culprits | blamed) - outcome.lying else Status.HELD


def full_row(scenario: Scenario) -> Row:
    """Run everything, training, cryptography and ledger, and measure it.

    It runs in memory, and nothing of it is left; one thread computes.

    Raises:
        DataError: The data cannot be read or divided.
        ScenarioError: The cost profile cannot be read.
        SimulationError: A split cannot be computed.
        StoreError: The directory cannot be made or written.
    """
    from .outcomes import measure_details, measure_run

    coalition = found_coalition(scenario)
    outcome = _simulate(scenario, coalition)
    return {**measure_run(outcome), **measure_details(scenario, outcome, coalition)}


def learning_row(scenario: Scenario) -> Row:
    """Run the learning alone, and measure it: what a whole run would say of it.

    Raises:
        DataError: The data cannot be read or divided.
        ScenarioError: The cost profile cannot be read.
    """
    from tclearn.simulation.coalition.fl_only import learn

    from .outcomes import measure_details, measure_run

    coalition = found_coalition(scenario)
    outcome = learn(scenario, coalition)
    row = measure_run(outcome)
    measures = {name: row[name] for name in measures_of("learning")}
    return {**measures, **measure_details(scenario, outcome, coalition)}


def full_outcome(scenario: Scenario) -> "Outcome":
    """The outcome of a run in memory.

    Raises:
        DataError: The data cannot be read or divided.
        ScenarioError: The cost profile cannot be read.
        SimulationError: A split cannot be computed.
        StoreError: The directory cannot be made or written.
    """
    return _simulate(scenario, found_coalition(scenario))


def _simulate(scenario: Scenario, coalition: "Coalition") -> "Outcome":
    # torch takes seconds to load: replications of agreement alone do without.
    from tclearn.simulation.coalition.run import simulate

    return simulate(scenario, coalition, MemoryRun(), lambda _: None, lambda: None)


def found_coalition(scenario: Scenario) -> "Coalition":
    """Found a coalition, and try the user's code on it."""
    from tclearn.simulation.coalition.bootstrap import bootstrap
    from tclearn.simulation.coalition.learning.own_code_trial import try_own_code

    coalition = bootstrap(scenario)
    try_own_code(scenario, coalition.plan, coalition.cohort)
    return coalition


def _latencies(trial: Trial, outcome: TrialOutcome) -> tuple[int | None, int | None, int | None]:
    """The mean duration of a slot from its first opening; None where the event never came.

    The three times end when the first correct hospital has decided, when more than two thirds of
    all hospitals have, and when the last one that termination requires has.
    """
    correct = [each for each in trial.instances if hospital_of(each) not in outcome.faulty]
    two_thirds = 2 * len(trial.hospitals) // 3
    slots: list[list[int]] = []
    for index in range(trial.slots):
        decided = [outcome.decisions[each][index : index + 1] for each in correct]
        all_decisions = [decision for each in decided for decision in each]
        if not all_decisions:
            return None, None, None
        start_us = min(each.opened_us for each in all_decisions)
        slots.append(sorted(each.time_us - start_us for each in all_decisions))
    held = outcome.findings[Property.TERMINATION].status is Status.HELD
    enough = all(len(times) > two_thirds for times in slots)
    return (
        _mean(times[0] for times in slots),
        _mean(times[two_thirds] for times in slots) if enough else None,
        _mean(times[-1] for times in slots) if held else None,
    )


def _mean(times: Iterable[int]) -> int:
    taken = tuple(times)
    return sum(taken) // len(taken)
