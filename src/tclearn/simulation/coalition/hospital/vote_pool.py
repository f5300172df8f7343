"""Joins the certificates that several peers hold for one block.

A peer records a block as soon as its own quorum set is satisfied. A hospital that demands more
votes may thus find them in no single certificate, but in several together.
"""

from dataclasses import replace

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.seal import VoteSeal

_Subject = tuple[Digest, Digest | None]
"""The core hash and restart nonce that the votes of a certificate sign."""


class VotePool:
    """The verified votes for the block after this hospital's last one."""

    def __init__(self) -> None:
        self._by_peer: dict[NodeId, tuple[_Subject, tuple[VoteSeal, ...]]] = {}
        """Each peer's latest certificate. One entry per peer keeps a liar from evicting others."""

    def join(self, peer: NodeId, block: Block, value: Digest) -> Block:
        """Pool a block's verified votes, and return the block with all votes known for it."""
        subject = value, block.seal.nonce
        self._by_peer[peer] = subject, block.seal.votes
        known = (
            vote for signed, votes in self._by_peer.values() if signed == subject for vote in votes
        )
        by_node = {vote.node: vote for vote in (*known, *block.seal.votes)}
        votes = tuple(by_node[node] for node in sorted(by_node))
        return replace(block, seal=replace(block.seal, votes=votes))
