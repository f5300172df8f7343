"""The hospitals that are invited to train in a round; `training.fraction` draws some of them."""

from collections.abc import Collection, Set

from tclearn.config.rng import stream_seed
from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.state import ChainState, build_roster


def find_invited(scenario: Scenario, state: ChainState, slot: int) -> Set[NodeId]:
    """The hospitals whose turn it is to send an update in a slot, if the members stay."""
    if scenario.training.scheme != "fedavg":
        return {state.leader_at(slot)}
    eligible = state.contributors
    if state.genesis.masks:
        eligible = frozenset(filter(state.search.admits, build_roster(state).nodes))
    return sample_authors(scenario, eligible, slot)


def sample_authors(scenario: Scenario, eligible: Collection[NodeId], slot: int) -> Set[NodeId]:
    """Draw the authors of a slot from those that may contribute; every hospital draws the same."""
    count = scenario.training.sample_size(len(eligible))
    if count == len(eligible):
        return frozenset(eligible)
    order = sorted(eligible, key=lambda node: stream_seed(scenario.seed, node, "authors", slot))
    return frozenset(order[:count])
