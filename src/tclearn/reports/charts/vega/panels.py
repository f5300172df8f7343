"""Line charts side by side in Vega-Lite."""

from collections.abc import Sequence
from dataclasses import replace
from math import ceil
from typing import Final

from ..chart import LineChart, PanelChart
from ..palette import colour_of
from ..text import wrap
from .axes import Spec, side_text
from .lines import line_chart

_PANEL_PX_MIN: Final = 150
"""The narrowest panel, with its gap."""
_GAP_PX: Final = 18
_MARGIN_PX: Final = 62
"""The width of the vertical axis, with its title."""
_TICK_PX: Final = 55
"""The room for each label of a horizontal axis."""


def panel_chart(chart: PanelChart, width_px: int) -> Spec:
    """Return the Vega-Lite specification of panels that take about `width_px` together."""
    room_px = width_px - _MARGIN_PX
    panels, columns = _arrange(chart, max(1, room_px // _PANEL_PX_MIN))
    panel_px = room_px // columns - _GAP_PX
    height_px = min(max(120, panel_px // 2), 220)
    all_lines = [line for panel in panels for line in panel.lines]
    x, y = replace(chart.x, title=""), replace(chart.y, title="")

    views = []
    for number, panel in enumerate(panels):
        view = line_chart(replace(panel, x=x, y=y), room_px - _GAP_PX, all_lines, height_px)
        across, up = (view["encoding"][channel]["axis"] for channel in "xy")
        across["tickCount"] = min(across["tickCount"], panel_px // _TICK_PX)
        up |= {"tickCount": 4, "labels": number % columns == 0}
        title = {
            "text": wrap(panel.title, panel_px - _GAP_PX),
            "fontSize": 12,
            "color": colour_of("text"),
        }
        views.append({**view, "title": title, "width": panel_px, "height": height_px})

    # A view has only one title, so each text beside the panels needs a view around them.
    grid = {
        "concat": views,
        "columns": columns,
        "spacing": _GAP_PX,
        "resolve": {"scale": {"x": "shared", "y": "shared"}},
        "title": side_text(chart.y.title, "left", ceil(len(views) / columns) * (height_px + 40)),
    }
    labelled = {"vconcat": [grid], "title": side_text(chart.x.title, "bottom", room_px)}
    return {"vconcat": [labelled]}


def _arrange(chart: PanelChart, columns_max: int) -> tuple[Sequence[LineChart], int]:
    """The order of the panels and the length of a row; on a phone, rows become columns."""
    panels = chart.panels
    columns = chart.columns
    if columns <= columns_max:
        return panels, columns
    rows = ceil(len(panels) / columns)
    if not 1 < rows <= columns_max:
        return panels, 1 if columns_max < 3 else 3
    return [panel for column in range(columns) for panel in panels[column::columns]], rows
