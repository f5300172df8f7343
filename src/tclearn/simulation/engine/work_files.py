"""The files in which an unfinished run keeps its finished computations (`fl.kept_work`).

    log        one record for each result, with its small parts and the digests of its large ones
    <digest>   a large part, unless the run's blobs hold the same bytes

Nothing is flushed. Records have checksums and files are named by their content, so a result that a
kill or a power failure has damaged counts as missing, and is computed again.
"""

import os
import threading
from collections import defaultdict, deque
from collections.abc import Callable, Hashable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final, Self, TypeAlias, cast

from tclearn import system
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.encoding import decode, encode
from tclearn.crypto.errors import EncodingError
from tclearn.ledger.errors import BlobError, Violation
from tclearn.ledger.format.record import frame
from tclearn.ledger.storage.blobs import BLOB_SIZE_MAX
from tclearn.ledger.storage.durability import (
    PRIVATE_MODE,
    check_still_locked,
    read_regular,
    remove_file,
    replace_file,
    write_all,
)
from tclearn.ledger.storage.frames import StoredRecord, read_frames
from tclearn.ledger.storage.stores import Blobs, MemoryBlobs

_LOG_FILE: Final = "log"
_SMALL_SIZE_MAX: Final = 4096
"""The largest part in the log, in bytes. A file would take a whole block of the disk anyway."""

_Part: TypeAlias = bytes | list[Digest]
"""A small part, or the digest of a large one in a list."""


class WorkFiles:
    """The on-disk cache of finished computations that a resumed run reuses.

    It allows one writer. Use as a context manager.
    """

    def __init__(
        self,
        folder: Path,
        open_blobs: Callable[[], Blobs] = MemoryBlobs,
        postpone: Callable[[Hashable, Callable[[], None]], None] = lambda _, change: change(),
    ) -> None:
        """Read the results of earlier attempts, and continue after the last undamaged one.

        `postpone` delays a change to the files of earlier attempts until this one has caught up.

        Raises:
            OSError: The folder cannot be written.
        """
        self._folder = folder
        self._open_blobs = open_blobs
        self._postpone = postpone
        self._earlier: dict[Digest, deque[list[_Part]]] = defaultdict(deque)
        """By key, in order. A training that is repeated after a crash may differ on a GPU."""
        self._large: set[Digest] = set()
        """The large parts of all results."""
        self._added: set[Digest] = set()
        """The large parts that no earlier attempt had."""
        self._lock = threading.Lock()
        folder.mkdir(mode=0o700, exist_ok=True)
        log = folder / _LOG_FILE
        self._log: int | None = system.open_descriptor(
            log, os.O_WRONLY | os.O_CREAT | os.O_APPEND, PRIVATE_MODE
        )
        self._earlier_bytes = self._load(log)
        os.ftruncate(self._log, self._earlier_bytes)

    def _load(self, log: Path) -> int:
        """Read the log up to its first damage, and return the number of those bytes."""
        size_bytes = 0
        with suppress(Violation, EncodingError, TypeError, ValueError):
            for record in read_frames(log):
                if not isinstance(record, StoredRecord):
                    break
                key, parts = cast("tuple[Digest, list[_Part]]", decode(record.payload))
                self._large.update(part[0] for part in parts if isinstance(part, list))
                self._earlier[key].append(parts)
                size_bytes += len(frame(record.payload))
        return size_bytes

    def read(self, key: Digest) -> Sequence[bytes] | None:
        """A result of an earlier attempt; None if it is missing or damaged."""
        with self._lock:
            results = self._earlier.get(key)
            if not results:
                return None
            parts = results.popleft() if len(results) > 1 else results[0]
        try:
            return [part if isinstance(part, bytes) else self._read(part[0]) for part in parts]
        except BlobError:
            return None

    def _read(self, name: Digest) -> bytes:
        with suppress(OSError):
            content = read_regular(self._folder / name.hex(), BLOB_SIZE_MAX)
            if sha256(content) == name:
                return content
        return self._open_blobs().get(name)

    def write(self, key: Digest, parts: Sequence[bytes]) -> None:
        """Keep a result for later attempts.

        Raises:
            OSError: The result cannot be written.
        """
        with self._lock:
            if self._log is not None:  # a proof's thread may outlive an interrupted run
                check_still_locked(self._folder)
                stored = [
                    part if len(part) <= _SMALL_SIZE_MAX else self._put(part) for part in parts
                ]
                write_all(self._log, frame(encode([key, stored])))

    def _put(self, content: bytes) -> list[Digest]:
        name = sha256(content)
        replace_file(self._folder / name.hex(), content, mode=PRIVATE_MODE, durable=False)
        if name not in self._large:
            self._large.add(name)
            self._added.add(name)
        return [name]

    def discard(self, name: Digest) -> None:
        """Delete the file of this digest; cached results that include it count as missing."""
        remove = partial(remove_file, self._folder / name.hex())
        if name in self._added:
            remove()
        else:
            self._postpone(("work", name), remove)

    def make_subfolder_path(self, key: Digest) -> Path:
        """The folder for the steps of one long computation, which another process may write."""
        return self._folder.absolute() / f"steps-{key.hex()}"

    def leave_to_blobs(self, name: Digest) -> None:
        """Remove the cache's copy of a file, because the run's blob store now holds it."""
        if name in self._large:
            remove_file(self._folder / name.hex())

    def take_from_blobs(self, name: Digest) -> None:
        """Copy a blob into the cache before the blob store removes it, if a result needs it."""
        if name in self._large:
            with self._lock, suppress(BlobError):
                self._put(self._open_blobs().get(name))

    def discard_new(self) -> None:
        """Remove this attempt's cached results, which would make later attempts fail too."""
        with self._lock:
            if self._log is not None:
                os.ftruncate(self._log, self._earlier_bytes)
            for name in self._added:
                remove_file(self._folder / name.hex())
            self._large -= self._added  # or removing the attempt's blobs would bring them back

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with self._lock:
            if self._log is not None:
                os.close(self._log)
                self._log = None
