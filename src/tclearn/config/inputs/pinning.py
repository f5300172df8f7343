"""Makes sure that a command sees only one version of each input file, even in worker processes.

The first digest of an input is stored ("pinned") until the command ends, and workers receive these
pins with their tasks. Every reader works inside `Input.unchanged`, which compares the content with
its pin before reading, and the status of the files (size and times) afterwards. A file that was
changed and changed back is therefore noticed too, if anybody read it meanwhile.
"""

import os
import platform
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from functools import partial
from multiprocessing import parent_process
from pathlib import Path
from typing import Final, NamedTuple, TypeAlias

from tclearn.crypto.digest import Digest
from tclearn.errors import Error

from ..errors import InputChangedError
from .input_files import hash_file


class InputKey(NamedTuple):
    """Identifies an input across processes."""

    path: str
    reading: str = ""
    """A description of how the input is read, if that affects which files belong to it or how they
    are checked."""


Pins: TypeAlias = Mapping[InputKey, Digest]
"""The digest that each input file or folder had when the command first read it."""

RESTORE: Final = "restore the version that this command started with"

_MISSING: Final = "is missing"

_UNREADABLE: Final = Digest(b"")
"""Stands for the digest of an input that cannot be read; its reader reports the cause."""

_PINS: Final[ContextVar[dict[InputKey, Digest]]] = ContextVar("tclearn-pins")
_HASHED: Final[dict[InputKey, tuple[int | None, Digest]]] = {}
"""The last status and digest of each input, so that an untouched one is not hashed again."""


def current_pins() -> dict[InputKey, Digest]:
    """Return the input digests stored by the running command; outside one, a new empty dict."""
    return _PINS.get({})


@contextmanager
def pinned_inputs(pins: dict[InputKey, Digest]) -> Iterator[None]:
    """Require, within the block, that inputs have the digests in `pins`.

    The digests of other inputs that the block reads are added to `pins`.
    """
    token = _PINS.set(pins)
    try:
        yield
    finally:
        _PINS.reset(token)


@dataclass(frozen=True, slots=True)
class Input:
    """A file, a folder, or a table with its images."""

    key: InputKey
    list_paths: Callable[[], Sequence[Path]]
    """Lists the files and folders that the input currently consists of."""
    compute_digest: Callable[[], Digest]
    """Hashes the input's current content."""
    is_large: bool = True
    """Whether to skip hashing again if the file status is unchanged. This saves time, but on
    Windows or with coarse clocks it can miss a write."""
    remedy: str = RESTORE
    """The advice in the error message if the input has changed."""

    def pin(self) -> Digest:
        """Return the digest that the command saw first; raises like `compute_digest`."""
        pins = current_pins()
        if self.key not in pins:
            pins[self.key] = self._hash(self._read_status())
        return pins[self.key]

    def try_pin(self) -> Digest:
        """Like `pin`, but return a placeholder digest if the input cannot be read."""
        try:
            return self.pin()
        except Error:
            return _UNREADABLE

    @contextmanager
    def unchanged(self) -> Iterator[None]:
        """Guard a block that reads the input, so that it sees only the pinned version.

        Raises:
            InputChangedError: Its content differs, or it was written during the body.
        """
        if _PINS.get(None) is None:
            yield
            return

        pinned = self.try_pin()
        status = self._read_status()
        if not self.is_large or _HASHED.get(self.key) != (status, pinned):
            self._compare(status, pinned)
        try:
            yield
        finally:  # a half-written file may have made the reader fail
            if self._read_status() != status:
                raise self._make_error("changed while it was being read")

    def _compare(self, status: int | None, pinned: Digest) -> None:
        try:
            if self._hash(status) == pinned:
                return
            problem = "has changed"
        except Error as error:
            if pinned == _UNREADABLE:
                return
            problem = f"is unusable ({error})" if Path(self.key.path).exists() else _MISSING
        raise self._make_error(problem)

    def _hash(self, status: int | None) -> Digest:
        content_digest = self.compute_digest()
        _HASHED[self.key] = status, content_digest
        return content_digest

    def _read_status(self) -> int | None:
        """A number that changes with every write to the input; None if a part is missing."""
        try:
            stats = map(os.stat, self.list_paths())
            # A copy may preserve the time of modification, but not that of the change.
            return hash(tuple((s.st_ino, s.st_size, s.st_mtime_ns, s.st_ctime_ns) for s in stats))
        except Error, OSError, ValueError:  # ValueError: a zero byte in the path
            return None

    def _make_error(self, problem: str) -> InputChangedError:
        place = platform.node()
        if parent_process() is not None:
            place = f"the worker {place} (process {os.getpid()})"
        is_missing = problem == _MISSING
        remedy = "it must be at that path until the command ends" if is_missing else self.remedy
        return InputChangedError(f"{self.key.path} {problem} on {place}; {remedy}")


def file_input(file: Path) -> Input:
    """Describe a single file, whose digest is its SHA-256."""
    return Input(InputKey(str(file)), lambda: [file], partial(hash_file, file), is_large=False)
