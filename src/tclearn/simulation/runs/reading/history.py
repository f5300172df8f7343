"""Queries on one replica: its blocks, the model at a given time, ratings, checkpoints."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from statistics import mean, median
from typing import Any

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.ledger.audit.cosigned import read_notes
from tclearn.ledger.audit.target import identify_target
from tclearn.ledger.audit.twins import match_twins
from tclearn.ledger.errors import StoreError, Violation
from tclearn.ledger.format.block import Block, RecordType, decode_block
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.checkpoint import Note
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.norm import NormRule
from tclearn.ledger.format.notice import (
    Notice,
    OpinionNotice,
    RollBackNotice,
    summary,
)
from tclearn.ledger.membership import Membership
from tclearn.ledger.models import AcceptedModel
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.folder_names import replica_name
from tclearn.ledger.storage.frames import StoredRecord
from tclearn.ledger.storage.segments import read_records

from ..stored.walk import BrokenBlock, walk, walk_sound
from .chain_position import ChainPosition


@dataclass(frozen=True, slots=True)
class Entry:
    """A block of a replica."""

    block: Block
    core_hash: Digest
    record: StoredRecord
    """The stored record of the block, with its place in the replica's files."""
    norm: NormRule | None
    """The norm rule in the genesis of the block's replica."""


def find_replica(run: Path, replica: str) -> Path:
    """The directory of the replica that a user names.

    Raises:
        StoreError: No replica has that name.
    """
    directories = match_twins(identify_target(run)).folders
    by_folder = {folder.name: name for name, folder in directories.items()}
    name = replica if replica in directories else by_folder.get(replica, replica_name(replica))
    if name not in directories:
        raise StoreError(f"{run} has no replica {replica!r}; it has {', '.join(directories)}")
    return directories[name]


def entries(directory: Path) -> Iterator[Entry]:
    """Yield the blocks of a replica; nothing but their form is checked.

    Raises:
        StoreError: At the first malformed record.
    """
    norm = None
    try:
        for record in read_records(directory):
            if isinstance(record, StoredRecord):
                block, value = decode_block(record.payload)
                if isinstance(block.core.body, Genesis):
                    norm = block.core.body.norm
                yield Entry(block, value, record, norm)
    except Violation as violation:
        raise StoreError(f"{directory}: {violation}; see tclearn audit") from None


def block_row(entry: Entry) -> dict[str, Any]:
    """The row of a block in the history."""
    core, seal = entry.block.core, entry.block.seal
    body = core.body
    model = body if isinstance(body, ModelCandidate) else None
    summed = body if isinstance(body, ModelCandidate | CollectionCandidate) else None
    return {
        "height": core.height,
        "type": core.type.value,
        "proposer": core.proposer or "",
        "authors": "" if summed is None else " ".join(update.author for update in summed.updates),
        "global_score": None if model is None else model.global_score,
        "accepting": sum(verdict.accept for verdict in seal.verdicts),
        "rejecting": sum(not verdict.accept for verdict in seal.verdicts),
        "votes": len(seal.votes),
        "time_us": core.time_us,
        "core_hash": entry.core_hash.hex(),
        "about": summary(body) if isinstance(body, Notice) else "",
    }


def entry_at(directory: Path, height: int) -> Entry:
    """The block at a height of a replica.

    Raises:
        StoreError: The replica has no block at that height.
    """
    for number, entry in enumerate(entries(directory)):
        if number == height:
            return entry
    raise StoreError(f"{directory} has no block at height {height}")


def find_deciders(directory: Path, height: int) -> Membership | None:
    """The members that decided a block; None for the genesis, or if the chain breaks earlier."""
    states = (step.after for step in walk_sound(directory)) if height else ()
    return next((state.members for state in states if state.height == height - 1), None)


def find_absent(block: Block, members: Membership | None) -> list[NodeId] | None:
    """The voters of a block's slot who have no verdict in it; None if they are unknown."""
    if members is None:
        return [] if isinstance(block.core.body, Genesis) else None
    present = {verdict.node for verdict in block.seal.verdicts}
    return sorted(set(members.voters) - present, key=natural_sort_key)


