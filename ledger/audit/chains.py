"""Groups replicas by their genesis, and decides which hospitals each chain may convict.

A dishonest member can write any number of folders for invented members, so counting folders cannot
identify the coalition's chain. An anchor can. Without one, a chain convicts only hospitals whose
own replica belongs to it. This protects honest hospitals, at a price: a culprit that moves its
replica to another chain is not named until an anchor is given.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..errors import Violation
from ..evidence.files import Evidence, slot_of
from ..evidence.verify import Conviction, check_evidence, has_proven_keys
from ..format.genesis import Genesis
from ..membership import Membership
from .order import Rank, choose_best
from .replica import ReplicaAudit


@dataclass(frozen=True, slots=True)
class Chain:
    """The replicas that begin with one genesis and one launch."""

    chain_id: Digest
    """Core hash of the genesis."""
    replicas: Sequence[ReplicaAudit]
    """All replicas of the chain, in the order in which they were read."""
    certified_replicas: Sequence[ReplicaAudit]
    """The replicas whose last block is certified by a quorum, and which can therefore be relied
    on."""
    reference: ReplicaAudit
    """The replica that others are compared with: a longest certified one, intact if any is."""

    @property
    def launch_id(self) -> Digest:
        """The id of the execution that the replicas' signatures belong to."""
        return self.reference.keys.launch_id

    @property
    def genesis(self) -> Genesis:
        """The content of the genesis."""
        return self.reference.keys.genesis_body

    @property
    def members(self) -> frozenset[NodeId]:
        """Current and former members."""
        return frozenset(node for members in self.reference.keys.history for node in members.nodes)

    def verify(self, evidence: Evidence, judge: ReplicaAudit | None = None) -> Conviction | None:
        """Verify evidence against this chain, and return the conviction; None if it proves nothing.

        The members' keys are read from the replica `judge`, by default from any certified replica.
        The genesis may come from any replica, so that a culprit gains nothing by damaging its own.
        """
        histories = [judge.keys.history] if judge else list(self._histories(slot_of(evidence)))
        for replica in self.replicas:
            genesis = replica.keys.genesis
            if has_proven_keys(genesis):
                for history in histories:
                    with suppress(Violation):
                        return check_evidence(evidence, genesis, history)
                break
        return None

    def _histories(self, slot: int) -> Iterator[Sequence[Membership]]:
        """Yield each distinct membership history up to a slot, from the certified replicas.

        A replica that ends before the slot does not know later key changes. If all replicas end
        earlier, the longest ones are used.
        """
        reach = min(slot, self.reference.block_count)
        yielded: list[Sequence[Membership]] = []
        for replica in self.certified_replicas:
            history = [members for members in replica.keys.history if members.since <= slot]
            if replica.block_count >= reach and history not in yielded:
                yielded.append(history)
                yield history


@dataclass(frozen=True, slots=True)
class ConvictionScope:
    """Decides whether evidence found on a chain may be held against a hospital.

    Anybody can invent a chain that lists an honest hospital's name with a false key. So a chain
    counts only if an anchor names it, or if the hospital's own replica belongs to it.
    """

    genesis_hashes: Mapping[str, Digest]
    """The genesis hash of each replica of the run, by replica name."""
    anchored: Digest | None = None
    """The genesis that an anchor names: no other chain counts."""
    withheld: set[NodeId] = field(default_factory=set)
    """The hospitals whose conviction is withheld, because only an anchor could tell whether the
    chain with the evidence is the coalition's."""

    def convicts(self, chain_id: Digest, node: NodeId) -> bool:
        """Whether a chain may convict a hospital.

        If only an anchor could decide that, the answer is no, and the hospital joins `withheld`.
        """
        if self.anchored is not None:
            return chain_id == self.anchored
        # A hospital without a replica may belong to any chain of the run.
        possible = (
            {self.genesis_hashes[node]}
            if node in self.genesis_hashes
            else set(self.genesis_hashes.values())
        )
        if possible <= {chain_id}:
            return True
        self.withheld.add(node)
        return False


@dataclass(frozen=True, slots=True)
class Chains:
    """The replicas of an audit, grouped into chains by their genesis and launch."""

    by_id: Mapping[Digest, Chain]
    """The chains, by launch id: two runs of one scenario are never compared."""
    scope: ConvictionScope
    """The hospitals that each chain may convict."""
    launches: Mapping[str, Digest]
    """The launch id of each replica of the run, by its name."""

    @property
    def main(self) -> Chain | None:
        """The chain to report: the one to which the most of its members' replicas belong.

        With an anchor, only chains with its genesis qualify. This choice convicts no hospital.
        """

        def count_member_replicas(chain: Chain) -> int:
            return sum(self.launches.get(node) == chain.launch_id for node in chain.members)

        return max(self.admissible, key=count_member_replicas, default=None)

    @property
    def admissible(self) -> Sequence[Chain]:
        """The chains that may convict a hospital: all, or only those with the anchor's genesis."""
        anchored = self.scope.anchored
        return [chain for chain in self.by_id.values() if anchored in (None, chain.chain_id)]


def group_by_genesis(
    ours: Sequence[ReplicaAudit],
    copies: Sequence[ReplicaAudit] = (),
    anchored: Digest | None = None,
) -> Chains:
    """Group replicas by their genesis and launch; those without a valid block are left out.

    Args:
        ours: The replicas of the run, read to their ends.
        copies: Replicas that were kept elsewhere.
        anchored: The genesis that an anchor names, if there is one.
    """
    groups: dict[Digest, list[ReplicaAudit]] = {}
    for replica in (*ours, *copies):
        if replica.block_count:
            groups.setdefault(replica.keys.launch_id, []).append(replica)
    chains = {}
    for launch_id, replicas in groups.items():
        certified = [replica for replica in replicas if replica.keys.is_head_certified]
        reference = choose_best({replica: _rank_for_comparison(replica) for replica in replicas})
        chains[launch_id] = Chain(reference.core_hash(0), replicas, certified, reference)
    genesis_hashes = {
        replica.identity: replica.core_hash(0) for replica in ours if replica.block_count
    }
    launches = {replica.identity: replica.keys.launch_id for replica in ours if replica.block_count}
    return Chains(chains, ConvictionScope(genesis_hashes, anchored), launches)


def _rank_for_comparison(replica: ReplicaAudit) -> Rank:
    """Rank a replica as a reference, ignoring a damaged tail: its prefix may still show a fork."""
    return Rank(
        is_certified=replica.keys.is_head_certified,
        is_on_scored_side=False,  # an audit takes no side
        height=replica.block_count - 1,
        is_intact=not replica.findings,
    )
