"""What became of each poisoned update of a run.

The simulator knows which updates an attacker poisoned, and notes it in the `updates` table. This
module matches those rows with the ledger, to tell whether each update entered a model.
"""

from dataclasses import dataclass
from enum import StrEnum

from tclearn.config.faults.base import hospital_of
from tclearn.ledger.format.block import RecordType
from tclearn.simulation.runs.reading.chain_facts import ChainFacts

from .tables import PoisonedBlocks, Row, RunTables


class UpdateFate(StrEnum):
    """What happened to an update. Each value completes the sentence "the update was ..."."""

    ACCEPTED = "among the inputs of an accepted model"
    """A rule such as the median may still have removed its effect."""
    WITHDRAWN = "among the inputs of a model that was rolled back"
    REJECTED = "rejected"
    DROPPED = "dropped by the rules"
    LEFT_OUT = "left out"
    UNDECIDED = "still undecided"
    POSTPONED = "postponed"


@dataclass(frozen=True, slots=True, kw_only=True)
class PoisonedUpdate:
    """A poisoned update that a hospital has sent."""

    hospital: str
    slot: int
    round_number: int | None
    """The training round of the update; None if the ledger does not reach its slot."""
    fate: UpdateFate
    """What happened to the update. After a fork, this may differ between branches."""
    is_clipped: bool
    """Whether the attacker had to clip the update to the norm bound in order to prove that
    bound."""
    is_forged: bool
    """Whether the attacker forged the proof of the norm bound instead."""


@dataclass(frozen=True, slots=True)
class PoisonOutcome:
    """What happened to a run's poisoned updates, according to the run's own tables."""

    updates: tuple[PoisonedUpdate, ...]
    accepted_blocks: PoisonedBlocks
    """The accepted models that include a poisoned update."""


def trace_poison(tables: RunTables, chain: ChainFacts) -> PoisonOutcome:
    """Follow each poisoned update to the block that decided on it."""
    return PoisonOutcome(
        tuple(_trace_update(row, tables, chain) for row in tables.updates if row["poisoned"]),
        tables.find_poisoned_blocks(RecordType.ACCEPTED),
    )


def _trace_update(update: Row, tables: RunTables, chain: ChainFacts) -> PoisonedUpdate:
    decision = tables.find_decision(update["slot"])
    return PoisonedUpdate(
        hospital=hospital_of(update["hospital"]),
        slot=update["slot"],
        round_number=chain.rounds.get(update["slot"]),
        fate=_find_fate(update, chain, is_decided=decision is not None),
        is_clipped=update["over_bound"] and not update["forged"],
        is_forged=update["forged"],
    )


def _find_fate(update: Row, chain: ChainFacts, *, is_decided: bool) -> UpdateFate:
    """Classify an update by its row in the table and by the ledger.

    It is *dropped* if the aggregation rules gave it a weight of 0, *left out* if the slot was
    decided without it, and *postponed* if the slot was used for a block without a model.
    """
    # If a review or a governance request took the round's slot, only the proofs were checked.
    if update["slot"] in chain.postponed and not update["refused_count"]:
        return UpdateFate.POSTPONED
    if update.get("weight") == 0:
        return UpdateFate.DROPPED
    if update["fate"] == "accepted":
        return UpdateFate.WITHDRAWN if update["slot"] in chain.withdrawn else UpdateFate.ACCEPTED
    if update["fate"] == "rejected":
        return UpdateFate.REJECTED
    return UpdateFate.LEFT_OUT if is_decided else UpdateFate.UNDECIDED
