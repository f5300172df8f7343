"""Level L3: verifies the norm proofs, and that each aggregate matches the proven commitments.

A model's *total* is the file that opens the sum of its updates' commitments. The digest of an
update is that of its commitment or, if it is masked, that of its *pledge*, the author's commitment
to the masks. The proofs of masked updates are in the collection block, and their total is in the
model block that follows.
"""

from collections.abc import Callable
from dataclasses import dataclass

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..codes import Code
from ..errors import BlobError, Violation
from ..format.block import Block, core_hash
from ..format.body import candidate_digest
from ..format.candidate import ModelCandidate, UpdateEntry
from ..format.collection import CollectionCandidate, check_pledge
from ..format.epoch import EpochCandidate
from ..format.genesis import Genesis
from ..format.norm import (
    NormRule,
    check_committed,
    check_direction,
    check_short_count,
    check_total,
    check_update_proof,
)
from ..format.open_collection import OPEN_SLOTS_MAX
from ..storage.blobs import BlobStore
from .finding import Counters

Report = Callable[[Code, int, Digest, str, str], None]
"""Receives code, height, file name, expected and found value."""


@dataclass(frozen=True, slots=True)
class _ProofContext:
    """The context that the proof of an update is bound to."""

    slot: int
    parent: Digest
    base: Digest
    direction: Digest | None = None


@dataclass(frozen=True, slots=True)
class _Collected:
    """A collection of masked updates whose proofs were checked."""

    height: int
    commitments: list[bytes | None]
    """The commitment of each update; None if its proof is missing or invalid."""


class ProofAudit:
    """Checks the norm proofs and sums that candidates refer to, each only once.

    Blocks must arrive in the order of their heights, because earlier commitments are forgotten.
    """

    def __init__(self, store: BlobStore, counters: Counters, report: Report) -> None:
        """Prepare the check.

        Args:
            store: The blobs of the run.
            counters: Incremented as proofs are checked.
            report: Receives the findings.
        """
        self.named: set[Digest] = set()
        """The digests of the proofs, totals, pledges and masked sums that candidates refer to."""
        self.invalid: set[UpdateEntry] = set()
        """The updates whose proofs have failed."""
        self._store = store
        self._counters = counters
        self._report = report
        self._height = 0
        """The height of the last block; `_commitments` and `_totals` are those of this height."""
        self._commitments: dict[tuple[_ProofContext, UpdateEntry], bytes | None] = {}
        """The commitment of each checked update; None if its proof is missing or invalid."""
        self._collected: dict[Digest, _Collected] = {}
        """The collections that a model may still follow, by their core hashes."""
        self._epochs: dict[Digest, tuple[NodeId, ...]] = {}
        """The members of each epoch, by the digest of its candidate."""
        self._totals: set[ModelCandidate] = set()
        """The candidates whose sum of updates was checked against the commitments."""

    def see(self, block: Block, genesis: Block) -> None:
        """Check the files that a valid block's candidate names, by the rule of its genesis."""
        genesis_body = genesis.core.body
        candidate = block.core.body
        if not isinstance(genesis_body, Genesis) or genesis_body.norm is None:
            return
        rule = genesis_body.norm
        height = block.core.height
        if height > self._height:
            self._advance(height)
        if isinstance(candidate, EpochCandidate):
            self._epochs[candidate_digest(candidate)] = candidate.members
        if isinstance(candidate, CollectionCandidate):
            context = _ProofContext(
                block.core.slot, block.core.prev, candidate.base, candidate.direction
            )
            commitments = [
                self._verify_commitment(rule, context, entry, height, masked=True)
                for entry in candidate.updates
            ]
            self._collected[core_hash(block.core)] = _Collected(height, commitments)
            self._check_masked(candidate, height)
        if not isinstance(candidate, ModelCandidate) or candidate.total is None:
            return
        total = candidate.total
        if candidate.collection is None:
            context = _ProofContext(block.core.slot, block.core.prev, candidate.base)
            commitments = [
                self._verify_commitment(rule, context, entry, height) for entry in candidate.updates
            ]
            for entry in candidate.left_out:  # these are not in the total
                self._verify_commitment(rule, context, entry, height)
        else:
            # The chain accepts a model only for an open collection, so this one is known.
            commitments = self._collected[candidate.collection].commitments
        if candidate not in self._totals:
            self._totals.add(candidate)
            self._check_total(rule, commitments, total, candidate.short_count, height)

    def _advance(self, height: int) -> None:
        """Forget the commitments that no block from this height on can refer to."""
        self._height = height
        self._commitments.clear()
        self._totals.clear()
        self._collected = {
            value: collected
            for value, collected in self._collected.items()
            if height <= collected.height + OPEN_SLOTS_MAX
        }

    def _check_masked(self, candidate: CollectionCandidate, height: int) -> None:
        """Check that the masked sum exists, and each author's mask commitment (pledge) is valid."""
        self._read_blob(candidate.masked, height)
        for entry in candidate.updates:
            content = self._read_blob(entry.update, height)
            if content is None:
                continue
            try:
                check_pledge(entry, content, self._epochs.get(candidate.epoch, ()))
            except Violation as violation:
                expected = violation.expected
                actual = violation.found
                self._report(violation.code, height, entry.update, expected, actual)

    def _verify_commitment(
        self,
        rule: NormRule,
        context: _ProofContext,
        entry: UpdateEntry,
        height: int,
        *,
        masked: bool = False,
    ) -> bytes | None:
        """Verify the proof of an update; return its commitment, or None without a valid proof."""
        key = (context, entry)
        if key in self._commitments:
            return self._commitments[key]
        self._commitments[key] = None
        if entry.proof is None:
            return None
        content = self._read_blob(entry.proof, height)
        if content is None:
            return None
        self._counters.proofs += 1
        try:
            file = check_update_proof(
                rule, entry, context.slot, context.parent, context.base, content
            )
            check_direction(entry, file, context.direction)
            if not masked:
                check_committed(rule, entry, file)
        except Violation as violation:
            self.invalid.add(entry)
            code = violation.code if violation.code == Code.BAD_DIRECTION else Code.BAD_PROOF
            self._report(code, height, entry.proof, violation.expected, violation.found)
            return None
        self._commitments[key] = file.commitment
        return file.commitment

    def _check_total(
        self,
        rule: NormRule,
        commitments: list[bytes | None],
        total: Digest,
        short_count: int | None,
        height: int,
    ) -> None:
        content = self._read_blob(total, height)
        verified = [commitment for commitment in commitments if commitment is not None]
        if content is None or len(verified) < len(commitments):
            return  # the unreadable file or the invalid proof is reported already
        try:
            check_total(rule, verified, content)
            check_short_count(rule, short_count, content)
        except Violation as violation:
            self._report(violation.code, height, total, violation.expected, violation.found)

    def _read_blob(self, name: Digest, height: int) -> bytes | None:
        self.named.add(name)
        try:
            return self._store.get(name)
        except BlobError as error:
            code = Code.BLOB_MISSING if self._store.is_missing(name) else Code.BLOB_UNREADABLE
            self._report(code, height, name, "the file of a proof", str(error))
            return None
