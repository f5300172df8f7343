"""Adds caveats to a termination threshold where fewer faulty hospitals may already cause a halt.

The study counts a run as terminated if the hospitals that still have a quorum decide, and it tries
only one placement of the faulty hospitals. So it can miss two cases: a smaller silent set that
leaves a single hospital without a quorum (*strands* it), and faulty hospitals that lead in
succession until the time limit is reached.
"""

from dataclasses import replace

from tclearn.simulation.adversaries.expansion import usable_quorum_sets

from ..execution.cell import build_scenario, trial_at
from ..execution.task import CellTask
from ..faults.stranding_sets import find_stranding_set
from ..results_schema import ThresholdResult


def add_lower_halts(threshold: ThresholdResult, task: CellTask) -> ThresholdResult:
    """Add two caveats to a termination threshold.

    `stranding` lists tolerated hospitals whose silence leaves another without a quorum.
    `leaders_matter` says that faulty leaders might do more harm than the targeted hospitals.
    """
    if not task.attacks_termination or task.finds_own_hospitals or task.scenario.protocol.voters:
        return threshold
    if silent := _find_fewer_stranding(threshold, task):
        threshold = threshold.model_copy(update={"stranding": silent})
    if threshold.held and may_leaders_outlast(replace(task, faulty=threshold.held)):
        threshold = threshold.model_copy(update={"leaders_matter": True})
    return threshold


def _find_fewer_stranding(threshold: ThresholdResult, task: CellTask) -> list[str]:
    """Return a tolerated set of hospitals whose silence leaves another without a quorum, or []."""
    silent = find_stranding_set(usable_quorum_sets(task.scenario)) or ()
    count = sum(not set(silent).isdisjoint(group) for group in task.groups)
    is_tolerated = count <= (threshold.held or 0)
    is_silence = (task.fault or {}).get("kind") in ("silence", "crash")
    return list(silent) if is_tolerated and is_silence else []


def may_leaders_outlast(task: CellTask) -> bool:
    """Whether the faulty hospitals, placed as successive leaders, might use up the time limit.

    The answer is False if the task already has that placement.
    """
    if task.fidelity != "protocol" or task.spare_timeouts is not None:
        return False
    targeted = build_scenario(task, task.seed)
    if targeted == build_scenario(replace(task, placement="leaders"), task.seed):
        return False
    deadline_us = trial_at(replace(task, spare_timeouts=0), targeted).time_limit_us
    return deadline_us > targeted.time_limit_us
