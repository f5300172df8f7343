"""Quorum sets compiled to bit masks: the fast version of `consensus.quorums.sets`.

A coalition's nodes are numbered by name; a set of nodes is an integer with one bit each. A level of
a quorum set is then one population count, and nodes with equal quorum sets are checked together: on
a flat network a test for a quorum takes the same time for 4 nodes and for 400. Everything here is
immutable and may be shared by all nodes of a run.

The tests compare it with the straightforward version, `consensus.quorums.sets`.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from .sets import QuorumSet, QuorumSets, quorum_set_digest


@dataclass(frozen=True, slots=True)
class SliceMask:
    """A quorum set as bit masks."""

    threshold: int
    """The number of entries in a slice."""
    validators: int
    """Nodes named directly, one bit each, each an entry; nodes that are not known have no bit."""
    inner_sets: tuple["SliceMask", ...]
    """Nested sets, each an entry."""
    blocking: int
    """The number of entries that block: entries - threshold + 1, counting the unknown ones."""


def is_slice(mask: SliceMask, members: int) -> bool:
    """Whether ``members`` satisfies at least ``threshold`` entries."""
    count = (mask.validators & members).bit_count()
    if count >= mask.threshold:
        return True
    for inner in mask.inner_sets:
        if is_slice(inner, members):
            count += 1
            if count >= mask.threshold:
                return True
    return False


def is_blocking(mask: SliceMask, members: int) -> bool:
    """Whether ``members`` hits every slice."""
    count = (mask.validators & members).bit_count()
    if count >= mask.blocking:
        return True
    for inner in mask.inner_sets:
        if is_blocking(inner, members):
            count += 1
            if count >= mask.blocking:
                return True
    return False


def names_each_once(mask: SliceMask) -> bool:
    """Whether no node appears twice, so that one more node satisfies at most one more entry."""
    seen = 0
    for validators in _validators_by_level(mask):
        if seen & validators:
            return False
        seen |= validators
    return True


def _validators_by_level(mask: SliceMask) -> Iterable[int]:
    yield mask.validators
    for inner in mask.inner_sets:
        yield from _validators_by_level(inner)


def greatest_quorum_mask(members: int, claims: Iterable[tuple[SliceMask, int]]) -> int:
    """The largest quorum inside ``members``: 0 if there is none.

    `claims` has each claimed quorum set with the bits of the nodes that claim it. A node in no
    claim is never satisfied.
    """
    remaining = [(mask, nodes & members) for mask, nodes in claims if nodes & members]
    while True:
        candidates = 0
        for _, nodes in remaining:
            candidates |= nodes
        satisfied = [(mask, nodes) for mask, nodes in remaining if is_slice(mask, candidates)]
        if len(satisfied) == len(remaining):
            return candidates
        remaining = satisfied


class CompiledQuorumSets:
    """The quorum sets that a coalition's nodes declare, and the numbers of the nodes."""

    def __init__(self, quorum_sets: QuorumSets) -> None:
        """Compile the quorum sets, one for each node of the coalition."""
        self.nodes: Sequence[NodeId] = tuple(sorted(quorum_sets))
        """The sorted nodes. Node number i has bit i in a mask."""
        self.bits: Mapping[NodeId, int] = {
            node: 1 << index for index, node in enumerate(self.nodes)
        }
        """The bit of each node."""

        # Many nodes share one object, which is hashed and compiled only once.
        digest_by_id: dict[int, Digest] = {}
        masks: dict[Digest, SliceMask] = {}
        digests: dict[NodeId, Digest] = {}
        for node in self.nodes:
            quorum_set = quorum_sets[node]
            digest = digest_by_id.get(id(quorum_set))
            if digest is None:
                digest = quorum_set_digest(quorum_set)
                digest_by_id[id(quorum_set)] = digest
                masks[digest] = self.compile(quorum_set)
            digests[node] = digest
        self.digests: Mapping[NodeId, Digest] = digests
        """Digest of the quorum set that each node declares."""
        self.masks: Mapping[Digest, SliceMask] = masks
        """Every declared quorum set by its digest."""

        claims: dict[Digest, int] = {}
        for node, digest in digests.items():
            claims[digest] = claims.get(digest, 0) | self.bits[node]
        self.claims: Sequence[tuple[SliceMask, int]] = tuple(
            (masks[digest], nodes) for digest, nodes in claims.items()
        )
        """Each declared quorum set with the bits of the nodes that declare it."""
        self._mask_by_node = {node: masks[digest] for node, digest in digests.items()}
        """By node, the quorum set that it declares."""
        self._all_declare_the_same = len(masks) == 1

    def compile(self, quorum_set: QuorumSet) -> SliceMask:
        """Turn a quorum set into masks; nodes outside the coalition can never satisfy an entry."""
        validators = 0
        for node in quorum_set.validators:
            validators |= self.bits.get(node, 0)
        inner = tuple(self.compile(inner_set) for inner_set in quorum_set.inner_sets)
        blocking = quorum_set.entry_count - quorum_set.threshold + 1
        return SliceMask(quorum_set.threshold, validators, inner, blocking)

    def mask_of(self, node: NodeId) -> SliceMask:
        """The quorum set that a node declares."""
        return self._mask_by_node[node]

    def members(self, nodes: Iterable[NodeId]) -> int:
        """The bit mask of the given nodes. Unknown nodes are ignored."""
        mask = 0
        for node in nodes:
            mask |= self.bits.get(node, 0)
        return mask

    def names(self, members: int) -> tuple[NodeId, ...]:
        """The nodes whose bits are set, sorted."""
        return tuple(node for node, bit in self.bits.items() if members & bit)

    def convinces(self, node: NodeId, members: int) -> bool:
        """Whether ``members`` contains a quorum that satisfies the quorum set of ``node``."""
        own = self._mask_by_node[node]
        # The quorum is a subset of the members, so they must contain a slice of the node.
        # Counting the validators first spares the call of `is_slice` for a flat quorum set.
        has_enough_validators = (own.validators & members).bit_count() >= own.threshold
        if not has_enough_validators and not (own.inner_sets and is_slice(own, members)):
            return False
        # If all nodes declare the same quorum set, a slice of one is a slice of all: a quorum.
        if self._all_declare_the_same:
            return True
        return is_slice(own, greatest_quorum_mask(members, self.claims))

    def blocks(self, node: NodeId, members: int) -> bool:
        """Whether ``members`` hits every slice of ``node``."""
        return is_blocking(self.mask_of(node), members)
