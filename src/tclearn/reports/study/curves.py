"""The learning curves of a study: the shared validation score by round, with its band."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from tclearn.studies.presentation.description import describe_curves
from tclearn.studies.presentation.figure_words import describe_bands
from tclearn.studies.presentation.overview import lay_out
from tclearn.studies.results_schema import Curve, StudyFacts

from ..charts.chart import Chart, ChartAxis, Line, LineChart
from ..charts.palette import series
from ..page.parts import Choice, Part
from .axes import (
    Where,
    axes_of,
    draw_selectable,
    line_name,
    lines_axis,
    make_title,
    select_at,
    values_of,
)

PANELS_MAX: Final = 4
"""The most charts of learning curves that stand side by side; more get a selector."""


def curve_parts(results: StudyFacts) -> Iterator[Part]:
    """A chart for each attack, with a line for each method. All have the same vertical axis."""
    curves = [cell.curve for cell in results.cells if cell.curve is not None]
    if not curves:
        return
    axes = axes_of(results)
    methods = lay_out(results).methods
    lines = lines_axis([axis for axis in axes if axis[0] in methods], "")
    scores = [
        score for curve in curves for score in (*curve["mean"], *curve["low"], *curve["high"])
    ]
    known = [share for share in _as_shares(scores) if share is not None]
    y = ChartAxis("", min(known), max(known), percent=True)
    for part in draw_selectable(
        "learning", axes, (lines,), lambda where: _draw(results, where, lines, y)
    ):
        if isinstance(part, Choice) and len(part.charts) <= PANELS_MAX:
            yield from (chart for _, chart in part.charts)
        else:
            yield part


def _draw(results: StudyFacts, where: Where, lines: str | None, y: ChartAxis) -> Chart | None:
    drawn = []
    for number, value in enumerate(values_of(results, lines)):
        point = {**where, **({} if lines is None or value is None else {lines: value})}
        curves = [cell.curve for cell in select_at(results.cells, point) if cell.curve]
        drawn += [_draw_line(line_name(results, lines, value), curve, number) for curve in curves]
    if not drawn:
        return None
    description = describe_curves(results.restrict(select_at(results.cells, where)))
    return LineChart(
        key="learning",
        title=make_title("Learning curves", where, results),
        about=describe_bands(results),
        x=ChartAxis("round", whole=True),
        y=replace(y, title=description.name),
        lines=tuple(drawn),
        footnote=description.footnote,
    )


def _draw_line(name: str, curve: Curve, number: int) -> Line:
    return Line(
        name=name,
        x=tuple(range(len(curve["mean"]))),
        y=_as_shares(curve["mean"]),
        role=series(number),
        look="line",
        low=_as_shares(curve["low"]),
        high=_as_shares(curve["high"]),
    )


def _as_shares(scores_ppm: Sequence[float | None]) -> tuple[float | None, ...]:
    return tuple(None if score is None else score / 1e6 for score in scores_ppm)
