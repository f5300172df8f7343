"""The files from which a killed run resumes at a barrier.

    barrier.json             where the run stood, and the size of every segment then
    barrier/<height>/        what else stood beside the segments: guards, signed heads

Segments only grow, so resuming truncates them. Everything else is restored from its copy. The JSON
file is replaced last, so it always names a complete copy. A power failure loses only the work after
the barrier, and a simulation need not flush ledgers or signatures in between. Only ledger files
are copied, truncated or removed.
"""

import json
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from tclearn.ledger.errors import StoreError
from tclearn.ledger.storage.durability import replace_file
from tclearn.ledger.storage.segments import (
    CHECKPOINTS_FOLDER,
    contents,
    is_ledger,
    is_segment,
)

BARRIER_FILE: Final = "barrier.json"
BARRIER_FOLDER: Final = "barrier"


@dataclass(frozen=True, slots=True)
class Barrier:
    """A point between two blocks from which a run can be resumed."""

    height: int
    """The height of all awaited replicas."""
    time_us: int
    """The simulated time."""
    trace_bytes: int
    """Size of the trace."""


def keep_barrier(run: Path, ledgers: Path, barrier: Barrier) -> None:
    """Save the state needed to resume from here, and remove the previous barrier.

    Raises:
        StoreError: When it cannot be written.
    """
    folder = run / BARRIER_FOLDER
    copy = folder / str(barrier.height)
    try:
        _remove_copy(copy)
        _copy(ledgers, copy)
        sizes = {str(path.relative_to(ledgers)): path.stat().st_size for path in _segments(ledgers)}
        record = {
            "height": barrier.height,
            "time_us": barrier.time_us,
            "trace_bytes": barrier.trace_bytes,
            "segments": sizes,
        }
        replace_file(run / BARRIER_FILE, json.dumps(record).encode())
        for older in folder.iterdir():
            if older != copy:
                _remove_copy(older)
    except OSError as error:
        raise StoreError(f"cannot keep the barrier in {run}: {error.strerror}") from None


def restore_barrier(run: Path, ledgers: Path) -> Barrier:
    """Restore the ledgers to their state at the last barrier.

    Raises:
        StoreError: When there is none, or something of it is missing.
    """
    if not (run / BARRIER_FILE).exists():
        raise StoreError(
            f"{run} cannot be resumed: it was stopped before its first barrier; run it again, "
            "or set a lower ledger.barrier_every"
        )
    try:
        record = json.loads((run / BARRIER_FILE).read_bytes())
        barrier = Barrier(int(record["height"]), int(record["time_us"]), int(record["trace_bytes"]))
        sizes = {str(name): int(size) for name, size in record["segments"].items()}
        copy = run / BARRIER_FOLDER / str(barrier.height)
        paths = {str(path.relative_to(ledgers)): path for path in _segments(ledgers)}
        short = [n for n, size in sizes.items() if n not in paths or _size(paths[n]) < size]
        if short or not copy.is_dir():
            what = f"{short[0]} is incomplete" if short else f"{copy} is missing"
            raise StoreError(f"{run} cannot be resumed: {what}")
        for path in _files(ledgers):
            if str(path.relative_to(ledgers)) not in sizes:
                path.unlink()
        for name, size in sizes.items():
            if _size(paths[name]) > size:
                with paths[name].open("r+b") as segment:
                    segment.truncate(size)
        _copy(copy, ledgers)
    except OSError as error:
        raise StoreError(f"{run} cannot be resumed: {error.filename}: {error.strerror}") from None
    except (ValueError, KeyError, TypeError, AttributeError):
        raise StoreError(f"{run} cannot be resumed: {BARRIER_FILE} is damaged") from None
    return barrier


def forget_barriers(run: Path) -> None:
    """Remove the saved barriers of a finished run."""
    (run / BARRIER_FILE).unlink(missing_ok=True)
    folder = run / BARRIER_FOLDER
    with suppress(OSError):
        for copy in folder.iterdir():
            _remove_copy(copy)
        folder.rmdir()


def remove_ledger(directory: Path) -> None:
    """Remove a ledger, and its directory unless that contains foreign files.

    Raises:
        OSError: When a file of it cannot be removed.
    """
    for path in contents(directory).own:
        path.unlink()
    for folder in (directory / CHECKPOINTS_FOLDER, directory):
        with suppress(OSError):  # it is not there, or not empty
            folder.rmdir()


def _remove_copy(copy: Path) -> None:
    if copy.is_dir():
        for directory in _ledgers(copy):
            remove_ledger(directory)
        with suppress(OSError):
            copy.rmdir()


def _copy(ledgers: Path, target: Path) -> None:
    """Copy the files next to the segments, and flush them to disk."""
    for path in _files(ledgers):
        if not is_segment(path):
            copy = target / path.relative_to(ledgers)
            copy.parent.mkdir(parents=True, exist_ok=True)
            replace_file(copy, path.read_bytes())


def _segments(ledgers: Path) -> Iterator[Path]:
    return filter(is_segment, _files(ledgers))


def _files(ledgers: Path) -> Iterator[Path]:
    """Yield the files of the ledgers in a folder."""
    for directory in _ledgers(ledgers):
        yield from contents(directory).own


def _ledgers(folder: Path) -> list[Path]:
    return sorted(filter(is_ledger, folder.iterdir()))


def _size(path: Path) -> int:
    return path.stat().st_size
