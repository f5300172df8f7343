"""Draws a radar chart as SVG. 0 % is an inner ring, so a zero differs from a missing value."""

from collections.abc import Iterator, Sequence
from math import cos, sin, tau
from typing import Final

from tclearn.formatting.humanize import percent_of_one
from tclearn.formatting.markup import Markup, join, tag

from ..chart import Bars, RadarChart
from ..palette import colour_of
from ..text import TEXT_LINE_PX, wrap
from .shapes import canvas, label, legend, moved, number

_HUB: Final = 0.2
"""The radius of the ring for 0 %, as a share of the radius for 100 %."""
_DASHES: Final = (None, "7 4", "2 4")
"""The dash patterns of the series, which keep overlapping outlines apart even without colour."""
_LABEL_PX, _RADIUS_PX_MAX = 88, 130


def draw_radar(chart: RadarChart, width_px: int, background: str | None) -> str:
    """Draw a radar chart as SVG; a single series has its values written beside the axes."""
    radius = min(_RADIUS_PX_MAX, (width_px / 2 - _LABEL_PX) / 0.87)
    entries = [
        (tag("path", d="M-11,0H11", **_stroke(bars, index)), bars.name)
        for index, bars in enumerate(chart.series)
    ]
    key, top = legend(entries if len(entries) > 1 else (), width_px)
    middle = top + radius + 4 * TEXT_LINE_PX
    web = moved(
        width_px / 2,
        middle,
        *_draw_grid(len(chart.axes), radius),
        *(_draw_series(chart, index, radius) for index in range(len(chart.series))),
        *(_draw_name(chart, axis, radius) for axis in range(len(chart.axes))),
    )
    return canvas(chart.title, width_px, 2 * middle - top, background, key, web)


def _locate(axis: int, count: int, value: float, radius: float) -> tuple[float, float]:
    angle = tau * axis / count
    distance = radius * (_HUB + (1 - _HUB) * value)
    return distance * sin(angle), -distance * cos(angle)


def _path(points: Sequence[tuple[float, float]]) -> str:
    return "M" + "L".join(f"{number(x)},{number(y)}" for x, y in points)


def _draw_grid(count: int, radius: float) -> Iterator[Markup]:
    rings = (
        _path([_locate(axis, count, quarter / 4, radius) for axis in range(count)]) + "Z"
        for quarter in range(5)
    )
    spokes = (_path([_locate(axis, count, end, radius) for end in (0, 1)]) for axis in range(count))
    yield tag("path", d="".join((*rings, *spokes)), fill="none", stroke=colour_of("faint"))
    for value in (0, 0.5, 1):
        x = _locate(1, count, value, radius)[0]
        yield label(x - 2, 0, f"{value * 100:g}", "neutral", font_size="10", text_anchor="end")


def _stroke(series: Bars, index: int) -> dict[str, str | None]:
    dashes = _DASHES[index % len(_DASHES)]
    return {"stroke": colour_of(series.role), "stroke_width": "2", "stroke_dasharray": dashes}


def _draw_series(chart: RadarChart, index: int, radius: float) -> Markup:
    series = chart.series[index]
    count = len(chart.axes)
    points = {
        axis: _locate(axis, count, value, radius)
        for axis, value in enumerate(series.values)
        if value is not None
    }
    pairs = ((axis, (axis + 1) % count) for axis in points)
    sides = "".join(_path((points[a], points[b])) for a, b in pairs if b in points)

    colour = colour_of(series.role)
    area = None
    if len(points) == count:
        opacity = f"{0.2 / len(chart.series):.2f}"
        area = tag("path", d=_path(list(points.values())), fill=colour, fill_opacity=opacity)

    # A dot that later series cover is larger, so that it stays visible.
    dots = []
    for axis, (x, y) in points.items():
        value = series.values[axis]
        above = sum(later.values[axis] == value for later in chart.series[index + 1 :])
        note = tag("title", f"{series.name}, {chart.axes[axis]}: {describe_share(value)}")
        size = number(3.5 + 2 * min(above, 3))
        dots.append(tag("circle", note, cx=number(x), cy=number(y), r=size, fill=colour))
    return join(area, tag("path", d=sides, fill="none", **_stroke(series, index)), *dots)


def _draw_name(chart: RadarChart, axis: int, radius: float) -> Markup:
    x, y = _locate(axis, len(chart.axes), 1, radius + 13)
    anchor = "middle" if abs(x) < 1 else "start" if x > 0 else "end"
    lines = wrap(chart.axes[axis], 2 * radius if anchor == "middle" else _LABEL_PX)
    values = [bars.values[axis] for bars in chart.series]
    has_value = len(values) == 1 or all(value is None for value in values)
    span = TEXT_LINE_PX * (len(lines) - 1 + has_value)
    top = y - span * (0.5 if anchor != "middle" else y < 0)
    parts = [label(x, top + TEXT_LINE_PX * row, line) for row, line in enumerate(lines)]
    if has_value:
        parts.append(label(x, top + span, describe_share(values[0]), font_weight="bold"))
    return tag("g", *parts, text_anchor=anchor)


def describe_share(value: float | None) -> str:
    """A value as a percentage; only 0 and 1 themselves are shown as 0 % and 100 %."""
    if value is None:
        return "not measured"
    return percent_of_one(value if value in (0, 1) else min(0.99, max(0.01, value)), 0)
