"""Gives a cell of a stored study the task that ran, although later releases plan it differently.

This serves only to show a stored replication. A repeated study gets all corrections.
"""

from dataclasses import replace
from itertools import chain
from pathlib import Path

from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.past_semantics import SEMANTICS, SEMANTICS_OF_RELEASES

from ..definition.earlier_releases import is_early_study
from ..execution.task import CellTask
from ..faults.placement import find_smallest, purpose_of, sets_of
from .store import StudyDirectory


def restore_task(task: CellTask, directory: Path) -> CellTask:
    """Return a task as the release that wrote a study's directory ran it.

    Raises:
        StoreError: The study's record cannot be read.
    """
    task = _restore_semantics(task, directory)
    if not is_early_study(directory):
        return task
    task = replace(task, has_early_network=True)
    if not (task.faulty or task.chance):
        return replace(task, fault=None)  # a split without liars had no partition
    if task.placement == "targeted":
        return replace(task, placement=_list_early_targets(task))
    return task


def _restore_semantics(task: CellTask, directory: Path) -> CellTask:
    """Fill in `data.semantics`, which a stored file lacks if an axis replaces the section."""
    record = StudyDirectory(directory).summary() or {}
    environment = record.get("environment")
    release = environment.get("tclearn") if isinstance(environment, dict) else None
    number = record.get("semantics", SEMANTICS_OF_RELEASES.get(str(release)))
    is_known = isinstance(number, int) and number in SEMANTICS
    if not is_known or "semantics" in task.scenario.data.model_fields_set:
        return task
    data = task.scenario.data.model_copy(update={"semantics": number})
    return replace(task, scenario=task.scenario.model_copy(update={"data": data}))


def _list_early_targets(task: CellTask) -> tuple[NodeId, ...]:
    """The largest groups, or else a smallest set that follows from the quorum sets alone."""
    if task.by is not None:
        return tuple(chain(*sorted(task.groups, key=len, reverse=True)))
    sets = sets_of(task.scenario)
    is_scp = task.scenario.protocol.name == "scp"
    targets = find_smallest(sets, purpose_of(task.fault), deletion=is_scp)
    return tuple(name for name in sets if name in targets)
