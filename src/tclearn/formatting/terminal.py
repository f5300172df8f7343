"""Writes lines and tables to a terminal, or to a string without colours."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from io import StringIO
from typing import Final

import rich.table
import rich.text
from rich.cells import cell_len
from rich.console import Console
from rich.segment import Segment
from rich.style import Style

from .humanize import printable, shorten_names
from .parts import Facts, Paragraph, Part, Role, Span, Table, Text, Verbatim, spans, strip_styles

PLAIN_WIDTH: Final = 120
"""The width of tables in a string."""
LABEL_MAX: Final = 32
"""The widest column of names or numbers; a wider one contains prose."""
PROSE_MIN: Final = 8
"""The narrowest column of prose."""
NAME_MIN: Final = 12
"""The width below which no name is shortened."""
GAP: Final = 2
"""Spaces between columns."""

_COLOURS: Final[dict[Role | None, str]] = {
    "accepted": "green",
    "rejected": "red",
    "undecided": "yellow",
}


def write(console: Console, part: Part) -> None:
    """Print one part."""
    match part:
        case Table():
            for segments in Segment.split_lines(console.render(_table(part, console.width))):
                line = rich.text.Text.assemble(*((s.text, s.style or "") for s in segments))
                line.rstrip()  # rich pads the last column
                console.print(line, soft_wrap=True)
        case Facts(rows):
            width = max((len(name) for name, _ in rows), default=0)
            for name, value in rows:
                write(console, (f"{name:<{width}}  ", *spans(value)))
        case Paragraph():
            for line in _wrap(part, console.width):
                console.print(line, soft_wrap=True)
        case Verbatim(text):
            console.file.write(text)
        case str() | Span() | tuple():
            line = _apply_styles(part)
            # Commands and long paths stay on one line, so that they can be copied.
            is_code = "tclearn " in line.plain or any(span.code for span in spans(part))
            is_prose = not is_code and _longest_word(line) < console.width
            console.print(line, soft_wrap=not (console.is_terminal and is_prose))


def plain(parts: Iterable[Part]) -> str:
    """Return the parts as a terminal would show them, without colours."""
    text = StringIO()
    console = Console(
        file=text, width=PLAIN_WIDTH, soft_wrap=True, force_terminal=False, force_jupyter=False
    )
    for part in parts:
        write(console, part)
    return "\n".join(map(str.rstrip, text.getvalue().splitlines()))


def _wrap(paragraph: Paragraph, width: int) -> Iterator[rich.text.Text]:
    """Yield the lines of a paragraph. They break after a semicolon if they can, never in code."""
    lead, text = _apply_styles(paragraph.lead), _apply_styles(paragraph.text)
    breakable = "".join(
        printable(span.text).replace(" ", "_" if span.code else " ")
        for span in spans(paragraph.text)
    )
    room = max(width - lead.cell_len, PROSE_MIN)
    short_clause = rf"(?<=; )[^;\u2e80-\uffff]{{1,{room - 1}}}(?:;|$)"  # of narrow characters
    word_with_unit = r"(?: % CI| %|\S)+"
    start = end = 0
    for piece in re.finditer(f"{short_clause}|{word_with_unit}", breakable):
        if end > start and cell_len(breakable[start : piece.end()]) > room:
            yield lead + text[start:end]
            lead = rich.text.Text(" " * lead.cell_len)
            start = piece.start()
        end = piece.end()
    yield lead + text[start:end]


def _table(table: Table, width: int) -> rich.table.Table:
    columns = [
        [heading, *(row[index] for row in table.rows if index < len(row))]
        for index, heading in enumerate(table.columns)
    ]
    gaps = GAP * (len(columns) - 1)
    if table.shortens_names:
        other_columns_width = sum(
            max(_apply_styles(cell).cell_len for cell in cells) for cells in columns[1:]
        )
        room = max(width - gaps - other_columns_width, NAME_MIN)
        names = shorten_names([strip_styles(row[0]) for row in table.rows], room)
        rows = [(name, *row[1:]) for name, row in zip(names, table.rows, strict=True)]
        return _table(replace(table, rows=rows, shortens_names=False), width)
    widths = _widths([list(map(_apply_styles, cells)) for cells in columns], width - gaps)
    rich_table = rich.table.Table(
        box=None, padding=(0, GAP, 0, 0), pad_edge=False, width=sum(widths) + gaps
    )
    for cells, size in zip(columns, widths, strict=True):
        numbers = any(span.number for cell in cells for span in spans(cell))
        rich_table.add_column(
            _apply_styles(cells[0]),
            justify="right" if numbers else "left",
            width=size,
            overflow="fold",
        )
    for row in table.rows:
        rich_table.add_row(*map(_apply_styles, row))
    return rich_table


def _widths(columns: Sequence[Sequence[rich.text.Text]], room: int) -> list[int]:
    """Return the column widths of a table, narrowing the widest columns first to fit `room`.

    Names and numbers stay whole, where rich would cut them.
    """
    widths = [
        max(1, *(min(cell.cell_len, max(room, 2 * LABEL_MAX)) for cell in cells))
        for cells in columns
    ]
    longest_words = [max(1, *map(_longest_word, cells)) for cells in columns]
    tight_minima = [
        PROSE_MIN if widths[index] > LABEL_MAX else word for index, word in enumerate(longest_words)
    ]
    for minima in (longest_words, tight_minima):
        while sum(widths) > room and (
            shrinkable := [index for index, minimum in enumerate(minima) if widths[index] > minimum]
        ):
            widths[max(shrinkable, key=widths.__getitem__)] -= 1
    return widths


def _apply_styles(text: Text) -> rich.text.Text:
    line = rich.text.Text()
    for span in spans(text):
        faint = span.role == "neutral"
        style = Style(color=_COLOURS.get(span.role), bold=span.bold or None, dim=faint or None)
        line.append(printable(span.text), style)
    return line


def _longest_word(line: rich.text.Text) -> int:
    """The length of the longest word; the first includes its indentation."""
    return max(map(len, re.findall(r"^ *\S+|\S+", line.plain)), default=0)
