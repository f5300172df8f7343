"""Chooses the one verified replica from which a command answers its questions about a run.

Neither name nor length suffices, because a dishonest member chooses both. A replica is therefore
audited at level L2 before it is chosen. The others are only skimmed, so the choice costs about one
replica for each branch of the ledger. It is no audit of the run: damage to a replica that was never
a candidate goes unnoticed.

Only replicas with the genesis that most founding members share are candidates. The longest
certified chain wins or, after a fork, the branch whose model the run scored. Among its replicas,
an intact one with a cosigned checkpoint is preferred.

The last certificate alone would not do, because it covers no earlier verdict. An audit of all
replicas would make every command as slow as the audit.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from math import inf
from pathlib import Path
from typing import NamedTuple

from tclearn.crypto.digest import Digest

from .. import chain
from ..errors import StoreError, Violation
from ..format.block import Block, decode_block
from ..keyring import Keyring
from ..signatures import SignatureVerifier
from ..state import ChainState
from ..storage.folder_names import unescape
from ..storage.frames import StoredRecord
from ..storage.segments import count_signed_records, read_records, skim_records
from .compare import group_branches
from .finding import Counters, Level
from .order import choose_best
from .owners import identify_replica
from .reading import read_in_lockstep
from .replica import AuditContext, ReplicaAudit
from .summary import read_summary
from .target import identify_target


@dataclass(frozen=True, slots=True, kw_only=True)
class Reference:
    """The chosen replica of a run, and what was noticed in choosing it."""

    run: Path
    """The folder of the run."""
    directory: Path
    """The folder of the replica."""
    state: ChainState | None = None
    """The chain state after the replica's last valid block; None if it has no genesis."""
    is_intact: bool = False
    """Whether the replica passed its audit. If not, no replica with the same blocks did."""
    is_scored: bool | None = None
    """Whether the replica has the block whose model the run scored; None if the run names none."""
    scored_height: int | None = None
    """The height of the block whose model the run scored. A stored run may have scored a replica
    that lagged behind."""
    damaged: tuple[Path, ...] = ()
    """The replicas that were skipped because they are damaged."""
    rivals: tuple[Path, ...] = ()
    """A replica of each other certified branch, if the ledger has forked."""
    fork_height: int | None = None
    """The first height at which one of the `rivals` has a different block."""
    others: tuple[Path, ...] = ()
    """The replicas with another genesis or launch; the run does not tell which is right."""

    def check_undisputed(self) -> None:
        """Check that the run has one genesis, before a command acts on the chain.

        Raises:
            StoreError: The run has several genesis blocks.
        """
        if self.others:
            raise StoreError(
                f"{self.run}: {self.directory.name} and {self.others[0].name} have different "
                "genesis blocks; find the false replicas with tclearn audit --anchor, and move "
                "them away"
            )


def choose_reference(run: Path) -> Reference:
    """Choose the replica that stands for a run; the first one if no genesis can be read.

    Raises:
        StoreError: When ``run`` is neither a run nor a single replica.
    """
    # 1. Keep the replicas that begin with the genesis on which most founders have their own.
    directories = identify_target(run).replicas
    genesis_states = _read_genesis_states(directories)
    if not genesis_states:
        return Reference(run=run, directory=directories[0])
    launch_id = _find_main_launch(genesis_states)
    candidates = [
        folder for folder, state in genesis_states.items() if state.launch_id == launch_id
    ]

    # 2. Audit candidates until every branch has an intact replica, or has none left.
    ends = {folder: _skim(folder) for folder in candidates}
    audits = _audit_branches(run, ends)

    # 3. Take the best of those. The summary can only choose among certified branches.
    scored_head = _read_scored_head(run)
    best = choose_best({audit: audit.rank(scored_head) for audit in audits})

    # 4. Keep what the user must be told.
    forks = _find_forks(best, audits)
    damaged = {folder for folder in directories if folder not in genesis_states}
    damaged |= {audit.directory for audit in audits if audit.findings and audit is not best}
    damaged |= {folder for folder, end in ends.items() if _has_lost_blocks(folder, end, best)}
    return Reference(
        run=run,
        directory=best.directory,
        state=best.state,
        is_intact=not best.findings,
        is_scored=None if scored_head is None else best.holds(scored_head),
        scored_height=None if scored_head is None else best.find_height(scored_head),
        damaged=tuple(folder for folder in directories if folder in damaged),
        rivals=tuple(forks),
        fork_height=min(forks.values(), default=None),
        others=tuple(folder for folder in genesis_states if folder not in ends),
    )


