"""Makes the tables of several sites agree in how they spell column names and cells.

Sites may use different file formats. For example, one writes `AGE` and `TRUE` in a CSV file, where
another has `age` and a typed boolean in Parquet. Decimal separators, value labels, percentages and
times are unified too.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Final

import pyarrow as arrow

from tclearn.text import fold_text, format_names, group_spellings, match_spelling

from ..cells.codes import plain_code, plain_time
from ..cells.conversions import as_text, read_names
from ..cells.numbers import find_own_separator, has_ambiguous_numbers, has_separators
from ..cells.table import Table, fill_nulls, is_among, is_text, map_texts
from ..cells.usual_markers import is_likely_missing
from .folds import names_files
from .labelled_columns import apply_labels
from .spec import TableSpec

_BOOLEAN_CODES: Final = {
    **dict.fromkeys(("true", "True", "TRUE"), "1"),
    **dict.fromkeys(("false", "False", "FALSE"), "0"),
}
"""Maps the spellings of booleans in text files to the codes that typed booleans are read as."""


def harmonise(tables: Mapping[str, Table], spec: TableSpec) -> dict[str, Table]:
    """Return the tables of all sites, with each column spelt alike in all of them."""
    files = match_names(list(tables.values()), spec)
    if spec.semantics.keeps_decimals_per_file:
        files = _choose_decimal_separators(files)
    by_site = dict(zip(tables, files, strict=True))
    for name in dict.fromkeys(name for table in by_site.values() for name in table.names):
        sites = [site for site, table in by_site.items() if name in table.names]
        parts = apply_labels([by_site[site] for site in sites], name, spec)
        if spec.semantics.unifies_typed_cells:
            parts = [
                _spell_typed(table, name, spec) for table in _unify_booleans(parts, name, spec)
            ]
        by_site.update(zip(sites, parts, strict=True))
    return by_site


def match_names(tables: Sequence[Table], spec: TableSpec) -> list[Table]:
    """Unify column names that differ only in spelling, such as `AGE` and `age`, across tables.

    They get the declared spelling, or else the first.

    Names stay as they are if one table has several of their spellings.
    """
    if names_files(tables, spec):
        spec = replace(spec, public={})
    declared = {*dict(spec.named()), spec.image or "", spec.mask or ""} - {""}
    names = [name for table in tables for name in table.names if name not in table.index]
    renames: dict[str, str] = {}
    for group in group_spellings(names):
        are_two_columns = any(len({*group} & {*table.names}) > 1 for table in tables)
        named = [name for name in group if name in declared]
        if not are_two_columns and len(named) < 2:
            renames |= dict.fromkeys(group, min(named or group, key=names.index))
    alike = [_rename(_remark_on_renames(table, renames), renames) for table in tables]

    present = {name for table in alike for name in (*table.names, *table.skipped)}
    meant = {match_spelling(name, present): name for name in sorted(declared - present)}
    return [_rename(table, {old: meant[old] for old in meant.keys() - declared}) for table in alike]


def _remark_on_renames(table: Table, renames: Mapping[str, str]) -> Table:
    changed = [name for name in table.names if renames.get(name, name) != name]
    if not changed:
        return table
    new_names = format_names([renames[name] for name in changed])
    return table.with_remark(f"it writes {format_names(changed)} for {new_names}")


def _rename(table: Table, renames: Mapping[str, str]) -> Table:
    def spell(name: str) -> str:
        return renames.get(name, name)

    return replace(
        table,
        names=tuple(map(spell, table.names)),
        index=tuple(map(spell, table.index)),
        categories=frozenset(map(spell, table.categories)),
        skipped={spell(name): reason for name, reason in table.skipped.items()},
        labels={spell(name): labels for name, labels in table.labels.items()},
        missing_ranges={spell(name): ranges for name, ranges in table.missing_ranges.items()},
        percentages={spell(name): cells for name, cells in table.percentages.items()},
    )


def _choose_decimal_separators(tables: list[Table]) -> list[Table]:
    """Let a file keep its own decimal separator if `data.decimal` is meant for another site's."""
    if len(tables) == 1 or tables[0].decimal is None:
        return tables
    separators = [find_own_separator(table, tables[0].decimal) for table in tables]
    others = [
        table for table, separator in zip(tables, separators, strict=True) if separator is None
    ]
    if not any(has_separators(column) for table in others for column in table.columns):
        return tables

    settled = []
    for table, separator in zip(tables, separators, strict=True):
        if separator and any(map(has_ambiguous_numbers, table.columns)):
            remark = f'it shows the decimal separator "{separator}", so data.decimal does not apply'
            table = replace(table.with_remark(remark), decimal=separator)
        settled.append(table)
    return settled


def _unify_booleans(tables: list[Table], name: str, spec: TableSpec) -> list[Table]:
    """Write a boolean column as 1 and 0, if it comes in several spellings."""
    columns = [table.cells(name) for table in tables]
    if not any(is_text(cells) and is_among(cells, _BOOLEAN_CODES).any() for cells in columns):
        return tables
    declared = [*spec.named_values(name), *spec.gaps(name).texts]
    if any(fold_text(value) in _BOOLEAN_CODES for value in declared):
        return tables  # the scenario names these words
    texts = {text for cells in columns for text in read_names(cells, spec.gaps(name)).texts}
    spellings = {plain_code(text) for text in texts if not is_likely_missing(text, texts)}
    meanings = {_BOOLEAN_CODES.get(text, text) for text in spellings}
    if len(spellings) == len(meanings) or not meanings <= {"0", "1"}:
        return tables
    return [_respell(table, name, lambda text: _BOOLEAN_CODES.get(text, text)) for table in tables]


def _spell_typed(table: Table, name: str, spec: TableSpec) -> Table:
    """Write percentages, and the times that are categories, as a text file has them."""
    is_category = name in spec.categories
    if name in table.percentages and (is_category or spec.units.get(name) == "%"):
        return table.with_cells(name, table.percentages[name])
    if name in table.percentages and name not in spec.drop:
        return table.with_remark(
            f"{name!r} has cells in Excel's percent format, and 40% is read as 0.4: to read it "
            "as 40, give the column the unit '%' under data.columns.units"
        )
    if is_category and arrow.types.is_temporal(table.cells(name).type):
        return _respell(table, name, plain_time)
    return table


def _respell(table: Table, name: str, spell: Callable[[str], str]) -> Table:
    return table.with_cells(name, map_texts(fill_nulls(as_text(table.cells(name))), spell))
