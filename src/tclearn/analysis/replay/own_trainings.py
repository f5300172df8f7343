"""Caches the updates that an audit retrains, so that its simulation need not train them again.

Nothing that the run stored enters here. A training is found by all of its inputs, among them the
digest of its base, so the simulation finds only those whose base it has reached by itself.
"""

import os
import shutil
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from io import BytesIO
from tempfile import TemporaryFile, gettempdir
from typing import IO, Final

from tclearn.crypto.digest import Digest

_SPACE_SHARE_MAX: Final = 0.25
"""The share of the free temporary space that may be filled; the simulation writes there too."""


class OwnTrainings:
    """A `Store` of training results in a temporary file. Results that do not fit are not cached."""

    def __init__(self, file: IO[bytes], bytes_max: int) -> None:
        self._file = file
        self._bytes_max = bytes_max
        self._places: dict[Digest, tuple[int, Sequence[int]]] = {}
        """The offset of each result, and the sizes of its parts."""

    def read(self, key: Digest) -> Sequence[bytes] | None:
        """Return the parts of a cached training result; None if it is not cached."""
        if key not in self._places:
            return None
        offset, sizes = self._places[key]
        self._file.seek(offset)
        return [self._file.read(size) for size in sizes]

    def write(self, key: Digest, parts: Sequence[bytes]) -> None:
        """Keep a result, if there is room."""
        offset, sizes = self._file.seek(0, os.SEEK_END), [len(part) for part in parts]
        if offset + sum(sizes) <= self._bytes_max:
            with suppress(OSError):  # another program has filled the disk
                if [self._file.write(part) for part in parts] == sizes:
                    self._places[key] = offset, sizes

    def discard(self, name: Digest) -> None:
        """Do nothing, because the file is freed as a whole."""

    def stop_keeping(self) -> None:
        """Keep no further results, because nothing would read them."""
        self._bytes_max = 0


@contextmanager
def open_own_trainings() -> Iterator[OwnTrainings]:
    """Yield an empty store, which has no room if there is no temporary directory."""
    with ExitStack() as stack:
        file: IO[bytes] = BytesIO()
        bytes_max = 0
        with suppress(OSError):  # the simulation then says so
            file = stack.enter_context(TemporaryFile(buffering=0))
            bytes_max = int(_SPACE_SHARE_MAX * shutil.disk_usage(gettempdir()).free)
        yield OwnTrainings(file, bytes_max)
