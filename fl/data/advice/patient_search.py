"""Searches a table for an undeclared column of patient ids, by its name and by its values.

`data check` declares what it finds. A run never guesses, so it stops instead.
"""

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import Final

import numpy as np

from ...errors import DataError
from ...readers.dates import looks_like_date
from ...readers.names import Names, concatenate_names
from ...readers.table import Table
from ...readers.text import fold_text
from ..columns import drop_incomplete_rows, strip_file_name
from ..dataset import Dataset, Measurements
from ..findings import REMARK, Declaration, Finding
from ..spec import TableSpec
from ..targets import read_values
from ..traits import COLUMNS_MAX
from .id_inference import REPEATS_MIN, ROWS_MAX, find_patient_column, report_patient_ids
from .named_ids import count_patients, has_repeated_ids, with_undeclared_gaps
from .role_names import find_site_columns, names_person_id
from .target_inference import CLASSES_MAX

_LAST_COLUMNS_MAX: Final = 20


def find_undeclared_patients(
    dataset: Dataset,
    table: Table,
    spec: TableSpec,
    *,
    confirmed: Sequence[str],
    kept: Container[str],
) -> tuple[str, str] | None:
    """Return the column by which `data check` would group a table's rows, and the reason.

    A dropped column counts too: the model recognises a patient by the other columns.

    Args:
        dataset: The table as `spec` reads it, which names no patients.
        confirmed: The names in `data.confirmed`.
        kept: The columns that the user has described as features, so only a name makes them ids.
    """
    tables = [drop_incomplete_rows(file, spec) for file in table.files]
    # `data check` takes these for the sites, so they are neither ids nor a patient's traits.
    sites = find_site_columns(table.names)
    searched = [name for name in tables[0].names if name not in sites]
    columns = list_searched_columns(dataset, searched, read_other_columns(dataset, tables, spec))
    for finding in find_patients(dataset, tables, spec, columns, confirmed=confirmed, kept=kept):
        if isinstance(finding.effect, Declaration) and list_unconfirmed([finding.name], confirmed):
            return finding.name, finding.effect.reason
    return None


def find_patients(
    dataset: Dataset,
    tables: Sequence[Table],
    spec: TableSpec,
    columns: dict[str, Measurements],
    *,
    confirmed: Sequence[str],
    kept: Container[str] = (),
) -> Iterator[Finding]:
    """Look for columns that group the rows by patient, unless a declared one clearly does so.

    Declared ids that hardly repeat may number the rows, and those with a vague name may be of
    stays. Only the user can choose between two columns that repeat.

    Args:
        tables: The files of `dataset`, without the rows that it leaves out.
        columns: Their `list_searched_columns`.
        confirmed: The names in `data.confirmed`.
        kept: The columns that only a name makes ids.
    """
    declared_count = len(dataset if dataset.patients is None else np.unique(dataset.patients))
    is_grouped = _are_grouped(declared_count, dataset)
    if is_grouped and names_person_id(spec.patient or ""):
        return
    roles = {*spec.outcomes, *spec.test, *spec.public, spec.site, spec.patient}
    roles |= {spec.image, spec.mask}
    every_name = dict.fromkeys(name for table in tables for name in table.names)
    names = [name for name in list_unconfirmed(every_name, confirmed) if name not in roles]
    has_repeats = declared_count < len(dataset)
    # Ids that repeat, however rarely, are likelier than a column with a vague name.
    likely = [*filter(names_person_id, names)] if has_repeats else names
    named = _find_patients_by_name(dataset, tables, spec, likely, declared_count)
    found = dict(sorted(named, key=lambda entry: bool(entry[1].obstacle)))  # a run names the first
    for finding in () if is_grouped else _find_patients_by_values(dataset, columns, roles):
        is_open = finding.name in names and finding.name not in kept
        if is_open and isinstance(finding.effect, Declaration):
            found.setdefault(finding.name, finding.effect)
        elif finding.name not in found:
            yield replace(finding, effect=REMARK) if finding.name in kept else finding

    repeating = [spec.patient, *found] if has_repeats else [*found]
    for name, declaration in found.items():
        rival = next((other for other in repeating if other != name), None)
        choice = f"rows with the same {rival!r} may be split, so choose one" if rival else ""
        obstacle = declaration.obstacle or choice
        yield report_patient_ids(name, replace(declaration, obstacle=obstacle))


