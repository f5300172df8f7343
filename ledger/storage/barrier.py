"""Reads and writes ``barrier.json``, which records the last resume point of an unfinished run.

A run replaces the file at each resume point (*barrier*), after it has flushed its ledgers. The file
therefore says how much of the run is certainly on disk.
"""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

from ..errors import StoreError
from .durability import read_regular

BARRIER_FILE: Final = "barrier.json"
_SIZE_MAX: Final = 16 * 1024 * 1024


@dataclass(frozen=True, slots=True)
class Barrier:
    """A point between two blocks from which a run can be resumed."""

    height: int
    """The height of all the replicas that the run waited for at this point."""
    time_us: int
    """The simulated time."""
    trace_bytes: int
    """Size of the trace."""


def encode_barrier(barrier: Barrier, segment_sizes: Mapping[str, int]) -> bytes:
    """The content of the file; a segment is named ``hospital-1/00000000.seg``."""
    return json.dumps({**asdict(barrier), "segments": segment_sizes}).encode()


def read_barrier(run: Path) -> tuple[Barrier, Mapping[str, int]]:
    """The last barrier of a run, and the bytes that each segment had then.

    Raises:
        StoreError: The run has no barrier, or the file is damaged.
    """
    try:
        record = json.loads(read_regular(run / BARRIER_FILE, _SIZE_MAX))
        barrier = Barrier(int(record["height"]), int(record["time_us"]), int(record["trace_bytes"]))
        return barrier, {str(name): int(size) for name, size in record["segments"].items()}
    except FileNotFoundError:
        raise StoreError(
            "it was stopped before its first resume point; run it again, or set a lower "
            "ledger.barrier_every"
        ) from None
    except OSError as error:
        raise StoreError(f"{error.filename}: {error.strerror}") from None
    except (ValueError, KeyError, TypeError, AttributeError, OverflowError, RecursionError):
        raise StoreError(f"{BARRIER_FILE} is damaged") from None
