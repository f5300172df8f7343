"""The blocks of one replica, with their proposers, verdicts and exclusions."""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from tclearn.crypto.digest import Digest
from tclearn.formatting.humanize import plural, seconds, size
from tclearn.formatting.parts import Role, Span, Table, Text
from tclearn.ledger.audit.reference import undisputed_replica
from tclearn.ledger.errors import StoreError, Violation
from tclearn.ledger.format.block import Block, RecordType, decode_block
from tclearn.ledger.format.notice import Action, EvidenceNotice, MembershipNotice
from tclearn.ledger.storage.frames import TornTail
from tclearn.ledger.storage.segments import read_records

ROWS_MAX: Final = 100
"""A page lists the newest blocks, and at most as many older ones that are no accepted models."""

_ROLES: Final[dict[RecordType, Role]] = {
    RecordType.ACCEPTED: "accepted",
    RecordType.REJECTED: "rejected",
    RecordType.EVIDENCE: "local",
    RecordType.MEMBERSHIP: "local",
    RecordType.ROLL_BACK: "rejected",
}


@dataclass(frozen=True, slots=True)
class StoredBlock:
    """A block as read from a replica."""

    block: Block
    core_hash: Digest
    size_bytes: int


@dataclass(frozen=True, slots=True)
class ReplicaBlocks:
    """The blocks of one replica in order, up to the first that cannot be read."""

    name: str
    blocks: tuple[StoredBlock, ...]


def read_replica(run: Path) -> ReplicaBlocks | None:
    """Read the reference replica; None if it has no block, or the run holds several chains."""
    try:
        directory = undisputed_replica(run)
    except StoreError:
        return None
    blocks = tuple(_blocks(directory))
    return ReplicaBlocks(directory.name, blocks) if blocks else None


def _blocks(directory: Path) -> Iterator[StoredBlock]:
    try:
        for record in read_records(directory):
            if isinstance(record, TornTail):
                return
            block, core_hash = decode_block(record.payload)
            yield StoredBlock(block, core_hash, len(record.payload))
    except (StoreError, Violation):
        return  # the audit reports the cause


def find_excluded(replica: ReplicaBlocks | None) -> tuple[dict[str, str], dict[str, str]]:
    """The hospitals that evidence blocks exclude, and the quarantined ones, with reasons."""
    excluded: dict[str, str] = {}
    quarantined: dict[str, str] = {}
    for read in () if replica is None else replica.blocks:
        core = read.block.core
        where = f"recorded at height {core.height}"
        match core.type, core.body:
            case RecordType.EVIDENCE, EvidenceNotice() as notice:
                for node in notice.culprits:
                    excluded.setdefault(node, f"{notice.misconduct}, {where}")
            case RecordType.MEMBERSHIP, MembershipNotice(action=Action.QUARANTINE) as notice:
                quarantined.setdefault(notice.node, where)
            case RecordType.MEMBERSHIP, MembershipNotice(action=Action.RETURN) as notice:
                quarantined.pop(notice.node, None)
            case _:
                pass  # excludes nobody
    return excluded, quarantined


def blocks_table(replica: ReplicaBlocks) -> Table:
    """List the newest blocks."""
    older = replica.blocks[:-ROWS_MAX]
    notable = [each for each in older if each.block.core.type is not RecordType.ACCEPTED]
    shown = (*notable[-ROWS_MAX:], *replica.blocks[-ROWS_MAX:])
    left_out = len(replica.blocks) - len(shown)
    about = f"The replica of {replica.name}."
    if left_out:
        about += f" {plural(left_out, 'older block')} omitted; tclearn ledger log lists all."
    columns = ("height", "record", "proposer", "for", "against", "simulated time", "size", "hash")
    return Table(
        columns,
        tuple(map(_row, shown)),
        key="blocks",
        about=about,
        filtered=len(replica.blocks) > 12,
    )


def _row(read: StoredBlock) -> tuple[Text, ...]:
    core, verdicts = read.block.core, read.block.seal.verdicts
    accepting = sum(each.accept for each in verdicts)
    return (
        Span(str(core.height), number=True),
        Span(core.type.value, _ROLES.get(core.type)),
        core.proposer or "-",
        Span(str(accepting) if verdicts else "-", number=True),
        Span(str(len(verdicts) - accepting) if verdicts else "-", number=True),
        Span(seconds(core.time_us), number=True),
        Span(size(read.size_bytes), number=True),
        Span(read.core_hash.hex()[:16], code=True),
    )
