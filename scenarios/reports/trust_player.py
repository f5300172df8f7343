"""An interactive trust graph, in which the reader makes nodes fail or lie.

The page computes the effect from its embedded quorum sets (`page/trust.js`).
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets
from tclearn.crypto.keys.identity import NodeId

from ..text.parts import Role

NODES_MAX: Final = 100
"""The most nodes that are played with."""


@dataclass(frozen=True, slots=True)
class TrustPart:
    """Nodes that can be let fail or lie."""

    names: Mapping[NodeId, str]
    """What each is called, in the order in which they stand."""
    quorum_sets: QuorumSets
    """Whom each trusts."""
    kinds: tuple[tuple[str, Role], ...]
    """What nodes are, in words, each with its colour."""
    kind: Mapping[NodeId, int]
    """Which of these each node is."""
    groups: Mapping[str, Mapping[NodeId, str]]
    """By attribute, such as organisation: what the nodes have."""

    def data(self) -> dict[str, Any]:
        """What the page reads: nodes by number, every quorum set once."""
        number = {node: index for index, node in enumerate(self.names)}
        sets = list(dict.fromkeys(self.quorum_sets[node] for node in self.names))
        return {
            "kinds": [list(each) for each in self.kinds],
            "groups": list(self.groups),
            "sets": [_numbered(each, number) for each in sets],
            "nodes": [
                {
                    "name": name,
                    "kind": self.kind[node],
                    "set": sets.index(self.quorum_sets[node]),
                    "groups": [values.get(node, name) for values in self.groups.values()],
                }
                for node, name in self.names.items()
            ],
        }


def _numbered(quorum_set: QuorumSet, number: Mapping[NodeId, int]) -> Sequence[Any]:
    """A quorum set as [threshold, nodes, inner sets]; nodes that are not shown never speak."""
    return [
        quorum_set.threshold,
        [number[node] for node in quorum_set.validators if node in number],
        [_numbered(each, number) for each in quorum_set.inner_sets],
    ]
