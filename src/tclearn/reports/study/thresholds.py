"""Charts of the thresholds of a study: measured, and computed from the quorum sets."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from tclearn.studies.presentation.description import describe_thresholds
from tclearn.studies.presentation.figure_words import (
    LOWER_BOUNDS,
    NONE_TOLERATED,
    annotate_threshold,
    mark_predicted,
    mark_tolerated,
)
from tclearn.studies.results_schema import StudyFacts, ThresholdResult, parse_excerpt
from tclearn.studies.wording.captions import capitalise

from ..charts.chart import BarChart, Bars, Chart, ChartAxis, Line, LineChart, Symbol
from ..charts.palette import series
from ..page.parts import Part
from .axes import (
    FAULTY,
    HOSPITALS,
    Where,
    axes_of,
    draw_selectable,
    is_number,
    line_name,
    make_title,
    position,
    select_at,
    values_of,
)

_SYMBOLS: Final[Mapping[Symbol, str]] = {
    "circle": "",
    "triangle": LOWER_BOUNDS,
    "cross": NONE_TOLERATED,
}
"""The symbols of thresholds, with their meanings."""


def threshold_parts(results: StudyFacts | Mapping[str, Any]) -> Iterator[Part]:
    """Yield charts of the thresholds: lines against the number of hospitals, or else bars.

    Args:
        results: The results of a study, or the content of ``results.json``; cells are not needed.
    """
    return _draw_thresholds(results if isinstance(results, StudyFacts) else parse_excerpt(results))


def _draw_thresholds(results: StudyFacts) -> Iterator[Part]:
    axes = [axis for axis in axes_of(results) if axis[0] != FAULTY]
    counts = next((values for name, values in axes if name == HOSPITALS), [])
    if len(counts) > 1 and all(map(is_number, counts)) and results.unit == "hospital":
        lines = next(
            (name for name, values in axes if name != HOSPITALS and 2 <= len(values) <= 8), None
        )
        used = (HOSPITALS, lines)
        yield from draw_selectable(
            "thresholds", axes, used, lambda where: _draw_lines(results, where, lines)
        )
    else:
        chart = _draw_bars(results)
        if chart is not None:
            yield chart


def _draw_lines(results: StudyFacts, where: Where, lines: str | None) -> Chart | None:
    drawn: list[Line] = []
    count = len(values_of(results, lines))
    for number, value in enumerate(values_of(results, lines)):
        point = {**where, **({} if lines is None or value is None else {lines: value})}
        thresholds = sorted(
            select_at(results.thresholds, point),
            key=lambda threshold: position(threshold, HOSPITALS),
        )
        theory = [threshold for threshold in thresholds if threshold.theory is not None]
        name = line_name(results, lines, value) or "measured"
        drawn += _draw_points(name, thresholds, number, size=1 + 0.5 * (count - 1 - number))
        drawn.append(
            Line(
                name=theory_name(drawn),
                x=tuple(position(threshold, HOSPITALS) for threshold in theory),
                y=tuple(
                    (threshold.theory or 0) / position(threshold, HOSPITALS) for threshold in theory
                ),
                role=series(number),
                look="theory",
            )
        )

    sizes = [size for size in values_of(results, HOSPITALS) if isinstance(size, int | float)]
    third = Line(
        name="a third", x=(min(sizes), max(sizes)), y=(1 / 3, 1 / 3), role="neutral", look="theory"
    )
    drawn = [line for line in drawn if line.x]
    if not drawn:
        return None

    most = max(y for line in drawn for y in line.y if y is not None)
    shown = {
        "thresholds": select_at(results.thresholds, where),
        "cells": select_at(results.cells, where),
    }
    description = describe_thresholds(results.model_copy(update=shown), as_shares=True)
    meanings = dict.fromkeys(_SYMBOLS[line.symbol] for line in drawn)
    return LineChart(
        key="thresholds",
        title=make_title(capitalise(description.name), where, results),
        about="Points are measured; dashed lines are predicted from the quorum sets.",
        x=ChartAxis("hospitals", whole=True),
        y=ChartAxis(description.name, 0.0, max(0.5, most) * 1.08, percent=True),
        lines=(*drawn, third),
        footnote=(*filter(None, meanings), *description.footnote),
    )


def _draw_points(
    name: str, thresholds: Sequence[ThresholdResult], number: int, size: float
) -> Iterator[Line]:
    """Yield the tolerated shares of one series, with a line for each symbol."""
    for symbol in _SYMBOLS:
        if with_symbol := [
            threshold for threshold in thresholds if _choose_symbol(threshold) == symbol
        ]:
            yield Line(
                name=name,
                x=tuple(position(threshold, HOSPITALS) for threshold in with_symbol),
                y=tuple(
                    (threshold.held or 0) / position(threshold, HOSPITALS)
                    for threshold in with_symbol
                ),
                role=series(number),
                look="points",
                symbol=symbol,
                notes=tuple(map(annotate_threshold, with_symbol)),
                size=size,
            )
            name = ""  # the legend has each series once


def _choose_symbol(threshold: ThresholdResult) -> Symbol:
    if threshold.located is not None:
        return "circle"
    return "cross" if threshold.held is None else "triangle"


def _draw_bars(results: StudyFacts) -> Chart | None:
    thresholds = results.thresholds
    several = [name for name, values in axes_of(results) if len(values) > 1 and name != FAULTY]
    names = tuple(
        ", ".join(line_name(results, name, threshold.axes.get(name)) for name in several)
        or results.study
        for threshold in thresholds
    )

    held = tuple(threshold.held for threshold in thresholds)
    bars = [Bars("measured", held, "series-1", marks=tuple(map(mark_tolerated, thresholds)))]
    if any(marks := tuple(map(mark_predicted, thresholds))):
        predicted = tuple(
            (threshold.theory_interval or [threshold.theory])[0] for threshold in thresholds
        )
        bars.append(Bars("theory", predicted, "faint", marks=marks))

    description = describe_thresholds(results)
    return BarChart(
        key="thresholds",
        title=capitalise(description.name),
        about="Measured by simulation.",
        x=ChartAxis(""),
        y=ChartAxis(description.name, whole=True),
        categories=names,
        bars=tuple(bars),
        horizontal=True,
        footnote=description.footnote,
    )


def theory_name(drawn: Sequence[Line]) -> str:
    """Return the legend entry "theory", or "" if a line in `drawn` already shows theory."""
    return "" if any(line.look == "theory" for line in drawn) else "theory"
