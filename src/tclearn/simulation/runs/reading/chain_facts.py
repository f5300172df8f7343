"""Reads the facts about a run's slots that its tables lack.

They come from one pass over the reference replica, the copy of the ledger that stands for the run.
"""

from dataclasses import dataclass, field

from tclearn.ledger.audit.reference import Reference
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.notice import RollBackNotice
from tclearn.simulation.coalition.learning.training.update_log import postpones_round

from ..stored.walk import walk_sound


@dataclass(slots=True)
class ChainFacts:
    """The training round of each slot, and the slots that were rolled back or held no round."""

    rounds: dict[int, int] = field(default_factory=dict)
    """The round of learning, by slot. Notices and the steps of a masked round take slots too."""
    withdrawn: set[int] = field(default_factory=set)
    """The slots that a rollback undid."""
    postponed: set[int] = field(default_factory=set)
    """The slots that held something other than a round."""


def read_chain_facts(reference: Reference | None) -> ChainFacts:
    """Collect `ChainFacts` from the valid blocks of the reference replica; empty without one."""
    facts = ChainFacts()
    if reference is None:
        return facts

    for step in walk_sound(reference.directory):
        core, state = step.block.core, step.after
        facts.rounds[core.height + 1] = state.round_count + 1
        if postpones_round(core):
            facts.postponed.add(core.slot)
        if core.type is RecordType.ROLL_BACK and isinstance(core.body, RollBackNotice):
            facts.withdrawn.update(range(core.body.height + 1, core.height))
    return facts
