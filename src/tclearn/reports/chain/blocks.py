"""The blocks of one replica, with their proposers, verdicts and exclusions.

The *reference* replica is the one that a report shows if the replicas differ.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from tclearn.crypto.digest import Digest
from tclearn.formatting.parts import Role
from tclearn.ledger import chain
from tclearn.ledger.audit.owners import identify_replica
from tclearn.ledger.audit.reference import Reference
from tclearn.ledger.errors import StoreError, Violation
from tclearn.ledger.format.block import Block, RecordType, decode_block
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.labels import DECLINED, EMPTY, POSTPONED, label_block
from tclearn.ledger.format.notice import Action, EvidenceNotice, MembershipNotice
from tclearn.ledger.storage.frames import TornTail
from tclearn.ledger.storage.segments import read_records
from tclearn.simulation.runs.reading.chain import describe_choice
from tclearn.simulation.runs.stored.walk import ChainStep, walk_sound


@dataclass(frozen=True, slots=True)
class BlockLook:
    """The symbol, name and colour with which the HTML report shows a kind of block."""

    sign: str
    words: str
    role: Role


POISONED: Final = BlockLook(
    "☠\N{VARIATION SELECTOR-15}", "accepted with a poisoned input", "undecided"
)
DOUBTFUL: Final = BlockLook("?", "not verified", "undecided")
_LOOKS: Final[dict[str, BlockLook]] = {
    EMPTY: BlockLook("○", EMPTY, "undecided"),
    POSTPONED: BlockLook("…", "postponed end", "neutral"),
    DECLINED: BlockLook("✕", "declined request", "rejected"),
    RecordType.GENESIS: BlockLook("◆", "genesis", "neutral"),
    RecordType.ACCEPTED: BlockLook("✓", "accepted model", "accepted"),
    RecordType.REJECTED: BlockLook("✕", "rejected model", "rejected"),
    RecordType.COLLECTED: BlockLook("Σ", "masked updates", "global"),
    RecordType.EVIDENCE: BlockLook("!", "evidence", "local"),
    RecordType.MEMBERSHIP: BlockLook("±", "membership", "local"),
    RecordType.ROLL_BACK: BlockLook("↩", "rollback", "rejected"),
    RecordType.END: BlockLook("■", "end", "neutral"),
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


def read_replica(reference: Reference | None) -> ReplicaBlocks | None:
    """Read the chosen replica; None if it has no block, or the run holds several geneses."""
    if reference is None or reference.others:
        return None
    blocks = tuple(read_blocks(reference.directory))
    return ReplicaBlocks(identify_replica(reference.directory), blocks) if blocks else None


def remark_on_choice(reference: Reference | None) -> str:
    """Say which replica the report shows, if other replicas would show something else."""
    if reference is None:
        return ""
    sentences = []
    if reference.rivals:  # unlike a command, a page also draws the other branches
        sentences.append("Where this report shows only one branch, it is branch 1.")
    if remarks := list(describe_choice(replace(reference, rivals=()))):
        sentences.append(f"About the blocks in this report: {'; '.join(remarks)}.")
    return " ".join(sentences)


def read_blocks(directory: Path) -> Iterator[StoredBlock]:
    """Yield the blocks of a replica, up to the first that cannot be read."""
    try:
        for record in read_records(directory):
            if isinstance(record, TornTail):
                return
            block, core_hash = decode_block(record.payload)
            yield StoredBlock(block, core_hash, len(record.payload))
    except StoreError, Violation:
        return  # the audit reports the cause


def read_steps(reference: Reference | None) -> Iterator[ChainStep]:
    """Yield the sound blocks of the chosen replica, as far as it can be read."""
    if reference is not None:
        yield from walk_sound(reference.directory)


def name_rounds(blocks: Iterable[tuple[Block, Digest]]) -> dict[int, str]:
    """Map heights to labels such as "round 3", where a block ends a round of another number.

    Args:
        blocks: The blocks of a chain from the genesis on, with their core hashes.
    """
    names = {}
    state = None
    with suppress(Violation):  # blocks after an invalid one belong to no round
        for block, core_hash in blocks:
            count_before = 0 if state is None else state.round_count
            state = chain.advance(state, block, core_hash)
            if count_before < state.round_count != state.height:
                names[state.height] = f"round {state.round_count}"
    return names


def find_excluded(replica: ReplicaBlocks | None) -> tuple[dict[str, str], dict[str, str]]:
    """The hospitals that evidence blocks exclude, and the quarantined ones, with reasons."""
    excluded: dict[str, str] = {}
    quarantined: dict[str, str] = {}
    for stored in () if replica is None else replica.blocks:
        core = stored.block.core
        where = f"recorded in block {core.height}"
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


def block_look(stored: StoredBlock) -> BlockLook:
    """Return a block's symbol, name and colour; a rejected one without a model is a proposal."""
    core = stored.block.core
    label = label_block(core)
    if label == RecordType.REJECTED and not isinstance(core.body, ModelCandidate):
        return BlockLook("✕", "rejected proposal", "rejected")
    return _LOOKS.get(label, BlockLook("•", label, "global"))


def block_anchor(stored: StoredBlock) -> str:
    """The address of a block in a page; the height alone is ambiguous after a fork."""
    return f"block-{stored.block.core.height}-{stored.core_hash.hex()[:12]}"
