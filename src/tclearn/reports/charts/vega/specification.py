"""Builds the Vega-Lite specification of any chart."""

from ..chart import BarChart, HeatMap, LineChart, PanelChart, VegaChart
from ..palette import FONT, colour_of
from .axes import HEIGHT_PX, LABEL_WIDTH_MAX, Spec, side_text
from .bars import bar_chart
from .cells import heat_map
from .lines import line_chart
from .panels import panel_chart


def specification(chart: VegaChart, width_px: int) -> Spec:
    """Return the complete Vega-Lite specification of a chart at a given width."""
    size = {
        "width": width_px,
        "height": HEIGHT_PX,
        "autosize": {"type": "fit-x", "contains": "padding"},
    }
    match chart:
        case PanelChart():
            body = panel_chart(chart, width_px)
        case LineChart():
            body = size | line_chart(chart)
        case BarChart():
            body = size | bar_chart(chart, width_px)
        case HeatMap():
            body = size | heat_map(chart, width_px)
    if chart.footnote:
        body["title"] = side_text(" ".join(chart.footnote), "bottom", width_px)
        body["title"] |= {"anchor": "start", "frame": "bounds", "fontSize": 11}
    return {
        "$schema": "https://vega.github.io/schema/vega-lite/v6.json",
        # Vega leaves no room for the half of the last tick's label that passes the end of its axis.
        "padding": {"left": 2, "top": 2, "right": 10, "bottom": 2},
        "config": _config(width_px, _count_legend_columns(chart, width_px)),
        **body,
    }


def _count_legend_columns(chart: VegaChart, width_px: int) -> int:
    """The columns of the legend that fit above the plot; Vega would let a wider legend overflow."""
    if isinstance(chart, PanelChart):
        return min(_count_legend_columns(panel, width_px) for panel in chart.panels)
    lines = chart.lines if isinstance(chart, LineChart) else ()
    column_px = 44 + 6 * max((len(line.name) for line in lines), default=0)
    return max(1, min((width_px - 40) // column_px, max(2, width_px // 160)))


def _config(width_px: int, legend_columns: int) -> Spec:
    text = colour_of("text")
    quiet = colour_of("neutral")
    line = colour_of("faint")
    return {
        "background": None,
        "font": FONT,
        "view": {"stroke": None},
        "axis": {
            "labelFontSize": 12,
            "labelColor": text,
            "labelLimit": LABEL_WIDTH_MAX,
            "titleFontSize": 12,
            "titleFontWeight": "normal",
            "titleColor": quiet,
            "gridColor": line,
            "gridOpacity": 0.5,
            "gridWidth": 0.8,
            "domainColor": line,
            "tickColor": line,
        },
        "legend": {
            "orient": "top",
            "columns": legend_columns,
            # Room for a reader whose font is wider than the one that measured the labels.
            "columnPadding": 24,
            "title": None,
            "labelFontSize": 12,
            "labelColor": text,
            "labelLimit": width_px - 40,
            "titleColor": quiet,
            "titleFontSize": 12,
            "titleFontWeight": "normal",
            "symbolStrokeWidth": 2,
        },
    }
