"""Charts against the share of lying hospitals, with a line at one third."""

from collections.abc import Sequence
from typing import Final

from .chart import ChartAxis, Line, LineChart

ONE_THIRD: Final = "one third"
"""The label of the line."""


def chart_by_liars(key: str, title: str, about: str, y: str, lines: Sequence[Line]) -> LineChart:
    """Draw lines whose positions and values are fractions; `y` says what the values are."""
    third = Line(ONE_THIRD, (1 / 3, 1 / 3), (0, 1), "neutral", "theory")
    return LineChart(
        key=key,
        title=title,
        about=about,
        x=ChartAxis("share of hospitals that lie", percent=True),
        y=ChartAxis(y, 0, 1, percent=True),
        lines=(*lines, third),
    )
