"""The replicas of a run as one tree of blocks: a single branch, unless they differ.

Replicas that agree share a branch, and a replica that differs from some height on starts a new one.
Only the audit can tell whether that is a real fork or a forged replica.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import chain, islice
from pathlib import Path

from tclearn.analysis.ending.tables import PoisonedBlocks, list_poisoners
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.ledger.audit import AuditReport
from tclearn.ledger.audit.attribution import ProvenFault, list_proven_faults
from tclearn.ledger.audit.twins import find_replicas
from tclearn.ledger.chain import advance
from tclearn.ledger.codes import Cause, Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.verdicts import find_contradiction
from tclearn.ledger.format.block import Core, RecordType
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.norm import NormRule
from tclearn.ledger.format.notice import Misconduct
from tclearn.ledger.format.seal import VerdictSeal
from tclearn.ledger.storage.folder_names import owner_of

from .blocks import (
    DOUBTFUL,
    POISONED,
    BlockLook,
    ReplicaBlocks,
    StoredBlock,
    block_look,
    name_rounds,
    read_blocks,
)


@dataclass(frozen=True, slots=True)
class Branch:
    """A chain from the genesis to a block that no replica continues."""

    replica: str
    """The name of the replica from which the branch was read."""
    blocks: tuple[StoredBlock, ...]
    """The blocks of the branch, indexed by height from the genesis on."""
    start: int = 0
    """The height of the branch's first block that no earlier branch has."""
    parent: int = 0
    """The index of the branch from which this one diverges."""
    holders: list[str] = field(default_factory=list)
    """The hospitals with a replica that ends on this branch and on no other."""

    def name_rounds(self) -> dict[int, str]:
        """Map heights to labels such as "round 3", where a block ends a round of another number."""
        return name_rounds((stored.block, stored.core_hash) for stored in self.blocks)

    def list_voters(self) -> dict[int, tuple[str, ...]]:
        """By height, the committee of each block and of the next; empty if all hospitals vote."""
        voters: dict[int, tuple[str, ...]] = {}
        state = None
        with suppress(Violation):  # the voters after an invalid block are unknown
            for stored in self.blocks:
                state = advance(state, stored.block, stored.core_hash)
                if not (committee := state.members.committee):
                    break
                voters[state.height + 1] = tuple(sorted(committee, key=natural_sort_key))
        return voters


