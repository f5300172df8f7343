"""Finds the target of an audit: the replicas of a run, or a single replica."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from tclearn.crypto.keys.identity import natural_sort_key

from ..errors import StoreError
from ..format.checkpoint import NOTE_SIZE_MAX
from ..storage.blobs import BlobStore
from ..storage.durability import read_regular
from ..storage.segments import CHECKPOINT_FILE, contents, is_ledger, is_segment

LEDGER_FOLDER = "ledger"
"""Contains one folder per replica."""
BLOBS_FOLDER = "blobs"
"""Contains the content-addressed files."""
SCENARIO_FILE = "scenario.yaml"
"""The resolved scenario, which a shared copy lacks."""


@dataclass(frozen=True, slots=True)
class AuditTarget:
    """The location of the replicas and of their files."""

    root: Path
    """The run, or the folder of a replica outside any run. Findings name files relative to it."""
    replicas: tuple[Path, ...]
    """The ledger directories, sorted by name."""
    alone: bool
    """Whether a single replica was requested."""

    @property
    def has_files(self) -> bool:
        """Whether the model, proof and evidence files are to be checked.

        A single replica may come without them. In a whole run, a missing file is a finding.
        """
        if self.locked:
            return False
        return not self.alone or (self.root / BLOBS_FOLDER).is_dir()

    @property
    def is_whole_run(self) -> bool:
        """Whether it is a run with its scenario and readable models, as L4 and L5 need."""
        return not self.alone and self.has_files and (self.root / SCENARIO_FILE).is_file()

    @property
    def locked(self) -> bool:
        """Whether the files are encrypted, and their key is missing."""
        return BlobStore(self.root / BLOBS_FOLDER).locked


def identify_target(path: Path) -> AuditTarget:
    """Identify the run or replica at a path that a user names.

    Raises:
        StoreError: It is neither a run nor a replica, or it is a link. A folder's name identifies
            the replica's owner, and a link could have any name.
    """
    if (path / LEDGER_FOLDER).exists() or not any(_segments(path)):
        return AuditTarget(path, tuple(replica_directories(path)), alone=False)
    if path.is_symlink():
        raise StoreError(f"{path} is a link; give the replica itself: {path.resolve()}")
    # A relative path, such as "../hospital-1", need not show that the replica is part of a run.
    for replica in (path, path.resolve()):
        if replica.parent.name == LEDGER_FOLDER:
            return AuditTarget(replica.parent.parent, (replica,), alone=True)
    replica = path if path.name else path.resolve()  # "." does not name the owner
    return AuditTarget(replica, (replica,), alone=True)


def replica_directories(run: Path) -> list[Path]:
    """The ledger directories of a run, sorted by name.

    Raises:
        StoreError: When ``run`` is not a run directory.
    """
    ledger = run / LEDGER_FOLDER
    try:
        replicas = [path for path in ledger.iterdir() if _is_replica(path)]
    except OSError as error:
        raise StoreError(f"{run} is not a run: cannot read {ledger}: {error.strerror}") from None
    if not replicas:
        raise StoreError(f"{run} is not a run: {ledger} contains no replica")
    return sorted(replicas, key=lambda path: natural_sort_key(path.name))


def _is_replica(path: Path) -> bool:
    """Whether a folder is a replica; the audit reports an unreadable one."""
    try:
        return is_ledger(path) and not _is_conflict_copy(path)
    except StoreError:
        return True


def _is_conflict_copy(path: Path) -> bool:
    """Whether a folder is a second copy of its neighbour, such as ``hospital-2-laptop``.

    A hospital could have that name too, so the origin of the folder's checkpoint decides.
    """
    try:
        origin = read_regular(path / CHECKPOINT_FILE, NOTE_SIZE_MAX).partition(b"\n")[0]
    except OSError:
        return False
    owner = origin.decode(errors="replace").rpartition("/")[2]
    return path.name.startswith(f"{owner}-") and is_ledger(path.with_name(owner))


def ledger_size(replicas: Iterable[Path]) -> int:
    """Bytes of all segment files that can be read, for progress."""
    size = 0
    for path in (path for replica in replicas for path in _segments(replica)):
        with suppress(OSError):
            size += path.stat().st_size
    return size


def _segments(directory: Path) -> Iterator[Path]:
    return (path for path in directory.glob("*") if is_segment(path))


def passed_over(subject: AuditTarget) -> tuple[Path, ...]:
    """The foreign files among the replicas and their files, sorted.

    They are not read, and no result depends on them.
    """
    foreign: list[Path] = []
    for replica in subject.replicas:
        with suppress(StoreError):  # a finding of that replica
            foreign += contents(replica).others
    if not subject.alone:
        foreign += set((subject.root / LEDGER_FOLDER).iterdir()) - set(subject.replicas)
    foreign += BlobStore(subject.root / BLOBS_FOLDER).strays()
    return tuple(sorted(foreign))
