"""Writes lines and tables to a terminal, or to a string without colours."""

from collections.abc import Iterable
from io import StringIO
from typing import Final

import rich.table
import rich.text
from rich.console import Console
from rich.style import Style

from .parts import Facts, Part, Role, Span, Table, Text, Verbatim, spans
from .words import printable

PLAIN_WIDTH: Final = 120
"""The width of tables in a string."""
WORD_MAX: Final = 24
"""The longest word that a narrow table keeps on one line."""

_COLOURS: Final[dict[Role | None, str]] = {
    "accepted": "green",
    "rejected": "red",
    "undecided": "yellow",
}


def write(console: Console, part: Part) -> None:
    """Print one part."""
    match part:
        case Table():
            console.print(_table(part))
        case Facts(rows):
            width = max((len(name) for name, _ in rows), default=0)
            for name, value in rows:
                write(console, (f"{name:<{width}}  ", *spans(value)))
        case Verbatim(text):
            console.file.write(text)
        case str() | Span() | tuple():
            line = _styled(part)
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


def _table(table: Table) -> rich.table.Table:
    drawn = rich.table.Table(box=None, pad_edge=False)
    for index, heading in enumerate(table.columns):
        cells = [row[index] for row in table.rows if index < len(row)]
        numbers = any(span.number for cell in cells for span in spans(cell))
        longest = max(_longest_word(_styled(cell)) for cell in (heading, *cells))
        drawn.add_column(
            _styled(heading),
            justify="right" if numbers else "left",
            min_width=min(longest, WORD_MAX),
            overflow="fold",
        )
    for row in table.rows:
        drawn.add_row(*map(_styled, row))
    return drawn


def _styled(text: Text) -> rich.text.Text:
    line = rich.text.Text()
    for span in spans(text):
        faint = span.role == "neutral"
        style = Style(color=_COLOURS.get(span.role), bold=span.bold or None, dim=faint or None)
        line.append(printable(span.text), style)
    return line


def _longest_word(line: rich.text.Text) -> int:
    return max(map(len, line.plain.split()), default=0)
