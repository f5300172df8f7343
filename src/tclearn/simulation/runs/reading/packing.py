"""A run, or a shared copy of one, as a single archive."""

from dataclasses import dataclass
from pathlib import Path

from tclearn import system
from tclearn.ledger.errors import StoreError
from tclearn.ledger.storage.blobs import KEY_FILE
from tclearn.ledger.storage.record_list import HOSPITALS_FOLDER
from tclearn.osutil.archive import Progress, write_archive
from tclearn.osutil.files import new_file, sibling_path
from tclearn.osutil.unpacked import ARCHIVE_SUFFIX, find_archive

from ..summary import read_summary


@dataclass(frozen=True, slots=True, kw_only=True)
class PackedRun:
    """An archive of a run."""

    path: Path
    """The file of the archive."""
    size_bytes: int
    """The size of the archive."""
    file_count: int
    """The number of files in the archive."""
    unpacked_bytes: int
    """The total size of the files in the archive, unpacked."""
    shared: bool
    """Whether the archive holds a shared copy; otherwise it is as sensitive as the data."""


def pack_run(
    run: Path, out: Path | None = None, progress: Progress = lambda _done, _total: None
) -> PackedRun:
    """Write all files of a run to a new archive, by default next to it.

    Raises:
        ReportError: There is no such run.
        StoreError: The run cannot be packed, or the file exists or cannot be written.
    """
    if find_archive(run) is not None:
        raise StoreError(f"{run} is an archive already; give the directory of a run")
    shared, path = bool(read_summary(run).shared), out or sibling_path(run, ARCHIVE_SUFFIX)
    if path.resolve().is_relative_to(run.resolve()):
        raise StoreError(f"{path} is inside the run; give another file with --out")
    # A copy made with --consent or --files-key has files that only their owner may read.
    has_secrets = any((run / name).exists() for name in (HOSPITALS_FOLDER, KEY_FILE))
    with new_file(path, private=has_secrets or not shared) as file:
        contents = write_archive(run, file, progress)
        file.flush()
        system.flush(file.fileno())  # the user may delete the run next
    return PackedRun(
        path=path,
        size_bytes=path.stat().st_size,
        file_count=contents.file_count,
        unpacked_bytes=contents.size_bytes,
        shared=shared,
    )
