"""Warns before a run if the rules that compare updates may get too few of them."""

from itertools import count
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.ledger import chain
from tclearn.ledger.format.block import Block, core_hash
from tclearn.ledger.format.selection import count_tolerated
from tclearn.ledger.selection import count_authors_min, has_enough_authors

_SEARCH_STEPS_MAX: Final = 10_000
"""The step limit of the search. After it, the smallest quorum that was found stands for the
smallest of all."""


def check_smallest_quorum(genesis: Block) -> str | None:
    """A warning if the smallest quorum of the founders has too few authors for a round."""
    state = chain.start(genesis, core_hash(genesis.core))
    if not (state.genesis.comparison or state.genesis.selection or state.genesis.guide):
        return None
    from tclearn.consensus.quorums.analysis import Fbas, minimum_quorum

    steps = count()
    fbas = Fbas(state.members.quorum_sets)
    quorum = minimum_quorum(fbas, lambda: next(steps) > _SEARCH_STEPS_MAX).members
    if quorum is None or has_enough_authors(state, quorum):
        return None
    return (
        f"warning: {len(quorum)} of the {len(state.contributors)} hospitals can form a quorum, but "
        f"a round needs {count_authors_min(state)} updates; an outage that the ledger survives can "
        "stop the training"
    )


def check_draw(scenario: Scenario) -> str | None:
    """A warning if fewer than a third of the hospitals can be half of those that are drawn."""
    hospital_count = len(scenario.hospitals)
    drawn_count = scenario.training.sample_size(hospital_count)
    faulty_count = count_tolerated(hospital_count)
    needed = 2 * faulty_count + 1
    if not scenario.shows_updates or drawn_count >= needed:
        return None
    return (
        f"warning: training.fraction draws {drawn_count} of the {hospital_count} hospitals, so a "
        f"round may have no honest majority although fewer than a third attack; draw {needed}"
    )
