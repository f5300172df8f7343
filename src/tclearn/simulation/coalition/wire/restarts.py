"""Draws the nonce that the signatures of a slot cover (`ledger.format.restart`).

Only a stored run with custom code or on a GPU has nonces, because two resumed copies of it may
compute different blocks. The nonces come from the operating system, so the copies share only those
of the blocks that they both started with. They appear only in signatures and seals, and take no
simulated time or traffic, so they change no result.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import fields, replace
from functools import lru_cache
from secrets import token_bytes
from typing import Any

from tclearn.crypto.digest import DIGEST_SIZE, Digest
from tclearn.crypto.errors import EncodingError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.possession import prove_possession
from tclearn.crypto.keys.signature import PrivateKey
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.files import Evidence, SignedUpdate, decode_evidence, encode_evidence
from tclearn.ledger.format.block import Block, decode_block, encode_block, launch_id
from tclearn.ledger.format.restart import count_barriers, derive_signing_id, follows_barrier
from tclearn.ledger.format.seal import NodeSeal, Restart
from tclearn.ledger.membership import Membership

NonceOf = Callable[[int], Digest | None]
"""Gives the restart nonce of a slot."""


def no_nonce(_slot: int) -> None:
    """The `NonceOf` of a run without nonces."""


class Restarts:
    """The nonces of one execution, which all hospitals share.

    It stands for an exchange that is not simulated, in which each member proves with its checkpoint
    key that it takes part. It therefore holds these keys, and signs nothing else with them.
    """

    def __init__(
        self,
        genesis: Block,
        witness_keys: Mapping[NodeId, PrivateKey],
        recorded: Mapping[int, Digest],
    ) -> None:
        """Start with `recorded`, the nonce of each slot that an interrupted run has decided."""
        self._launch = genesis.seal.launch
        self._launch_id = launch_id(genesis)
        self._witness_keys = witness_keys
        self._nonces = {count_barriers(self._launch, slot): recorded[slot] for slot in recorded}
        """The nonces, by the number of barriers that precede their slots."""
        self._proofs: dict[tuple[Digest, NodeId], bytes] = {}
        """The proofs of possession under the last nonce; every hospital asks for the same."""

    def nonce_of(self, slot: int) -> Digest | None:
        """The nonce of a slot; None in the first, and in a run without nonces."""
        count = count_barriers(self._launch, slot)
        if count and count not in self._nonces:
            self._nonces[count] = Digest(token_bytes(DIGEST_SIZE))
            self._proofs.clear()
        return self._nonces.get(count)

    def build_restart(self, slot: int, members: Membership) -> Restart | None:
        """Return a slot's nonce for its seal; a new nonce comes with the members' signatures."""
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


# The exchange of a nonce is not simulated, so it takes neither bytes nor time.


def without_restart(block: Block) -> Block:
    """A block as it would be in a run without nonces."""
    return Block(block.core, replace(block.seal, restart=None))


def as_sent(payload: bytes, files: tuple[bytes, ...]) -> tuple[bytes, tuple[bytes, ...]]:
    """Strip the restart nonces from a block and its evidence, as traffic does not count them."""
    with suppress(Violation):  # a liar may send any bytes
        block, _ = decode_block(payload)
        if block.seal.restart is not None:
            payload = encode_block(without_restart(block))
        if block.seal.exhibit is not None:
            files = tuple(map(evidence_as_sent, files))
    return payload, files


def count_sent_bytes(sent: tuple[bytes, tuple[bytes, ...]]) -> int:
    """The size of a block's payload and its files on the wire."""
    payload, files = as_sent(*sent)
    return len(payload) + sum(map(len, files))


@lru_cache(maxsize=4)  # a proposal goes to every hospital
def evidence_as_sent(file: bytes) -> bytes:
    """Strip the restart nonces from a file of evidence, as traffic does not count them."""
    try:
        return encode_evidence(_without_nonces(decode_evidence(file)))
    except EncodingError, Violation:
        return file


def _without_nonces[Part: Evidence | SignedUpdate](evidence: Part) -> Part:
    changes: dict[str, Any] = {}
    for field in fields(evidence):
        part = getattr(evidence, field.name)
        if field.name == "restart_nonce":
            changes[field.name] = None
        elif isinstance(part, Block):
            changes[field.name] = without_restart(part)
        elif isinstance(part, SignedUpdate):
            changes[field.name] = _without_nonces(part)
    return replace(evidence, **changes)
