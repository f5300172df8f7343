"""The learning curves of a study: the shared validation score and custom metrics, with bands."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from tclearn.studies.estimation.means import estimate_mean
from tclearn.studies.measures import find_measure
from tclearn.studies.measures.rows import CUSTOM_CURVES
from tclearn.studies.presentation.description import describe_curves
from tclearn.studies.presentation.figure_words import describe_bands
from tclearn.studies.presentation.overview import lay_out
from tclearn.studies.results import StudyResults
from tclearn.studies.results_schema import Curve, StudyFacts
from tclearn.studies.wording.captions import name_confidence

from ..charts.chart import Chart, ChartAxis, Line, LineChart
from ..charts.palette import series
from ..page.parts import Absent, Choice, Part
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
CUSTOM_MAX: Final = 12
"""The most custom metrics whose curves are drawn, and whose tables are shown unasked."""


def curve_parts(results: StudyFacts) -> Iterator[Part]:
    """A chart for each attack, with a line for each method. All have the same vertical axis.

    A study with simulated time has each chart twice: by round, and by time on one axis from 0.
    """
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
    draw = partial(_draw, results, lines=lines, y=y)
    parts = [*draw_selectable("learning", axes, (lines,), draw)]
    if all("seconds" in curve for curve in curves):
        end_s = max(curve["seconds"][-1] for curve in curves)
        time = ChartAxis("simulated time, s", 0, end_s or None)
        parts += draw_selectable("learning-time", axes, (lines,), partial(draw, time=time))
    for part in parts:
        if isinstance(part, Choice) and len(part.charts) <= PANELS_MAX:
            yield from (chart for _, chart in part.charts)
        else:
            yield part


def _draw(
    results: StudyFacts,
    where: Where,
    lines: str | None,
    y: ChartAxis,
    time: ChartAxis | None = None,
) -> Chart | None:
    drawn = []
    for number, value in enumerate(values_of(results, lines)):
        point = {**where, **({} if lines is None or value is None else {lines: value})}
        curves = [cell.curve for cell in select_at(results.cells, point) if cell.curve]
        for curve in curves:
            line = _draw_line(line_name(results, lines, value), curve, number)
            drawn.append(replace(line, x=tuple(curve["seconds"])) if time else line)
    if not drawn:
        return None
    description = describe_curves(results.restrict(select_at(results.cells, where)))
    chart = LineChart(
        key="learning",
        title=make_title("Learning curves", where, results),
        about=describe_bands(results),
        x=ChartAxis("round", whole=True),
        y=replace(y, title=description.name),
        lines=tuple(drawn),
        footnote=description.footnote,
    )
    if time is None:
        return chart
    return replace(
        chart,
        title=make_title("Score against simulated time", where, results),
        about=f"Each round is drawn at its mean time. {chart.about}",
        x=time,
    )


def custom_curve_parts(study: StudyResults) -> Iterator[Part]:
    """The charts of custom metrics; `accuracy.north` and `accuracy.south` share one."""
    results = study.facts
    groups: dict[str, list[str]] = {}
    for name in results.custom_metrics:
        groups.setdefault(name.partition(".")[0], []).append(name)
    axes = axes_of(results)
    for number, names in enumerate(list(groups.values())[:CUSTOM_MAX], 1):
        lines = None if names[1:] else lines_axis(axes, "")
        draw = partial(_draw_custom, study, f"custom-{number}", names, lines)
        yield from draw_selectable(f"custom-{number}", axes, (lines,), draw)
    if len(groups) > CUSTOM_MAX:
        yield Absent(f"{len(groups) - CUSTOM_MAX} more metrics", "curves.csv has their numbers")


def _draw_custom(
    study: StudyResults, key: str, names: Sequence[str], lines: str | None, where: Where
) -> Chart | None:
    results = study.facts
    drawn: list[Line] = []
    for cell in select_at(results.cells, where):
        rows = [row.get(CUSTOM_CURVES, {}) for row in study.read_rows(cell)]
        for name in names:
            label = name.partition(".")[2] or name
            if lines is not None:
                label = line_name(results, lines, cell.axes[lines])
            curves = [row.get(name, {}) for row in rows]
            line = _draw_means(name, curves, results.question_of(cell).confidence or 0.95)
            drawn += [replace(line, name=label, role=series(len(drawn)))] if line.x else []
    if not drawn:
        return None
    title = names[0].partition(".")[0] if names[1:] else names[0]
    band = f"its {name_confidence(results)} confidence band, which allows only for other seeds"
    return LineChart(
        key=key,
        title=make_title(f"{title} by round", where, results),
        about=f"The mean over the seeds that have a value, and {band}.",
        x=ChartAxis("round", whole=True),
        y=ChartAxis(title, percent=find_measure(title).quantity.is_rate),
        lines=tuple(drawn),
    )


def _draw_means(name: str, curves: Sequence[Mapping[str, float | None]], confidence: float) -> Line:
    """The mean of a custom metric in each round in which any replication has a value."""
    rounds = sorted({int(key) for curve in curves for key in curve if curve[key] is not None})
    means = [
        estimate_mean(name, [{name: curve.get(str(number))} for curve in curves], confidence)
        for number in rounds
    ]
    return Line(
        name=name,
        x=tuple(rounds),
        y=tuple(mean.value for mean in means),
        role=series(0),
        look="line" if rounds[1:] else "points",
        low=tuple(mean.interval.low if mean.interval else mean.value for mean in means),
        high=tuple(mean.interval.high if mean.interval else mean.value for mean in means),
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
