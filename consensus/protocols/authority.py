"""The protocol in which one certifying node decides instead of a vote.

Here "a centralised certification authority" validates each candidate as the hospitals do, and
decides alone. Every node's only slice is {authority}, so `consensus.protocols.majority` is reused:
the authority's vote is a quorum, and the other nodes do not vote. This saves messages and is safe
while the authority is correct. If it stops, the slot stays open. If it equivocates, two hospitals
record different values, and `consensus.proofs.forensics` convicts it.

Source: Macq 2021, on the risk of corruption in distributed learning; the vote is its alternative.
"""

from collections.abc import Iterable

from tclearn.crypto.keys.identity import NodeId

from ..errors import ProtocolError
from ..messages import AgreementInput, Justified, Output
from ..quorums.bitsets import CompiledQuorumSets
from ..quorums.sets import QuorumSet, QuorumSets
from .majority import MajorityNode, Snapshot


def authority_quorum_sets(authority: NodeId, nodes: Iterable[NodeId]) -> QuorumSets:
    """The quorum sets under which one node decides for all."""
    return dict.fromkeys(nodes, QuorumSet(1, (authority,)))


class AuthorityNode:
    """A node that follows the authority's vote. Satisfies `consensus.messages.Agreement`."""

    def __init__(self, node: NodeId, trust: CompiledQuorumSets, authority: NodeId) -> None:
        """Make a node; `trust` holds the quorum sets of `authority_quorum_sets` for the authority.

        Raises:
            ProtocolError: The authority is not one of the nodes.
        """
        if authority not in trust.bits:
            raise ProtocolError(f"expected an authority among the nodes, found {authority}")
        self._is_authority = node == authority
        self._majority = MajorityNode(node, trust)

    def step(self, event: AgreementInput, /) -> tuple[Output, ...]:
        """Process one input, and return the outputs for the shell in order.

        Raises:
            ProtocolError: The shell opens a slot out of turn or speaks before any is open.
        """
        if isinstance(event, Justified) and not self._is_authority:
            return ()  # only the authority votes
        return self._majority.step(event)

    def snapshot(self) -> Snapshot:
        """The node's state, which `restore` returns to."""
        return self._majority.snapshot()

    def restore(self, snapshot: Snapshot, /) -> None:
        """Return to the state of a snapshot."""
        self._majority.restore(snapshot)
