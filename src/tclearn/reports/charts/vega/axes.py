"""Vega-Lite parts that all charts share: axes, colours and symbols."""

from collections.abc import Iterable, Mapping, Sequence
from math import ceil, floor, log10
from textwrap import wrap
from typing import Any, Final

from ..chart import ChartAxis, Place, Symbol
from ..palette import SYMBOLS, colour_of

Spec = dict[str, Any]
"""A Vega-Lite specification, or a part of one."""

LABEL_WIDTH_MAX: Final = 170
"""The longest label of an axis, in pixels; the rest is cut off."""

HEIGHT_PX: Final = 250
"""The default height of a chart."""

DIGITS_BELOW: Final = 1e9
"""The size from which the numbers of a scale have an exponent."""

_LETTER_PX: Final = 5.8
"""The mean width of a character in a sentence."""
_CHARACTER_PX: Final = 7
"""The width of a digit in a label."""
_MARGIN_PX: Final = 100
"""The width of a chart's vertical axis."""


def shape_of(symbol: Symbol) -> str:
    """The Vega shape of a symbol; its built-in shapes give shorter files than paths."""
    return SYMBOLS[symbol] if symbol == "cross" else symbol


def by_name(values: Mapping[str, str]) -> Spec:
    """Return an encoding that maps the name of each series to a fixed colour or shape."""
    scale = {"domain": list(values), "range": list(values.values())}
    return {"field": "name", "type": "nominal", "scale": scale}


def quantity(axis: ChartAxis, values: Iterable[float | None], length_px: int = HEIGHT_PX) -> Spec:
    """Return the encoding of a numeric axis: its title, scale and ticks."""
    present = [value for value in values if value is not None]
    scale: Spec = {"zero": False, "nice": not axis.whole, "padding": 6}
    shown: Spec = {"labelOverlap": True, "labelSeparation": 3, "tickCount": 6}

    if axis.percent:
        shown["format"] = "~%"  # with as many decimals as the ticks need
    elif axis.whole:
        # With more ticks than units, Vega puts some at halves, and the format rounds them.
        ends = [*present, *(end for end in (axis.low, axis.high) if end is not None)]
        span = max(ends, default=0) - min(ends, default=0)
        shown |= {"format": "d", "tickMinStep": 1, "tickCount": max(1, floor(min(10, span)))}
    elif axis.log:
        scale = {"type": "log", "nice": False, "padding": 6}
        low, high = min(present, default=1), max(present, default=1)
        shown["format"] = ".3~r"
        if high > 2 * low:  # a narrower range may contain none of these ticks
            shown["values"] = _powers(low, high)
    elif any(abs(value) >= DIGITS_BELOW for value in present):
        shown["format"] = ".3~g"

    if axis.low is not None:
        scale |= {"domainMin": axis.low, "padding": 0}
    if axis.high is not None:
        scale["domainMax"] = axis.high

    lines = wrap_text(axis.title, length_px)
    title = lines if lines[1:] else axis.title
    return {"type": "quantitative", "title": title or None, "axis": shown, "scale": scale}


def wrap_text(text: str, width_px: int) -> list[str]:
    """Break a text into lines, because Vega cuts a long one off or lets it overflow."""
    length = max(1, int(width_px / _LETTER_PX))
    glued = "\N{NO-BREAK SPACE}%"
    return [
        line.replace(glued, " %")
        for given in text.replace(" %", glued).splitlines()
        for line in wrap(given, length, break_on_hyphens=False)
    ]


def estimate_plot_px(width_px: int, names: Sequence[Place]) -> int:
    """Estimate the width that remains for the plot next to a vertical axis of names."""
    labels_px = 8 * max((len(str(name)) for name in names), default=0)
    return width_px - 30 - min(labels_px, LABEL_WIDTH_MAX)


def side_text(text: str, side: str, length_px: int) -> Spec:
    """Return a title in the style of an axis, for the left or the bottom side of a figure."""
    return {
        "text": wrap_text(text, length_px),
        "orient": side,
        "anchor": "middle",
        "offset": 8,
        "fontSize": 12,
        "fontWeight": "normal",
        "color": colour_of("neutral"),
    }


def _powers(low: float, high: float) -> list[float]:
    """Ticks of a logarithmic axis: powers of ten, with intermediate ones if they are few."""
    first = floor(log10(low))
    last = ceil(log10(high))
    every = 1 + (last - first) // 8
    powers = [10.0**exponent for exponent in range(first, last + 1, every)]
    if high > 1000 * low:
        return powers
    between = (1, 2, 5) if high > 10 * low else (1, 1.5, 2, 3, 4, 5, 6, 8)
    return sorted(step * power for step in between for power in powers)


def names_axis(
    field: str, names: Sequence[Place], axis: ChartAxis, width_px: int | None = None
) -> Spec:
    """An axis of names at the positions 0, 1, …, so that names may repeat.

    A horizontal axis in a chart of `width_px` shows only as many short names as fit side by side.
    """
    shown: Spec = {
        "labelExpr": f"[{', '.join(_literal(str(name)) for name in names)}][datum.value]"
    }
    shown |= {"labelOverlap": "greedy", "grid": False, "ticks": False, "domain": False}
    # Vega measures names narrower than browsers render them.
    shown["titlePadding"] = 4 + 2 * max((len(str(name)) for name in names), default=0)
    if all(len(str(name)) <= 4 for name in names):
        shown["labelAngle"] = 0
        if width_px is not None and names:
            label_px = _CHARACTER_PX * (1 + max(len(str(name)) for name in names))
            step = ceil(len(names) * label_px / max(label_px, width_px - _MARGIN_PX))
            shown["values"] = list(range(0, len(names), step))
    places = {"domain": list(range(len(names)))}
    kind = {"field": field, "type": "ordinal", "scale": places}
    return {**kind, "title": axis.title or None, "axis": shown}


def _literal(name: str) -> str:
    """A name as a string literal of Vega's expressions, without escapes, which cannot be drawn."""
    quoted = " ".join(name.split()).replace('"', '" + \'"\' + "')
    return f'"{quoted}"'