def _find_patients_by_name(
    dataset: Dataset,
    tables: Sequence[Table],
    spec: TableSpec,
    names: Sequence[str],
    declared_count: int,
) -> Iterator[tuple[str, Declaration]]:
    """Yield the unreadable columns whose ids repeat, up to a readable one that groups the rows.

    Beside declared ids, a readable column is one that the user has dropped or described, so a vague
    name is no reason to prefer it.
    """
    lenient = with_undeclared_gaps(tables, names, spec)
    for name, count in count_patients(tables, names, lenient, dataset.sites, dataset.site_names):
        if not isinstance(count, DataError):
            is_likely = spec.patient is None or names_person_id(name)
            if is_likely and CLASSES_MAX < count < declared_count and _are_grouped(count, dataset):
                yield name, Declaration("patient", f"its {len(dataset)} rows have {count} ids")
                return
        elif has_repeated_ids(tables, name, lenient):
            obstacle = strip_file_name(tables[0], count) if len(tables) == 1 else str(count)
            yield name, Declaration("patient", "its ids repeat", obstacle=obstacle)


def _are_grouped(patient_count: int, dataset: Dataset) -> bool:
    return patient_count <= (1 - REPEATS_MIN) * len(dataset)


def list_unconfirmed(names: Iterable[str], confirmed: Iterable[str]) -> list[str]:
    """Return the columns that `data.confirmed` does not name, in any letter case."""
    answered = set(map(fold_text, confirmed))
    return [name for name in names if fold_text(name) not in answered]


def read_other_columns(
    dataset: Dataset, tables: Sequence[Table], spec: TableSpec
) -> dict[str, Names]:
    """Read as texts the columns that all tables have, and that the data set holds no numbers of."""
    numbers = {*_list_features(dataset), *spec.targets, spec.censoring_time, spec.arrival}
    return {
        name: concatenate_names([read_values(table, name, spec) for table in tables])
        for name in tables[0].names
        if name not in numbers and all(name in table.names for table in tables)
    }


def list_searched_columns(
    dataset: Dataset, names: Sequence[str], others: Mapping[str, Names]
) -> dict[str, Measurements]:
    """Return the leading rows of the features and the `others` among `names`, as numbers."""
    features = {name: index for index, name in enumerate(_list_features(dataset))}
    columns = {}
    for name in names:
        if name in features:
            columns[name] = dataset.measurements[:ROWS_MAX, features[name]]
        # Dates are skipped: their rows share weekday and season, so they would look like ids.
        elif name in others and not any(map(looks_like_date, others[name].texts[:1])):
            codes = others[name].codes[:ROWS_MAX]
            columns[name] = np.where(codes < 0, np.nan, codes)
    return columns


def _find_patients_by_values(
    dataset: Dataset, columns: dict[str, Measurements], assigned: Container[str | None]
) -> Iterator[Finding]:
    features = dict.fromkeys(_list_features(dataset))
    # In a wide table, the ids are at either end, or are no feature because they are text.
    first, last = islice(columns, COLUMNS_MAX), islice(reversed(columns), _LAST_COLUMNS_MAX)
    unused = islice((name for name in columns if name not in features), COLUMNS_MAX)
    searched = {name: columns[name] for name in (*first, *last, *unused)}
    sites = np.zeros(len(dataset), np.int64) if dataset.sites is None else dataset.sites
    yield from find_patient_column(
        searched,
        [name for name in searched if name not in assigned],
        [name for name in features if name in searched],
        sites[:ROWS_MAX],
    )


def _list_features(dataset: Dataset) -> Sequence[str]:
    return () if dataset.image_shape else dataset.feature_names
