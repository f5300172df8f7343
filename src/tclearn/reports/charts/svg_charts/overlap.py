"""Two groups of hospitals as overlapping boxes, with their common members in the middle."""

from collections.abc import Iterator, Sequence
from typing import Final

from tclearn.formatting.markup import Markup, tag
from tclearn.formatting.parts import Role

from ..chart import OverlapChart
from ..palette import VALUE_ROLES, colour_of
from .shapes import canvas, label, moved, number, shorten

ROWS_MAX: Final = 12
"""The most rows of names in a column; the last then counts the rest."""
_ROW_PX: Final = 28
_HEADING_PX: Final = 30
_MARGIN_PX: Final = 8


def draw_overlap(chart: OverlapChart, width_px: int, background: str | None) -> Markup:
    """Return a chart as SVG. One box has its heading above the names, and the other below."""
    left, right = chart.sides
    column_px = (width_px - 2) / 3
    columns = (
        [*_draw_column(left.own, VALUE_ROLES[0], column_px)],
        [*_draw_column(chart.shared, "rejected", column_px)],
        [*_draw_column(right.own, VALUE_ROLES[1], column_px)],
    )
    row_count = max(map(len, columns))
    box_px = _HEADING_PX + 2 * _MARGIN_PX + row_count * _ROW_PX

    parts = []
    for index, side in enumerate(chart.sides):
        role = VALUE_ROLES[index]
        box = _draw_box(2 * column_px, box_px, role)
        y = box_px - _HEADING_PX / 2 if index else _HEADING_PX / 2
        heading = label(column_px, y, side.heading, role, text_anchor="middle", font_weight="bold")
        parts.append(moved(1 + index * column_px, 1 + index * _HEADING_PX, box, heading))
    for index, column in enumerate(columns):
        x = 1 + index * column_px + _MARGIN_PX
        top = 3 + _HEADING_PX + _MARGIN_PX + (row_count - len(column)) * _ROW_PX / 2
        parts += (moved(x, top + row * _ROW_PX, seat) for row, seat in enumerate(column))
    return canvas(chart.title, width_px, box_px + _HEADING_PX + 2, background, *parts)


def _draw_column(names: Sequence[str], role: Role, width: float) -> Iterator[Markup]:
    if len(names) > ROWS_MAX:
        names = [*names[: ROWS_MAX - 1], f"{len(names) - ROWS_MAX + 1} more"]
    for name in names:
        yield _draw_name_box(name, role, width)


def _draw_name_box(text: str, role: Role, column_px: float) -> Markup:
    width = column_px - 2 * _MARGIN_PX
    height = _ROW_PX - 4
    name = label(width / 2, height / 2, shorten(text, width - 4), text_anchor="middle")
    return tag("g", tag("title", text), _draw_box(width, height, role), name)


def _draw_box(width: float, height: float, role: Role) -> Markup:
    return tag(
        "rect",
        width=number(width),
        height=number(height),
        rx="12",
        fill=colour_of(role),
        fill_opacity="0.09",
        stroke=colour_of(role),
        stroke_width="1.5",
    )
