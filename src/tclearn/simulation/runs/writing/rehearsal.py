"""Tries a resumption on a copy of the run, so that a refusal leaves the run as it is.

Resuming cuts the replicas back to the last barrier (resume point). Whether later blocks are equal
shows only when they are computed again, so that is done before anything is cut.
"""

import shutil
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

from tclearn.ledger.audit.target import BLOBS_FOLDER, replica_directories
from tclearn.ledger.errors import LedgerError, StoreError
from tclearn.ledger.format.block import Block
from tclearn.ledger.storage.barrier import BARRIER_FILE
from tclearn.ledger.storage.blobs import ENCRYPTED_MARKER, KEY_FILE, BlobStore
from tclearn.ledger.storage.folder_names import replica_name
from tclearn.ledger.storage.record_list import HOSPITALS_FOLDER
from tclearn.ledger.storage.segments import contents

from ...coalition.bootstrap import Coalition, bootstrap
from ...coalition.run import simulate
from ...coalition.workers import Workers
from ...engine.directory import BARRIER_STATE_FILE, TRACE_FILE, RunDirectory
from ...engine.discarded_blocks import list_discarded_heights
from ...engine.resume_point import BARRIER_FOLDER, Barrier
from ..reading.inputs import RunInputs

_FOLDER: Final = f"{BARRIER_FOLDER}/rehearsal"
"""The folder of the copy. It is inside the run, so it is just as private, and model files can be
hard-linked."""


def rehearse(run: Path, inputs: RunInputs, workers: Workers) -> int | None:
    """Recompute the blocks after the last barrier on a copy; return a stop signal, if one came.

    Raises:
        StoreError: A recomputed block differs, or a file that resuming needs is damaged.
    """
    copy = _Copy(run / _FOLDER)

    def stopped() -> int | None:
        if not copy.pending:
            raise _RehearsalComplete
        return workers.stopped()

    shutil.rmtree(copy.path, ignore_errors=True)  # what a killed rehearsal has left
    try:
        _copy_run(run, copy.path)
        barrier = copy.rewind()
        if not copy.trace.is_file() or copy.trace.stat().st_size < barrier.trace_bytes:
            raise StoreError(f"{TRACE_FILE} is incomplete")
        outcome = simulate(
            inputs.scenario,
            _copy_coalition(inputs),
            copy,
            progress=lambda _: None,
            stopped=stopped,
            barrier=barrier,
            workers=workers,
        )
    except _RehearsalComplete:
        return None
    except (LedgerError, OSError) as error:
        refusal = f"{run} cannot be resumed: "
        reason = str(error).replace(str(copy.path), str(run)).removeprefix(refusal)
        raise StoreError(f"{refusal}{reason}; the run is unchanged") from None
    finally:
        shutil.rmtree(copy.path, ignore_errors=True)
    return outcome.stopped_by


class _RehearsalComplete(Exception):  # noqa: N818 (not an error)
    """Ends a rehearsal that has nothing left to compare."""


class _Copy(RunDirectory):
    """The copy of a run, which notes the discarded blocks that have not yet been repeated."""

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        self.pending: set[tuple[str, int]] = set()

    def rewind(self) -> Barrier:
        barrier = super().rewind()
        places = list_discarded_heights(self._discarded)
        self.pending = {(name, height) for name, height in places if height > barrier.height}
        return barrier

    def check_repeated(self, instance: str, block: Block) -> None:
        super().check_repeated(instance, block)
        self.pending.discard((replica_name(instance), block.core.height))

    def keep_barrier(self, barrier: Barrier) -> None:
        raise _RehearsalComplete  # the run never passed this barrier


def _copy_coalition(inputs: RunInputs) -> Coalition:
    """Return a coalition for the rehearsal, with its own copy of the random salts.

    A simulation replaces these salts in every round, and the real run still needs the current ones.
    """
    coalition = inputs.coalition
    if coalition.data is None or not coalition.data.secrets:
        return coalition
    rebuilt = bootstrap(
        inputs.scenario,
        secrets=dict(coalition.data.secrets),
        recorded=coalition.genesis_content,
        random_secret=coalition.random_secret,
    )
    return replace(rebuilt, genesis=coalition.genesis)


def _copy_run(run: Path, copy: Path) -> None:
    blobs = set(BlobStore(run / BLOBS_FOLDER).files())
    for file in filter(Path.is_file, [*_list_needed_files(run), *blobs]):
        target = copy / file.relative_to(run)
        target.parent.mkdir(parents=True, exist_ok=True)
        if file in blobs:  # they are large, and never change
            with suppress(OSError):
                target.hardlink_to(file)
        if not target.exists():
            shutil.copy(file, target)


def _list_needed_files(run: Path) -> Iterator[Path]:
    yield from (run / name for name in (BARRIER_FILE, TRACE_FILE, KEY_FILE))
    yield run / BLOBS_FOLDER / ENCRYPTED_MARKER
    yield from (run / BARRIER_FOLDER).rglob("*")
    yield from run.glob(f"{HOSPITALS_FOLDER}/*/{BARRIER_STATE_FILE.format('*')}")
    for replica in replica_directories(run):
        yield from contents(replica).own