@dataclass(frozen=True, slots=True)
class ChainTree:
    """The branches of a ledger, and what its audit proves."""

    branches: tuple[Branch, ...]
    faults: tuple[ProvenFault, ...]
    forked: bool
    """Whether the audit proves a fork. Branches alone do not: a replica may be forged."""
    doubtful: frozenset[Digest] = frozenset()
    """The core hashes of the blocks that lie at or after damage, or name an altered model."""
    drawn_slots: frozenset[int] | None = None
    """The slots that have a sequence diagram in the page; None if there is no trace."""
    poisoned: PoisonedBlocks = field(default_factory=dict)
    """The accepted models that contain poison, according to the run's unaudited records."""
    initial_score: int | None = None
    """The initial model's score on the shared validation set G in millionths, according to the
    run's unaudited records."""
    folder: Path | None = None
    """The run or shared copy that has the model files; None if there is none."""

    @property
    def norm(self) -> NormRule | None:
        """The norm rule of the genesis."""
        genesis = self.branches[0].blocks[0].block.core.body
        return genesis.norm if isinstance(genesis, Genesis) else None

    @property
    def split_heights(self) -> list[int]:
        """The heights at which branches begin to differ."""
        return sorted({branch.start for branch in self.branches[1:]})

    @property
    def double_signers(self) -> list[str]:
        """The hospitals that are convicted of a fork."""
        names = (
            fault.node for fault in self.faults if fault.conviction.misconduct is Misconduct.FORK
        )
        return list(dict.fromkeys(names))

    @property
    def false_voters(self) -> set[str]:
        """The hospitals that are convicted of a verdict which contradicts its own scores."""
        return {fault.node for fault in self.faults if fault.code is Code.FALSE_VERDICT}

    def explain_false_verdict(self, verdict: VerdictSeal, core: Core) -> str | None:
        """Say how a verdict contradicts its scores; None unless the audit convicts its signer."""
        return find_contradiction(verdict, core) if verdict.node in self.false_voters else None

    def look_of(self, stored: StoredBlock) -> BlockLook:
        """The look of a block, which marks damage and accepted poison."""
        if stored.core_hash in self.doubtful:
            return DOUBTFUL
        return POISONED if list_poisoners(stored.block.core, self.poisoned) else block_look(stored)

    def iter_distinct_blocks(
        self, heights: Sequence[int]
    ) -> Iterator[tuple[int, int, StoredBlock]]:
        """Yield the height, branch index and block of each distinct block at the given heights."""
        for height in heights:
            for index, branch in enumerate(self.branches):
                if branch.start <= height < len(branch.blocks):
                    yield height, index, branch.blocks[height]

    def choose_heights(self, most: int) -> list[int]:
        """Choose up to `most` heights to show: the ends, splits, unusual blocks, then others."""
        count = max(len(branch.blocks) for branch in self.branches)
        by_type: dict[RecordType, list[int]] = {}
        for height, _, stored in self.iter_distinct_blocks(range(count)):
            by_type.setdefault(stored.block.core.type, []).append(height)
        accepted = by_type.get(RecordType.ACCEPTED, ())
        by_type[RecordType.ACCEPTED] = [height for height in accepted if height in self.poisoned]
        rarest_first = sorted(by_type.values(), key=len)
        proven = {height for fault in self.faults for height in fault.heights if height < count}
        unusual = islice(chain(sorted(proven)[: most // 4], *rarest_first), most // 2)
        splits = (height + step for height in self.split_heights for step in (0, -1))
        heights = dict.fromkeys((0, count - 1, *splits, *unusual))
        free_count = max(1, most - len(heights))
        heights |= dict.fromkeys(
            (*(count * step // free_count for step in range(free_count)), *range(count))
        )
        return sorted(islice(heights, most))


def _find_doubtful(branches: Sequence[Branch], audit: AuditReport) -> frozenset[Digest]:
    damaged_at = {damage.replica: damage.height for damage in audit.damaged}
    altered = {change.height for change in audit.changed_models}
    return frozenset(
        stored.core_hash
        for branch in branches
        for height, stored in enumerate(branch.blocks)
        if height in altered
        or ((start := damaged_at.get(branch.replica)) is not None and height >= start)
    )


def read_tree(run: Path, reference: ReplicaBlocks, audit: AuditReport | None) -> ChainTree:
    """Read the reference replica's branch, and every other that the audit has followed."""
    branches = [Branch(reference.name, reference.blocks)]
    if audit is None:
        return ChainTree(tuple(branches), (), forked=False, folder=run)

    # A replica whose head is on no branch either extends one, or starts a new one.
    heads = {
        replica.node: (replica.height, replica.chain_head)
        for replica in audit.replicas
        if replica.height is not None and replica.chain_head is not None
    }
    for name, folder in find_branch_sources(run, audit).items():
        height, head = heads[name]
        if not _find_branches(branches, height, head):
            blocks = tuple(islice(read_blocks(folder), height + 1))
            shared = [_count_shared(branch.blocks, blocks) for branch in branches]
            start = max(shared)
            parent = shared.index(start)
            if start == len(branches[parent].blocks):
                extended = branches[parent]
                branches[parent] = Branch(name, blocks, extended.start, extended.parent)
            elif 0 < start < len(blocks):
                branches.append(Branch(name, blocks, start, parent))

    # A replica that ends before the branches part belongs to none of them.
    for name in sorted(heads, key=natural_sort_key):
        containing = _find_branches(branches, *heads[name])
        owner = owner_of(name)
        if len(containing) == 1 and owner not in containing[0].holders:
            containing[0].holders.append(owner)

    forked = any(
        finding.conviction is not None and finding.conviction.misconduct is Misconduct.FORK
        for finding in audit.findings
    )
    faults = list_proven_faults(audit.findings, audit.recorded)
    doubtful = _find_doubtful(branches, audit)
    return ChainTree(tuple(branches), tuple(faults), forked, doubtful, folder=run)


def find_branch_sources(run: Path, audit: AuditReport) -> dict[str, Path]:
    """The replicas from which a page may read a branch: the intact ones first, then the longest.

    A damaged one may hold blocks and votes that nobody has signed. It is used only if the audit has
    verified from it that the ledger forked.
    """
    damaged = {damage.replica for damage in audit.damaged}
    forks = [finding for finding in audit.findings if finding.code.cause is Cause.FORK]
    proving = {name for finding in forks for name in (finding.node, finding.judged_by)}
    heights = {
        replica.node: replica.height for replica in audit.replicas if replica.height is not None
    }
    usable = (name for name in heights if name not in damaged or name in proving)
    names = sorted(usable, key=lambda name: (name in damaged, -heights[name]))
    folders = find_replicas(run).folders
    return {name: folders.get(name, Path(name)) for name in names}  # a copy is named by its path


def _find_branches(branches: Sequence[Branch], height: int, head: str) -> list[Branch]:
    return [
        branch
        for branch in branches
        if height < len(branch.blocks) and branch.blocks[height].core_hash.hex() == head
    ]


def _count_shared(one: Sequence[StoredBlock], other: Sequence[StoredBlock]) -> int:
    pairs = enumerate(zip(one, other, strict=False))
    differing = (height for height, (a, b) in pairs if a.core_hash != b.core_hash)
    return next(differing, min(len(one), len(other)))