def covering_checkpoint(directory: Path, height: int) -> Note:
    """The newest checkpoint of a replica that covers a height."""

    def refuse(path: Path, violation: Violation) -> None:
        raise StoreError(f"{path}: {violation}")

    notes = [stored.note for stored in read_notes(directory, refuse)]
    covering = [note for note in notes if note.checkpoint.size > height]
    if not covering:
        raise StoreError(f"{directory} has no checkpoint that covers height {height}")
    return max(covering, key=lambda note: note.checkpoint.size)


@dataclass(frozen=True, slots=True)
class ModelAt:
    """A model that was current at some time."""

    model: AcceptedModel
    state: ChainState
    """The chain at that time."""
    withdrawn_at: int | None
    """The height of the later block that withdrew the model, if one did."""
    affected: tuple[NodeId, ...]
    """The authors of the updates that were withdrawn with the model, sorted."""


def model_at(directory: Path, when: str) -> ModelAt:
    """Return the model that was current at `when`, and the later rollback that withdrew it, if any.

    Raises:
        StoreError: The replica cannot be read, or ends earlier.
    """
    position = ChainPosition.parse(when)
    state_then, last = None, None
    authors: dict[int, tuple[NodeId, ...]] = {}
    for step in walk(directory):
        if isinstance(step, BrokenBlock):
            raise StoreError(f"{directory}: {step.violation}; see tclearn audit")
        core, last = step.block.core, step.after
        if position.includes(last):
            state_then = last
        if core.type is RecordType.ACCEPTED and isinstance(core.body, ModelCandidate):
            authors[core.height] = tuple(update.author for update in core.body.updates)
        if core.type is RecordType.ROLL_BACK and isinstance(core.body, RollBackNotice):
            back_to = core.body.height
            lost = {node for at, by in authors.items() if at > back_to for node in by}
            if (
                state_then is not None
                and last is not state_then
                and state_then.models[-1].height > back_to
            ):
                affected = tuple(sorted(lost, key=natural_sort_key))
                return ModelAt(state_then.models[-1], state_then, core.height, affected)
            authors = {at: by for at, by in authors.items() if at <= back_to}
    if last is None or state_then is None:
        raise StoreError(f"{directory} contains no block")
    position.check_reached(last, directory)
    return ModelAt(state_then.models[-1], state_then, None, ())


@dataclass(frozen=True, slots=True)
class RatedModel:
    """A model with the experts' ratings of it."""

    height: int
    """The height at which the model was accepted; 0 for the first model."""
    global_score: int | None
    """The model's recorded score on the shared validation set G, in millionths."""
    ratings: Mapping[str, int]
    """By expert, the last opinion, in millionths."""

    @property
    def mean(self) -> int:
        """The mean of the opinions, which every dishonest expert can move."""
        return round(mean(self.ratings.values()))

    @property
    def median(self) -> int:
        """The median of the opinions: fewer than half of the experts cannot move it far."""
        return round(median(self.ratings.values()))


def rated_models(directory: Path) -> Iterator[RatedModel]:
    """Yield each model of a replica that experts have rated, with their ratings."""
    models: dict[Digest, tuple[int, int | None]] = {}
    ratings: dict[Digest, dict[str, int]] = {}
    for step in walk(directory):
        if isinstance(step, BrokenBlock):
            raise StoreError(f"{directory}: {step.violation}; see tclearn audit")
        core = step.block.core
        if step.before is None:
            models[step.after.model.tensors] = 0, None
        match core.type, core.body:
            case RecordType.ACCEPTED, ModelCandidate(model=model, global_score=score):
                models[model.tensors] = core.height, score
            case RecordType.OPINION, OpinionNotice(expert=expert, model=named, rating=rating):
                ratings.setdefault(named, {})[expert] = rating
            case _:
                pass
    return (RatedModel(*models[name], by_expert) for name, by_expert in ratings.items())