def _read_genesis_states(directories: Sequence[Path]) -> dict[Path, ChainState]:
    """Read the chain state after the genesis block of each replica that has one.

    If geneses differ, one that its founders have not signed is damage, and founds no other chain.
    """

    @cache  # the replicas of a run begin with the same bytes
    def decode(payload: bytes) -> tuple[Block, ChainState]:
        block, value = decode_block(payload)
        return block, chain.start(block, value)

    geneses = {}
    for folder in directories:
        with suppress(StoreError, Violation):
            record = next(read_records(folder), None)
            if isinstance(record, StoredRecord):
                geneses[folder] = decode(record.payload)
    genesis_states = {folder: state for folder, (_, state) in geneses.items()}
    if len({state.launch_id for state in genesis_states.values()}) <= 1:
        return genesis_states

    signed_launches: set[Digest] = set()
    for block, state in geneses.values():
        if state.launch_id not in signed_launches and Keyring(block, state).is_head_certified:
            signed_launches.add(state.launch_id)
    signed_states = {
        folder: state
        for folder, state in genesis_states.items()
        if state.launch_id in signed_launches
    }
    return signed_states or genesis_states


def _find_main_launch(genesis_states: dict[Path, ChainState]) -> Digest:
    """The launch id that the most founding members have in their own replicas."""
    launches = {state.launch_id: state for state in genesis_states.values()}
    launch_by_owner = {
        unescape(identify_replica(folder)): state.launch_id
        for folder, state in genesis_states.items()
    }

    def count_founder_replicas(launch_id: Digest) -> int:
        return sum(
            launch_by_owner.get(node) == launch_id for node in launches[launch_id].genesis.nodes
        )

    return max(launches, key=count_founder_replicas)


class _End(NamedTuple):
    """The record count and last hash of a replica, read without verifying anything."""

    record_count: float
    """The number of the replica's records; infinite if they cannot be counted."""
    head: Digest | None
    """The core hash of the last record, if it is a block."""


def _skim(directory: Path) -> _End:
    try:
        record_count, last = skim_records(directory)
        return _End(record_count, None if last is None else decode_block(last.payload)[1])
    except StoreError, Violation:
        return _End(inf, None)  # only its audit tells how far it reaches


def _audit_branches(run: Path, ends: dict[Path, _End]) -> list[ReplicaAudit]:
    """Audit the replicas that could be the best of their branch; return them in the given order."""
    by_end: dict[_End, list[Path]] = {}
    for folder, end in ends.items():
        by_end.setdefault(end, []).append(folder)

    audits: dict[Path, ReplicaAudit] = {}
    with SignatureVerifier() as verifier:
        context = AuditContext(root=run, level=Level.L2, verifier=verifier, counters=Counters())
        for end in sorted(by_end, key=lambda end: end.record_count, reverse=True):
            if end.head is not None and _is_prefix(end.head, list(audits.values())):
                continue  # these replicas only lag behind
            for folders in _iter_batches(by_end[end]):
                batch = [ReplicaAudit(folder.name, folder, context) for folder in folders]
                read_in_lockstep(batch)
                audits |= {audit.directory: audit for audit in batch}
                if end.head is not None and any(map(_is_confirmed, batch)):
                    break
    return [audits[folder] for folder in ends if folder in audits]


def _is_confirmed(audit: ReplicaAudit) -> bool:
    """Whether a replica is intact and cosigned by enough witnesses, so that none is better."""
    has_ended = audit.state is not None and audit.state.ended
    lacks_last_checkpoint = has_ended and audit.signed_size < audit.block_count
    return not audit.findings and audit.is_witnessed and not lacks_last_checkpoint


def _is_prefix(head: Digest, audits: Sequence[ReplicaAudit]) -> bool:
    """Whether a certified replica has the block `head`, and further blocks after it."""
    return any(
        audit.is_certified and audit.holds(head) and audit.core_hash(audit.block_count - 1) != head
        for audit in audits
    )


def _iter_batches(folders: Sequence[Path]) -> Iterator[Sequence[Path]]:
    """Yield batches that double in size: replicas that are read together share verifications."""
    start = 0
    while start < len(folders):
        yield folders[start : 2 * start + 1]
        start = 2 * start + 1


def _read_scored_head(run: Path) -> Digest | None:
    """Read from ``run.json`` the head of the chain whose model the run scored, if it has one."""
    with suppress(Violation, ValueError):  # the audit reports a damaged summary
        summary = read_summary(run)
        if summary is not None and summary.chain_head is not None:
            return Digest(bytes.fromhex(summary.chain_head))
    return None


def _find_forks(chosen: ReplicaAudit, audits: Sequence[ReplicaAudit]) -> dict[Path, int]:
    """For the best replica of each other certified branch, the height at which it differs."""
    branches = group_branches(chosen, (audit for audit in audits if audit.is_certified))
    return {
        choose_best({audit: audit.rank() for audit in branch}).directory: height
        for (height, _), branch in branches.items()
    }


def _has_lost_blocks(folder: Path, end: _End, chosen: ReplicaAudit) -> bool:
    """Whether a short replica was truncated: its checkpoint covers more blocks than it has."""
    if end.record_count >= chosen.block_count:
        return False
    try:
        return count_signed_records(folder) > end.record_count
    except StoreError:
        return True
