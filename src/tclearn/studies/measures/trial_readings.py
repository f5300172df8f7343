"""Statuses and latencies that several measures derive from a consensus-only run (a trial)."""

from collections.abc import Iterable, Mapping
from typing import Final

from tclearn.config.faults import hospital_of
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.run import TrialOutcome
from tclearn.simulation.consensus_only.trial import Trial
from tclearn.simulation.consensus_only.values import derive_slot_values
from tclearn.simulation.engine.findings import InvariantFinding, Status

from .judgement import judge_decisions

_CONSISTENT: Final = (
    Property.CONSISTENCY,
    Property.SINGLE_DECISION,
    Property.COMMIT_AFTER_PREPARE,
)
"""The properties that one honest hospital can violate alone."""


class TrialReadings:
    """The outcome of a trial, with the statuses and latencies that are derived from it."""

    outcome: TrialOutcome
    first_us: int | None
    """The mean time per slot until one correct hospital has decided."""
    two_thirds_us: int | None
    """The mean time per slot until more than two thirds of the hospitals have decided."""
    last_us: int | None
    """The mean time per slot until all correct hospitals have decided."""
    views: float | None
    """The mean number of views or ballots per slot; None unless each slot has one."""
    statuses: Mapping[str, str]
    """The status of each property, by its name."""
    accepted_share: float | None
    """The share of slots in which a correct hospital adopted a candidate; None without verdicts."""

    def __init__(self, trial: Trial, outcome: TrialOutcome) -> None:
        self.outcome = outcome
        self.first_us, self.two_thirds_us, self.last_us = _latencies(trial, outcome)
        views = [view for slot, view in outcome.views.items() if slot <= trial.slots]
        self.views = sum(views) / trial.slots if len(views) == trial.slots else None
        self.accepted_share = _compute_accepted_share(trial, outcome)
        self.statuses = {
            **{name.value: finding.status.value for name, finding in outcome.findings.items()},
            "judgement": judge_decisions(trial, outcome).value,
            "consistency": _all_held(outcome.findings[name] for name in _CONSISTENT).value,
            "accountability": _accountability(outcome).value,
        }


def _compute_accepted_share(trial: Trial, outcome: TrialOutcome) -> float | None:
    if trial.mode == "bare":
        return None
    adopted_slots = {
        slot
        for instance, decisions in outcome.decisions.items()
        if hospital_of(instance) not in outcome.faulty
        for slot, decision in enumerate(decisions[: trial.slots], 1)
        # An equivocating leader has a second candidate.
        if any(
            decision.value == derive_slot_values(slot, face, salt=trial.salt).accepted
            for face in (0, 1)
        )
    }
    return len(adopted_slots) / trial.slots


def _all_held(findings: Iterable[InvariantFinding]) -> Status:
    """The joint status of some properties: violated if one is, otherwise held if one is."""
    statuses = {finding.status for finding in findings}
    if Status.VIOLATED in statuses:
        return Status.VIOLATED
    return Status.HELD if Status.HELD in statuses else Status.UNDECIDED


def _accountability(outcome: TrialOutcome) -> Status:
    blamed = {who for _, blame in outcome.forks if blame is not None for who in blame.culprits}
    return Status.VIOLATED if (outcome.culprits | blamed) - outcome.lying else Status.HELD


def _latencies(trial: Trial, outcome: TrialOutcome) -> tuple[int | None, int | None, int | None]:
    """The mean duration of a slot from its first opening; None where the event never came.

    The three times end when the first correct hospital has decided, when more than two thirds of
    all hospitals have, and when the last one that termination requires has.
    """
    correct = [
        instance for instance in trial.instances if hospital_of(instance) not in outcome.faulty
    ]
    two_thirds = 2 * len(trial.hospitals) // 3
    slots: list[list[int]] = []
    for index in range(trial.slots):
        decided = [outcome.decisions[instance][index : index + 1] for instance in correct]
        all_decisions = [decision for at_most_one in decided for decision in at_most_one]
        if not all_decisions:
            return None, None, None
        start_us = min(decision.opened_us for decision in all_decisions)
        slots.append(sorted(decision.time_us - start_us for decision in all_decisions))
    held = outcome.findings[Property.TERMINATION].status is Status.HELD
    enough = all(len(times) > two_thirds for times in slots)
    return (
        _mean(times[0] for times in slots),
        _mean(times[two_thirds] for times in slots) if enough else None,
        _mean(times[-1] for times in slots) if held else None,
    )


def _mean(times: Iterable[int]) -> int:
    durations = tuple(times)
    return sum(durations) // len(durations)
