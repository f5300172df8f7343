"""Finds the cells that gave identical results in every run, and the axes that changed nothing."""

from collections.abc import Sequence

from tclearn.crypto.digest import sha256

from ..definition.axes import FAULTY_AXIS
from ..definition.family import Question
from ..measures import MEASURES
from ..results_schema import CellResult, StudyFacts
from .estimates import Rows


def digest_results(rows: Rows, question: Question) -> bytes:
    """A digest of a cell's question, and of the measures of its runs."""
    # Any key changes the chain id, and thereby the messages of a full run, but not its models.
    asks_for_learning = MEASURES[question.of].learning is not None
    names = [
        name for name, measure in MEASURES.items() if measure.learning or not asks_for_learning
    ]
    values = [[row.get(name) for name in names] for row in rows]
    return sha256(repr((question, values)).encode())


def are_identical(results: StudyFacts, *groups: Sequence[CellResult]) -> bool:
    """Whether some lists of cells gave identical results, cell by cell."""
    return len({tuple(results.same_as.get(c.id, c.id) for c in cells) for cells in groups}) == 1


def find_unchanging_axes(results: StudyFacts) -> list[str]:
    """The axes all of whose values gave identical results, with every value of the other axes."""
    unchanging = []
    for axis in results.axes:
        # Faulty hospitals that change nothing are a finding, and idle faults have their own note.
        if axis.name == FAULTY_AXIS or len(axis.values) < 2:
            continue
        by_value: dict[str, list[CellResult]] = {repr(value): [] for value in axis.values}
        for cell in results.cells:
            by_value.setdefault(repr(cell.axes[axis.name]), []).append(cell)
        if results.same_as and are_identical(results, *by_value.values()):
            unchanging.append(axis.name)
    return unchanging
