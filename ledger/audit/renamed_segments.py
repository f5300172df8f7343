"""Finds renamed segments, without which a ledger would merely look shorter."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from ..errors import StoreError, Violation
from ..format.block import Core, decode_block
from ..state import ChainState
from ..storage.frames import StoredRecord, read_frames
from ..storage.segments import contents


def misplaced_segments(
    directory: Path, size: int, state: ChainState | None
) -> Iterator[tuple[Path, Violation]]:
    """Yield the files that begin with the next expected record, each with its violation.

    A copy of a correctly named segment begins with an earlier record.

    Args:
        directory: The ledger directory.
        size: Its number of records.
        state: The chain after the last of them; None before the first.
    """
    for path in contents(directory).others:
        core = _first_core(path)
        if core is None or core.height != size:
            continue
        if state is None or core.prev == state.head:
            expected = f"the block of height {size} in a segment"
            yield path, Violation("SEGMENT_GAP", expected, f"{path.name}, which begins with it")


def _first_core(path: Path) -> Core | None:
    """The core of a file's first record, if it begins with one."""
    with suppress(StoreError, Violation):
        for record in read_frames(path):
            return (
                decode_block(record.payload)[0].core if isinstance(record, StoredRecord) else None
            )
    return None
