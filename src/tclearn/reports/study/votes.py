"""The figures of a study that asks how many models liars block or pass."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from tclearn.studies.measures import find_measure
from tclearn.studies.measures.notation import format_estimate
from tclearn.studies.results_schema import CellResult

from ..charts.chart import Line, LineChart, Symbol
from ..charts.one_third import chart_by_liars
from ..charts.palette import series
from .axes import FAULTY, HOSPITALS, LINES_MAX, is_number, position, value_words

_SYMBOLS: Final[Mapping[str, Symbol]] = {"lost_rate": "circle", "adopted_rate": "triangle"}
"""The measures that these figures are for."""
_ABOUT: Final = (
    "Circles are runs that count lost honest models, and triangles adopted poisoned ones."
)


def chart_votes(cells: Sequence[CellResult]) -> Iterator[LineChart]:
    """Both shares against the share of liars, and then the score on T; none for other studies."""
    if not all(map(_counts_votes, cells)):
        return
    curves = _group_curves(cells)
    if not 1 <= len(curves) <= LINES_MAX:
        return
    title = "Honest models lost, and poisoned models adopted"
    yield chart_by_liars("votes", title, _ABOUT, "share of models", _draw_curves(curves))
    scores = _draw_curves(curves, "test_score")
    if any(value is not None for line in scores for value in line.y):
        yield chart_by_liars(
            "votes-score", "Test score of the same runs", _ABOUT, "test score", scores
        )


def _counts_votes(cell: CellResult) -> bool:
    has_share = is_number(cell.axes.get(FAULTY)) and is_number(cell.axes.get(HOSPITALS))
    return has_share and cell.estimate.of in _SYMBOLS


def _group_curves(cells: Sequence[CellResult]) -> dict[str, list[CellResult]]:
    """The cells that differ only in their number of liars, by the name of their line."""
    curves: dict[str, list[CellResult]] = {}
    varying = {
        name for each in cells for name in each.axes if each.axes[name] != cells[0].axes[name]
    }
    for cell in cells:
        words = (value_words(cell.axes[name]) for name in cell.axes if name in varying - {FAULTY})
        curves.setdefault(", ".join(words) or "measured", []).append(cell)
    return curves


def _draw_curves(curves: Mapping[str, Sequence[CellResult]], of: str | None = None) -> list[Line]:
    """A line for each curve, of the measure that its cells ask for unless `of` names another."""
    return [
        _draw_curve(name, cells, of or cells[0].estimate.of, number)
        for number, (name, cells) in enumerate(curves.items())
    ]


def _draw_curve(name: str, cells: Sequence[CellResult], of: str, number: int) -> Line:
    quantity = find_measure(of).quantity
    means = [cell.estimate_measure(of).numbers for cell in cells]
    values = (each["value"] for each in means)
    # Intervals are in the tooltips, because the bars of so many lines would cover each other.
    return Line(
        name=name,
        x=tuple(position(cell, FAULTY) / position(cell, HOSPITALS) for cell in cells),
        y=tuple(None if value is None else value / quantity.most for value in values),
        role=series(number),
        symbol=_SYMBOLS[cells[0].estimate.of],
        notes=tuple(f"{name}: {format_estimate(each, quantity)}" for each in means),
    )
