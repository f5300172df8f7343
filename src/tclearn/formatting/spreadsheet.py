"""Writes CSV that is safe to open in a spreadsheet, and reads its escaped cells back."""

import csv
import re
from collections.abc import Iterable
from io import StringIO
from typing import Final

_FORMULA: Final = re.compile(r"\s*[=+\-@].", re.DOTALL)
_SIGNED_NUMBER: Final = re.compile(r"[+-][.,]?\d[\d.,' ]*([eE][+-]?\d+)?%?", re.ASCII)


def spreadsheet_cell(value: object) -> object:
    """Return a CSV cell, with an apostrophe before text that a spreadsheet would evaluate."""
    if isinstance(value, str) and _FORMULA.match(value) and not _SIGNED_NUMBER.fullmatch(value):
        return f"'{value}"
    return value


def csv_text(rows: Iterable[Iterable[object]], separator: str = ",") -> str:
    """Return rows as CSV that is safe to open in a spreadsheet."""
    text = StringIO()
    writer = csv.writer(text, delimiter=separator, lineterminator="\n")
    writer.writerows(map(spreadsheet_cell, row) for row in rows)
    return text.getvalue()


def unescape_cell(text: str) -> str:
    """Undo `spreadsheet_cell`."""
    return text[1:] if text.startswith("'") and _FORMULA.match(text, 1) else text
