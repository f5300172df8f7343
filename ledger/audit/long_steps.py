"""Level L3: finds the accepted models that moved further than the genesis allows.

A model's *step* is its Euclidean distance from the model that it was trained from. Honest
validators reject a step beyond the limit in the genesis, so accepting one breaks a rule.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import TensorFileError

from ..codes import Code
from ..errors import BlobError
from ..format.block import Block, RecordType
from ..state import ChainState
from ..step_length import find_long_step
from ..storage.blobs import BlobStore
from .chains import Chain
from .finding import Finding
from .replica import ReplicaAudit


@dataclass(slots=True)
class LongSteps:
    """Finds accepted models that exceed the step limit, measuring each block only once."""

    root: Path
    """The run; files are named relative to it."""
    store: BlobStore
    _findings: dict[tuple[int, Digest], Finding | None] = field(default_factory=dict)
    """The finding of each measured block, or None if it has none; by height and core hash."""

    def hear(self, replica: ReplicaAudit, block: Block) -> None:
        """Measure the step of the block that a replica has just read, if it accepts a model."""
        state = replica.state
        if state is None or state.genesis.step_limit is None:
            return
        block_key = state.height, state.head
        if block.core.type is RecordType.ACCEPTED and block_key not in self._findings:
            self._findings[block_key] = self._measure(block, state)

    def list_findings(self, chain: Chain) -> Iterator[Finding]:
        """Yield the findings about steps over the limit, once all signatures are verified."""
        for (height, core_hash), finding in self._findings.items():
            # One member could write any block into its replica, and name an honest leader in it.
            seals = (_has_valid_seal(replica, height, core_hash) for replica in chain.replicas)
            if finding is not None and any(seals):
                yield finding

    def _measure(self, block: Block, after: ChainState) -> Finding | None:
        try:
            base = self.store.get(after.models[-2].model.file)
            model = self.store.get(after.model.file)
            step = find_long_step(after.genesis, after.round_count, base, model)
        except BlobError, TensorFileError:
            return None  # `ArtefactAudit` has a finding about that file
        if step is None:
            return None
        return Finding(
            code=Code.STEP_TOO_LONG,
            level="L3",
            node=None,
            height=after.height,
            file=self.store.path(after.model.file).relative_to(self.root).as_posix(),
            offset=None,
            expected=f"a step of the {step.part} within the limit of {step.limit:g}",
            found=f"an accepted step of {step.length:g}, proposed by {block.core.proposer}",
        )


def _has_valid_seal(replica: ReplicaAudit, height: int, core_hash: Digest) -> bool:
    """Whether a replica has this block, and no finding about signatures up to its height."""
    for finding in replica.findings:
        if finding.level == "L2" and (finding.height or 0) <= height:
            return False
    return replica.core_hash(height) == core_hash
