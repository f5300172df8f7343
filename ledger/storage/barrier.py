"""Reads ``barrier.json``, which an older run with resume points (*barriers*) has until it ends.

Such a run replaced the file at each barrier, after it had flushed its ledgers. The file therefore
says how much of the run is certainly on disk.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ..errors import StoreError
from .durability import read_regular

BARRIER_FILE: Final = "barrier.json"
_SIZE_MAX: Final = 16 * 1024 * 1024


@dataclass(frozen=True, slots=True)
class Barrier:
    """A point between two blocks at which a run flushed its ledgers."""

    height: int
    """The height of all the replicas that the run waited for at this point."""


def read_barrier(run: Path) -> tuple[Barrier, Mapping[str, int]]:
    """The last barrier of a run, and the bytes that each segment had then.

    Raises:
        StoreError: The run has no barrier, or the file is damaged.
    """
    try:
        record = json.loads(read_regular(run / BARRIER_FILE, _SIZE_MAX))
        barrier = Barrier(int(record["height"]))
        return barrier, {str(name): int(size) for name, size in record["segments"].items()}
    except OSError as error:
        raise StoreError(f"{error.filename}: {error.strerror}") from None
    except ValueError, KeyError, TypeError, AttributeError, OverflowError, RecursionError:
        raise StoreError(f"{BARRIER_FILE} is damaged") from None
