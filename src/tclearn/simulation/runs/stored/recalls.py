"""The rollbacks of a replica and what they withdrew, from the ledger alone.

A rollback, or *recall*, returns the coalition to an earlier model and withdraws the later ones.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.ledger.errors import StoreError
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.model import ModelFile
from tclearn.ledger.format.notice import RollBackNotice
from tclearn.ledger.format.recall import CHECKED, TRUSTED
from tclearn.ledger.state import ChainState

from .walk import BrokenBlock, walk, walk_sound


@dataclass(frozen=True, slots=True)
class Ancestor:
    """An accepted model from which the current one descends."""

    height: int
    """The height of the block that accepted the model."""
    round: int
    """The round of learning that produced the model."""
    time_us: int
    """The simulated time at which the model was proposed."""
    records: Mapping[NodeId, int]
    """The number of training records behind each author's update."""
    rekeyed: frozenset[NodeId]
    """The founders that had changed their key by then."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Rollback:
    """A request to go back to an earlier model, accepted or not."""

    notice: RollBackNotice
    height: int
    """The height of the block that decided the request."""
    time_us: int
    """The simulated time at which the request was proposed."""
    accepted: bool
    votes: Mapping[str, tuple[NodeId, ...]]
    """The verdicts in this replica: `checked`, `trusted`, `for` without a basis, or `against`."""
    models: tuple[ModelFile, ModelFile]
    """The current model before and after the record."""
    kept: tuple[Ancestor, ...]
    """The accepted models that the request leaves in the current model's lineage."""
    withdrawn: tuple[Ancestor, ...]
    """The models accepted after the restored one; none if the request was rejected."""
    rounds_lost: int
    """The rounds from the first withdrawn model on, rejected ones included."""
    users: tuple[NodeId, ...]
    """The hospitals that were members while a withdrawn model was current."""
    new_keys: tuple[NodeId, ...]
    """The members of `users` whose key changed while a withdrawn model was current."""

    @property
    def records(self) -> dict[NodeId, int]:
        """By author, the most training records behind a withdrawn update."""
        authors = sorted(
            {node for model in self.withdrawn for node in model.records}, key=natural_sort_key
        )
        return {
            node: max(model.records.get(node, 0) for model in self.withdrawn) for node in authors
        }


def restored_heights(replica: Path) -> Mapping[int, int]:
    """Map the height of each readable rollback to the height of the model that it restored."""
    return {
        step.after.height: step.after.models[-1].height
        for step in walk_sound(replica)
        if step.block.core.type is RecordType.ROLL_BACK
    }


def rollbacks(replica: Path) -> Iterator[Rollback]:
    """Yield the rollbacks of a replica. Signatures are not verified: that is the audit's work.

    Raises:
        StoreError: The replica cannot be read, or breaks the rules of the chain.
    """
    lineage: list[Ancestor] = []
    for step in walk(replica):
        if isinstance(step, BrokenBlock):
            raise StoreError(f"{replica}: {step.violation}; see tclearn audit")
        core, after = step.block.core, step.after
        match core.type, core.body:
            case RecordType.ACCEPTED, ModelCandidate(updates=entries):
                model = Ancestor(
                    height=core.height,
                    round=after.round_count,
                    time_us=core.time_us,
                    records={entry.author: entry.sample_count for entry in entries},
                    rekeyed=after.rekeyed,
                )
                lineage.append(model)
            case _, RollBackNotice() as notice if step.before is not None:
                rollback = _build_rollback(notice, step.block, step.before, after, lineage)
                lineage = list(rollback.kept)
                yield rollback
            case _:
                pass


def _build_rollback(
    notice: RollBackNotice,
    block: Block,
    before: ChainState,
    after: ChainState,
    lineage: list[Ancestor],
) -> Rollback:
    core = block.core
    accepted = core.type is RecordType.ROLL_BACK
    withdrawn = tuple(model for model in lineage if accepted and model.height > notice.height)
    since = before.trust_at(withdrawn[0].height).since if withdrawn else core.height + 1
    keys = [membership.nodes for membership in before.memberships if membership.since >= since]
    users = sorted({node for key_of in keys for node in key_of}, key=natural_sort_key)
    return Rollback(
        notice=notice,
        height=core.height,
        time_us=core.time_us,
        accepted=accepted,
        votes=_group_votes(block),
        models=(before.model, after.model),
        kept=tuple(lineage[: len(lineage) - len(withdrawn)]),
        withdrawn=withdrawn,
        rounds_lost=before.round_count - withdrawn[0].round + 1 if withdrawn else 0,
        users=tuple(users),
        new_keys=tuple(
            node for node in users if len({key_of[node] for key_of in keys if node in key_of}) > 1
        ),
    )


def _group_votes(block: Block) -> dict[str, tuple[NodeId, ...]]:
    by_basis: dict[str, tuple[NodeId, ...]] = {}
    for verdict in sorted(block.seal.verdicts, key=lambda verdict: natural_sort_key(verdict.node)):
        basis = next((name for name, _ in verdict.scores if name in (CHECKED, TRUSTED)), "for")
        basis = basis if verdict.accept else "against"
        by_basis[basis] = (*by_basis.get(basis, ()), verdict.node)
    return by_basis
