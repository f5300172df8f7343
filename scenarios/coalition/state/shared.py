"""The state that all hospitals of a run share, and the interface of their observer."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Protocol

from tclearn.consensus.statements import Statement
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.evidence.judgement import Evidence
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.candidate import UpdateEntry
from tclearn.ledger.storage.recent_blobs import RecentFiles

from ...runtime.barrier import Barrier
from ...runtime.directory import RunStore
from ...runtime.plan import RunPlan
from ...runtime.trace import Hear
from ...scenario.scenario import Scenario
from ..founding import Coalition
from ..learning.batch_training import BatchTraining
from ..learning.round_numbers import RoundNumbers
from ..learning.update_log import Origin
from ..wire.verifier import Verifier


class Observer(Protocol):
    """Stands outside the hospitals and sees what they do; hospitals never ask it anything."""

    def said(self, instance: str, statement: Statement) -> None:
        """A hospital signed a statement of its own."""

    def handed_in(self, instance: str, slot: int, entry: UpdateEntry, origin: Origin) -> None:
        """A hospital signed an update of its own."""

    def appended(self, instance: str, block: Block, time_us: int) -> None:
        """A hospital put a block on its replica."""

    def accused(self, instance: str, evidence: Evidence) -> None:
        """A hospital holds what convicts a node by its own signature."""

    def excluded(self, node: NodeId) -> None:
        """A hospital holds two statements of a node that only the protocol's own rule excludes."""

    def suspected(self, instance: str, nodes: tuple[NodeId, ...]) -> None:
        """A hospital suspects one of some nodes of what nothing proves: false parts of sums."""

    def unopened(self, node: NodeId, slot: int, why: str) -> None:
        """A hospital finds that the hidden updates of a slot do not open, and why."""


@dataclass(slots=True)
class RunSegment:
    """How far the hospitals of a run go before the next barrier."""

    every: int | None
    """Blocks from one barrier to the next; None for no barriers."""
    until: int | None
    """The height at which all stop."""

    @classmethod
    def after(cls, barrier: Barrier | None, every: int | None) -> "RunSegment":
        """The segment after a barrier, or the first one."""
        begun = 0 if barrier is None else barrier.height
        return cls(every, None if every is None else begun + every)

    def advance(self) -> None:
        """Go on to the next barrier."""
        if self.until is not None and self.every is not None:
            self.until += self.every


@dataclass(frozen=True, slots=True)
class Shared:
    """What all hospitals of a run share."""

    scenario: Scenario
    """The scenario, with its splits expanded."""
    coalition: Coalition
    """Data, keys and genesis block. A hospital reads only its own data and private keys."""
    directory: RunStore
    """Where each hospital keeps its files."""
    batch: BatchTraining
    """Trains the hospitals of a round side by side."""
    rounds: RoundNumbers
    """The round of each slot, by which faults begin and end."""
    verifier: Verifier
    """Checks signatures and proofs; what verified once is remembered for all."""
    observer: Observer
    """Sees what happens."""
    now: Callable[[], int]
    """The simulated time, in microseconds."""
    hear: Hear
    """Told of lines of the trace."""
    segment: RunSegment
    """How far all go before they begin again."""
    plan: RunPlan
    """What is known of the run from outside: only whether they repeat themselves depends on it."""
    recent_files: RecentFiles = field(default_factory=RecentFiles)
    """The newest models and proofs of `directory`."""
