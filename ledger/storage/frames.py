"""The only reader of framed records: of the segments of a ledger, and of its guard files.

A file of records is written at its end only, each time with one call, and flushed. A crash leaves a
prefix of the last write: a torn tail. Any other bytes that are not a record are an error. Source:
docs/spec/ledger-format.md.
"""

import os
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO

from ..codes import Code
from ..errors import StoreError, Violation
from ..format.record import HEADER_SIZE, MAGIC, check_payload, read_header
from .durability import open_regular
from .tail import check_length_field


@dataclass(frozen=True, slots=True)
class StoredRecord:
    """One record as it is stored in a file."""

    file: Path
    offset: int
    """The offset of the record in the file, in bytes."""
    payload: bytes
    """The payload, its checksum verified."""


@dataclass(frozen=True, slots=True)
class TornTail:
    """The incomplete last write that a crash left at the end of a file."""

    file: Path
    offset: int
    """The offset of the unfinished record."""
    size_bytes: int
    """The number of bytes of the unfinished record."""
    damaged: bool = False
    """Whether the bytes are no prefix of a valid record, as when unwritten sectors read as 0."""


class ReadError(Violation):
    """A file has a malformed record: ``ReadError(code, expected, found, file, offset)``."""

    @property
    def file(self) -> Path:
        """The file."""
        return Path(self.args[3])

    @property
    def offset(self) -> int:
        """The offset in the file, in bytes."""
        return int(self.args[4])


def read_frames(path: Path, *, last: bool = True) -> Iterator[StoredRecord | TornTail]:
    """Yield the records of one file in order, without decoding them; a torn tail comes last.

    Memory holds one record at a time.

    Args:
        path: The file.
        last: Whether its end may be torn.

    Raises:
        ReadError: At the first byte that is neither a record nor the beginning of the last one.
        StoreError: The file cannot be read.
    """
    try:
        with open_regular(path) as file:
            yield from _read(file, path, last=last)
    except OSError as error:
        raise StoreError(f"cannot read {path}: {error.strerror}") from None


def skim_frames(path: Path) -> tuple[int, StoredRecord | None]:
    """Count the whole records of one file by their headers, and read only the last one.

    Raises:
        Violation: A header or the last record is damaged.
        StoreError: The file cannot be read.
    """
    try:
        with open_regular(path) as file:
            offsets = list(_iter_offsets(file))
            if not offsets:
                return 0, None
            file.seek(offsets[-1])
            length, crc = read_header(file.read(HEADER_SIZE))
            payload = file.read(length)
    except OSError as error:
        raise StoreError(f"cannot read {path}: {error.strerror}") from None
    check_payload(payload, crc)
    return len(offsets), StoredRecord(path, offsets[-1], payload)


def _iter_offsets(file: BinaryIO) -> Iterator[int]:
    """Yield the offset of each record that ends inside the file."""
    size = os.fstat(file.fileno()).st_size
    offset = 0
    while len(header := file.read(HEADER_SIZE)) == HEADER_SIZE:
        length, _ = read_header(header)
        end = offset + HEADER_SIZE + length
        if end > size:
            return
        yield offset
        offset = file.seek(end)


def _read(file: BinaryIO, path: Path, *, last: bool) -> Iterator[StoredRecord | TornTail]:
    size = os.fstat(file.fileno()).st_size
    offset = 0
    while offset < size:
        try:
            payload = _read_payload(file, size - offset)
        except Violation as error:
            raise ReadError(error.code, error.expected, error.found, path, offset) from None
        if payload is None:
            if not last:
                expected = "a whole record at the end of a segment that is not the last"
                raise ReadError(Code.BAD_LENGTH, expected, "a part of one", path, offset)
            yield TornTail(path, offset, size - offset)
            return
        yield StoredRecord(path, offset, payload)
        offset += HEADER_SIZE + len(payload)


def _read_payload(file: BinaryIO, available: int) -> bytes | None:
    """The payload of the next record; None when the file ends inside the record."""
    header = file.read(HEADER_SIZE)
    if len(header) < HEADER_SIZE:
        if not MAGIC.startswith(header[: len(MAGIC)]):
            raise Violation(Code.BAD_MAGIC, f"{MAGIC!r} at the start of a record", repr(header))
        return None
    length, crc = read_header(header)
    if HEADER_SIZE + length > available:
        check_length_field(file.read(), crc, length)
        return None
    payload = file.read(length)
    check_payload(payload, crc)
    return payload
