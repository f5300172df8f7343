"""Draws a grid of cells that failed or held, in panels that wrap onto further rows."""

from collections.abc import Iterator, Mapping, Sequence
from math import ceil
from typing import Final

from tclearn.formatting.markup import Markup, join, tag
from tclearn.formatting.parts import Role

from ..chart import GridCell, GridChart, GridPanel
from ..palette import colour_of
from ..text import NAMES_SHARE_MAX, widest, wrap
from .shapes import LINE_PX, canvas, flow, label, label_lines, legend, measure_height, moved, number

_MARGIN_PX: Final = 4
_GAP_PX: Final = 24
_CELL_PX_MIN: Final = 17
"""The narrowest cell with which two panels still stand side by side."""
_CELL_PX_MAX: Final = 40
_FILLS: Final[Mapping[bool | None, tuple[Role, str | None]]] = {
    True: ("rejected", None),
    False: ("accepted", "0.18"),
    None: ("neutral", "0.55"),
}
"""The colour and opacity of a cell, by `GridCell.has_failed`."""


def draw_grid(chart: GridChart, width_px: int, background: str | None) -> Markup:
    """Return a chart as SVG: its legend, its panels, and its footnote."""
    room_px = width_px - 2 * _MARGIN_PX
    key, top = legend(list(_list_legend(chart)), room_px)
    top += _GAP_PX / 2

    # All panels have the same cells, which are as wide as the widest panel allows.
    names = [name for panel in chart.panels for rows in panel.groups.values() for name in rows]
    names += (panel.title for panel in chart.panels)
    names_px = min(widest(names) + _MARGIN_PX, NAMES_SHARE_MAX * room_px)
    column_count = max(len(panel.columns) for panel in chart.panels)
    half_px = (room_px - _GAP_PX) // 2
    fits_twice = len(chart.panels) > 1 and names_px + column_count * _CELL_PX_MIN <= half_px
    panel_px = half_px if fits_twice else room_px
    cell_px = min((panel_px - names_px) / column_count, _CELL_PX_MAX)

    panels = [_draw_panel(panel, panel_px, names_px, cell_px) for panel in chart.panels]
    corners, _, panels_px = flow(((panel_px, high) for _, high in panels), room_px, _GAP_PX)
    placed = (moved(x, top + y, drawn) for (drawn, _), (x, y) in zip(panels, corners, strict=True))
    bottom = top + panels_px + _GAP_PX / 2
    footnote, footnote_px = _write(" ".join(chart.footnote), bottom, room_px)
    content = moved(_MARGIN_PX, _MARGIN_PX, key, *placed, footnote)
    return canvas(chart.title, width_px, bottom + footnote_px + 2 * _MARGIN_PX, background, content)


def _list_legend(chart: GridChart) -> Iterator[tuple[Markup, str]]:
    failed, held = chart.meanings
    yield _draw_cell(GridCell(has_failed=True), LINE_PX), failed
    yield _draw_cell(GridCell(has_failed=False), LINE_PX), held
    groups = (rows for panel in chart.panels for rows in panel.groups.values())
    cells = [cell for rows in groups for row in rows.values() for cell in row]
    if any(cell and cell.has_failed is None for cell in cells):
        yield _draw_cell(GridCell(has_failed=None), LINE_PX), "undecided"
    if None in cells:
        yield _draw_cell(None, LINE_PX), "not tried"
    if any(cell and cell.contradicts_theory for cell in cells):
        yield label(0, 0, "!", font_weight="bold"), "contradicts theory"
    if any(panel.below_third for panel in chart.panels):
        yield _draw_third(0, -LINE_PX / 2, LINE_PX / 2), "one third of the hospitals"


def _draw_panel(
    panel: GridPanel, panel_px: float, names_px: float, cell_px: float
) -> tuple[Markup, float]:
    """Return a panel and its height."""
    centres = [names_px + (index + 0.5) * cell_px for index in range(len(panel.columns))]
    title, y = _write(panel.title, 0, names_px)
    parts = [title, *_head_columns(panel.columns, centres, cell_px)]
    for heading, rows in panel.groups.items():
        words, heading_px = _write(heading, y + _MARGIN_PX, panel_px, font_weight="bold")
        parts.append(words)
        y += _MARGIN_PX + heading_px
        top = y
        for name, cells in rows.items():
            words, name_px = _write(name, y, names_px)
            parts.append(words)
            for x, cell in zip(centres, cells, strict=True):
                parts.append(moved(x, y + LINE_PX / 2, _draw_cell(cell, cell_px)))
            y += max(name_px, LINE_PX)
        if panel.below_third:
            parts.append(_draw_third(names_px + panel.below_third * cell_px, top - 2, y + 2))
    return join(*parts), y


def _head_columns(
    columns: Sequence[str], centres: Sequence[float], cell_px: float
) -> Iterator[Markup]:
    """Yield as many headings as fit side by side."""
    step = ceil((widest(columns) + 2) / cell_px)
    for x, heading in zip(centres[::step], columns[::step], strict=True):
        yield label(x, LINE_PX / 2, heading, text_anchor="middle")


def _draw_cell(cell: GridCell | None, cell_px: float) -> Markup:
    """Draw a cell around the origin. A failure is dark, so that it also shows without colour."""
    if cell is None:
        dash = f"M{number(-cell_px / 6)},0h{number(cell_px / 3)}"
        return tag("path", d=dash, stroke=colour_of("neutral"))
    role, opacity = _FILLS[cell.has_failed]
    gap_px = min(2, cell_px / 4)
    box = tag(
        "rect",
        tag("title", cell.note) if cell.note else None,
        x=number((gap_px - cell_px) / 2),
        y=number(1 - LINE_PX / 2),
        width=number(cell_px - gap_px),
        height=number(LINE_PX - 2),
        fill=colour_of(role),
        fill_opacity=opacity,
    )
    sign = label(0, 0, "!", text_anchor="middle", font_weight="bold")
    return join(box, sign if cell.contradicts_theory else None)


def _draw_third(x: float, top: float, bottom: float) -> Markup:
    path = f"M{number(x)},{number(top)}V{number(bottom)}"
    return tag("path", d=path, stroke=colour_of("text"), stroke_width="2")


def _write(text: str, top: float, width_px: float, **attributes: str) -> tuple[Markup, float]:
    """Return a wrapped text and its height."""
    lines = wrap(text, width_px)
    return label_lines(0, top + LINE_PX / 2, lines, "text", **attributes), measure_height(lines)
