"""Bar charts in Vega-Lite."""

from itertools import chain, cycle
from typing import get_args

from ..chart import BarChart, Bars, Symbol
from ..palette import colour_of
from .axes import HEIGHT_PX, NUMBERS_PX, Spec, by_name, quantity, shape_of
from .names import lay_out_columns, lay_out_legend, lay_out_rows


def bar_chart(chart: BarChart, width_px: int) -> Spec:
    """Return the Vega-Lite specification of a bar chart."""
    if chart.horizontal:
        bars_px = (9 if chart.dots else 14) * (1 if chart.stacked else len(chart.bars))
        laid_out = lay_out_rows("place", chart.categories, chart.x, width_px, max(24, bars_px + 8))
        places, plot_px, height_px = laid_out.encoding, laid_out.plot_px, laid_out.height_px
    else:
        plot_px, height_px = width_px - NUMBERS_PX, HEIGHT_PX
        places = lay_out_columns("place", chart.categories, chart.x, plot_px)

    along, across = ("y", "x") if chart.horizontal else ("x", "y")
    zero = [] if chart.y.log or chart.dots else [0]
    length_px = plot_px if chart.horizontal else height_px
    values = quantity(chart.y, chain(zero, *(bars.values for bars in chart.bars)), length_px)
    if not chart.dots:
        values["scale"] |= {"zero": True, "padding": 0}

    encoding: Spec = {
        along: places,
        across: {"field": "value", **values, "stack": "zero" if chart.stacked else None},
        "order": {"field": "number"},
        "description": {"field": "note"},
    }
    if chart.dots:
        encoding[along]["axis"] |= {"grid": True, "tickBand": "extent"}
        encoding[along]["scale"] |= {"type": "band", "paddingInner": 0.25}
    if not chart.stacked and len(chart.bars) > 1:
        encoding[f"{along}Offset"] = {
            "field": "name",
            "sort": [series.name for series in chart.bars],
        }

    rows = [
        {**row, "number": number}
        for number, bars in enumerate(chart.bars)
        for row in _bar_rows(bars)
    ]
    layers: list[Spec] = [_marks(chart, plot_px)]
    if any(row["low"] is not None for row in rows):
        ends = {across: {"field": "low"}, f"{across}2": {"field": "high"}}
        mark = {"type": "rule", "aria": False, "color": colour_of("text"), "opacity": 0.7}
        layers.insert(0 if chart.dots else 1, {"mark": mark, "encoding": ends})
    if any(bars.marks for bars in chart.bars):
        layers.append(_end_marks(chart))

    spec: Spec = {"data": {"values": rows}, "encoding": encoding, "layer": layers}
    if chart.reference is not None:
        # Beside the bars' layers, whose categories it must not inherit.
        spec = {"layer": [spec, _reference_line(*chart.reference)]}
    return spec | {"height": max(40, height_px)}


def _end_marks(chart: BarChart) -> Spec:
    """Return the layer of text after the bars, which tells a missing bar from one of length 0."""
    rows = [
        {"place": place, "name": bars.name, "value": bars.values[place] or 0, "mark": mark}
        for bars in chart.bars
        for place, mark in enumerate(bars.marks)
    ]
    text = {"type": "text", "align": "left", "dx": 4, "color": colour_of("text"), "aria": False}
    return {"data": {"values": rows}, "mark": text, "encoding": {"text": {"field": "mark"}}}


def _reference_line(label: str, value: float) -> Spec:
    style = {"color": colour_of("text"), "aria": False}
    rule = {"type": "rule", "strokeDash": [6, 4], "strokeWidth": 1.5, **style}
    text = {"type": "text", "text": label, "y": -7, **style}
    return {
        "data": {"values": [{}]},
        "encoding": {"x": {"datum": value}},
        "layer": [{"mark": rule}, {"mark": text}],
    }


def _marks(chart: BarChart, plot_px: int) -> Spec:
    colour = by_name({series.name: colour_of(series.role) for series in chart.bars})
    legend = lay_out_legend([series.name for series in chart.bars], plot_px)
    if not chart.dots:
        legend["symbolType"] = "square"
    colour["legend"] = legend if len(chart.bars) > 1 else None
    if not chart.dots:
        return {"mark": {"type": "bar"}, "encoding": {"color": colour}}
    symbols = zip(chart.bars, cycle(get_args(Symbol)))
    shape = by_name({series.name: shape_of(symbol) for series, symbol in symbols})
    mark = {"type": "point", "filled": True, "opacity": 1, "size": 60}
    return {
        "mark": mark,
        "encoding": {"color": colour, "shape": shape | {"legend": colour["legend"]}},
    }


def _bar_rows(bars: Bars) -> list[Spec]:
    count = len(bars.values)
    ends = (bars.low or [None] * count, bars.high or [None] * count)
    columns = (bars.values, bars.notes or [""] * count, *ends)
    return [
        {"place": place, "name": bars.name, "value": value, "note": note, "low": low, "high": high}
        for place, (value, note, low, high) in enumerate(zip(*columns, strict=True))
    ]
