"""Warns about markers of missing values, such as `NA` or 999, that may be declared wrongly.

A declared marker may match no cell. In files with value labels, such as those of SPSS and Stata, a
code with a label like "unknown" may have been read as missing, or as a value.
"""

from collections.abc import Iterator, Sequence

from tclearn.text import format_names, quote_cell

from ..cells.codes import match_name
from ..cells.conversions import read_names
from ..cells.missing_labels import find_doubtful_codes
from ..cells.table import Table
from ..cells.usual_markers import is_missing_marker
from ..cells.value_labels import find_used_labels
from ..tables.markers import format_list, has_match, list_markers, list_outcome_values, split_marker
from ..tables.spec import TableSpec


def warn_of_markers(tables: Sequence[Table], spec: TableSpec) -> Iterator[str]:
    """Name the declared values that match no cell, and say how labelled codes were read."""
    for key, entries in _list_unmatched(tables, spec):
        if entries:
            parts = [part for text in entries for part in split_marker(text)]
            remark = f"{key} has {format_names(entries)}, which no cell matches"
            if len(parts) > len(entries):
                remark += f"; list several values one by one, as in {format_list(parts)}"
            yield remark

    for name in dict.fromkeys(name for table in tables for name in table.emptied):
        emptied = {pair for table in tables for pair in table.emptied.get(name, {}).items()}
        if emptied:
            listed = format_names([f"{code} = {label}" for code, label in sorted(emptied)])
            remedy = "if that is a value, change its label in the file"
            yield f"{name!r} is missing where it is {listed}: {remedy}"

    codes = dict.fromkeys(code for table in tables for code in _list_doubtful(table, spec))
    for name, code, label in codes:
        yield (
            f"{name}: {code} has the label {quote_cell(label)}, and is read as a value: if it "
            f"marks a missing one, set data.missing.where: {{{name}: {code}}}"
        )


def _list_unmatched(tables: Sequence[Table], spec: TableSpec) -> Iterator[tuple[str, list[str]]]:
    """Yield each key that declares values, with its entries that match no cell."""
    for key, markers, names in list_markers(tables, spec):
        # Usual words are listed as a precaution.
        entries = [text for text in markers if not is_missing_marker(text)]
        yield key, [text for text in entries if not has_match(text, tables, names, spec)]

    for key, values, names in list_outcome_values(spec):
        if entries := [value for value in values if value]:
            columns = (table.cells(name) for table in tables for name in names)
            texts = {text for cells in columns for text in read_names(cells, frozenset()).texts}
            yield key, [value for value in entries if not match_name(value, texts, any_case=True)]


def _list_doubtful(table: Table, spec: TableSpec) -> Iterator[tuple[str, str, str]]:
    """Yield the column, the code and the label of each value that may stand for a missing one."""
    for name, codebook in table.codebooks.items():
        if name in table.labels and not codebook.uses_labels and name not in spec.drop:
            labels = find_used_labels(table, name)
            if name == spec.label and len(labels) == len(codebook.entries) == 2:
                continue  # an outcome with two classes needs both, so neither means missing
            for code in sorted(find_doubtful_codes(labels)):
                if code not in spec.gaps(name):
                    yield name, code, labels[code]
