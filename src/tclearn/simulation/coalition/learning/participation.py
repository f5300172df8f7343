"""The hospitals that are drawn to train in a round, with `training.fraction`."""

from collections.abc import Collection, Set

from tclearn.config.rng import stream_seed
from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId


def sample_authors(scenario: Scenario, eligible: Collection[NodeId], slot: int) -> Set[NodeId]:
    """Draw the authors of a slot from those that may contribute; every hospital draws the same."""
    count = scenario.training.sample_size(len(eligible))
    if count == len(eligible):
        return frozenset(eligible)
    order = sorted(eligible, key=lambda node: stream_seed(scenario.seed, node, "authors", slot))
    return frozenset(order[:count])
