"""Colours by role, for light and dark backgrounds; the symbols and the font of charts.

The hues are those of Okabe and Ito (Color Universal Design, 2008), darkened or lightened for
contrast. Symbols and words carry the same information.
"""

from collections.abc import Mapping
from typing import Final

from tclearn.formatting.parts import Role

PALETTE: Final[Mapping[Role, tuple[str, str]]] = {
    "accepted": ("#008563", "#3ccfa2"),
    "rejected": ("#c8500a", "#ff9350"),
    "undecided": ("#8a6d00", "#e8c547"),
    "global": ("#0068a8", "#63b7f2"),
    "local": ("#a8478a", "#e59fcb"),
    "neutral": ("#707a86", "#98a2ae"),
    "faint": ("#c3cad2", "#4a535e"),
    "text": ("#1d242c", "#e4e8ec"),
    "series-1": ("#0068a8", "#63b7f2"),
    "series-2": ("#d98b00", "#f2b53d"),
    "series-3": ("#008563", "#3ccfa2"),
    "series-4": ("#a8478a", "#e59fcb"),
    "series-5": ("#c8500a", "#ff9350"),
    "series-6": ("#3b9fd8", "#a5d8f5"),
    "series-7": ("#4f5965", "#b9c2cc"),
    "series-8": ("#7d6608", "#d9c86a"),
}
"""The colours of each role, on a light and on a dark background."""

SERIES: Final[tuple[Role, ...]] = (
    "series-1",
    "series-2",
    "series-3",
    "series-4",
    "series-5",
    "series-6",
    "series-7",
    "series-8",
)
"""Colours of data series; they carry no meaning."""

VALUE_ROLES: Final[tuple[Role, ...]] = ("series-1", "series-4", "series-8", "series-6", "series-2")
"""Colours of the competing values of a slot, from A on."""


SYMBOLS: Final = {
    "circle": "M-1,0A1,1 0 0 0 1,0A1,1 0 0 0 -1,0Z",
    "cross": "M-.75,-1L0,-.25L.75,-1L1,-.75L.25,0L1,.75L.75,1L0,.25L-.75,1L-1,.75L-.25,0L-1,-.75Z",
    "diamond": "M-1.15,0L0,-1.15L1.15,0L0,1.15Z",
    "square": "M-.9,-.9H.9V.9H-.9Z",
    "triangle": "M0,-1L1.1,.9H-1.1Z",
}
"""The SVG path of each point symbol, centred on the origin and about two units wide."""

FONT: Final = "Arial, Liberation Sans, Helvetica, sans-serif"
"""Metric-compatible fonts, so that text in a browser has the width that was measured."""


def colour_of(role: Role) -> str:
    """The colour of a role on a light page."""
    return PALETTE[role][0]


def series(number: int) -> Role:
    """The colour of the data series with this number, counted from 0; the colours repeat."""
    return SERIES[number % len(SERIES)]
