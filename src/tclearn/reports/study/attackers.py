"""The outcome of a study against the share of faulty hospitals, with a line for each defence."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import product
from typing import Final

from tclearn.studies.presentation.fewest import find_failure_axis
from tclearn.studies.presentation.figure_words import (
    describe_intervals,
    describe_points,
    name_panel,
)
from tclearn.studies.results_schema import CellResult, StudyFacts

from ..charts.chart import Chart, ChartAxis, Line, LineChart, PanelChart, Symbol
from ..charts.palette import series
from ..page.parts import Part
from .axes import (
    FAULTY,
    HOSPITALS,
    LINES_MAX,
    THIRD_MARK,
    Axes,
    Where,
    axes_of,
    count_hospitals,
    counts_all_faults,
    draw_selectable,
    is_number,
    line_name,
    lines_axis,
    make_title,
    position,
    select_at,
    values_of,
)
from .charts import draw_measured, draw_theory
from .measures import find_scale, mixes_units
from .outcome_grid import chart_outcomes
from .thresholds import theory_name

PANELS_MAX: Final = 9
"""The most panels of one figure; further axes get a selector."""
_COLUMNS_MAX: Final = 4
_SYMBOLS: Final[tuple[Symbol, ...]] = ("circle", "square", "triangle", "diamond", "cross")


def attacker_parts(results: StudyFacts) -> Iterator[Part]:
    """Yield the curves of a study that has an axis of faulty hospitals, one chart at a time."""
    axes = [axis for axis in axes_of(results) if axis[0] != FAULTY]
    if _asks_for_rate(results):
        key = "rates"
        lines = lines_axis(axes, FAULTY)
    elif results.varies_attackers:
        key = "attackers"
        lines = _choose_defence_axis(results, axes)
    else:
        return
    yield from draw_selectable(
        key, axes, [lines], lambda where: _draw_single(results, where, lines)
    )


def panel_parts(results: StudyFacts) -> Iterator[Part]:
    """Yield the curves side by side: a line for each defence, a panel for each attack and size."""
    axes = [axis for axis in axes_of(results) if axis[0] != FAULTY]
    lines = _choose_defence_axis(results, axes)
    panel_axes = _choose_panel_axes(results, [axis for axis in axes if axis[0] != lines])
    if not (panel_axes and results.varies_attackers):
        yield from attacker_parts(results)
        return
    key = "failure-curves" if _asks_for_rate(results) else "attacker-curves"
    used = [lines, *(name for name, _ in panel_axes)]
    yield from draw_selectable(
        key, axes, used, lambda where: _draw_panels(results, where, lines, panel_axes)
    )


def _choose_panel_axes(results: StudyFacts, axes: Axes) -> Axes:
    """Choose the study's axes that get a panel per value, up to `PANELS_MAX` panels.

    The last axis, if possible that of the attack, gives the columns.
    """
    attacks = {find_failure_axis(results), *(results.fault_axes or ())}
    panel_axes: Axes = []
    count = 1
    for name, values in sorted(axes, key=lambda axis: axis[0] not in attacks):
        if count < count * len(values) <= PANELS_MAX and not mixes_units(results, name):
            panel_axes = [(name, values), *panel_axes]
            count *= len(values)
    return panel_axes


def _draw_single(results: StudyFacts, where: Where, lines: str | None) -> Chart | None:
    return chart_outcomes(results, where, lines) or _draw(results, where, lines)


def _draw_panels(results: StudyFacts, where: Where, lines: str | None, axes: Axes) -> Chart | None:
    if grid := chart_outcomes(results, where, lines):
        return grid
    if not (cells := select_at(results.cells, where)):
        return None
    shown = results.restrict(cells)
    has_shares = all(map(count_hospitals, cells))
    panels = []
    for values in product(*(values for _, values in axes)):
        point = {name: value for (name, _), value in zip(axes, values, strict=True)}
        if panel := _draw(results, {**where, **point}, lines, allows_shares=has_shares):
            title = name_panel(results, dict(reversed(point.items())))
            panels.append(replace(panel, title=title, footnote=()))
    if not panels:
        return None

    # Most rates are equal, so the bars of their intervals would hide the points.
    scale = find_scale(shown)
    about = describe_intervals(shown)
    footnote = scale.footnote
    if results.question.kind == "rate":
        panels = list(map(_drop_intervals, panels))
        about = ""
        footnote = describe_points(shown), *footnote
    columns = len(axes[-1][1])
    return PanelChart(
        key="panels",
        title=make_title(scale.title, where, results),
        about=about,
        x=panels[0].x,
        y=replace(panels[0].y, title=scale.axis.title),
        panels=tuple(panels),
        columns=columns if columns <= _COLUMNS_MAX else 3,
        footnote=footnote,
    )


def _drop_intervals(panel: LineChart) -> LineChart:
    return replace(panel, lines=tuple(replace(line, low=(), high=()) for line in panel.lines))


def _asks_for_rate(results: StudyFacts) -> bool:
    return all(question.asks_for_rate for question in results.questions)


def _choose_defence_axis(results: StudyFacts, axes: Axes) -> str | None:
    """Choose the axis that gets a line per value; if possible, neither the attack nor the size."""

    def mixes_measures(name: str) -> bool:
        pairs = {(repr({**cell.axes, name: None}), cell.estimate.of) for cell in results.cells}
        return len(pairs) > len(dict(pairs))

    others = {*(results.fault_axes or ()), results.question.worst_over, HOSPITALS}
    names = [name for name, values in axes if 2 <= len(values) <= LINES_MAX]
    names = [name for name in names if not mixes_measures(name)]  # lines share one unit
    return min(names, key=lambda name: name in others, default=None)


def _draw(
    results: StudyFacts, where: Where, lines: str | None, *, allows_shares: bool = True
) -> LineChart | None:
    cells = [cell for cell in select_at(results.cells, where) if is_number(cell.axes.get(FAULTY))]
    if all(cell.estimate.value is None for cell in cells):
        return None
    shown = results.restrict(cells)
    cells.sort(key=lambda cell: position(cell, FAULTY))
    is_rate = _asks_for_rate(results)
    scale = find_scale(shown)
    has_shares = allows_shares and all(map(count_hospitals, cells))

    drawn: list[Line] = []
    values = values_of(results, lines)
    for number, value in enumerate(values):
        point = {**where, **({} if lines is None or value is None else {lines: value})}
        if not (curve := select_at(cells, point)):
            continue
        size = count_hospitals(curve[0]) if has_shares else 1
        places = [position(cell, FAULTY) / size for cell in curve]
        name = line_name(results, lines, value) or "measured"
        line = draw_measured(name, places, curve, scale, number)
        line = replace(line, symbol=_SYMBOLS[number % len(_SYMBOLS)])
        theory = draw_theory(places, curve, number, drawn)
        if is_rate:
            # Most rates are 0 or 1, so earlier points are larger, and show behind later ones.
            line = replace(line, size=1 + 4 * (1 - (number + 1) / len(values)))
        if results.question.kind == "rate" and _predicts_every_count(curve):
            line = replace(line, look="points")
            theory = [_as_steps(theory[0])]
        elif is_rate and all(cell.estimate.theory in (None, 0, 1) for cell in curve):
            # A deterministic prediction would be hidden under the measurement, so it is a step.
            theory = _draw_theory_step(results, point, size, number, drawn) or theory
        drawn += [line, *theory]

    x_title = "share of faulty hospitals" if has_shares else f"faulty {results.unit}s"
    return LineChart(
        key="attackers",
        title=make_title(scale.title, where, results),
        about=describe_intervals(shown),
        x=ChartAxis(x_title, percent=has_shares, whole=not has_shares),
        y=replace(scale.axis, low=-0.06, high=1.06) if is_rate else scale.axis,
        lines=tuple(sorted(drawn, key=lambda line: line.look == "theory")),
        reference=THIRD_MARK if has_shares and counts_all_faults(cells) else None,
        footnote=scale.footnote,
    )


def _predicts_every_count(curve: Sequence[CellResult]) -> bool:
    """Whether theory has a rate for every number of faulty hospitals between a curve's ends."""
    has_no_gap = curve[-1].faulty_count - curve[0].faulty_count == len(curve) - 1
    return has_no_gap and all(cell.estimate.theory is not None for cell in curve)


def _as_steps(line: Line) -> Line:
    """Keep each value of a line up to its next position."""
    x = tuple(place for place in line.x for _ in range(2))
    y = tuple(value for value in line.y for _ in range(2))
    return replace(line, x=x[1:], y=y[:-1])


def _draw_theory_step(
    results: StudyFacts, where: Where, size: int, number: int, drawn: Sequence[Line]
) -> list[Line]:
    """A line at the predicted threshold, between the last tolerated number and the next."""
    for threshold in select_at(results.thresholds, where):
        if threshold.theory is not None:
            x = (threshold.theory + 0.5) / size
            return [
                Line(
                    name=theory_name(drawn),
                    x=(x, x),
                    y=(0.0, 1.0),
                    role=series(number),
                    look="theory",
                )
            ]
    return []
