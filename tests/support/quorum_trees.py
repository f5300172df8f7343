"""Random nested quorum sets."""

import random

from tclearn.consensus.quorums.sets import (
    QuorumSet,
)
from tclearn.crypto.keys.identity import NodeId

NODES = tuple(NodeId(f"n{number}") for number in range(7))
STRANGERS = tuple(NodeId(f"s{number}") for number in range(2))


def tree(rng: random.Random, depth: int = 3) -> QuorumSet:
    """A quorum set of up to four levels; a node may stand in several places, or be a stranger."""
    validators = rng.sample(NODES + STRANGERS, rng.randint(0, 4))
    inner = [tree(rng, depth - 1) for _ in range(rng.randint(0, 2))] if depth else []
    if not validators and not inner:
        validators = [rng.choice(NODES)]
    threshold = rng.randint(1, len(validators) + len(inner))
    return QuorumSet(threshold, tuple(validators), tuple(inner))
