"""Lowers the row `halt` to the fewest silent hospitals that leave one honest hospital undecided.

The ledger's study measures termination, which excuses a stranded hospital while others decide.
Stranded hospitals can strand further ones, but the first is blocked by the silent ones alone. A
smallest set that strands anybody is therefore a smallest v-blocking set (Mazières 2015, section 5).
"""

from collections.abc import Sequence
from dataclasses import replace
from itertools import chain

from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.humanize import join_names
from tclearn.simulation.consensus_only.run import run_trial

from ..execution.cell import build_scenario, trial_at
from ..execution.task import Task
from ..faults.placement import sets_of
from .result import Tolerance


def add_stranding(task: Task, of_all: Tolerance) -> Tolerance:
    """The row `halt`, from the threshold at which silence stops all honest hospitals."""
    row = replace(of_all, stops_all=of_all.breaks)
    silent = find_stranding_set(sets_of(task.scenario))
    if silent is None:
        return row
    count = len(silent)
    if row.theory is not None:
        row = replace(row, theory=min(row.theory, count))
    if of_all.breaks is not None and of_all.breaks <= count:
        return row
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


def find_stranding_set(sets: QuorumSets) -> tuple[NodeId, ...] | None:
    """A smallest set without which another hospital has no quorum; None if nobody needs others."""
    blocking = (_find_blocking_set(quorum_set, owner) for owner, quorum_set in sets.items())
    smallest = min(filter(None, blocking), key=len, default=None)
    return None if smallest is None else tuple(each for each in sets if each in smallest)


def _find_blocking_set(quorum_set: QuorumSet, owner: NodeId) -> Sequence[NodeId] | None:
    """A smallest set of others that hits every slice; None if the owner alone is a slice."""
    # A quorum set names each hospital once, so its entries are blocked independently.
    singles = [(each,) for each in quorum_set.validators if each != owner]
    inner = [_find_blocking_set(each, owner) for each in quorum_set.inner_sets]
    entries = [*singles, *sorted(filter(None, inner), key=len)]
    needed = quorum_set.entry_count - quorum_set.threshold + 1
    return None if len(entries) < needed else tuple(chain(*entries[:needed]))


def list_undecided(task: Task, silent: tuple[NodeId, ...], seed: int) -> tuple[NodeId, ...]:
    """Run one slot until its deadline, and return the honest hospitals that have not decided."""
    scenario = build_scenario(replace(task, faulty=len(silent), placement=silent), seed)
    outcome = run_trial(replace(trial_at(task, scenario), waits_for_stranded=True))
    honest = (each for each in scenario.hospitals if each not in silent)
    return tuple(each for each in honest if not outcome.decisions[each])
