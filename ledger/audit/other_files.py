"""Checks the other files in a replica's folder: double-signing guards, and renamed segments.

A *segment* is a file of blocks. A *guard* is a private journal in which a hospital records what it
has signed, so that it signs nothing contradictory after a crash.
"""

import os
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from ..codes import Code
from ..errors import StoreError, Violation
from ..format.block import Core, decode_block
from ..state import ChainState
from ..storage.durability import is_denied
from ..storage.frames import ReadError, StoredRecord, read_frames
from ..storage.segments import CHECKPOINTS_FOLDER, GUARD_FILES, contents


def find_damaged_guards(directory: Path) -> Iterator[tuple[Path, ReadError]]:
    """Yield the damaged files of an owner's double-signing protection."""
    for path in (directory / name for name in GUARD_FILES):
        if os.path.lexists(path) and not is_denied(path):  # only its owner may read it
            try:
                deque(read_frames(path), maxlen=0)  # reads all frames, and keeps none
            except ReadError as error:
                yield path, error


def find_denied(directory: Path) -> Path | None:
    """The first folder or segment of a replica that this account may not read."""
    paths = directory, directory / CHECKPOINTS_FOLDER, *sorted(directory.glob("*.seg"))
    return next(filter(is_denied, paths), None)


def find_renamed_segments(
    directory: Path, size: int, state: ChainState | None
) -> Iterator[tuple[Path, Violation]]:
    """Yield the files that begin with the next expected record, each with its violation.

    Without this check, a ledger with a renamed segment would merely look shorter. A copy of a
    correctly named segment begins with an earlier record.

    Args:
        directory: The ledger directory.
        size: The number of records in the ledger.
        state: The chain after the last of them; None before the first.
    """
    for path in contents(directory).others:
        core = _read_first_core(path)
        if core is None or core.height != size:
            continue
        if state is None or core.prev == state.head:
            expected = f"the block of height {size} in a segment"
            yield path, Violation(Code.SEGMENT_GAP, expected, f"{path.name}, which begins with it")


def _read_first_core(path: Path) -> Core | None:
    """Decode the core of the first block in a file; None if it does not begin with a block."""
    with suppress(StoreError, Violation):
        for record in read_frames(path):
            if not isinstance(record, StoredRecord):
                return None
            return decode_block(record.payload)[0].core
    return None
