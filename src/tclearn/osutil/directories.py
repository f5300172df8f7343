"""The directory of a run or a study: created once, and never on top of other files."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import ClassVar, Final, Self

from tclearn.ledger.errors import StoreError
from tclearn.ledger.storage.durability import replace_file

NUMBERED_MAX: Final = 10_000
"""The most directories of one name."""
REMEDY: Final = "give another directory with --out"


def iter_numbered_paths(path: Path) -> Iterator[Path]:
    """Yield ``NAME``, ``NAME-2``, ``NAME-3``, and so on; raise a `StoreError` at the limit."""
    yield path
    for number in range(2, NUMBERED_MAX + 1):
        yield Path(f"{path}-{number}")
    raise StoreError(f"{path.parent} contains {NUMBERED_MAX} results of {path.name}; {REMEDY}")


class ResultDirectory:
    """A directory of results. Failures to write it are raised as `StoreError`."""

    kind: ClassVar[str] = "directory"
    """Its name in messages."""

    def __init__(self, path: Path) -> None:
        self.path = path

    @classmethod
    def next_free(cls, path: Path) -> Self:
        """Create this directory, or the first numbered one that does not exist yet."""
        candidates = iter_numbered_paths(path)
        while True:
            directory = cls(next(candidates))
            with directory.writing():
                try:
                    directory.path.mkdir(parents=True)
                except FileExistsError:
                    continue  # perhaps another process created it a moment ago
            return directory

    def check_writable(self) -> None:
        """Check that the directory could be created, without creating it."""
        with self.writing():
            above = next(p for p in (self.path, *self.path.absolute().parents) if p.exists())
        if not above.is_dir():
            raise self._unwritable(f"{above} is not a directory")
        if not os.access(above, os.W_OK | os.X_OK):
            raise self._unwritable(f"no permission to write in {above}")

    def check_free(self) -> None:
        """Check that the directory is empty or does not exist."""
        with self.writing():
            entry = next(self.path.iterdir(), None) if self.path.exists() else None
        if entry is not None:
            raise self.occupied(entry.name)

    def occupied(self, entry: str) -> Exception:
        """Return the error for a directory that already contains this entry."""
        return StoreError(f"{self.path} contains other files ({entry}); {REMEDY}, or remove it")

    def write(self, name: str, content: bytes) -> None:
        """Replace a file atomically. The name may include subfolders."""
        with self.writing():
            for folder in reversed(Path(name).parents[:-1]):
                (self.path / folder).mkdir(exist_ok=True)
            replace_file(self.path / name, content)

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Turn an `OSError` into a message that names the directory."""
        try:
            yield
        except OSError as error:
            raise self._unwritable(error.strerror) from None

    def _unwritable(self, reason: str | None) -> StoreError:
        return StoreError(f"cannot write the {self.kind} {self.path}: {reason}; {REMEDY}")
