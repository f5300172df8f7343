"""Distinguishes writes that were lost in a power failure from damage to a ledger.

A run flushes its ledgers when it stops; older runs also did at their barriers (resume points).
Later writes may be lost in any order, so a checkpoint can outlive its blocks. Anybody can make a
run look unfinished, so such a replica is incomplete, never valid.
"""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path, PurePath
from typing import Final

from ..codes import Code
from ..errors import StoreError, Violation
from ..storage.barrier import Barrier, read_barrier
from ..storage.segments import checkpoint_path, is_segment
from .finding import Finding
from .options import AuditOptions
from .replica import FINDING_COUNT_MAX, ReplicaAudit
from .summary import read_summary
from .target import UNFINISHED_FOLDER, AuditTarget

_LOST_WRITES: Final = frozenset(
    {
        Code.BAD_MAGIC,
        Code.BAD_LENGTH,
        Code.BAD_CRC,
        Code.ROLLED_BACK,
        Code.CHECKPOINT_MALFORMED,
        Code.CHECKPOINT_OLD,
    }
)
"""The findings that missing or zeroed bytes can cause."""
_NO_BARRIER: Final = (
    "The run is unfinished. A power failure can leave such findings; without a resume point, "
    "run it again."
)


def excuse_lost_writes(
    subject: AuditTarget, replicas: Sequence[ReplicaAudit], options: AuditOptions
) -> Iterator[str]:
    """Drop the findings of replicas that only lack unflushed writes; yield the remedy.

    Nothing is dropped if an anchor or an earlier audit vouches for what the ledgers held.
    """
    damaged = [replica for replica in replicas if _has_only_lost_writes(replica)]
    if not damaged or options.anchor is not None or options.resume:
        return
    if not _is_unfinished(subject.root):
        return
    if (subject.root / UNFINISHED_FOLDER).is_dir():
        yield from _excuse(damaged, "its last writes")
        return
    try:
        barrier, sizes = read_barrier(subject.root)
    except StoreError:
        yield _NO_BARRIER
        return
    excused = [replica for replica in damaged if _is_whole_up_to(barrier, sizes, replica)]
    yield from _excuse(excused, f"writes after its resume point at height {barrier.height}")


def _excuse(replicas: Sequence[ReplicaAudit], writes: str) -> Iterator[str]:
    for replica in replicas:
        replica.drop_findings()
    if replicas:
        yield (
            f"The run is unfinished, and {writes} are lost in "
            f"{', '.join(replica.name for replica in replicas)}, as after a power failure. "
            "`tclearn run RUN --resume` repairs that; then audit again."
        )


def _has_only_lost_writes(replica: ReplicaAudit) -> bool:
    codes = [finding.code for finding in replica.findings]
    # A full list may have dropped findings of other kinds.
    return 0 < len(codes) < FINDING_COUNT_MAX and _LOST_WRITES.issuperset(codes)


def _is_unfinished(run: Path) -> bool:
    try:
        summary = read_summary(run)
    except Violation:
        return False
    return summary is not None and summary.replicas is None


def _is_whole_up_to(barrier: Barrier, sizes: Mapping[str, int], replica: ReplicaAudit) -> bool:
    """Whether a replica still has, undamaged, all that was flushed at the last resume point."""
    folder = replica.directory
    flushed = {
        PurePath(name).name: size
        for name, size in sizes.items()
        if PurePath(name).parent.name == replica.name
    }
    try:
        is_short = any((folder / name).stat().st_size < size for name, size in flushed.items())
    except OSError, ValueError:
        return False
    touched = any(_is_before(barrier, flushed, finding) for finding in replica.findings)
    return bool(flushed) and not is_short and not touched


def _is_before(barrier: Barrier, flushed: Mapping[str, int], finding: Finding) -> bool:
    """Whether a finding is about bytes that were flushed at the resume point `barrier`."""
    file = Path(finding.file)
    offset = finding.offset
    if is_segment(file):
        return offset is not None and offset < flushed.get(file.name, 0)
    # Archived checkpoints are named by their size with leading zeros, so their paths sort by age.
    newest = checkpoint_path(file.parent.parent, barrier.height + 1)
    return file.parent == newest.parent and file <= newest
