"""Finds the updates in blocks that convict their authors: two for one slot, or a false proof.

Hospitals that see such an update write the evidence themselves. A block can still hold one, if it
is on a branch of a fork or a quorum has lied. Memory holds the blocks of one height.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, fields

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..codes import Code
from ..evidence.files import Evidence, FalseProof, SignedUpdate, TwoUpdates, attestation_of
from ..format.block import Block
from ..format.candidate import ModelCandidate, UpdateEntry
from ..format.collection import CollectionCandidate
from ..signatures import SignatureCheck, Verify
from .accusation import Accusation
from .finding import Finding
from .replica import FINDING_COUNT_MAX, ReplicaAudit

InvalidProof = Callable[[UpdateEntry], bytes | None]
"""A function that returns an update's proof file if level L3 found it invalid, or else None."""


@dataclass(frozen=True, slots=True)
class _StoredUpdate:
    """An update with a valid signature, and a certified replica that holds it."""

    update: SignedUpdate
    replica: ReplicaAudit


class FalseUpdates:
    """Finds authors with two updates for one slot, or an invalid proof, in all replicas."""

    def __init__(self, verify: Verify, invalid_proof: InvalidProof) -> None:
        self.by_culprit: dict[tuple[Digest, NodeId], list[Accusation]] = {}
        """The accusations by launch id and hospital; at most `FINDING_COUNT_MAX` for each."""
        self._verify = verify
        self._invalid_proof = invalid_proof
        self._blocks: dict[tuple[Digest, Digest | None], list[tuple[ReplicaAudit, Block]]] = {}
        """The blocks of the current height, by launch id and restart nonce. Signatures under
        different launches or nonces are never compared."""

    def hear(self, replica: ReplicaAudit, block: Block) -> None:
        """Add a replica's block at the current height."""
        if _entries_of(block):
            continuation = replica.keys.launch_id, block.seal.nonce
            self._blocks.setdefault(continuation, []).append((replica, block))

    def compare(self) -> None:
        """Compare the blocks of one height, and forget them."""
        for (launch_id, _), blocks in self._blocks.items():
            for author in sorted(self._find_suspects(blocks)):
                stored = [
                    update for pair in blocks for update in self._verify_update(author, *pair)
                ]
                accusations = self.by_culprit.setdefault((launch_id, author), [])
                accusations += self._accuse(stored)
                del accusations[FINDING_COUNT_MAX:]
        self._blocks.clear()

    def _find_suspects(self, blocks: list[tuple[ReplicaAudit, Block]]) -> set[NodeId]:
        """The authors of invalid proofs, or all authors if the replicas have different blocks."""
        by_hash = {replica.core_hash(block.core.height): block for replica, block in blocks}
        entries = [entry for block in by_hash.values() for entry in _entries_of(block)]
        is_fork = len(by_hash) > 1
        return {entry.author for entry in entries if is_fork or self._invalid_proof(entry)}

    def _verify_update(
        self, author: NodeId, replica: ReplicaAudit, block: Block
    ) -> Iterator[_StoredUpdate]:
        """Yield the author's update in a block, if it is signed and the replica is certified."""
        core = block.core
        nonce = block.seal.nonce
        context = replica.keys.seal_context_at(core.slot).under(nonce)
        key = context.members.nodes.get(author)
        entry = next((listed for listed in _entries_of(block) if listed.author == author), None)
        seal = next((signed for signed in block.seal.attestations if signed.node == author), None)
        if key is None or entry is None or seal is None or not replica.keys.is_head_certified:
            return
        assert isinstance(core.body, ModelCandidate | CollectionCandidate)  # noqa: S101 - entries
        scope = core.chain, core.slot, core.prev, core.body.base
        update = SignedUpdate(*scope, entry, seal.signature, restart_nonce=nonce)
        signed = attestation_of(update, context.signing_id(core.slot))
        check = SignatureCheck(
            Code.BAD_SIGNATURE, author, key, signed.label, signed.fields, seal.signature
        )
        if self._verify(check) is None:
            yield _StoredUpdate(update, replica)

    def _accuse(self, stored: list[_StoredUpdate]) -> Iterator[Accusation]:
        """Yield at most one accusation of each kind from the updates of one author."""
        for copy in stored:
            if file := self._invalid_proof(copy.update.entry):
                signed = {key.name: getattr(copy.update, key.name) for key in fields(SignedUpdate)}
                evidence = FalseProof(**signed, file=file)
                yield _build_accusation(copy, evidence, Code.NORM, "one with an invalid norm proof")
                break
        for second in stored[1:]:
            first = stored[0]
            if attestation_of(first.update) != attestation_of(second.update):
                actual = f"one in {first.replica.name}, and another in {second.replica.name}"
                pair = TwoUpdates(first.update, second.update)
                yield _build_accusation(second, pair, Code.UPDATES, actual)
                break


def _entries_of(block: Block) -> tuple[UpdateEntry, ...]:
    """The updates whose signatures are in a block's seal.

    Masked updates are signed in the seal of their collection, and not in that of the model.
    """
    match block.core.body:
        case ModelCandidate(collection=None) | CollectionCandidate() as candidate:
            return tuple(candidate.entries)
        case _:
            return ()


def _build_accusation(
    stored: _StoredUpdate, evidence: Evidence, code: Code, actual: str
) -> Accusation:
    author = stored.update.entry.author
    slot = stored.update.slot
    finding = Finding(
        code=code,
        level="L3" if isinstance(evidence, FalseProof) else "LA",
        node=stored.replica.name,
        height=slot,
        file=stored.replica.file,
        offset=None,
        expected=f"one valid update by {author}",
        found=actual,
    )
    return Accusation(author, evidence, f"{code.lower()}-{slot}-{author}", finding, stored.replica)
