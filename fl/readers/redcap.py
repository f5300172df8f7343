"""Recognises REDCap's repeating instruments, which add rows that hold only one form."""

from typing import Final

from .cells import read_names, text_at
from .missing_values import MissingValues
from .table import Table
from .text import fold_text, quote_cell

_INSTRUMENT: Final = ("redcap repeat instrument", "repeat instrument")
"""The column of the form, in a raw export and in one with labels."""


def remark_on_repeats(table: Table) -> tuple[str, ...]:
    """Return a remark for each repeating form."""
    return tuple(
        f"{count} rows are instances of the repeating REDCap form {quote_cell(form)}, and hold "
        "only its fields: merge them into their patients' rows, or leave them out"
        for name in _instrument_columns(table)
        for form, count in read_names(table.cells(name), MissingValues(("NA",))).counts().items()
    )


def explain_row(table: Table, row: int) -> str:
    """Return a clause that names the repeating form of a row; empty if it has none."""
    forms = (text_at(table.cells(name), row) for name in _instrument_columns(table))
    return "".join(
        f" (a row of the repeating REDCap form {quote_cell(form)})"
        for form in forms
        if form not in ("", "NA")
    )


def _instrument_columns(table: Table) -> list[str]:
    return [name for name in table.names if fold_text(name) in _INSTRUMENT]
