"""Remembers the privacy budget that a run had spent before resuming rewound it to a barrier.

The updates after the barrier have left their hospitals. Repeating them reveals nothing new, but
they count even if the resumed run is stopped before it has repeated them.

A *booking* is an update that a hospital has charged to its privacy budget, and an *attempt* is one
process that worked on the run before it was killed.
"""

import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final

from tclearn.ledger.errors import StoreError, Violation
from tclearn.ledger.storage.budget import BudgetBook
from tclearn.ledger.storage.durability import read_regular, replace_file
from tclearn.ledger.storage.frames import TornTail, read_frames
from tclearn.ledger.storage.segments import BUDGET_FILE

_SIZE_MAX: Final = 2**20


Bookings = Mapping[str, int | None]
"""The most updates that any attempt charged to each replica's budget; None if unreadable."""


def remember_bookings(file: Path, replicas: Iterable[Path], barrier_copy: Path) -> Bookings:
    """Add the bookings of the last attempt to a file that outlasts the next; return them all.

    Raises:
        OSError: The file cannot be read or written.
        StoreError: The file is damaged.
    """
    counts = _read_counts(file)
    for replica in replicas:
        folders = replica, barrier_copy / replica.name
        if not any((folder / BUDGET_FILE).exists() for folder in folders):
            continue  # this hospital keeps no book
        count = _count_bookings(replica / BUDGET_FILE)
        earlier = counts.get(replica.name, 0)
        counts[replica.name] = None if count is None or earlier is None else max(count, earlier)
    if counts:
        replace_file(file, json.dumps(counts).encode())
    return counts


def _count_bookings(path: Path) -> int | None:
    """Count the updates in a budget file; None if it is missing, damaged or partly written."""
    try:
        # A simulation does not flush its books, so the update of a torn record may have been sent.
        if any(isinstance(record, TornTail) for record in read_frames(path)):
            return None
        with BudgetBook(path, durable=False) as book:
            return book.update_count
    except (StoreError, Violation):
        return None


def _read_counts(file: Path) -> dict[str, int | None]:
    if not file.exists():
        return {}
    try:
        stored = dict(json.loads(read_regular(file, _SIZE_MAX)))
        return {replica: None if count is None else int(count) for replica, count in stored.items()}
    except (ValueError, TypeError, OverflowError, RecursionError):
        raise StoreError(f"{file} is damaged") from None
