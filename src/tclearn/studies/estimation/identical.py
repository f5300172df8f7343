"""Finds the cells that gave identical results in every run, and the axes that changed nothing.

An axis without any effect usually means that its setting does not apply to the scenario, so the
study warns about it. Cells are compared by a digest of their rows.
"""

from collections.abc import Iterator, Sequence
from statistics import fmean
from typing import Final

from tclearn.crypto.digest import sha256

from ..definition.axes import FAULTY_AXIS, format_label
from ..definition.family import Question
from ..measures import MEASURES
from ..measures.custom import list_custom
from ..results_schema import CellResult, StudyFacts
from .estimates import Rows

_NOTABLE_SLOWDOWN: Final = 1.2
"""The ratio of the slowest to the fastest mean time above which a note reports the times.

Smaller ratios are ignored, because any key changes the delays a little.
"""


def digest_results(rows: Rows, question: Question, fidelity: str) -> bytes:
    """A digest of a cell's question, and of the measures of its runs."""
    is_of_learning = _compares_only_learning(question.of, fidelity)
    names = [name for name, measure in MEASURES.items() if measure.learning or not is_of_learning]
    names += list_custom(rows)
    values = [[row.get(name) for name in names] for row in rows]
    return sha256(repr((question, values)).encode())


def _compares_only_learning(of: str, fidelity: str) -> bool:
    # Any key changes the chain id, and thereby the messages of a full run, but not its models.
    return fidelity == "full" and (of not in MEASURES or MEASURES[of].learning is not None)


def note_unchanging_axes(results: StudyFacts) -> Iterator[str]:
    """Yield a sentence for each axis that changed nothing."""
    asked = {cell.estimate.of for cell in results.cells}
    is_of_learning = any(_compares_only_learning(of, results.fidelity) for of in asked)
    scope, compared = (" in learning", "scores") if is_of_learning else ("", "results")
    for axis in _find_unchanging_axes(results):
        identical = f"its values gave identical {compared}{_compare_times(results, axis)}"
        yield f"The axis {axis} changed nothing{scope}: {identical}"


def _compare_times(results: StudyFacts, axis: str) -> str:
    """Give the times of an axis's fastest and slowest values; empty if they hardly differ."""
    times_s: dict[str, list[float]] = {}
    for cell in results.cells:
        if cell.curve and "seconds" in cell.curve:
            times_s.setdefault(format_label(cell.axes[axis]), []).append(cell.curve["seconds"][-1])
    means = sorted((fmean(times), label) for label, times in times_s.items())
    if not means or means[-1][0] <= _NOTABLE_SLOWDOWN * means[0][0]:
        return ""
    fastest, slowest = (f"{time:.3g} s with '{label}'" for time, label in (means[0], means[-1]))
    return f", but in a mean simulated time of {fastest} and {slowest}"


def are_identical(results: StudyFacts, *groups: Sequence[CellResult]) -> bool:
    """Whether some lists of cells gave identical results, cell by cell."""
    firsts = {tuple(results.same_as.get(cell.id, cell.id) for cell in cells) for cells in groups}
    return len(firsts) == 1


def _find_unchanging_axes(results: StudyFacts) -> list[str]:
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
