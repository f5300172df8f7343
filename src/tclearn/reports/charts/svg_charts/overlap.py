"""Two groups of hospitals as overlapping boxes, with their common members in the middle."""

from collections.abc import Sequence
from typing import Final

from tclearn.formatting.markup import Markup, tag
from tclearn.formatting.parts import Role

from ..chart import OverlapChart
from ..palette import VALUE_ROLES, colour_of
from ..text import TEXT_LINE_PX, wrap
from .shapes import canvas, label, label_lines, moved, number

ROWS_MAX: Final = 12
"""The most rows of names in a column; the last then counts the rest."""
_HEADING_PX: Final = 30
_MARGIN_PX: Final = 8
_COLUMN_ROLES: Final[tuple[Role, ...]] = (VALUE_ROLES[0], "rejected", VALUE_ROLES[1])


def draw_overlap(chart: OverlapChart, width_px: int, background: str | None) -> Markup:
    """Return a chart as SVG. One box has its heading above the names, and the other below."""
    left, right = chart.sides
    column_px = (width_px - 2) / 3
    seat_px = column_px - 2 * _MARGIN_PX
    columns = [_list_names(names, seat_px - 4) for names in (left.own, chart.shared, right.own)]
    line_count = max((len(lines) for column in columns for lines in column), default=1)
    row_px = (line_count + 1) * TEXT_LINE_PX
    row_count = max(map(len, columns))
    box_px = _HEADING_PX + 2 * _MARGIN_PX + row_count * row_px

    parts = []
    for index, side in enumerate(chart.sides):
        role = VALUE_ROLES[index]
        box = _draw_box(2 * column_px, box_px, role)
        y = box_px - _HEADING_PX / 2 if index else _HEADING_PX / 2
        heading = label(column_px, y, side.heading, role, text_anchor="middle", font_weight="bold")
        parts.append(moved(1 + index * column_px, 1 + index * _HEADING_PX, box, heading))
    for index, (column, role) in enumerate(zip(columns, _COLUMN_ROLES, strict=True)):
        x = 1 + index * column_px + _MARGIN_PX
        top = 3 + _HEADING_PX + _MARGIN_PX + (row_count - len(column)) * row_px / 2
        seats = (_draw_name_box(lines, role, seat_px, row_px - 4) for lines in column)
        parts += (moved(x, top + row * row_px, seat) for row, seat in enumerate(seats))
    return canvas(chart.title, width_px, box_px + _HEADING_PX + 2, background, *parts)


def _list_names(names: Sequence[str], width: float) -> list[list[str]]:
    """The rows of a column, each as its lines of text."""
    if len(names) > ROWS_MAX:
        names = [*names[: ROWS_MAX - 1], f"{len(names) - ROWS_MAX + 1} more"]
    return [wrap(name, width) for name in names]


def _draw_name_box(lines: Sequence[str], role: Role, width: float, height: float) -> Markup:
    top = (height - (len(lines) - 1) * TEXT_LINE_PX) / 2
    name = label_lines(width / 2, top, lines, text_anchor="middle")
    return tag("g", _draw_box(width, height, role), name)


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
