"""Limits the statements that a node stores in a slot, by a quota for each delivering peer.

Without a limit, a Byzantine node could fill a hospital's memory with signed statements.

With a quota for each signer, a faulty node could use up its own at one hospital, which would then
reject the vote that completes a correct node's certificate. Here a peer can exhaust only its own
quota. A correct peer never does, because it delivers only its own statements and their
justifications. The protocols' state machines can therefore count every statement that is admitted.

Source: CometBFT's ``VoteSet`` also bounds contradictory votes by the peer that asks for them.
"""

from typing import Final, get_args

from tclearn.crypto.keys.identity import NodeId

from .statements import PbftStatement, Statement, Verdict, Vote
from .validity import PROPOSALS_MAX

SIGNED_MAX: Final = 25_000
"""The maximum number of statements of one signer that one peer may deliver in a slot."""
CONFLICTING_MAX: Final = 2 * PROPOSALS_MAX
"""The maximum number of statements of one signer, kind and view that one peer may deliver, for
kinds of which a correct node signs only one. The protocols compare such statements with each other.
A correct peer relays at most one for each outcome of each proposal."""
_SIGNED_ONCE: Final = frozenset(get_args(Verdict | Vote | PbftStatement))


class PeerQuota:
    """Counts what each peer has added to the memory of one node in one slot."""

    def __init__(self) -> None:
        self._totals: dict[tuple[str, NodeId], int] = {}
        """The number of statements, by peer and signer."""
        self._conflicting: dict[tuple[str, NodeId, str, int], int] = {}
        """The number of statements, by peer, signer, kind and view."""

    def charge(self, peer: str, signer: NodeId, statement: Statement) -> bool:
        """Charge a new statement to the peer that delivered it; False if its quota is used up."""
        total = self._totals.get((peer, signer), 0)
        if total >= SIGNED_MAX:
            return False
        kind = type(statement)
        if kind in _SIGNED_ONCE:
            key = peer, signer, kind.__name__, getattr(statement, "view", 0)
            count = self._conflicting.get(key, 0)
            if count >= CONFLICTING_MAX:
                return False
            self._conflicting[key] = count + 1
        self._totals[peer, signer] = total + 1
        return True
