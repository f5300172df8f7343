"""Heat maps in Vega-Lite."""

from collections.abc import Iterator
from typing import Final

from ..chart import HeatMap
from .axes import Spec, names_axis

MARKED_CELLS_MAX: Final = 600
"""The most cells of a heat map that have text on them."""


def heat_map(chart: HeatMap, width_px: int) -> Spec:
    """Return the Vega-Lite specification of a heat map."""
    rows = list(_cells(chart))
    low, high = chart.unit.low, chart.unit.high
    scale: Spec = {"scheme": "cividis"}
    if low is not None and high is not None:
        scale["domain"] = [low, high]
    legend: Spec = {"title": chart.unit.title, "gradientLength": min(220, width_px // 2)}
    legend |= {
        "tickCount": 3,
        "gradientThickness": 8,
        "format": ".0%" if chart.unit.percent else ".3~r",
    }
    colour = {"field": "value", "type": "quantitative", "scale": scale, "legend": legend}
    cells: Spec = {
        "mark": {"type": "rect"},
        "encoding": {"color": colour, "description": {"field": "note"}},
    }
    layers = [cells]
    if chart.marks and len(rows) <= MARKED_CELLS_MAX:
        layers.append(_cell_marks(chart))
    return {
        "data": {"values": rows},
        "encoding": {
            "x": names_axis("x", chart.columns, chart.x, width_px),
            "y": names_axis("y", chart.rows, chart.y),
        },
        "layer": layers,
        "height": len(chart.rows) * max(12, min(24, 480 // max(1, len(chart.rows)))),
    }


def _cells(chart: HeatMap) -> Iterator[Spec]:
    for y, values in enumerate(chart.values):
        for x, value in enumerate(values):
            mark = chart.marks[y][x] if chart.marks else ""
            note = chart.notes[y][x] if chart.notes else ""
            if value is not None or mark:
                yield {"x": x, "y": y, "value": value, "mark": mark, "note": note}


def _cell_marks(chart: HeatMap) -> Spec:
    """Return the layer of text on a heat map's cells, dark where a cell is bright."""
    present = [value for row in chart.values for value in row if value is not None] or [0.0]
    low = min(present) if chart.unit.low is None else chart.unit.low
    high = max(present) if chart.unit.high is None else chart.unit.high
    middle = (low + high) / 2
    bright = {"condition": {"test": f"datum.value > {middle}", "value": "#000"}, "value": "#fff"}
    mark = {"type": "text", "fontSize": 11, "aria": False}
    return {"mark": mark, "encoding": {"text": {"field": "mark"}, "color": bright}}
