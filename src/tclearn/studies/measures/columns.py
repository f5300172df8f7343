"""Orders the columns of a study's tables, so that a new measure shifts no existing column."""

from collections.abc import Iterable, Sequence

from .rows import convert_units
from .table import APPENDED


def order_columns(columns: Iterable[str], appended: Sequence[str] = APPENDED) -> list[str]:
    """Move the columns of the `appended` measures to the end, and keep the order of the others.

    A measure's columns are its name, the same value in other units (`round_s`), and either of these
    with a suffix for a site or a statistic (`round_us.mean`).
    """
    ranks = {
        stem: rank
        for rank, name in enumerate(appended, 1)
        for stem in (name, *convert_units({name: None}))
    }
    return sorted(columns, key=lambda column: ranks.get(column.partition(".")[0], 0))
