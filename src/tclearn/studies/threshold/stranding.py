"""Lowers the `halt` threshold to the fewest silent hospitals that strand one honest hospital.

With heterogeneous quorum sets, a few silent hospitals can leave one honest hospital without a
quorum (*strand* it) while the others keep deciding. The ledger's study counts such a run as
terminated, so this case is computed from the quorum sets and confirmed by a run.
"""

from dataclasses import replace

from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.humanize import join_names
from tclearn.simulation.consensus_only.run import run_trial

from ..execution.cell import build_scenario, trial_at
from ..execution.task import CellTask
from ..faults.placement import sets_of
from ..faults.stranding_sets import find_stranding_set
from .result import Tolerance


def add_stranding(task: CellTask, of_all: Tolerance) -> Tolerance:
    """Lower the `halt` threshold if fewer silent hospitals can strand one honest hospital.

    `of_all` is the threshold at which silence stops all honest hospitals.
    """
    row = replace(of_all, stops_all=of_all.breaks)
    silent = find_stranding_set(sets_of(task.scenario))
    if silent is None:
        return row

    # A set that strands some hospitals counts only if it is smaller than one that stops all.
    count = len(silent)
    if row.theory is not None:
        row = replace(row, theory=min(row.theory, count))
    if of_all.breaks is not None and of_all.breaks <= count:
        return row

    # The set follows from the quorum sets, so a run must confirm it.
    stranded = list_undecided(task, silent, task.seed)
    if not stranded:  # a user's protocol may decide without a quorum
        return replace(row, theory=count, agrees=False)
    lowered = replace(
        row,
        tolerated=count - 1,
        breaks=count,
        theory=count,
        agrees=of_all.agrees is not False,
        hospitals=silent,
        attack="silence",
        stranded=stranded,
    )
    everybody = "no number of silent hospitals stops all others"
    if of_all.breaks is not None:
        everybody = f"it takes {of_all.breaks} silent hospitals to stop all others"
    return lowered.with_note(
        f"the silence of {join_names(silent)} cuts off {join_names(stranded)}; {everybody}"
    )


def list_undecided(task: CellTask, silent: tuple[NodeId, ...], seed: int) -> tuple[NodeId, ...]:
    """Run one slot until its deadline, and return the honest hospitals that have not decided."""
    scenario = build_scenario(replace(task, faulty=len(silent), placement=silent), seed)
    outcome = run_trial(replace(trial_at(task, scenario), waits_for_stranded=True))
    honest = (hospital for hospital in scenario.hospitals if hospital not in silent)
    return tuple(hospital for hospital in honest if not outcome.decisions[hospital])
