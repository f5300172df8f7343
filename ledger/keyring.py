"""Tracks the trusted keys along a replica.

The owner of a replica can write anything into it, including false keys and members. Trusted keys
are therefore those of the genesis, and replacements that a quorum of the previous members has
signed. As in The Update Framework, only verified data become trusted.

A vote covers the core hash of its block, and thus all earlier blocks. A replica represents its
chain if a quorum has signed its last block, regardless of faults in other signatures, checkpoints
or files.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace

from tclearn.consensus.errors import CertificateError
from tclearn.consensus.proofs.certificate import check_decision, decided_quorum
from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from . import chain
from .errors import Violation
from .format.block import Block, decode_block
from .format.genesis import Genesis
from .membership import Membership, membership_at
from .seal_verification import SealContext, build_seal_context, check_voting_keys, valid_votes
from .signatures import Verify, check_all, find_signature_error
from .state import ChainState
from .storage.frames import StoredRecord, TornTail


def follow(records: Iterable[StoredRecord | TornTail]) -> Iterator[tuple[ChainState, "Keyring"]]:
    """Yield the chain state and the trusted keys after each block of a replica.

    Stops at the first record that is damaged or breaks a rule; an audit reports the cause. Every
    step yields the same `Keyring`, which is updated in place.

    Args:
        records: The records, as they are read.

    Raises:
        StoreError: The blocks cannot be read.
    """
    state: ChainState | None = None
    keys: Keyring | None = None
    with suppress(Violation):
        for record in records:
            if isinstance(record, TornTail):
                return
            block, value = decode_block(record.payload)
            state = chain.advance(state, block, value)
            if keys is None:
                keys = Keyring(block, state)
            else:
                keys.follow(block, value, state.memberships)
            yield state, keys


class Keyring:
    """The members and keys that quorums have certified, along one replica."""

    def __init__(
        self, genesis: Block, state: ChainState, verify: Verify = find_signature_error
    ) -> None:
        """Start with a genesis.

        Args:
            genesis: The genesis block.
            state: The chain after it.
            verify: Verifies signatures.
        """
        self.genesis = genesis
        """The genesis block."""
        self.history = state.memberships
        """The membership history, as far as quorums have signed it."""
        self._verify = verify
        self._founders = build_seal_context(state, None)
        self._last = genesis
        self._last_hash = state.chain_id
        self._votes: Mapping[NodeId, Statement] | None = None
        self._is_head_certified: bool | None = None
        self._are_members_unknown = False

    def follow(self, block: Block, value: Digest, history: tuple[Membership, ...]) -> None:
        """Advance to the next block, and adopt its change of members if a quorum signed it.

        Args:
            value: The core hash of the block.
            history: The membership history according to the chain itself.
        """
        self._last = block
        self._last_hash = value
        self._votes = None
        self._is_head_certified = None
        if len(history) == len(self.history) or self._are_members_unknown:
            return

        # The block changes the members. That counts only if a quorum of the old ones signed it.
        if self.is_head_certified:
            self.history = history
        else:  # the owner may have invented this change, and with it all later signers
            self._are_members_unknown = True
            self._is_head_certified = False

    @property
    def chain_id(self) -> Digest:
        """Core hash of the genesis block."""
        return self._founders.chain_id

    @property
    def launch_id(self) -> Digest:
        """The id of the execution that the signatures belong to."""
        return self._founders.launch_id

    @property
    def genesis_body(self) -> Genesis:
        """The body of the genesis block."""
        return self._founders.genesis

    def seal_context_at(self, slot: int) -> SealContext:
        """The keys for verifying the seal of a slot, up to the one after the last block."""
        return replace(self._founders, members=membership_at(self.history, slot))

    @property
    def is_head_certified(self) -> bool:
        """Whether a quorum has signed the last block; for a genesis, all nodes that it names."""
        if self._is_head_certified is None:
            self._is_head_certified = not self._are_members_unknown and self._is_signed()
        return self._is_head_certified

    def convinces(self, node: NodeId) -> bool:
        """Whether the votes for the last block satisfy the quorum set of `node`."""
        quorum_sets = self._head_context.members.quorum_sets
        if self._are_members_unknown or node not in quorum_sets:
            return False
        try:
            check_decision(self._verify_votes(), node, quorum_sets)
        except CertificateError:
            return False
        return True

    def _is_signed(self) -> bool:
        genesis = self._founders.genesis
        try:
            if self._last is self.genesis:
                check_all(check_voting_keys(self.genesis, genesis), self._verify)
            else:
                decided_quorum(self._verify_votes(), self._head_context.members.quorum_sets)
        except CertificateError, Violation:
            return False
        return True

    @property
    def _head_context(self) -> SealContext:
        return self.seal_context_at(self._last.core.slot)

    def _verify_votes(self) -> Mapping[NodeId, Statement]:
        """The votes for the last block that verify."""
        if self._votes is None:
            context = self._head_context
            self._votes = valid_votes(self._last, self._last_hash, context, self._verify)
        return self._votes
