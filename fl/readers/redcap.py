"""Recognises REDCap's own columns, and the rows that hold only a repeating form."""

import re
from typing import Final

from .cells import read_names, text_at
from .missing_values import MissingValues
from .table import Table
from .text import fold_text, quote_cell

_INSTRUMENT: Final = ("redcap repeat instrument", "repeat instrument")
"""The column of the form, in a raw export and in one with labels."""
_OWN_NAME: Final = re.compile(
    r"redcap (event|repeat|survey) .*|repeat inst(rument|ance)|survey (identifier|timestamp)"
)
_EXPORT_SIGN: Final = re.compile(r"redcap .*|record id|complete\?|repeat instrument")
"""A column that only an export of REDCap is likely to have."""
_FORM_STATUS: Final = re.compile(r"(.+ complete|complete\?)(\.factor|\.+\d+)?")
"""The name of a form's status, also with the suffixes that R and pandas add."""
_STATUS_CODES: Final = frozenset({"0", "1", "2", "incomplete", "unverified", "complete"})


def find_bookkeeping(table: Table) -> list[str]:
    """Return the columns that REDCap adds for events, repeats, surveys and the status of forms."""
    keys = {name: fold_text(name) for name in table.names}
    is_export = any(map(_EXPORT_SIGN.fullmatch, keys.values()))
    return [
        name
        for name, key in keys.items()
        if _OWN_NAME.fullmatch(key)
        or (is_export and key == "event name")
        or (_FORM_STATUS.fullmatch(key) and _holds_statuses(table, name))
    ]


def _holds_statuses(table: Table, name: str) -> bool:
    """Whether some forms are complete; a flag such as `response_complete` has only 0 and 1."""
    texts = read_names(table.cells(name), MissingValues(("", "NA"))).texts
    codes = {fold_text(text).removesuffix(".0") for text in texts}
    return codes <= _STATUS_CODES and not codes <= {"0", "1"}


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
