"""The `observers` appendix: the data that each party can read in each cell, and the cost."""

from dataclasses import dataclass
from functools import partial

from tclearn.analysis.leakage.matrix import (
    ObserverRow,
    build_matrix,
    make_wiretap,
    most_updates_read,
)
from tclearn.analysis.replay.repetition import replay_in_scratch
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.runs.reading.inputs import RunInputs
from tclearn.studies.definition.family import Cell
from tclearn.studies.definition.plan import StudyPlan
from tclearn.studies.execution.cell import build_scenario
from tclearn.studies.execution.task import replication_seed

from .appendix import Measurements


@dataclass(frozen=True, slots=True, kw_only=True)
class ObservedCell:
    """What each observer can read in the first replication of a cell, and what it costs."""

    label: str
    """The values of the cell's axes, joined by commas."""
    listener: ObserverRow
    """The data that an eavesdropper on the network can read."""
    member_updates: int
    """The most updates of other hospitals that one member reads."""
    auditor: ObserverRow
    """The data that the files reveal without a key."""
    test_score: int | None
    """The score on the test set T, in millionths."""
    round_us: int
    """Simulated time per round."""
    round_bytes: int
    """Bytes sent per round."""


def observe_cells(plan: StudyPlan, saved: Measurements) -> list[ObservedCell]:
    """Repeat the first replication of every cell with a wiretap."""
    cells = [cell for family in plan.families for cell in family.cells()]
    saved.total = len(cells)
    return [saved.get(f"cell-{cell.id}", ObservedCell, partial(_observe, cell)) for cell in cells]


def _observe(cell: Cell) -> ObservedCell:
    scenario = build_scenario(cell.task, replication_seed(cell.task.seed, 0))
    inputs = RunInputs(scenario, bootstrap(scenario))
    tap = make_wiretap(inputs)
    with replay_in_scratch(inputs, lambda *_: None, follower=tap) as repetition:
        directory, outcome = repetition.directory, repetition.outcome
        listener, *_, auditor = build_matrix(tap, inputs, directory).rows
        member_updates = most_updates_read(tap, inputs.coalition, directory)
    return ObservedCell(
        label=", ".join(map(str, cell.axes.values())),
        listener=listener,
        member_updates=member_updates,
        auditor=auditor,
        test_score=None if outcome.on_test is None else outcome.on_test.coalition,
        round_us=outcome.time_us // scenario.rounds,
        round_bytes=sum(traffic.size_bytes for traffic in outcome.traffic.values())
        // scenario.rounds,
    )
