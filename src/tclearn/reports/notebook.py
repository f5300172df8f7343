"""Charts as HTML that a notebook shows without scripts or style sheets."""

from base64 import b64encode
from collections.abc import Sequence
from typing import Final

from tclearn.formatting.humanize import plural
from tclearn.formatting.markup import Markup, join, tag
from tclearn.simulation.runs.errors import ReportError

from .charts.chart import Chart
from .drawing import svg

CHARTS_MAX: Final = 4
"""The most charts of one result."""
_WIDTH_PX: Final = 520


def embed_charts(charts: Sequence[Chart]) -> Markup:
    """Draw the first charts and count the others, or say why none can be drawn."""
    try:
        figures = [_embed(chart) for chart in charts[:CHARTS_MAX]]
    except (ReportError, ImportError) as error:
        return tag("p", str(error))
    if omitted := charts[CHARTS_MAX:]:
        figures.append(tag("p", f"tclearn.report draws {plural(len(omitted), 'more figure')}."))
    return join(*figures)


def _embed(chart: Chart) -> Markup:
    # Jupyter removes inline SVG from the notebooks that it does not trust.
    drawing = b64encode(svg(chart, _WIDTH_PX, "white").encode()).decode()
    image = tag("img", src=f"data:image/svg+xml;base64,{drawing}", alt=chart.title)
    return tag("div", tag("p", tag("strong", chart.title)), image, tag("p", chart.about))
