"""Remembers the privacy budget that a run had spent before resuming rewound it to a barrier.

The updates after the barrier have left their hospitals. Repeating them reveals nothing new, but
they count even if the resumed run is stopped before it has repeated them.
"""

import json
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

from tclearn.ledger.errors import StoreError
from tclearn.ledger.storage.budget import BudgetBook
from tclearn.ledger.storage.durability import read_regular, replace_file
from tclearn.ledger.storage.segments import BUDGET_FILE

_SIZE_MAX: Final = 2**20


def remember_bookings(file: Path, replicas: Iterable[Path]) -> Mapping[str, int]:
    """Keep in a file the most updates that each replica has booked in any attempt; return them.

    Raises:
        OSError: The file cannot be read or written.
        StoreError: It is damaged.
    """
    counts = _read_counts(file)
    for replica in replicas:
        path = replica / BUDGET_FILE
        if not path.is_file():
            continue
        # A power failure can damage a book, which the copy at the barrier then replaces.
        with suppress(StoreError), BudgetBook(path, durable=False) as book:
            counts[replica.name] = max(book.update_count, counts.get(replica.name, 0))
    if counts:
        replace_file(file, json.dumps(counts).encode())
    return counts


def _read_counts(file: Path) -> dict[str, int]:
    if not file.exists():
        return {}
    try:
        stored = dict(json.loads(read_regular(file, _SIZE_MAX)))
        return {replica: int(count) for replica, count in stored.items()}
    except (ValueError, TypeError, OverflowError, RecursionError):
        raise StoreError(f"{file} is damaged") from None
