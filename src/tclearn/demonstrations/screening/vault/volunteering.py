"""An owner releases agreed columns for training: pseudonymised, which is not anonymous.

The owner gets a different pseudonym in each study. Ages are recognised by their column names, and
rounded to decades, up to 90. If the rows join an existing table, the result says how many people
share the rarest combination of values in the identifying columns.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from tclearn.datasets.cells.conversions import as_text
from tclearn.datasets.sources import read_table
from tclearn.datasets.tables.spec import TableSpec
from tclearn.formatting.spreadsheet import csv_text
from tclearn.text import format_names, split_words

from .errors import VaultError

PATIENT: Final = "patient"
BAND_YEARS: Final = 10
OLDEST_BAND: Final = 90
"""The age band into which all higher ages are merged, because they could identify a person."""

_AGE: Final = re.compile(
    r"(pt|pat|patient|subject|rid|visit|onset|baseline)?ages?((at|in|of|y|dx|diag|onset)\w*)?"
    r"|(lebens|patienten)?alter|edad|eta|idade|leeftijd|alder|wiek|возраст|ηλικια|\w*年[齢龄]"
)
"""Matches a word for "age" from `split_words`, but not `stage`, `dosage` or `agent`."""

Record = Mapping[str, str]


def age_columns(columns: Sequence[str]) -> list[str]:
    """Return the columns whose name has a word for "age", also as in `AgeAtVisit` or `PTAGE`."""
    return [name for name in columns if any(map(_AGE.fullmatch, split_words(name)))]


def release_records(
    records: Sequence[Record], columns: Sequence[str], ages: Sequence[str], pseudonym: str
) -> list[Record]:
    """Keep the agreed columns, with each age replaced by the lower end of its band."""
    stored = sorted({name for record in records for name in record} - {PATIENT})
    for name in columns:
        if name not in stored:
            raise VaultError(
                f"cannot release column {name!r}; the vault has {format_names(stored)}"
            )

    def cell(record: Record, name: str) -> str:
        text = record.get(name, "")
        try:
            age = float(text) if name in ages else None
        except ValueError:  # missing, or a category such as "70-79"
            return text
        return text if age is None else str(min(int(age // BAND_YEARS) * BAND_YEARS, OLDEST_BAND))

    return [
        {PATIENT: pseudonym} | {name: cell(visit, name) for name in columns} for visit in records
    ]


def join_cohort(cohort: Path, own: Sequence[Record]) -> list[Record]:
    """Return a cohort's rows, with this person's earlier rows replaced by `own`."""
    table = read_table(cohort, TableSpec(PATIENT))
    if set(table.names) != own[0].keys():
        raise VaultError(
            f"{cohort} has the columns {format_names(table.names)}; release the same ones"
        )
    cells = zip(
        *(as_text(column).fill_null("").to_pylist() for column in table.columns), strict=True
    )
    rows = (dict(zip(table.names, row, strict=True)) for row in cells)
    return [*(row for row in rows if row[PATIENT] != own[0][PATIENT]), *own]


def rarest_count(rows: Sequence[Record], identifying: Sequence[str]) -> int:
    """Return how many people share the rarest history of these columns: the k of k-anonymity.

    A pseudonym links a person's visits, so an observer compares all of them together.
    """
    histories = defaultdict(list)
    for row in rows:
        histories[row[PATIENT]].append(tuple(row[name] for name in identifying))
    return min(Counter(map(tuple, histories.values())).values())


def as_csv(rows: Sequence[Record]) -> bytes:
    """Return a table that a scenario can name."""
    names = list(rows[0])
    return csv_text([names, *([row[name] for name in names] for row in rows)]).encode()
