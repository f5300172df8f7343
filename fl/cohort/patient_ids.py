"""The ids of patients, as a table has them and as a list of withdrawals names them."""

import unicodedata
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

import numpy as np

from ..errors import DataError
from ..tables.encodings import as_utf8
from ..tables.files import read_bytes
from ..tables.gaps import as_number
from .spec import TableSpec
from .timeline import PatientIds

if TYPE_CHECKING:
    from ..tables.table import Table

LIST_BYTES_MAX: Final = 2**24


def canonical_id(text: str) -> str:
    """One spelling for each id: `1001.0` and `01001` are `1001`, as in a table."""
    text = unicodedata.normalize("NFC", text.strip())
    number = as_number(text)
    return text if number is None else str(number)


def ids_in_tables(tables: "Sequence[Table]", spec: TableSpec, column: str) -> PatientIds:
    """The patient's id of each row, str[n]; a row without one is named by its position."""
    from ..tables.cells import names_in  # Arrow loads here
    from .columns import with_values

    ids: list[str] = []
    for table in tables:
        names = names_in(with_values(table, spec).cells(column), spec.gaps(column))
        texts = list(map(canonical_id, names.texts))
        codes = enumerate(names.codes.tolist(), len(ids) + 1)
        ids += [texts[code] if code >= 0 else f"(row {row})" for row, code in codes]
    return np.array(ids)


def ids_in_list(file: Path, header: str | None) -> Iterator[tuple[int, str]]:
    """Yield the line number and id of each entry of a list, which may start with a `header`.

    Raises:
        DataError: The file cannot be read. No message quotes its content.
    """
    content = read_bytes(file, LIST_BYTES_MAX)
    try:
        text = as_utf8(file, content, None).decode()
    except DataError:
        raise DataError(f"{file}: expected one id per line; save it as UTF-8 text") from None
    for number, line in enumerate(text.splitlines(), 1):
        entry = line.strip().rstrip(",;").strip('"')
        if entry and not (number == 1 and entry.casefold() == (header or "").casefold()):
            yield number, canonical_id(entry)
