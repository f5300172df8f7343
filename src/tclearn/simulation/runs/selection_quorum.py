"""Warns before a run if selection needs more hospitals than consensus does."""

from itertools import count
from typing import Final

from tclearn.ledger import chain
from tclearn.ledger.format.block import Block, core_hash
from tclearn.ledger.selection import has_enough_authors

_SEARCH_STEPS_MAX: Final = 10_000
"""After so many steps, the smallest quorum that was found stands for the smallest of all."""


def check_smallest_quorum(genesis: Block) -> str | None:
    """A warning if the smallest quorum of the founders has too few authors for selection."""
    state = chain.start(genesis, core_hash(genesis.core))
    rule = state.genesis.selection
    if rule is None:
        return None
    from tclearn.consensus.quorums.analysis import Fbas, minimum_quorum

    steps = count()
    fbas = Fbas(state.members.quorum_sets)
    quorum = minimum_quorum(fbas, lambda: next(steps) > _SEARCH_STEPS_MAX).members
    if quorum is None or has_enough_authors(state, rule, quorum):
        return None
    return (
        f"warning: {len(quorum)} of the {len(state.contributors)} hospitals can form a quorum, but "
        "selection needs more updates; an outage that the ledger survives can stop the training"
    )
