"""Decides whether a hospital is accountable for a statement in a block's signatures.

A verdict or an update depends on the chain before it. A difference is therefore the signer's only
if its signature verifies, a quorum has signed that chain, and its own replica does not diverge from
it. Otherwise one member could put words into the mouth of another.
"""

from collections.abc import Mapping

from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.audit.chains import ConvictionScope
from tclearn.ledger.codes import Code
from tclearn.ledger.keyring import Keyring
from tclearn.ledger.seal_verification import check_sheets, sealed_statements, signature_check
from tclearn.ledger.signatures import SignatureCheck, find_signature_error
from tclearn.simulation.runs.stored.walk import ChainStep


class Signers:
    """Tracks one replica's blocks and keys, to tell who is accountable for a signed statement."""

    def __init__(self, scope: ConvictionScope, others: Mapping[str, "Signers"]) -> None:
        """Start before the genesis.

        Args:
            scope: The hospitals that the chain may name.
            others: The `Signers` of each replica, by its name.
        """
        self._scope = scope
        self._others = others
        self._keys: Keyring | None = None
        """The keys along the chain up to `_step`; both are None before the genesis."""
        self._step: ChainStep | None = None
        """The last block, whose seal `answers` reads."""
        self._hashes: list[Digest] = []
        """The core hashes by height, including that of `_step`."""

    def follow(self, step: ChainStep) -> None:
        """Take in the next block."""
        if self._keys is None:
            self._keys = Keyring(step.block, step.after)
        else:
            self._keys.follow(step.block, step.core_hash, step.after.memberships)
        self._step = step
        self._hashes.append(step.core_hash)

    def answers(self, node: NodeId, kind: type[Statement]) -> bool:
        """Whether a hospital is accountable for its statement of this kind in the last block."""
        keys, step = self._keys, self._step
        if keys is None or step is None or not self.is_on_chain(node):
            return False
        deciding = keys.seal_context_at(step.after.height).under(step.block.seal.nonce)
        return any(
            find_signature_error(signature_check(Code.BAD_SIGNATURE, signed, deciding)) is None
            for signed in sealed_statements(step.block, step.core_hash, deciding)
            if signed.node == node and isinstance(signed.statement, kind)
        )

    def answers_for_sheet(self, node: NodeId) -> bool:
        """Whether a hospital is accountable for its scores of the updates in the last block."""
        keys, step = self._keys, self._step
        if keys is None or step is None or not self.is_on_chain(node):
            return False
        deciding = keys.seal_context_at(step.after.height).under(step.block.seal.nonce)
        return any(
            isinstance(check, SignatureCheck)
            and check.node == node
            and not find_signature_error(check)
            for check in check_sheets(step.block, deciding)
        )

    def is_on_chain(self, node: NodeId) -> bool:
        """Whether a hospital provably signed on this chain, and so can be held to its history.

        A quorum must have certified the chain, the hospital's replica must not diverge from it, and
        the `ConvictionScope` must allow naming the hospital.
        """
        keys = self._keys
        return (
            keys is not None
            and keys.is_head_certified
            and not self._has_diverged(node)
            and self._scope.convicts(keys.chain_id, node)
        )

    def _has_diverged(self, node: NodeId) -> bool:
        """Whether a quorum has signed another chain in a hospital's own replica."""
        own_replica = self._others.get(node)
        if own_replica is None or own_replica._keys is None:
            return False
        last = (
            min(len(own_replica._hashes), len(self._hashes) - 1) - 1
        )  # the one before the last seal
        return (
            last >= 0
            and own_replica._hashes[last] != self._hashes[last]
            and own_replica._keys.is_head_certified
        )
