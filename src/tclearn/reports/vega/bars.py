"""Bar charts in Vega-Lite."""

from itertools import chain

from ..chart import BarChart, Bars
from .axes import Spec, by_name, colour_of, names_axis, quantity


def bar_chart(chart: BarChart, width_px: int) -> Spec:
    """Describe a bar chart."""
    along, across = ("y", "x") if chart.lying else ("x", "y")
    values = quantity(
        chart.y, chain([] if chart.y.log else [0], *(bars.values for bars in chart.bars))
    )
    values["scale"] |= {"zero": True, "padding": 0}
    encoding: Spec = {
        along: names_axis("place", chart.categories, chart.x, None if chart.lying else width_px),
        across: {"field": "value", **values, "stack": "zero" if chart.stacked else None},
        "order": {"field": "number"},
        "description": {"field": "note"},
    }
    if not chart.stacked and len(chart.bars) > 1:
        encoding[f"{along}Offset"] = {"field": "name", "sort": [each.name for each in chart.bars]}
    colour = by_name({each.name: colour_of(each.role) for each in chart.bars})
    colour["legend"] = {"symbolType": "square"} if len(chart.bars) > 1 else None
    rows = [
        {**row, "number": number}
        for number, bars in enumerate(chart.bars)
        for row in _bar_rows(bars)
    ]
    layers: list[Spec] = [{"mark": {"type": "bar"}, "encoding": {"color": colour}}]
    if any(row["low"] is not None for row in rows):
        ends = {across: {"field": "low"}, f"{across}2": {"field": "high"}}
        mark = {"type": "rule", "aria": False, "color": colour_of("text"), "opacity": 0.7}
        layers.append({"mark": mark, "encoding": ends})
    spec: Spec = {"data": {"values": rows}, "encoding": encoding, "layer": layers}
    if chart.lying:
        thick = 14 * (1 if chart.stacked else len(chart.bars)) + 8
        spec["height"] = max(40, len(chart.categories) * max(24, thick))
    return spec


def _bar_rows(bars: Bars) -> list[Spec]:
    count = len(bars.values)
    ends = (bars.low or [None] * count, bars.high or [None] * count)
    columns = (bars.values, bars.notes or [""] * count, *ends)
    return [
        {"place": place, "name": bars.name, "value": value, "note": note, "low": low, "high": high}
        for place, (value, note, low, high) in enumerate(zip(*columns, strict=True))
    ]
