"""Line charts in Vega-Lite."""

from collections.abc import Sequence
from itertools import chain
from typing import Final

from ..chart import Line, LineChart
from ..palette import colour_of
from ..text import TEXT_LINE_PX, wrap
from .axes import HEIGHT_PX, Spec, by_name, quantity, shape_of
from .names import lay_out_legend

POINTS_WITH_BARS_MAX: Final = 16
"""The most points whose intervals are drawn as bars; more, or a plain line, get a band."""


def line_chart(
    chart: LineChart, plot_px: int, all_lines: Sequence[Line] = (), height_px: int = HEIGHT_PX
) -> Spec:
    """Return the Vega-Lite specification of a line chart, or of a panel among `all_lines`.

    `plot_px` is the width of the plot, or of all panels in a row.
    """
    all_lines = all_lines or chart.lines
    named = list({line.name: line for line in all_lines if line.name}.values())
    legend = lay_out_legend([line.name for line in named], plot_px)
    band_names = [wrap(band.name, plot_px / 2) for band in chart.bands]
    legend["offset"] = TEXT_LINE_PX * max(1, sum(map(len, band_names))) + 4
    layers = [*_bands(chart, band_names), *_reference(chart, height_px)]
    layers += chain.from_iterable(map(_intervals, chart.lines))
    for number, line in enumerate(chart.lines):
        later_lines = (other for other in chart.lines[number + 1 :] if other.look != "theory")
        covering_count = sum((other.x, other.y) == (line.x, line.y) for other in later_lines)
        layers += _line_layers(line, named, legend, 1 + covering_count, height_px)
    x = quantity(chart.x, chain.from_iterable(line.x for line in all_lines), plot_px)
    y = quantity(chart.y, chain.from_iterable(line.y for line in all_lines))
    x["axis"]["grid"] = False
    return {"encoding": {"x": {"field": "x", **x}, "y": {"field": "y", **y}}, "layer": layers}


def _line_layers(
    line: Line, named: Sequence[Line], legend: Spec, width_factor: int, height_px: int
) -> list[Spec]:
    """Return the layers of a line. If identical lines cover it, it is wider to stay visible."""
    values = [
        {"x": x, "y": y, "name": line.name, "note": note}
        for x, y, note in zip(line.x, line.y, line.notes or [""] * len(line.x), strict=True)
    ]
    colour: Spec = {"value": colour_of(line.role)}
    if line.name:
        colour = by_name({entry.name: colour_of(entry.role) for entry in named})
        colour["legend"] = legend

    layers: list[Spec] = []
    if line.look != "points":
        mark: Spec = {"type": "line", "strokeWidth": 4 * width_factor - 2, "aria": False}
        if line.look == "theory":
            mark |= {"strokeDash": [6, 4], "strokeWidth": 1.5}
        if line.look == "steps":
            mark["interpolate"] = "step-after"
        layers.append({"mark": mark, "encoding": {"color": colour}})

    if line.look in ("points", "line+points"):
        shape: Spec = {"value": shape_of(line.symbol)}
        if line.name:
            shape = by_name({entry.name: _legend_symbol(entry) for entry in named})
            shape["legend"] = colour["legend"]
        encoding = {"color": colour, "shape": shape, "description": {"field": "note"}}
        mark = {
            "type": "point",
            "filled": True,
            "opacity": 1,
            "size": 60 * max(line.size, 2 * width_factor - 1) * height_px / HEIGHT_PX,
        }
        layers.append({"mark": mark, "encoding": encoding})
    return [{"data": {"values": values}, **layer} for layer in layers]


def _legend_symbol(line: Line) -> str:
    return "stroke" if line.look in ("line", "steps", "theory") else shape_of(line.symbol)


def _intervals(line: Line) -> list[Spec]:
    values = [
        {"x": x, "low": low, "high": high}
        for x, low, high in zip(line.x, line.low, line.high, strict=False)
        if low is not None and high is not None
    ]
    if not values:
        return []
    y = {"y": {"field": "low"}, "y2": {"field": "high"}}
    mark: Spec = {"type": "area", "opacity": 0.16}
    if line.look != "line" and len(values) <= POINTS_WITH_BARS_MAX:
        mark = {"type": "rule", "opacity": 0.6, "strokeWidth": 1.5}
    style = {"color": colour_of(line.role), "aria": False}
    layers: list[Spec] = [{"mark": mark | style, "encoding": y}]
    if mark["type"] == "rule":  # caps show where a bar ends that lies on another
        cap = {"type": "point", "shape": "stroke", "size": 64, "strokeWidth": 1.5, **style}
        layers += [{"mark": cap, "encoding": {"y": {"field": end}}} for end in ("low", "high")]
    return [{"data": {"values": values}, **layer} for layer in layers]


def _reference(chart: LineChart, height_px: int) -> list[Spec]:
    """Return the layers of a chart's vertical line, with its label above all points."""
    if chart.reference is None:
        return []
    name, x = chart.reference
    data = {"values": [{"x": x}]}
    style = {"color": colour_of("neutral"), "aria": False}
    rule = {"type": "rule", "strokeDash": [3, 3], "strokeWidth": 1.5, **style}
    text = {"type": "text", "text": name, "dy": -12, **style}
    top = {"y": {"value": 0}}
    return [
        {"data": data, "mark": rule, "encoding": {**top, "y2": {"value": height_px}}},
        {"data": data, "mark": {**text, "fontSize": 12}, "encoding": top},
    ]


def _bands(chart: LineChart, names: Sequence[Sequence[str]]) -> list[Spec]:
    """Return the layers that shade a chart's bands, and stack their wrapped names above them."""
    places = [x for line in chart.lines for x in line.x]
    middle = (min(places, default=0) + max(places, default=0)) / 2
    style = {"color": colour_of("undecided"), "fontSize": 11, "lineHeight": TEXT_LINE_PX}
    top = {"y": {"value": 0}}
    area = {
        "mark": {"type": "rect", "color": colour_of("undecided"), "opacity": 0.16},
        "encoding": {
            **top,
            "x2": {"field": "end"},
            "y2": {"value": HEIGHT_PX},
            "description": {"field": "note"},
        },
    }

    layers: list[Spec] = []
    rise_px = -8
    for band, lines in zip(chart.bands, names, strict=True):
        rise_px += len(lines) * TEXT_LINE_PX
        # A name extends towards the middle, because the plot would shrink to keep it inside.
        align, field = ("left", "x") if band.start <= middle else ("right", "end")
        text = {"type": "text", "text": lines, "align": align, "dy": -rise_px, "aria": False}
        data = {"values": [{"x": band.start, "end": band.end, "note": band.name}]}
        name = {"mark": text | style, "encoding": {**top, "x": {"field": field}}}
        layers += [{"data": data, **area}, {"data": data, **name}]
    return layers
