"""Tracks the blocks of patient data that a chain has recorded.

They cover each hospital's training data and the shared validation set G, which grows by a vote.
They also determine the model that unlearning goes back to.

A hospital's data statement travels with its update, and takes effect with the ledger record of that
round's model, accepted or not. A data block is therefore on the ledger one round before the first
update that may use it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from tclearn.consensus.quorums.sets import QuorumSet, greatest_quorum
from tclearn.crypto.keys.identity import NodeId

from .codes import Code
from .errors import Violation
from .format.block import Core, RecordType
from .format.body import Body
from .format.candidate import ModelCandidate, UpdateEntry
from .format.data_blocks import COUNT_STEP, DataBlock, FirstBlocks
from .format.notice import RollBackNotice
from .models import AcceptedModel

UNLEARNING: Final = "tclearn: unlearning"
"""The `reason` of a rollback that unlearns one of its author's data blocks, by restoring the last
model from before that block."""


@dataclass(frozen=True, slots=True)
class RecordedBlock:
    """A block of data on the chain."""

    block: DataBlock
    height: int
    """The height of the ledger record that announced the block."""
    before: AcceptedModel
    """The last ancestor of the current model that cannot depend on this data block."""
    first_round: int
    """The round in which training continued from `before`, now with this data block."""


@dataclass(frozen=True, slots=True)
class DataCommitmentState:
    """The data blocks that a chain has recorded, and the votes to add blocks to the shared set."""

    hospitals: Mapping[NodeId, tuple[RecordedBlock, ...]]
    """The blocks that each hospital may train on, in order."""
    global_set: tuple[RecordedBlock, ...]
    """The data blocks of the shared validation set, in order."""
    votes: Mapping[NodeId, tuple[DataBlock, ...]]
    """The data blocks that each hospital last voted to add to the shared validation set."""

    @property
    def row_counts(self) -> Mapping[NodeId, int]:
        """The maximum number of rows that an update of each hospital may claim."""
        return {
            node: sum(recorded.block.rows for recorded in blocks)
            for node, blocks in self.hospitals.items()
        }


def initial_data_commitments(
    blocks: FirstBlocks | None, model: AcceptedModel
) -> DataCommitmentState | None:
    """The data commitments of a genesis; None if it does not keep data in blocks."""
    if blocks is None:
        return None
    hospitals = {
        node: (RecordedBlock(block, 0, model, 1),) for node, block in blocks.hospitals.items()
    }
    return DataCommitmentState(hospitals, (RecordedBlock(blocks.global_set, 0, model, 1),), {})


def check_data_statement(holdings: DataCommitmentState | None, entry: UpdateEntry) -> None:
    """Check that an update's new data blocks are numbered in sequence, and counts are rounded.

    Raises:
        Violation: ``BAD_DATA``.
    """
    statement = entry.data
    if holdings is None and statement is None:
        return
    if statement is None:
        raise Violation(Code.BAD_DATA, f"a data statement of {entry.author}", "none")
    if holdings is None:
        raise Violation(Code.BAD_DATA, f"no data statement of {entry.author}", "one")
    author_blocks = holdings.hospitals.get(entry.author, ())
    for blocks, recorded in (
        (statement.new, author_blocks),
        (statement.global_votes, holdings.global_set),
    ):
        for number, block in enumerate(blocks, len(recorded)):
            if block.number != number:
                raise Violation(Code.BAD_DATA, f"block {number} next", f"block {block.number}")

    # Exact counts would show when a single patient arrives or withdraws.
    counts = [entry.sample_count]
    for block in (*statement.new, *statement.global_votes):
        counts += [block.rows, block.patients]
    for count in counts:
        if count % COUNT_STEP:
            raise Violation(Code.BAD_DATA, f"counts of {entry.author} rounded to tens", str(count))


def unlearning_target(holdings: DataCommitmentState | None, body: Body) -> AcceptedModel | None:
    """The model that a valid request to unlearn goes back to, however old; else None."""
    if holdings is None or not isinstance(body, RollBackNotice) or body.reason != UNLEARNING:
        return None
    target = body.height, body.model
    models = (recorded.before for recorded in holdings.hospitals.get(body.author, ()))
    return next((model for model in models if (model.height, model.model.tensors) == target), None)


def data_commitments_after(
    holdings: DataCommitmentState,
    core: Core,
    model: AcceptedModel,
    next_round: int,
    trust: Mapping[NodeId, QuorumSet],
) -> DataCommitmentState:
    """Apply a ledger record to the data commitments.

    Args:
        holdings: The commitments before the record.
        model: The current model after the record.
        next_round: The first round that may use the blocks of data that the record announces.
        trust: The members' quorum sets. A block joins G once a quorum has voted for it.
    """
    if core.type is RecordType.ROLL_BACK:
        rewound = {
            node: _rewind(blocks, model, next_round) for node, blocks in holdings.hospitals.items()
        }
        return DataCommitmentState(
            rewound, _rewind(holdings.global_set, model, next_round), holdings.votes
        )
    if not isinstance(core.body, ModelCandidate):
        return holdings
    hospitals = dict(holdings.hospitals)
    votes = dict(holdings.votes)
    for entry in core.body.admitted:
        if entry.data is None:
            continue
        new = (RecordedBlock(block, core.height, model, next_round) for block in entry.data.new)
        hospitals[entry.author] = (*hospitals.get(entry.author, ()), *new)
        votes[entry.author] = entry.data.global_votes
    global_set = holdings.global_set
    while block := _elect_block(len(global_set), votes, trust):
        global_set = (*global_set, RecordedBlock(block, core.height, model, next_round))
    return DataCommitmentState(hospitals, global_set, votes)


def _rewind(
    blocks: Sequence[RecordedBlock], model: AcceptedModel, next_round: int
) -> tuple[RecordedBlock, ...]:
    """After a rollback to `model`, make it the starting point of the data blocks added since."""
    rewound = []
    for recorded in blocks:
        if recorded.before.height >= model.height:
            rewound.append(replace(recorded, before=model, first_round=next_round))
        else:
            rewound.append(recorded)
    return tuple(rewound)


def _elect_block(
    number: int, votes: Mapping[NodeId, Sequence[DataBlock]], trust: Mapping[NodeId, QuorumSet]
) -> DataBlock | None:
    """Find the shared validation set's data block `number`, if a quorum has voted for one."""
    voters: dict[DataBlock, set[NodeId]] = {}
    for node in sorted(votes.keys() & trust.keys()):
        for block in votes[node]:
            if block.number == number:
                voters.setdefault(block, set()).add(node)
    for block, nodes in voters.items():
        if greatest_quorum(nodes, trust):
            return block
    return None
