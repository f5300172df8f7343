"""Finds the target of an audit: the replicas of a run, or a single replica."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from tclearn.crypto.keys.identity import natural

from ..errors import StoreError
from ..storage.blobs import BlobStore
from ..storage.segments import contents, is_ledger, is_segment

LEDGER_FOLDER = "ledger"
"""Holds one folder per replica."""
BLOBS_FOLDER = "blobs"
"""Holds the content-addressed files."""


@dataclass(frozen=True, slots=True)
class AuditTarget:
    """Where the replicas are, and the files beside them."""

    root: Path
    """The run; of a replica that stands alone, its folder. Findings name files relative to it."""
    replicas: tuple[Path, ...]
    """The ledger directories, sorted by name."""
    alone: bool
    """Whether one replica was asked for, and no others."""

    @property
    def has_files(self) -> bool:
        """Whether the models are at hand; of a run they must be."""
        return not self.locked and (not self.alone or (self.root / BLOBS_FOLDER).is_dir())

    @property
    def locked(self) -> bool:
        """Whether the files are sealed, and their key is not at hand."""
        return BlobStore(self.root / BLOBS_FOLDER).locked


def subject_of(path: Path) -> AuditTarget:
    """What stands at a path that a user names.

    Raises:
        StoreError: When it is neither a run nor a replica, or a link to one: the name of a folder
            says whose replica it is, and a link can give it any.
    """
    if (path / LEDGER_FOLDER).exists() or not any(_segments(path)):
        return AuditTarget(path, tuple(replica_directories(path)), alone=False)
    if path.is_symlink():
        raise StoreError(f"{path} is a link; give the replica itself: {path.resolve()}")
    replica = path if path.name else path.resolve()
    folder = replica.parent
    root = folder.parent if folder.name == LEDGER_FOLDER else replica
    return AuditTarget(root, (replica,), alone=True)


def replica_directories(run: Path) -> list[Path]:
    """The ledger directories of a run, sorted by name.

    Raises:
        StoreError: When ``run`` is not a run directory.
    """
    ledger = run / LEDGER_FOLDER
    try:
        found = [path for path in ledger.iterdir() if _is_replica(path)]
    except OSError as error:
        raise StoreError(f"{run} is not a run: cannot read {ledger}: {error.strerror}") from None
    if not found:
        raise StoreError(f"{run} is not a run: {ledger} contains no replica")
    return sorted(found, key=lambda path: natural(path.name))


def _is_replica(path: Path) -> bool:
    """Whether a folder is a replica; of one that cannot be read an audit says so."""
    try:
        return is_ledger(path)
    except StoreError:
        return True


def ledger_size(replicas: Iterable[Path]) -> int:
    """Bytes of all segment files that can be read, for progress."""
    size = 0
    for path in (path for each in replicas for path in _segments(each)):
        with suppress(OSError):
            size += path.stat().st_size
    return size


def _segments(directory: Path) -> Iterator[Path]:
    return (path for path in directory.glob("*") if is_segment(path))


def passed_over(subject: AuditTarget) -> tuple[Path, ...]:
    """What lies among the replicas and their files and is no part of them, sorted.

    Nobody reads it, and no judgement depends on it.
    """
    found: list[Path] = []
    for each in subject.replicas:
        with suppress(StoreError):  # a finding of that replica
            found += contents(each).others
    if not subject.alone:
        found += set((subject.root / LEDGER_FOLDER).iterdir()) - set(subject.replicas)
    found += BlobStore(subject.root / BLOBS_FOLDER).strays()
    return tuple(sorted(found))
