"""Explains a fork by the certificates of its first two conflicting blocks.

A block's *certificate* is the signed votes of a quorum. Two certified blocks at one height prove a
fork, and the hospitals in both quorums have signed both.
"""

from collections import Counter
from collections.abc import Iterable, Set
from dataclasses import dataclass
from itertools import islice
from pathlib import Path

from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import abbreviate_names, join_names, plural
from tclearn.ledger.audit import AuditReport
from tclearn.ledger.audit.twins import find_replicas
from tclearn.ledger.errors import StoreError
from tclearn.ledger.storage.folder_names import owner_of

from ..charts.chart import OverlapChart, OverlapSide
from .blocks import StoredBlock, read_blocks
from .branches import ChainTree, find_branch_sources

_NAMES_MAX = 6


@dataclass(frozen=True, slots=True)
class Fork:
    """Two blocks of the same height, each with its certificate."""

    blocks: tuple[StoredBlock, StoredBlock]

    @property
    def height(self) -> int:
        """The height of both blocks."""
        return self.blocks[0].block.core.height

    @property
    def quorums(self) -> list[frozenset[str]]:
        """The hospitals whose votes certify each block."""
        return [frozenset(vote.node for vote in stored.block.seal.votes) for stored in self.blocks]


def read_fork(run: Path, audit: AuditReport | None = None) -> Fork | None:
    """Find the lowest conflict between replicas; with an audit, among the blocks that passed it."""
    lengths: dict[str, int | None]
    if audit is None:
        try:
            sources = find_replicas(run).folders
        except StoreError:  # no replica is left
            return None
        lengths = dict.fromkeys(sources)
    else:
        sources = find_branch_sources(run, audit)
        lengths = {replica.node: (replica.height or 0) + 1 for replica in audit.replicas}
    replica_counts = Counter(map(owner_of, lengths))
    damaged = set() if audit is None else {damage.replica for damage in audit.damaged}

    first_seen: dict[int, StoredBlock] = {}
    forks = []
    for name in sorted(sort_names(sources), key=damaged.__contains__):
        if replica_counts[owner_of(name)] > 1:
            continue  # a hospital that differs from its own twin has misled nobody yet
        blocks = islice(read_blocks(sources[name]), lengths[name])
        for height, stored in enumerate(blocks):
            rival = first_seen.setdefault(height, stored)
            if rival.core_hash != stored.core_hash:
                forks.append(Fork((rival, stored)))
                break
    # Another genesis is another ledger.
    return min((fork for fork in forks if fork.height), key=lambda fork: fork.height, default=None)


def list_names(names: Iterable[str]) -> str:
    """Name the first few hospitals, and count the others."""
    return abbreviate_names(sort_names(names), _NAMES_MAX)


def sort_names(names: Iterable[str]) -> tuple[str, ...]:
    """Sort hospital names in natural order, so that `hospital-2` precedes `hospital-10`."""
    return tuple(sorted(names, key=natural_sort_key))


def describe_quorums(fork: Fork, liars: Set[str], honest: Set[str] = frozenset()) -> str:
    """Describe a fork's two quorums, as in ``on each side, 5 hospitals make a quorum of 5``.

    Only the given hospitals are called Byzantine or honest. The certificates alone tell neither:
    in PBFT, an honest hospital may vote for another block in a later view.
    """
    first, second = fork.quorums
    if first.isdisjoint(second):
        return f"a quorum of {len(first)} and a quorum of {len(second)} share no hospital"
    one, other = (_add_up(quorum, liars, honest) for quorum in (first, second))
    if one == other:
        return f"on each side, {one}"
    return f"{one} on one side, and {other} on the other"


def _add_up(quorum: Set[str], liars: Set[str], honest: Set[str]) -> str:
    verb = "makes" if len(quorum) == 1 else "make"
    return f"{count_members(quorum, liars, honest)} {verb} a quorum of {len(quorum)}"


def count_members(members: Set[str], liars: Set[str], honest: Set[str]) -> str:
    """Count Byzantine, honest and other members: ``3 Byzantine hospitals and 1 other hospital``."""
    unknown = members - liars - honest
    groups = {
        "Byzantine hospital": members & liars,
        "honest hospital": members & honest,
        "hospital" if unknown == members else "other hospital": unknown,
    }
    return join_names([plural(len(group), noun) for noun, group in groups.items() if group])


def chart_fork(fork: Fork, convicted: Set[str]) -> OverlapChart:
    """Draw the signers of both certificates."""
    if fork.blocks[0].block.core.proposer is None:
        # The empty block goes second, so that the colours match the slot's sequence diagram.
        fork = Fork((fork.blocks[1], fork.blocks[0]))
    shared = frozenset.intersection(*fork.quorums)
    left, right = (
        OverlapSide(
            heading=f"{plural(len(quorum), 'vote')} for block {stored.core_hash.hex()[:8]}",
            own=sort_names(quorum - shared),
        )
        for stored, quorum in zip(fork.blocks, fork.quorums, strict=True)
    )
    return OverlapChart(
        key="fork-quorums",
        title="The two quorums",
        about=f"Two versions of block {fork.height} each got the signed votes of a quorum: "
        f"{describe_quorums(fork, convicted)}."
        + (" Every hospital in the middle voted for both." if shared else ""),
        sides=(left, right),
        shared=sort_names(shared),
    )


def chart_audited_fork(
    run: Path, tree: ChainTree | None, audit: AuditReport | None
) -> OverlapChart | None:
    """Draw the quorums of a fork; None unless two conflicting blocks have passed the audit."""
    if tree is None or audit is None or not tree.split_heights:
        return None
    fork = read_fork(run, audit)
    return None if fork is None else chart_fork(fork, set(tree.double_signers))
