"""Iterates over the valid blocks of a replica, with the chain state before and after each.

A framing or chain error ends the iteration; `ledger.audit` judges such errors.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tclearn.crypto.digest import Digest
from tclearn.ledger import chain
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import StoreError, Violation
from tclearn.ledger.format.block import Block, decode_block
from tclearn.ledger.format.record import HEADER_SIZE
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.frames import TornTail
from tclearn.ledger.storage.segments import read_records


@dataclass(frozen=True, slots=True)
class ChainStep:
    """One valid block of a replica, with the chain state around it and its place on disk."""

    block: Block
    core_hash: Digest
    before: ChainState | None
    """The chain state before the block; None for the genesis."""
    after: ChainState
    """The chain state after the block."""
    file: Path
    """The segment file that contains the block."""
    offset: int
    """The position of the block's record in the file, in bytes."""
    size_bytes: int
    """The size of the block's record."""


@dataclass(frozen=True, slots=True)
class BrokenBlock:
    """The first invalid or unreadable block of a replica; no later block can be checked."""

    height: int
    """The height of the invalid block."""
    violation: Violation


def walk(directory: Path) -> Iterator[ChainStep | BrokenBlock]:
    """Yield a replica's blocks from the genesis on, and a `BrokenBlock` at the first invalid one.

    An incompletely written last record just ends the iteration.

    Memory holds one block.
    """
    state: ChainState | None = None
    try:
        for record in read_records(directory):
            if isinstance(record, TornTail):
                return
            block, value = decode_block(record.payload)
            before = state
            state = chain.advance(before, block, value)
            size = HEADER_SIZE + len(record.payload)
            yield ChainStep(block, value, before, state, record.file, record.offset, size)
    except (StoreError, Violation) as error:
        unread = Violation(Code.UNREADABLE, "a replica that can be read", str(error))
        violation = error if isinstance(error, Violation) else unread
        yield BrokenBlock(0 if state is None else state.height + 1, violation)


def walk_sound(directory: Path) -> Iterator[ChainStep]:
    """Yield the blocks of a replica up to the first invalid one, which is left to the audit."""
    return (step for step in walk(directory) if isinstance(step, ChainStep))
