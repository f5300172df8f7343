"""The figures of a study that asks how many models Byzantine voters block or pass."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from tclearn.studies.presentation.description import switch_measure
from tclearn.studies.results_schema import CellResult, StudyFacts

from ..charts.chart import ChartAxis, LineChart, Symbol
from .axes import FAULTY, HOSPITALS, LINES_MAX, THIRD_MARK, is_number, position, value_words
from .charts import draw_measured
from .measures import find_scale

_SYMBOLS: Final[Mapping[str, Symbol]] = {"lost_rate": "circle", "adopted_rate": "triangle"}
"""The measures that these figures are for."""
_ABOUT: Final = (
    "Circles show the honest models that were lost, and triangles the poisoned ones adopted."
)


def chart_votes(results: StudyFacts) -> Iterator[LineChart]:
    """Chart the lost and adopted models, and the test score, against the share of attackers.

    Nothing is yielded for a study that asks something else.
    """
    if not all(map(_counts_votes, results.cells)):
        return
    curves = _group_curves(results.cells)
    if not 1 <= len(curves) <= LINES_MAX:
        return
    symbols = {name: _SYMBOLS[cells[0].estimate.of] for name, cells in curves.items()}
    yield _draw("votes", results, symbols)
    scores = switch_measure(results, "test_score")
    if any(cell.estimate.value is not None for cell in scores.cells):
        yield _draw("votes-score", scores, symbols)


def _draw(key: str, results: StudyFacts, symbols: Mapping[str, Symbol]) -> LineChart:
    scale = find_scale(results)
    lines = []
    for number, (name, cells) in enumerate(_group_curves(results.cells).items()):
        shares = [position(cell, FAULTY) / position(cell, HOSPITALS) for cell in cells]
        line = draw_measured(name, shares, cells, scale, number)
        # Intervals are in the tooltips, because the bars of so many lines would cover each other.
        lines.append(replace(line, low=(), high=(), symbol=symbols.get(name, "circle")))
    x = ChartAxis("share of attackers", percent=True)
    chart = LineChart(key, scale.title, _ABOUT, x, scale.axis, tuple(lines))
    return replace(chart, reference=THIRD_MARK, footnote=scale.footnote)


def _counts_votes(cell: CellResult) -> bool:
    has_share = is_number(cell.axes.get(FAULTY)) and is_number(cell.axes.get(HOSPITALS))
    return has_share and cell.estimate.of in _SYMBOLS


def _group_curves(cells: Sequence[CellResult]) -> dict[str, list[CellResult]]:
    """The cells that differ only in their number of liars, by the name of their line."""
    curves: dict[str, list[CellResult]] = {}
    varying = {
        name for cell in cells for name in cell.axes if cell.axes[name] != cells[0].axes[name]
    }
    for cell in cells:
        words = (value_words(cell.axes[name]) for name in cell.axes if name in varying - {FAULTY})
        curves.setdefault(", ".join(words) or "measured", []).append(cell)
    return curves
