"""SVG elements for the charts without Vega. Lengths are in pixels, and colours are roles."""

from collections.abc import Iterable, Sequence
from typing import Final

from tclearn.formatting.markup import Markup, join, tag
from tclearn.formatting.parts import Role

from ..palette import FONT, colour_of
from ..text import TEXT_LINE_PX, widest, wrap

LINE_PX: Final = 20
"""The height of a line of a legend."""


def number(value: float) -> str:
    """Format a coordinate for an SVG attribute, with at most one decimal."""
    return f"{round(value, 1) + 0:g}"


def label(x: float, y: float, text: str, role: Role = "text", **attributes: str) -> Markup:
    """Return an SVG text element that is vertically centred on `y`."""
    return tag("text", text, x=number(x), y=number(y + 4), fill=colour_of(role), **attributes)


def label_lines(
    x: float, y: float, lines: Sequence[str], role: Role = "text", **attributes: str
) -> Markup:
    """Return the lines of a wrapped text, of which the first is vertically centred on `y`."""
    drawn = (
        label(x, y + index * TEXT_LINE_PX, line, role, **attributes)
        for index, line in enumerate(lines)
    )
    return join(*drawn)


def measure_height(lines: Sequence[str]) -> float:
    """The height of a wrapped text, with the space around it."""
    return LINE_PX + (len(lines) - 1) * TEXT_LINE_PX


def moved(x: float, y: float, *parts: str | None) -> Markup:
    """Return an SVG group of the parts, with their origin moved to (x, y)."""
    return tag("g", *parts, transform=f"translate({number(x)},{number(y)})")


def flow(
    sizes: Iterable[tuple[float, float]], width: float, gap: float
) -> tuple[list[tuple[float, float]], float, float]:
    """Place boxes like words in lines; return their corners, and the width and height of all."""
    corners = []
    x = 0.0
    y = 0.0
    right = 0.0
    bottom = 0.0
    for wide, high in sizes:
        if x and x + wide > width:
            x, y = 0, bottom + gap
        corners.append((x, y))
        right = max(right, x + wide)
        bottom = max(bottom, y + high)
        x += wide + gap
    return corners, right, bottom


def legend(entries: Sequence[tuple[Markup, str]], width: float) -> tuple[Markup, float]:
    """Draw a legend of symbols and their labels; return it with its height.

    Each symbol must be centred on its origin.
    """
    names = [wrap(words, width - 40) for _, words in entries]
    corners, _, height = flow(
        ((widest(name) + 40, measure_height(name)) for name in names), width, 0
    )
    drawn = (
        moved(x + 12, y + LINE_PX / 2, symbol, label_lines(15, 0, name))
        for (symbol, _), name, (x, y) in zip(entries, names, corners, strict=True)
    )
    return join(*drawn), height


def canvas(title: str, width: int, height: float, background: str | None, *parts: str) -> Markup:
    """Return the outer SVG element that holds the parts of a chart."""
    return tag(
        "svg",
        tag("rect", width="100%", height="100%", fill=background) if background else None,
        *parts,
        xmlns="http://www.w3.org/2000/svg",
        width=str(width),
        height=number(height),
        viewBox=f"0 0 {width} {number(height)}",
        font_family=FONT,
        font_size="12",
        role="group",
        aria_label=title,
    )
