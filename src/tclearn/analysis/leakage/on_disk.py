"""What an auditor or a disk thief can read, who has the files of a run and no key.

The stored blocks and files are reassembled into *drafts*, the proposals that leaders sent, so that
they can be analysed like messages from the network.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import cast

from tclearn.crypto.digest import Digest
from tclearn.ledger.errors import BlobError
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.simulation.coalition.wire.drafts import Draft, assemble_draft
from tclearn.simulation.engine.directory import RunDirectory
from tclearn.simulation.runs.measurements.wiretap import Content, to_wire_value
from tclearn.simulation.runs.stored.walk import walk_sound


def read_drafts(
    directory: RunDirectory, replica: Path, *, shared: bool = False
) -> Iterator[Content]:
    """Yield the updates and models of a replica, with the files that it names.

    Encrypted files are left out, because only members have their key. A `shared` copy of the run
    also lacks the files of single updates.
    """
    files = BlobStore(directory.blobs, with_key=False)
    if files.locked:
        return
    for step in walk_sound(replica):
        draft = rebuild_draft(files.get, step.block)
        if draft is not None and not shared:
            draft = _with_updates(draft, files)
        content = None if draft is None else to_wire_value(draft)
        if isinstance(content, dict):
            yield content


def _with_updates(draft: Draft, files: BlobStore) -> Draft:
    """Add the single updates, which the whole run stores beside the files of its blocks."""
    submitted = draft.candidate.submitted if isinstance(draft.candidate, ModelCandidate) else ()
    try:
        return replace(
            draft, update_files=tuple(files.get(submission.file) for submission in submitted)
        )
    except BlobError:
        return draft


def read_scores(replica: Path) -> Iterator[Content]:
    """Yield a replica's verdicts, and its blocks' cores with score sheets; both are unencrypted."""
    for step in walk_sound(replica):
        core = step.block.core
        if isinstance(core.body, ModelCandidate) and core.body.sheets:
            yield cast(Content, to_wire_value(core))
        for verdict in step.block.seal.verdicts:
            yield cast(Content, to_wire_value(verdict))


def read_epochs(replica: Path) -> Iterator[EpochCandidate]:
    """Yield the epoch records of a replica."""
    for step in walk_sound(replica):
        core = step.block.core
        if core.type is RecordType.EPOCH and isinstance(core.body, EpochCandidate):
            yield core.body


def rebuild_draft(get: Callable[[Digest], bytes], block: Block) -> Draft | None:
    """Rebuild a block's proposal without individual updates; None if it has no model or sum."""
    if not isinstance(block.core.body, CollectionCandidate | ModelCandidate):
        return None
    return assemble_draft(block, get, with_updates=False)
