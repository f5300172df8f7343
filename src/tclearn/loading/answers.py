"""Reads an expert's ratings of models from a table with the columns `height` and `rating`.

A model is identified by its height: the number of its block on the ledger.
"""

import re
from pathlib import Path

from tclearn.config.errors import sanitise_input
from tclearn.config.inputs.pinning import file_input
from tclearn.config.schema.units import PPM
from tclearn.datasets.cells.table import Table, normalise_column
from tclearn.datasets.formats.delimited import read_delimited
from tclearn.fl.errors import DataError

_HEIGHT = re.compile(r"([0-9]{1,9})(?:[.,]0)?")
_RATING = re.compile(r"([0-9]*[.,]?[0-9]+(?:[eE]-[0-9]+)?)\s*(%?)")


def read_answers(path: Path) -> dict[int, int]:
    """Return ratings in millionths, by the height of the model; blank ratings are skipped.

    Raises:
        DataError: The file cannot be read, or a cell is invalid.
    """
    with file_input(path).unchanged():
        table = read_delimited(path, "")
    answers: dict[int, int] = {}
    pairs = zip(_cells(table, "height"), _cells(table, "rating"), strict=True)
    for row, (height, rating) in enumerate(pairs):
        if not rating:
            continue
        number = _HEIGHT.fullmatch(height)
        if number is None:
            expected = "expected the height of a model, as in tclearn ledger log"
            raise DataError(
                f"{table.at(row, 'height')}: {expected}, found '{sanitise_input(height)}'"
            )
        value = _parse_rating(rating, table.at(row, "rating"))
        if answers.setdefault(int(number[1]), value) != value:
            raise DataError(f"{table.at(row, 'rating')}: height {height} has two different ratings")
    if not answers:
        raise DataError(f"{path}: there is no rating")
    return answers


def _cells(table: Table, name: str) -> list[str]:
    heading = next((column for column in table.names if column.casefold() == name), name)
    table.check(heading, "column")
    cells: list[str] = normalise_column(table.cells(heading)).to_pylist()
    return cells


def _parse_rating(text: str, place: str) -> int:
    if match := _RATING.fullmatch(text):
        value = float(match[1].replace(",", ".")) / (100 if match[2] else 1)
        if value <= 1:
            return round(value * PPM)
    raise DataError(
        f"{place}: expected 0 to 1, such as 0.8 or 80 %, found '{sanitise_input(text)}'"
    )
