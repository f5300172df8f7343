"""The names in a Vega-Lite chart: those along its axes, and those in its legend.

Vega-Lite cuts a long label off, and shrinks the plot until the labels and the legend fit. So names
are wrapped here, to a width that leaves room for the plot, and Vega-Lite lays out their lines.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import ceil
from typing import Final

from ..chart import ChartAxis, Place
from ..text import NAMES_SHARE_MAX, TEXT_LINE_PX, widest, wrap
from .axes import Spec

_GAP_PX: Final = 6
"""The space between two names, and between the names and the title of their axis."""
_PADDING_PX: Final = 24
"""The width of a chart that is neither its plot nor the names and the title of its rows."""
_TITLE_PX_MIN: Final = 140
"""The length to which the title of a shorter axis may extend."""
_SYMBOL_PX: Final = 20
"""The width of a legend's symbol."""
_COLUMN_GAP_PX: Final = 24
"""The space between the columns of a legend. A reader's font may be wider than Vega's."""
_SHORT_LENGTH_MAX: Final = 4
"""The most characters of names that are never turned, such as the numbers of blocks."""


@dataclass(frozen=True, slots=True)
class Rows:
    """A vertical axis of names, and the size of the plot beside it."""

    encoding: Spec
    plot_px: int
    """The width that remains for the plot."""
    height_px: int


def lay_out_rows(
    field: str, names: Sequence[Place], axis: ChartAxis, width_px: int, row_px_min: int
) -> Rows:
    """Lay out the rows of a chart of `width_px`; they grow until their names fit."""
    labels = [wrap(str(name), NAMES_SHARE_MAX * width_px) for name in names]
    line_count = max(map(len, labels), default=1)
    row_px = max(row_px_min, line_count * TEXT_LINE_PX + _GAP_PX if line_count > 1 else 0)
    height_px = max(1, len(names)) * row_px
    title = wrap(axis.title, max(height_px, _TITLE_PX_MIN)) if axis.title else []

    names_px = ceil(max(map(widest, labels), default=0))
    encoding = _encode(field, labels, title)
    encoding["axis"] |= _beside_axis(labels, names_px)
    plot_px = width_px - _PADDING_PX - names_px - len(title) * TEXT_LINE_PX
    return Rows(encoding, plot_px, height_px)


def lay_out_columns(field: str, names: Sequence[Place], axis: ChartAxis, plot_px: int) -> Spec:
    """Return the encoding of a horizontal axis of names, which are turned if a word is too wide.

    Of short names, such as numbers, it shows only as many as fit side by side.
    """
    texts = [" ".join(str(name).split()) for name in names]
    title = wrap(axis.title, plot_px) if axis.title else []
    column_px = plot_px / max(1, len(texts))
    if all(len(text) <= _SHORT_LENGTH_MAX and text.isascii() for text in texts):
        encoding = _encode(field, [[text] for text in texts], title)
        step = ceil((widest(texts) + _GAP_PX) / column_px)
        encoding["axis"] |= {"labelAngle": 0, "values": list(range(0, len(texts), step))}
    elif widest(word for text in texts for word in text.split()) + _GAP_PX <= column_px:
        encoding = _encode(field, [wrap(text, column_px - _GAP_PX) for text in texts], title)
        encoding["axis"]["labelAngle"] = 0
    else:
        labels = _wrap_to_lines(texts, max(1, int((column_px - _GAP_PX) / TEXT_LINE_PX)))
        encoding = _encode(field, labels, title)
        encoding["axis"] |= _beside_axis(labels, ceil(max(map(widest, labels))))
    return encoding


def _wrap_to_lines(texts: Sequence[str], line_count_max: int) -> list[list[str]]:
    """Wrap texts to a short length at which none has more than `line_count_max` lines."""
    length_px: float = _TITLE_PX_MIN
    while any(len(wrap(text, length_px)) > line_count_max for text in texts):
        length_px *= 1.2
    return [wrap(text, length_px) for text in texts]


def lay_out_legend(names: Sequence[str], plot_px: int) -> Spec:
    """Return a legend that is no wider than the plot, above which it begins."""
    names = list(dict.fromkeys(names))
    labels = [wrap(name, plot_px - _SYMBOL_PX) for name in names]
    # Vega spaces the columns by its own measure, which is too small for letters that it lacks.
    foreign = ("".join(letter for letter in name if not letter.isascii()) for name in names)
    gap_px = _COLUMN_GAP_PX + ceil(widest(foreign) / 2)
    column_px = _SYMBOL_PX + max(map(widest, labels), default=0) + gap_px
    return {
        "values": names,
        "labelExpr": f"{_lines(labels)}[datum.index]",
        "columns": max(1, int((plot_px + gap_px) / column_px)),
        "columnPadding": gap_px,
    }


def _encode(field: str, labels: Sequence[Sequence[str]], title: Sequence[str]) -> Spec:
    """An axis of labels at the positions 0, 1, …, so that labels may repeat."""
    shown: Spec = {"labelExpr": f"{_lines(labels)}[datum.value]", "titlePadding": _GAP_PX}
    shown |= {"labelOverlap": "greedy", "grid": False, "ticks": False, "domain": False}
    places = {"domain": list(range(len(labels)))}
    kind = {"field": field, "type": "ordinal", "scale": places}
    return {**kind, "title": list(title) or None, "axis": shown}


def _beside_axis(labels: Sequence[Sequence[str]], length_px: int) -> Spec:
    """Reserve room for labels at a right angle to their axis, and centre the lines of each."""
    offsets = [(1 - len(lines)) * TEXT_LINE_PX / 2 for lines in labels]
    extent_px = length_px + 2
    return {
        "minExtent": extent_px,
        "maxExtent": extent_px,
        "labelOffset": {"expr": f"{offsets}[datum.value]"},
    }


def _lines(labels: Sequence[Sequence[str]]) -> str:
    """Write labels as an array in Vega's expressions; a label of several lines is an array too."""
    items = (_strings(lines) if lines[1:] else _literal(lines[0]) for lines in labels)
    return f"[{', '.join(items)}]"


def _strings(texts: Sequence[str]) -> str:
    return f"[{', '.join(map(_literal, texts))}]"


def _literal(text: str) -> str:
    """A text as a string literal of Vega's expressions, without escapes, which cannot be drawn."""
    quoted = text.replace('"', '" + \'"\' + "')
    return f'"{quoted}"'
