"""Draws the fresh nonce that all signatures cover after a resume point (`ledger.format.restart`).

The nonces come from the operating system, so that no two continuations of a run share them, and
signatures from one cannot be used in another. They appear only in signatures and seals, and never
in a block's core or in the trace, so results remain reproducible.
"""

from collections.abc import Callable, Mapping
from secrets import token_bytes

from tclearn.crypto.digest import DIGEST_SIZE, Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.possession import prove_possession
from tclearn.crypto.keys.signature import PrivateKey
from tclearn.ledger.format.block import Block, launch_id
from tclearn.ledger.format.restart import count_barriers, derive_signing_id, follows_barrier
from tclearn.ledger.format.seal import NodeSeal, Restart
from tclearn.ledger.membership import Membership

NonceOf = Callable[[int], Digest | None]
"""Gives the restart nonce of a slot."""


def no_nonce(_slot: int) -> None:
    """The `NonceOf` of a run without barriers."""


class Restarts:
    """The nonces of one execution, which all hospitals share.

    It stands for an exchange that is not simulated, in which each member proves with its checkpoint
    key that it takes part. It therefore holds these keys, and signs nothing else with them.
    """

    def __init__(self, genesis: Block, witness_keys: Mapping[NodeId, PrivateKey]) -> None:
        self._launch = genesis.seal.launch
        self._launch_id = launch_id(genesis)
        self._witness_keys = witness_keys
        self._nonces: dict[int, Digest] = {}
        """The nonces, by the number of barriers that precede their slots."""
        self._proofs: dict[tuple[Digest, NodeId], bytes] = {}
        """The proofs of possession of the last barrier; every hospital asks for the same."""

    def remember(self, block: Block) -> None:
        """Take the nonce of a block from before a resumption, for hospitals that lag behind."""
        if (nonce := block.seal.nonce) is not None:
            self._nonces[count_barriers(self._launch, block.core.slot)] = nonce

    def nonce_of(self, slot: int) -> Digest | None:
        """The nonce of a slot; None up to the first barrier."""
        count = count_barriers(self._launch, slot)
        if count and count not in self._nonces:
            self._nonces[count] = Digest(token_bytes(DIGEST_SIZE))
            self._proofs.clear()
        return self._nonces.get(count)

    def build_restart(self, slot: int, members: Membership) -> Restart | None:
        """The entry for the seal of a slot that these members decide."""
        nonce = self.nonce_of(slot)
        if nonce is None:
            return None
        if not follows_barrier(self._launch, slot):
            return Restart(nonce)
        scope = derive_signing_id(self._launch_id, slot, nonce)
        return Restart(nonce, tuple(self._prove(scope, node) for node in sorted(members.nodes)))

    def _prove(self, scope: Digest, node: NodeId) -> NodeSeal:
        if (scope, node) not in self._proofs:
            self._proofs[scope, node] = prove_possession(self._witness_keys[node], scope, node)
        return NodeSeal(node, self._proofs[scope, node])
