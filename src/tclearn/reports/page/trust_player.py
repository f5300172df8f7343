"""An interactive trust graph, in which the reader crashes nodes or makes them Byzantine.

The page computes the effect from its embedded quorum sets (`page/trust.js`).
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.parts import Role

NODES_MAX: Final = 100
"""The most nodes of an interactive graph."""


@dataclass(frozen=True, slots=True)
class TrustPart:
    """The nodes of an interactive graph."""

    names: Mapping[NodeId, str]
    """The name of each node, in display order."""
    quorum_sets: QuorumSets
    """The quorum set of each node."""
    kinds: tuple[tuple[str, Role], ...]
    """The kinds of node, each with its label and colour."""
    kind: Mapping[NodeId, int]
    """The kind of each node, as an index into `kinds`."""
    groups: Mapping[str, Mapping[NodeId, str]]
    """For each attribute, such as the organisation, the value that each node has."""

    def data(self) -> dict[str, Any]:
        """The data for the page: nodes by index, and each distinct quorum set once."""
        number = {node: index for index, node in enumerate(self.names)}
        sets = list(dict.fromkeys(self.quorum_sets[node] for node in self.names))
        return {
            "kinds": [list(kind) for kind in self.kinds],
            "groups": list(self.groups),
            "sets": [_encode_quorum_set(quorum_set, number) for quorum_set in sets],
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


def _encode_quorum_set(quorum_set: QuorumSet, number: Mapping[NodeId, int]) -> Sequence[Any]:
    """A quorum set as [threshold, nodes, inner sets]; nodes that are not shown count as failed."""
    return [
        quorum_set.threshold,
        [number[node] for node in quorum_set.validators if node in number],
        [_encode_quorum_set(inner_set, number) for inner_set in quorum_set.inner_sets],
    ]
