"""Decision correctness: whether outcomes match the hospitals' own verdicts."""

from collections.abc import Sequence

from tclearn.config.faults import Crash, Silence, hospital_of
from tclearn.consensus.leaders import leader_of
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.run import TrialOutcome
from tclearn.simulation.consensus_only.trial import Trial
from tclearn.simulation.consensus_only.values import LeaderViews, accepts, derive_slot_values
from tclearn.simulation.engine.findings import Status


def judge_decisions(trial: Trial, outcome: TrialOutcome) -> Status:
    """Whether each candidate was adopted exactly if all correct hospitals accept it.

    A slot does not count if their verdicts differ, or if its leader stops or equivocates. A slot
    decided as *absent* has adopted nothing. The status is undecided if a correct hospital has not
    decided.
    """
    if trial.mode == "bare":
        return Status.HELD  # nobody judges anything
    correct = [each for each in trial.instances if hospital_of(each) not in outcome.faulty]
    for slot in range(1, trial.slots + 1):
        wanted = _unanimous(trial, slot, correct)
        if wanted is None:
            continue
        accepted = derive_slot_values(slot).accepted
        for instance in correct:
            decisions = outcome.decisions[instance]
            if len(decisions) >= slot and (decisions[slot - 1].value == accepted) != wanted:
                return Status.VIOLATED
    if outcome.findings[Property.TERMINATION].status is not Status.HELD:
        return Status.UNDECIDED
    return Status.HELD


def _unanimous(trial: Trial, slot: int, correct: Sequence[str]) -> bool | None:
    """The common verdict of all correct hospitals on a slot's candidate, or None."""
    if _stops(trial, slot) or LeaderViews(trial).two(slot):
        return None
    opinions = {accepts(trial, slot, instance) for instance in correct}
    return opinions.pop() if len(opinions) == 1 else None


def _stops(trial: Trial, slot: int) -> bool:
    leader = leader_of(slot, trial.hospitals)
    return any(
        (isinstance(fault, Silence) and fault.hospital == leader and fault.from_round <= slot)
        or (isinstance(fault, Crash) and fault.hospital == leader)
        for fault in trial.faults
    )
