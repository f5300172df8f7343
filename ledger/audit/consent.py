"""Level L3: counts withdrawn patients among the records that hospitals committed to train on.

Each update contains a salted Merkle root of its hospital's training records. This module *opens*
the newest root of each hospital: it recomputes it from the records and salts in the hospital's
private folder, and compares those records with the list of withdrawals. Nothing that is reported
names a patient.
"""

import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId, natural_sort_key

from .. import chain
from ..codes import Code
from ..errors import StoreError, Violation
from ..format.block import decode_block
from ..format.candidate import ModelCandidate
from ..format.data_blocks import FirstBlocks, salted_root
from ..storage.folder_names import private_file
from ..storage.frames import StoredRecord
from ..storage.record_list import HOSPITALS_FOLDER, RECORDS_FILE, RecordList, read_record_list
from ..storage.segments import read_records
from .finding import ConsentCount, Finding

NEED_DATA: Final = (
    (
        "A hospital may have trained on other records than it committed to, such as withdrawn "
        "ones. Only retraining, with the whole folder and the data, rules that out."
    ),
    (
        "Only the newest commitment of each hospital was opened. Withdrawals are taken from its "
        "own register."
    ),
)
"""The caveats that only an auditor with the hospitals' data can rule out."""
_SEED_SALTS: Final = (
    "The salts of the commitments derive from the seed and the data. Anybody with both can compute "
    "them, and test whether a patient has left. data.random_salts prevents that test."
)
_RANDOM_SALTS: Final = (
    "The genesis declares random salts, of which only the newest are kept. No level can open "
    "earlier commitments, or check that their salts were random and are destroyed."
)


@dataclass(slots=True)
class ConsentCheck:
    """The count of withdrawn patients, with its findings and limits."""

    count: ConsentCount | None = None
    """The count of withdrawn patients; None if no commitment could be opened."""
    findings: list[Finding] = field(default_factory=list)
    not_ruled_out: list[str] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class _Commitment:
    round_number: int
    height: int
    root: Digest


def check_consent(run: Path, replica: Path) -> ConsentCheck:
    """Count the withdrawn patients in each hospital's newest commitment to its training data.

    The signatures of `replica` must have been verified already.
    """
    result = ConsentCheck(not_ruled_out=list(NEED_DATA))
    newest = _newest_commitments(replica)
    opened: list[RecordList] = []
    unopened_by_reason: dict[str, list[str]] = {}
    for node in sorted(newest, key=natural_sort_key):
        name = private_file(run, node, RECORDS_FILE)
        commitment = newest[node]
        try:
            record_list = _read_records_behind(commitment, run / name)
        except StoreError as error:
            unopened_by_reason.setdefault(str(error), []).append(node)
            continue
        location = "L3", None, commitment.height, name, None
        if (root := salted_root(record_list.records, record_list.salts)) != commitment.root:
            expected = f"the records of the root {commitment.root.hex()}"
            result.findings.append(Finding(Code.RECORDS_DIFFER, *location, expected, root.hex()))
            continue
        opened.append(record_list)
        if count := _count_withdrawn(record_list):
            expected = f"no withdrawn patient in the committed training set of {node}"
            result.findings.append(
                Finding(Code.WITHDRAWN_COMMITTED, *location, expected, str(count))
            )
    for reason, nodes in unopened_by_reason.items():
        what = f"Withdrawn patients were not counted at {', '.join(nodes)}"
        result.not_ruled_out.append(f"{what}: {reason}.")
    if opened:
        result.count = ConsentCount(sum(map(_count_withdrawn, opened)), len(opened), len(newest))
    return result


def salt_caveat(blocks: FirstBlocks) -> str:
    """The caveat for the audit report that depends on whether a chain's salts are random."""
    return _RANDOM_SALTS if blocks.random_salts else _SEED_SALTS


def _read_records_behind(commitment: _Commitment, file: Path) -> RecordList:
    """Read a hospital's private list of the records and salts behind a commitment.

    Raises:
        StoreError: The list is missing, unreadable or of another round.
    """
    if not os.path.lexists(file):
        raise StoreError(f"this needs {HOSPITALS_FOLDER}/NAME/{RECORDS_FILE}")
    listed = read_record_list(file)
    if listed.round_number != commitment.round_number:  # as after a crash
        raise StoreError(f"{RECORDS_FILE} is of another round")
    return listed


def _count_withdrawn(listed: RecordList) -> int:
    withdrawn = {
        patient for patient, since in listed.withdrawn.items() if since <= listed.round_number
    }
    return len(withdrawn & {patient for _, patient in listed.records})


def _newest_commitments(replica: Path) -> Mapping[NodeId, _Commitment]:
    newest: dict[NodeId, _Commitment] = {}
    with suppress(StoreError, Violation):  # the lower levels report it
        newest.update(_read_commitments(replica))
    return newest


def _read_commitments(replica: Path) -> Iterator[tuple[NodeId, _Commitment]]:
    """Yield the author and data commitment of each update that was not refused, oldest first."""
    state = None
    for record in read_records(replica):
        if not isinstance(record, StoredRecord):
            return
        block, value = decode_block(record.payload)
        if state is not None and isinstance(body := block.core.body, ModelCandidate):
            round_and_height = state.round_count + 1, block.core.height
            statements = ((entry.author, entry.data) for entry in body.admitted if entry.data)
            yield from (
                (author, _Commitment(*round_and_height, data.root)) for author, data in statements
            )
        state = chain.advance(state, block, value)
