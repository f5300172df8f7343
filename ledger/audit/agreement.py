"""Finds the damaged replicas, groups the others into branches, and traces the final model.

These results summarise an audit after all checks have run. A *branch* is a set of undamaged
replicas with the same blocks; there are several only after a fork. The final model's *origin* says
which hospitals contributed to it or to the models from which it was trained.
"""

from collections.abc import Iterator, Sequence
from itertools import islice
from statistics import fmean
from typing import NamedTuple

from tclearn.crypto.keys.identity import NodeId, natural_sort_key

from .. import chain
from ..codes import Cause, Code
from ..errors import StoreError, Violation
from ..format.block import RecordType, decode_block
from ..format.candidate import ModelCandidate
from ..format.notice import RollBackNotice
from ..rule_notes import UpdateWeights, find_update_weights
from ..state import ChainState
from ..storage.blobs import BlobStore
from ..storage.frames import StoredRecord
from ..storage.segments import read_records
from .chains import Chains
from .compare import find_divergence
from .finding import Branch, Damage, Finding, ModelOrigin
from .replica import ReplicaAudit


def list_damage(replicas: Sequence[ReplicaAudit], findings: Sequence[Finding]) -> Iterator[Damage]:
    """Yield each replica that breaks a rule, or lacks the blocks that others confirm it had.

    Args:
        findings: The findings from comparing the replicas with the run's summary.
    """
    differing = {finding.node for finding in findings if finding.code == Code.REPLICA_DIFFERS}
    for replica in replicas:
        # A replica that fails only an anchor may be the untouched one, and is told apart.
        replica_findings = [finding for finding in replica.findings if finding.level != "LA"]
        if replica_findings:
            yield _locate_damage(replica, replica_findings)
        elif replica.name in differing and _is_prefix_of_another(replica, replicas):
            yield Damage(replica.name, replica.block_count)


def _is_prefix_of_another(replica: ReplicaAudit, replicas: Sequence[ReplicaAudit]) -> bool:
    """Whether a replica merely ends early: it is empty, or a longer one has its last block."""
    if replica.state is None:
        return True
    head = replica.state.head
    return any(other.block_count > replica.block_count and other.holds(head) for other in replicas)


def _locate_damage(replica: ReplicaAudit, findings: Sequence[Finding]) -> Damage:
    """Find the first block of a replica that cannot be relied on."""
    heights = []
    rewritten = []
    for finding in findings:
        if finding.code in (Code.ROLLED_BACK, Code.UNREADABLE):
            heights.append(replica.tree.size)
        elif finding.code == Code.AFTER_END:
            heights.append(replica.block_count)
        elif finding.code == Code.REWRITTEN and finding.height is not None:
            rewritten.append(finding.height)
        elif finding.height is not None and finding.offset is not None:
            heights.append(finding.height)  # the findings of a checkpoint have no offset
    if heights and min(heights) <= min(rewritten, default=min(heights)):
        return Damage(replica.name, min(heights))
    if rewritten:
        # A checkpoint shows only that one of the blocks since the last matching one has changed.
        first = replica.matched_size
        return Damage(replica.name, first, is_exact=first == min(rewritten))
    return Damage(replica.name, None)


def list_branches(chains: Chains, damaged: Sequence[Damage]) -> list[Branch]:
    """Group the undamaged replicas into branches: the main chain's first, and longest first."""
    names = {damage.replica for damage in damaged}
    main = chains.main
    branches: list[Branch] = []
    for ledger in sorted(chains.by_id.values(), key=lambda ledger: ledger is not main):
        sound = [replica for replica in ledger.replicas if replica.name not in names]
        groups = _group_by_blocks(sound)
        for group in groups:
            start = None
            if branches:  # the first branch of another genesis differs at once
                start = 0 if group is groups[0] else find_divergence(groups[0][0], group[0])
            heights = {replica.name: replica.block_count - 1 for replica in group}
            branches.append(Branch(heights, start))
    return branches


def _group_by_blocks(replicas: Sequence[ReplicaAudit]) -> list[list[ReplicaAudit]]:
    """Group the replicas that agree: each joins the first group that has its last block."""
    groups: list[list[ReplicaAudit]] = []
    for replica in sorted(replicas, key=lambda replica: replica.block_count, reverse=True):
        head = replica.core_hash(replica.block_count - 1)
        group = next((group for group in groups if group[0].holds(head)), None)
        if group is None:
            groups.append([replica])
        else:
            group.append(replica)
    return groups


class _Ancestor(NamedTuple):
    """An accepted model that no rollback has withdrawn."""

    height: int
    round_number: int
    authors: list[NodeId]
    weights: UpdateWeights


def trace_model(
    chains: Chains, findings: Sequence[Finding], blobs: BlobStore | None = None
) -> ModelOrigin | None:
    """Find the last certified model, and the hospitals that contributed to it.

    Returns None after a fork, or unless exactly one chain is certified.

    With `blobs`, the origin also has the weights that the model files state.
    """
    certified = [ledger for ledger in chains.admissible if ledger.certified_replicas]
    if len(certified) != 1 or any(finding.code.cause is Cause.FORK for finding in findings):
        return None
    replica = certified[0].reference
    if replica.state is None:
        return None
    try:
        accepted = _list_ancestors(replica, blobs)
    except StoreError, Violation:
        raise StoreError(f"{replica.directory} changed while it was audited") from None
    rounds: dict[NodeId, list[int]] = {}
    for _, round_number, authors, _ in accepted:
        for author in authors:
            rounds.setdefault(author, []).append(round_number)
    memberships = replica.state.memberships
    members = sorted(
        {node for membership in memberships for node in membership.nodes}, key=natural_sort_key
    )
    weights = {}
    if accepted and all(model.weights for model in accepted):
        weights = {
            node: fmean(model.weights.get(node, 0) for model in accepted) for node in members
        }
    return ModelOrigin(
        height=replica.state.models[-1].height,
        authors=frozenset(rounds),
        is_final=replica.state.ended,
        rounds={node: tuple(rounds.get(node, ())) for node in members},
        weights=weights,
    )


def _list_ancestors(replica: ReplicaAudit, blobs: BlobStore | None) -> list[_Ancestor]:
    """The accepted models that no rollback has withdrawn.

    One replica is read again, because keeping this for all of them would fill the memory.

    Raises:
        StoreError, Violation: The replica has changed since it was audited.
    """
    accepted: list[_Ancestor] = []
    state: ChainState | None = None
    for record in islice(read_records(replica.directory), replica.block_count):
        if not isinstance(record, StoredRecord):
            break
        block, value = decode_block(record.payload)
        state = chain.advance(state, block, value)
        match block.core.type, block.core.body:
            case RecordType.ACCEPTED, ModelCandidate(updates=updates) as candidate:
                authors = [update.author for update in updates]
                weights = {} if blobs is None else find_update_weights(blobs.get, candidate)
                accepted.append(_Ancestor(state.height, state.round_count, authors, weights))
            case RecordType.ROLL_BACK, RollBackNotice(height=target):
                accepted = [model for model in accepted if model.height <= target]
            case _:
                pass
    if state is None or state.head != replica.core_hash(replica.block_count - 1):
        raise StoreError("these are not the blocks that were audited")
    return accepted
