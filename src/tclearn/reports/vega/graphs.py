"""Graphs in Vega-Lite."""

from collections.abc import Sequence
from typing import Final

from ..chart import Graph, GraphNode
from .axes import SYMBOLS, Spec, by_name, colour_of

NAMED_POINTS_MAX: Final = 24
"""The most nodes of a graph that are labelled."""


def graph(chart: Graph, width_px: int) -> Spec:
    """Describe a graph."""
    height_px = min(720, int(width_px * 0.85))
    named = len(chart.points) <= NAMED_POINTS_MAX
    # Leave room for the labels of the outermost nodes.
    room_px = (200, 44) if named else (24, 24)
    x, y = _same_scale(chart.points, (width_px, height_px), room_px)
    place = {
        name: {"field": name, "type": "quantitative", "axis": None, "scale": {"domain": domain}}
        for name, domain in (("x", x), ("y", y))
    }
    return {
        "encoding": place,
        "layer": [_edges(chart), _nodes(chart, named), *([_names(chart)] if named else [])],
        "height": height_px,
    }


def _same_scale(
    points: Sequence[GraphNode], size_px: tuple[int, int], room_px: tuple[int, int]
) -> list[list[float]]:
    """The ranges of both axes, with the same scale on each."""
    spans = []
    for values in ([each.x for each in points], [each.y for each in points]):
        low, high = min(values, default=0.0), max(values, default=0.0)
        spans.append(((low + high) / 2, high - low or 1.0))
    unit = max(
        length / (size - room)
        for (_, length), size, room in zip(spans, size_px, room_px, strict=True)
    )
    return [
        [middle - unit * size / 2, middle + unit * size / 2]
        for (middle, _), size in zip(spans, size_px, strict=True)
    ]


def _edges(chart: Graph) -> Spec:
    """All edges as one path: two points for each, and a gap."""
    rows: list[Spec] = []
    for start, end in chart.edges:
        for at in (chart.points[start], chart.points[end]):
            rows.append({"x": at.x, "y": at.y, "order": len(rows)})
        rows.append({"x": None, "y": None, "order": len(rows)})
    mark = {
        "type": "line",
        "strokeWidth": 0.8,
        "aria": False,
        "invalid": "break-paths-filter-domains",
    }
    opacity = 0.8 if len(chart.edges) < 400 else 0.35
    return {
        "data": {"values": rows},
        "mark": {**mark, "color": colour_of("faint"), "opacity": opacity},
        "encoding": {"order": {"field": "order"}},
    }


def _nodes(chart: Graph, named: bool) -> Spec:
    kinds = {each.kind: each for each in chart.points}
    rows = [
        {"x": p.x, "y": p.y, "name": p.kind, "note": "\n".join(filter(None, (p.name, p.note)))}
        for p in chart.points
    ]
    colour = by_name({kind: colour_of(each.role) for kind, each in kinds.items()})
    shape = by_name({kind: SYMBOLS[each.symbol] for kind, each in kinds.items()})
    return {
        "data": {"values": rows},
        "mark": {"type": "point", "filled": True, "opacity": 1, "size": 180 if named else 60},
        "encoding": {
            "color": colour,
            "shape": shape,
            "description": {"field": "note"},
        },
    }


def _names(chart: Graph) -> Spec:
    """Labels next to the nodes, pointing away from the centre."""
    count = max(1, len(chart.points))
    middle_x = sum(each.x for each in chart.points) / count
    middle_y = sum(each.y for each in chart.points) / count
    rows = []
    for each in chart.points:
        across, up = each.x - middle_x, each.y - middle_y
        aside = abs(across) > abs(up) * 0.6
        align = ("left" if across > 0 else "right") if aside else "center"
        dx = {"left": 11, "right": -11, "center": 0}[align]
        dy = 0 if aside else (-15 if up >= 0 else 15)
        rows.append({"x": each.x, "y": each.y, "text": each.name, "a": align, "dx": dx, "dy": dy})
    mark = {
        "type": "text",
        "fontSize": 12,
        "aria": False,
        "color": colour_of("text"),
        "limit": 90,
        "align": {"expr": "datum.a"},
        "dx": {"expr": "datum.dx"},
        "dy": {"expr": "datum.dy"},
    }
    return {"data": {"values": rows}, "mark": mark, "encoding": {"text": {"field": "text"}}}
