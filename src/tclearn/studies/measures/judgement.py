"""Decision correctness: whether outcomes match the hospitals' own verdicts.

In a consensus-only run (a *trial*), each slot has a candidate model on which every hospital gives a
verdict. This module computes the `judgement` measure, which is violated if a slot decides against
the unanimous verdict of the correct hospitals.
"""

from bisect import bisect_right
from collections.abc import Sequence
from itertools import chain

from tclearn.config.faults import hospital_of
from tclearn.config.faults.windows import Span
from tclearn.consensus.leaders import leader_of
from tclearn.simulation.adversaries import FaultTimeline
from tclearn.simulation.consensus_only.outcome import Decision
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.run import TrialOutcome
from tclearn.simulation.consensus_only.trial import Trial
from tclearn.simulation.consensus_only.values import (
    accepts,
    derive_slot_values,
    find_poisons,
    is_two_faced,
)
from tclearn.simulation.engine.findings import Status


def judge_decisions(trial: Trial, outcome: TrialOutcome) -> Status:
    """Whether each candidate was adopted exactly if all correct hospitals accept it.

    A slot does not count if their verdicts differ, or if its leader equivocates. An empty slot has
    adopted nothing, which only an outage that overlaps it excuses. The status is undecided if a
    correct hospital has not decided.
    """
    if trial.mode == "bare":
        return Status.HELD  # nobody judges anything
    timeline = trial.build_timeline()
    correct = [
        instance for instance in trial.instances if hospital_of(instance) not in outcome.faulty
    ]
    for slot in range(1, trial.slots + 1):
        wanted = _unanimous(trial, timeline, slot, correct)
        if wanted is None:
            continue
        values = derive_slot_values(slot, salt=trial.salt)
        decided = {decision.value for decision in _list_decisions(outcome, slot, correct)}
        if values.absent in decided and _has_outage(trial, timeline, outcome, slot, correct):
            decided.remove(values.absent)
        if any((value == values.accepted) != wanted for value in decided):
            return Status.VIOLATED
    if outcome.findings[Property.TERMINATION].status is not Status.HELD:
        return Status.UNDECIDED
    return Status.HELD


def _unanimous(
    trial: Trial, timeline: FaultTimeline, slot: int, correct: Sequence[str]
) -> bool | None:
    """The common verdict of all correct hospitals on a slot's candidate, or None."""
    leader = leader_of(slot, trial.hospitals)
    if is_two_faced(timeline, leader, slot):
        return None
    poisoned = bool(find_poisons(timeline, leader, slot))
    opinions = {accepts(trial, slot, instance, poisoned=poisoned) for instance in correct}
    return opinions.pop() if len(opinions) == 1 else None


def _has_outage(
    trial: Trial, timeline: FaultTimeline, outcome: TrialOutcome, slot: int, correct: Sequence[str]
) -> bool:
    """Whether the network was divided in a slot, or its leader or a correct hospital was away."""
    needed = {leader_of(slot, trial.hospitals), *correct}
    span = _measure_span(outcome, slot, correct)

    # An outage lasts until its hospitals have caught up, so the slots in which they lag count too.
    # A hospital lags if it has not opened this slot after half of the wait for the candidate.
    due_us = span.start_us + trial.waits.proposal_us // 2
    height = min(
        bisect_right(outcome.decisions[instance], due_us, key=lambda decision: decision.time_us)
        for instance in needed
    )
    missed = (_measure_span(outcome, earlier, correct) for earlier in range(height + 1, slot))
    return any(
        timeline.is_divided(part) or timeline.find_absent(part) & needed
        for part in chain([span], missed)
    )


def _measure_span(outcome: TrialOutcome, slot: int, correct: Sequence[str]) -> Span:
    """Return a slot's span: from the first decision of the previous slot to its own first one."""

    def first_us(number: int) -> int:
        return min(decision.time_us for decision in _list_decisions(outcome, number, correct))

    return Span(slot, first_us(slot - 1) if slot > 1 else 0, first_us(slot))


def _list_decisions(outcome: TrialOutcome, slot: int, instances: Sequence[str]) -> list[Decision]:
    chains = (outcome.decisions[instance] for instance in instances)
    return [decisions[slot - 1] for decisions in chains if len(decisions) >= slot]
