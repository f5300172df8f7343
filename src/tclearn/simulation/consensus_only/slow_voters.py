"""Counts `silence`, `bias` and `collude` as having acted if a slot was decided without the vote.

A trial ends as soon as the correct hospitals have decided, and a faulty one may by chance not yet
have the candidate. Studies discard runs in which a fault never acted. Without this correction they
would discard only runs that went well, which would bias their results.
"""

from collections.abc import Iterable

from tclearn.config.faults import Bias, Collude, Crash, Silence
from tclearn.config.faults.windows import Span
from tclearn.consensus.leaders import leader_of

from ..engine.plan import RunPlan
from .outcome import Decision
from .trial import Trial
from .values import derive_slot_values


def report_slow_voters(trial: Trial, plan: RunPlan, decisions: Iterable[Decision]) -> None:
    """Log as having acted the voting faults whose hospitals were too slow to vote on a candidate.

    `decisions` are those of a correct hospital.
    """
    timeline = plan.timeline
    idle = {name for fault in plan.log.accounts() if not fault.acted for name in fault.hospitals}
    if not idle:
        return
    for decision in decisions:
        slot = decision.slot
        if decision.value == derive_slot_values(slot, salt=trial.salt).absent:
            continue
        leader = leader_of(slot, trial.hospitals)
        span = Span(slot, decision.opened_us, decision.time_us)
        down = {crash.hospital for crash in timeline.find_during(Crash, span)}
        for hospital in idle - down - timeline.find_cut_off(leader, span):
            dictated = timeline.dictate_verdict(hospital, slot, leader)
            if silence := timeline.find(Silence, hospital, slot):
                plan.log.acted(silence)
            elif dictated is not None and trial.mode == "judged":
                for fault in dictated.causes:
                    if isinstance(fault, Bias | Collude):
                        plan.log.acted(fault)
