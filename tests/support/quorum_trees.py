"""Random nested quorum sets."""

import random

from tclearn.consensus.quorums.sets import (
    QuorumSet,
)
from tclearn.crypto.keys.identity import NodeId

NODES = tuple(NodeId(f"n{number}") for number in range(7))
STRANGERS = tuple(NodeId(f"s{number}") for number in range(2))


def tree(chance: random.Random, depth: int = 3) -> QuorumSet:
    """A quorum set of up to four levels; a node may stand in several places, or be a stranger."""
    validators = chance.sample(NODES + STRANGERS, chance.randint(0, 4))
    inner = [tree(chance, depth - 1) for _ in range(chance.randint(0, 2))] if depth else []
    if not validators and not inner:
        validators = [chance.choice(NODES)]
    threshold = chance.randint(1, len(validators) + len(inner))
    return QuorumSet(threshold, tuple(validators), tuple(inner))
