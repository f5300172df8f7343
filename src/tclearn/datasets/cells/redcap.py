"""Recognises the columns that REDCap adds to an export, and the rows of repeating forms."""

import re
from collections.abc import Sequence
from typing import Final

from tclearn.fl.columns.missing_values import MissingValues
from tclearn.text import fold_text, quote_cell

from .conversions import read_names, text_at
from .table import Table

_INSTRUMENT: Final = ("redcap repeat instrument", "repeat instrument")
"""The names of the column that identifies a repeating form, in raw and labelled exports."""
_OWN_NAME: Final = re.compile(
    r"redcap (event|repeat|survey) .*|repeat inst(rument|ance)"
    r"|survey (identifier|timestamp)(\.+\d+)?"
)
_EXPORT_SIGN: Final = re.compile(r"redcap .*|record id|complete\?|repeat instrument")
"""Matches column names that are typical only of a REDCap export."""
_FORM_STATUS: Final = re.compile(r"(.+ complete|complete\?)(\.factor|\.+\d+)?")
"""The name of a form's status, also with the suffixes that R and pandas add."""
_STATUS_CODES: Final = frozenset({"0", "1", "2", "incomplete", "unverified", "complete"})
_FLAG_CODES: Final = frozenset({"0", "1"})
_CLINICAL_FLAG: Final = re.compile(r"(.* )?(response|remission|resection|recovery) complete")
"""Matches clinical outcomes such as `response_complete`, which are not the status of a form."""
_LABELS_OF_EACH_FORM: Final = ("Complete?", "Survey Timestamp")


def find_bookkeeping(table: Table) -> list[str]:
    """Return the columns that REDCap adds for events, repeats, surveys and the status of forms."""
    keys = {name: fold_text(name) for name in table.names}
    is_export = any(map(_EXPORT_SIGN.fullmatch, keys.values()))
    statuses = _find_statuses(table, is_export=is_export)
    return [
        name
        for name, key in keys.items()
        if _OWN_NAME.fullmatch(key)
        or (is_export and key in ("event name", "record id"))
        or name in statuses
    ]


def _find_statuses(table: Table, *, is_export: bool) -> set[str]:
    """Return the columns with the status of a form.

    A form that nobody marked as complete has only 0 and 1, like a flag such as `course_complete`.
    It therefore counts only beside another sign of REDCap.
    """
    statuses: set[str] = set()
    flags: set[str] = set()
    for name in table.names:
        key = fold_text(name)
        if not _FORM_STATUS.fullmatch(key):
            continue
        texts = read_names(table.cells(name), MissingValues(("", "NA"))).texts
        codes = {fold_text(text).removesuffix(".0") for text in texts}
        if not codes <= _STATUS_CODES:
            continue
        if codes - _FLAG_CODES or "form" in key.split():
            statuses.add(name)
        elif not _CLINICAL_FLAG.fullmatch(key):
            flags.add(name)
    return statuses | flags if is_export or statuses else set()


def number_form_labels(cells: Sequence[str]) -> list[str]:
    """Number the labels that an export repeats for each form, as pandas does: `Complete?.1`."""
    names = list(cells)
    for label in _LABELS_OF_EACH_FORM:
        indices = [index for index, cell in enumerate(cells) if cell.strip() == label]
        for number, index in enumerate(indices[1:], 1):
            names[index] = f"{label}.{number}"
    return names


def remark_on_repeats(table: Table) -> tuple[str, ...]:
    """Return a warning for each repeating form."""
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
