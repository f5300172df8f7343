"""What the columns of a table may be, where nobody has said it yet: a first thing to run.

Each guess is tried on the reader that learning uses; a column that it refuses is left out, with the
reason. Names decide which column is learned, which holds the site and which the patient.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import Final

import numpy as np
import pyarrow.compute as compute

from ..errors import DataError
from ..tables.cells import names_in
from ..tables.dates import orders_of
from ..tables.gaps import CLASSES_TOO, MissingValues, is_usual
from ..tables.header import looks_like_number
from ..tables.measurements import unit_of
from ..tables.numbers import sign_shown
from ..tables.rules import Sign
from ..tables.table import Column, Table, is_text
from ..text import folded
from .columns import coded, dataset_of, numbers_in, with_values
from .dataset import Dataset
from .division import Fractions, hospital_count
from .partition import SAMPLES_MIN
from .roles import classes, patients, sites
from .spec import TableSpec

CLASSES_MAX: Final = 10
"""Classes of a column that is proposed to be learned."""
CATEGORIES_MAX: Final = 50
"""Categories of a column that is proposed to hold some; of more, it holds remarks or the like."""
MOST: Final = 0.5
"""The part of the values that are numbers, from which on a column is no column of categories."""

_OUTCOMES: Final = (
    *("outcome", "label", "class", "target", "diagnosis", "disease", "status", "event", "died"),
    *("death", "dead", "mortality", "deceased", "survived", "ill", "sick", "malignant", "positive"),
    *("readmitted", "relapse", "response", "group", "result", "y"),
)
_SITES: Final = (
    *("site", "hospital", "clinic", "centre", "center", "institution", "institute", "facility"),
    *("klinik", "standort", "hopital", "ziekenhuis"),
)
_PATIENTS: Final = ("patient", "subject", "participant", "person", "mrn", "pid", "case", "id")


@dataclass(frozen=True, slots=True, eq=False)
class InferredTable:
    """What may be learned from a table, and how."""

    spec: TableSpec
    """What its columns may be."""
    dataset: Dataset
    """What is read so."""
    hospital_count: int | None
    """How many hospitals there are patients for; None where each site is one, 0 for none."""
    remarks: tuple[str, ...]
    """Why columns are left out, a sentence each."""


def proposed(table: Table, name: str, given: TableSpec, fractions: Fractions) -> InferredTable:
    """Propose what the columns of a table are.

    Args:
        table: The table.
        name: What the data set is called.
        given: What is known already; a label without a name is to be found.
        fractions: How much of the data goes where.

    Raises:
        DataError: Nothing is left to learn from.
    """
    spec = replace(given, missing=tuple(dict.fromkeys((*given.missing, *_gaps_in(table)))))
    spec = _with_label(table, spec)
    spec = _with_site_and_patient(table, spec)
    remarks: list[str] = []
    sign = cache(partial(sign_shown, table))
    for column in table.names:
        roles = (spec.label, spec.site, spec.patient, *spec.drop, *spec.categories, *table.index)
        if column in roles or column in table.categories:
            continue
        spec, reason = _with_feature(table, column, spec, sign)
        if reason:
            remarks.append(f"{column!r} is left out: {reason}")
    dataset = dataset_of(name, {"": table}, spec)
    hospitals = hospital_count(dataset, fractions) if spec.label else 0
    return InferredTable(spec, dataset, hospitals, tuple(remarks))


def _gaps_in(table: Table) -> Iterator[str]:
    """Yield what stands for a missing value in some column; words that may be categories do not."""
    for column in table.columns:
        for text in _words(column):
            if is_usual(text) and folded(text) not in CLASSES_TOO:
                yield text


def _words(column: Column) -> list[str]:
    """Return the texts of a column that are no numbers; the empty one for a missing value."""
    if not is_text(column):
        values = names_in(column, MissingValues(()))
        return [""] if (values.codes < 0).any() else []
    others = column.filter(compute.invert(compute.match_substring_regex(column, r"^[+-]?[.,]?\d")))
    found: list[str] = others.unique().to_pylist()
    return found


def _with_label(table: Table, spec: TableSpec) -> TableSpec:
    """Find the column that is learned: by its name, or else the last that may be one."""
    if spec.label:
        table.check(spec.label, "label column")
        return _complete(table, spec, spec.label)
    last = len(table.names)
    ranked = sorted(
        (name for name in table.names if name not in (*table.index, *spec.drop)),
        key=lambda name: (_rank(name, _OUTCOMES), last - table.names.index(name)),
    )
    for name in ranked:
        if name in (spec.site, spec.patient) or _rank(name, (*_SITES, *_PATIENTS)) < last:
            continue
        tried = _complete(table, replace(spec, label=name), name)
        kept = with_values(table, tried)
        if 2 <= len(names_in(kept.cells(name), tried.gaps(name)).texts) <= CLASSES_MAX:
            with suppress(DataError):
                classes([kept], tried, None, ())
                return tried
    return spec


def _complete(table: Table, spec: TableSpec, name: str) -> TableSpec:
    """Leave out the rows in which a column is missing, if there are any."""
    missing = (names_in(table.cells(name), spec.gaps(name)).codes < 0).any()
    if not missing or name in spec.drop_rows:
        return spec
    return replace(spec, drop_rows=(*spec.drop_rows, name))


def _with_site_and_patient(table: Table, spec: TableSpec) -> TableSpec:
    """Find the columns of site and patient, by their names."""
    for name in _named(table, _SITES) if spec.site is None else ():
        tried = _complete(table, replace(spec, site=name), name)
        with suppress(DataError):
            found, names = sites({"": with_values(table, tried)}, tried)
            if found is not None and 1 < len(names) <= len(table) / SAMPLES_MIN:
                spec = tried
                break
    for name in _named(table, _PATIENTS) if spec.patient is None else ():
        tried, kept = replace(spec, patient=name), with_values(table, spec)
        with suppress(DataError):
            places, names = sites({"": kept}, tried)
            whose, _ = patients([kept], tried, places, names)
            if whose is not None and len(np.unique(whose)) > len(kept) / CATEGORIES_MAX:
                return tried
    return spec


def _named(table: Table, words: Sequence[str]) -> list[str]:
    """Return the columns whose names have one of some words, the likeliest first."""
    found = [name for name in table.names if _rank(name, words) < len(words)]
    return sorted(found, key=lambda name: _rank(name, words))


def _rank(name: str, words: Sequence[str]) -> int:
    """Return which of some words is part of a name; their number if none is."""
    parts = re.findall(r"[a-z]+", re.sub(r"([a-z])([A-Z])", r"\1 \2", name).lower())
    return next((rank for rank, word in enumerate(words) if word in parts), len(words))


def _with_feature(
    table: Table, name: str, spec: TableSpec, sign: Callable[[], Sign | None]
) -> tuple[TableSpec, str]:
    """Find out what a feature is; where nothing fits, leave it out and say why."""
    kept = with_values(table, spec)
    reason = ""
    for tried in _readings(kept, name, spec):
        try:
            if name in tried.categories:
                _, names = coded([kept], name, tried)
                if len(names) > min(CATEGORIES_MAX, len(kept) / 2):
                    reason = f"{len(names)} different texts"
                    break
            else:
                numbers_in([kept], name, tried, [sign])
        except DataError as error:
            reason = reason or str(error).removeprefix(f"{table.path}, ")
        else:
            return tried, ""
    return replace(spec, drop=(*spec.drop, name)), reason


def _readings(table: Table, name: str, spec: TableSpec) -> Iterator[TableSpec]:
    """Yield what may be said of a feature, the plainest first."""
    yield spec
    column = table.cells(name)
    if not is_text(column):
        return
    yield replace(spec, limits=(*spec.limits, name))
    texts = [text for text in column.unique().to_pylist() if text not in spec.gaps(name)]
    if units := {unit for text in texts if (unit := unit_of(text))}:
        yield replace(spec, units={**spec.units, name: min(units)})
    numbers = sum(map(looks_like_number, texts)) / max(1, len(texts))
    if (numbers < MOST or len(texts) <= CLASSES_MAX) and not orders_of(texts):
        yield replace(spec, categories=(*spec.categories, name))
