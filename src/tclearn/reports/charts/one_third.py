"""Charts against the share of attackers, with a mark at one third."""

from collections.abc import Sequence
from typing import Final

from .chart import ChartAxis, Line, LineChart

THIRD_MARK: Final = ("one third", 1 / 3)
"""The label and the position of the mark on an axis of shares."""


def chart_by_liars(key: str, title: str, about: str, y: str, lines: Sequence[Line]) -> LineChart:
    """Draw lines whose positions and values are fractions; `y` says what the values are."""
    return LineChart(
        key=key,
        title=title,
        about=about,
        x=ChartAxis("share of attackers", percent=True),
        y=ChartAxis(y, 0, 1, percent=True),
        lines=tuple(lines),
        reference=THIRD_MARK,
    )
