"""Draws rates that are all 0 or 100 % as a grid, because their curves would hide each other."""

from collections.abc import Sequence
from typing import Final

from tclearn.studies.presentation.conditions import list_conditions
from tclearn.studies.presentation.figure_words import (
    annotate_outcome,
    describe_grid,
    name_outcome,
)
from tclearn.studies.results_schema import CellResult, StudyFacts
from tclearn.studies.wording.captions import define_measure

from ..charts.chart import GridCell, GridChart, GridPanel
from .axes import (
    FAULTY,
    HOSPITALS,
    Where,
    count_hospitals,
    counts_all_faults,
    is_number,
    line_name,
    make_title,
    select_at,
)

COLUMNS_MAX: Final = 32
"""The most numbers of faulty hospitals in a panel; more would not fit a phone."""


def chart_outcomes(results: StudyFacts, where: Where, row_axis: str | None) -> GridChart | None:
    """Draw the cells at a point of a study; None unless all runs of each cell ended alike."""
    selected_cells = [
        cell for cell in select_at(results.cells, where) if is_number(cell.axes.get(FAULTY))
    ]
    if not selected_cells or not all(_is_unanimous(results, cell) for cell in selected_cells):
        return None
    shown = results.restrict(selected_cells)

    # Each size has a panel, because one third lies at another number in each.
    by_size: dict[str, list[CellResult]] = {}
    for cell in shown.cells:
        size = count_hospitals(cell)
        title = f"faulty hospitals, of {size}" if size else f"faulty {cell.unit}s"
        by_size.setdefault(title, []).append(cell)
    panels = tuple(_make_panel(title, shown, cells, row_axis) for title, cells in by_size.items())
    if any(len(panel.columns) > COLUMNS_MAX for panel in panels):
        return None
    return GridChart(
        key="outcomes",
        title=make_title(f"Failures by the number of faulty {shown.unit}s", where, results),
        about=define_measure(shown),
        panels=panels,
        footnote=(describe_grid(shown), *list_conditions(shown)),
    )


def _is_unanimous(results: StudyFacts, cell: CellResult) -> bool:
    """Whether a cell's rate says that its property held in every run, or failed in every run."""
    question = results.question_of(cell)
    if not question.asks_for_rate or question.status not in ("held", "violated"):
        return False
    flawless_rate = 1 if question.status == "held" else 0
    if cell.count_failures(cell.estimate.of) == cell.replications:
        return cell.estimate.value == 1 - flawless_rate
    return cell.estimate_measure(cell.estimate.of).value == 1


def _make_panel(
    title: str, shown: StudyFacts, cells: Sequence[CellResult], row_axis: str | None
) -> GridPanel:
    size = count_hospitals(cells[0])
    counts = sorted({cell.faulty_count for cell in cells})
    # The title tells the size, unless the axis has labels of its own.
    titled_axes = [HOSPITALS] if cells[0].axes.get(HOSPITALS) == size else []
    if row_axis in titled_axes:
        row_axis = None

    groups: dict[str, dict[str, tuple[GridCell | None, ...]]] = {}
    for family in shown.restrict(cells).families:
        heading = name_outcome(shown, family[0], [row_axis, *titled_axes])
        name = "" if row_axis is None else line_name(shown, row_axis, family[0].axes[row_axis])
        by_count = {cell.faulty_count: _make_cell(cell) for cell in family}
        groups.setdefault(heading, {})[name] = tuple(map(by_count.get, counts))

    below_third = sum(3 * count < size for count in counts)
    has_mark = counts_all_faults(cells) and below_third < len(counts)
    return GridPanel(title, tuple(map(str, counts)), groups, below_third if has_mark else 0)


def _make_cell(cell: CellResult) -> GridCell:
    estimate = cell.estimate
    return GridCell(
        has_failed=cell.count_failures(estimate.of) > 0,
        contradicts_theory=estimate.theory in (0, 1) and estimate.theory != estimate.value,
        note=annotate_outcome(cell),
    )
