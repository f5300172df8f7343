"""A network's quorum sets as bit masks, and the operations that all analyses share.

A *level* is a quorum set or one of its inner sets, and its *owners* are the nodes that declare it.
A node is a bit, in the order of the caller's mapping. The validators of a level are a mask, so a
population count tells how many of them a set contains. A validator that a level names twice counts
twice, and is therefore in a second mask too. Two rules say what an incomplete network means. They
affect the answers, and other programs decide otherwise:

- A node without a quorum set is never satisfied, and is in no quorum.
- A validator that is not among the nodes is dropped, and the threshold of its level stays.

An argument ``helpers`` has nodes that agree with everyone, as Byzantine nodes may. That equals
removing them and lowering the thresholds, which Mazières (2015, section 4) calls *deleting* them.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from tclearn.crypto.keys.identity import NodeId

from ...errors import QuorumSetError
from ..sets import QuorumSet

_DEPTH_MAX = 64
"""The deepest nesting of inner sets that can be compiled; far above what ``check_sane`` allows."""

_PASSES_MAX = 100
"""The passes of `closure` over all quorum sets, after which it rechecks only affected ones."""


@dataclass(frozen=True, slots=True)
class Level:
    """A quorum set or inner set, compiled to bit masks: a threshold over nodes and inner sets."""

    threshold: int
    """How many entries are needed; at most 0 is always satisfied."""
    layers: tuple[int, ...]
    """Mask i contains the validators that appear more than i times."""
    inner: tuple["Level", ...]
    """The inner levels; none of them is always or never satisfied."""


ALWAYS = Level(0, (), ())
"""The quorum set that every set of nodes satisfies, even the empty one."""

NEVER = Level(1, (), ())
"""The quorum set that no set of nodes satisfies."""


@dataclass(frozen=True, slots=True)
class TrustStructure:
    """The members of a network and their quorum sets, as masks."""

    members: int
    """The members of the network."""
    demands: tuple[tuple[Level, int], ...]
    """Each distinct satisfiable quorum set, with the mask of the nodes that declare it (its
    owners)."""
    has_fixed_sets: bool = False
    """Whether the protocol ignores the quorum sets that Byzantine nodes announce; see `sides`."""


@dataclass(frozen=True, slots=True, init=False)
class Fbas:
    """A federated Byzantine agreement system: nodes with names, and their quorum sets."""

    nodes: tuple[NodeId, ...]
    """The names; bit i of a mask is node number i."""
    trust: TrustStructure
    """The quorum sets as masks. After `restrict_fbas`, it may have fewer members than `nodes`."""

    def __init__(
        self, quorum_sets: Mapping[NodeId, QuorumSet | None], *, has_fixed_sets: bool = False
    ) -> None:
        """Compile quorum sets. With `has_fixed_sets`, no node can announce a false one."""
        nodes = tuple(quorum_sets)
        _fill(self, nodes, replace(_compile(nodes, quorum_sets), has_fixed_sets=has_fixed_sets))

    def mask(self, names: Iterable[NodeId]) -> int:
        """The mask of these nodes.

        Raises:
            QuorumSetError: A name is not that of a node.
        """
        node_bits = {node: 1 << index for index, node in enumerate(self.nodes)}
        mask = 0
        for name in names:
            if name not in node_bits:
                raise QuorumSetError(f"expected a node of the network, found {name}")
            mask |= node_bits[name]
        return mask

    def names(self, mask: int) -> frozenset[NodeId]:
        """The nodes of a mask."""
        return frozenset(self.nodes[index] for index in bits(mask))

    @property
    def members(self) -> frozenset[NodeId]:
        """The members of the network."""
        return self.names(self.trust.members)


def restrict_fbas(fbas: Fbas, members: int) -> Fbas:
    """The same network with only these members; the others are dropped from every quorum set."""
    if members & fbas.trust.members == fbas.trust.members:
        return fbas
    # The constructor is bypassed, because the quorum sets are compiled already.
    return _fill(object.__new__(Fbas), fbas.nodes, restrict(fbas.trust, members))


def _fill(fbas: Fbas, nodes: tuple[NodeId, ...], trust: TrustStructure) -> Fbas:
    """Set the fields of a new `Fbas`, which is frozen."""
    object.__setattr__(fbas, "nodes", nodes)
    object.__setattr__(fbas, "trust", trust)
    return fbas


def _compile(
    nodes: tuple[NodeId, ...], quorum_sets: Mapping[NodeId, QuorumSet | None]
) -> TrustStructure:
    """Compile the quorum sets, and group the nodes that declare equivalent ones."""
    node_bits = {node: 1 << index for index, node in enumerate(nodes)}

    # Many nodes share one object. It is found by identity: hashing a large quorum set is slow.
    levels_by_id: dict[int, Level] = {}
    owners_by_id: dict[int, int] = {}
    for node, quorum_set in quorum_sets.items():
        if quorum_set is None:
            continue
        identity = id(quorum_set)
        if identity not in levels_by_id:
            levels_by_id[identity] = _compile_level(quorum_set, node_bits, 0)
        owners_by_id[identity] = owners_by_id.get(identity, 0) | node_bits[node]

    claims: dict[Level, int] = {}
    for identity, level in levels_by_id.items():
        if level != NEVER:
            claims[level] = claims.get(level, 0) | owners_by_id[identity]
    all_nodes = (1 << len(nodes)) - 1
    return TrustStructure(all_nodes, tuple(claims.items()))


def _compile_level(quorum_set: QuorumSet, node_bits: Mapping[NodeId, int], depth: int) -> Level:
    if depth > _DEPTH_MAX:
        raise QuorumSetError(f"expected at most {_DEPTH_MAX} levels of inner sets, found more")
    layers: list[int] = []
    for validator in quorum_set.validators:
        if validator not in node_bits:
            continue
        bit = node_bits[validator]
        # Each occurrence of a validator goes into the first layer that lacks it.
        for index, layer in enumerate(layers):
            if not layer & bit:
                layers[index] |= bit
                break
        else:
            layers.append(bit)
    inner = [_compile_level(inner_set, node_bits, depth + 1) for inner_set in quorum_set.inner_sets]
    return simplify(quorum_set.threshold, layers, inner)


def simplify(threshold: int, layers: Iterable[int], inner: Iterable[Level]) -> Level:
    """Normalise a level: no empty mask, no inner level that is always or never satisfied."""
    kept_layers = tuple(layer for layer in layers if layer)
    kept_inner: list[Level] = []
    for level in inner:
        if level == ALWAYS:
            threshold -= 1
        elif level != NEVER:
            kept_inner.append(level)
    if threshold <= 0:
        return ALWAYS
    if threshold > sum(map(int.bit_count, kept_layers)) + len(kept_inner):
        return NEVER
    if threshold == 1 and not kept_layers and len(kept_inner) == 1:
        return kept_inner[0]
    # Sorted, so that equivalent levels are equal.
    return Level(threshold, kept_layers, tuple(sorted(kept_inner, key=_sort_key)))


def _sort_key(level: Level) -> tuple[object, ...]:
    return (level.threshold, level.layers, tuple(map(_sort_key, level.inner)))


def restrict(trust: TrustStructure, members: int) -> TrustStructure:
    """The network of ``members`` alone. Thresholds stay, as if the other nodes had crashed."""
    claims: dict[Level, int] = {}
    for level, owners in trust.demands:
        if owners & members:
            reduced = _restrict(level, members)
            if reduced != NEVER:
                claims[reduced] = claims.get(reduced, 0) | owners & members
    return TrustStructure(trust.members & members, tuple(claims.items()), trust.has_fixed_sets)


def _restrict(level: Level, members: int) -> Level:
    layers = (layer & members for layer in level.layers)
    return simplify(level.threshold, layers, (_restrict(inner, members) for inner in level.inner))


def delete(trust: TrustStructure, helpers: int, gone: int) -> TrustStructure:
    """The network in which ``helpers`` agree with everyone, and ``gone`` are no longer members.

    With the same nodes for both, this is Mazières' delete. A helper that is not gone counts
    towards the thresholds that name it, whether or not it is in the quorum.
    """
    claims: dict[Level, int] = {}
    members = trust.members & ~gone
    for level, owners in trust.demands:
        if owners & members:
            reduced = _delete(level, helpers, members)
            if reduced != NEVER:
                claims[reduced] = claims.get(reduced, 0) | owners & members
    return TrustStructure(members, tuple(claims.items()), trust.has_fixed_sets)


def _delete(level: Level, helpers: int, members: int) -> Level:
    threshold = level.threshold - sum((layer & helpers).bit_count() for layer in level.layers)
    layers = (layer & members & ~helpers for layer in level.layers)
    return simplify(threshold, layers, (_delete(inner, helpers, members) for inner in level.inner))


def is_satisfied(level: Level, members: int) -> bool:
    """Whether ``members`` satisfies at least as many entries as the threshold says."""
    missing = level.threshold
    for layer in level.layers:
        missing -= (layer & members).bit_count()
    if missing <= 0:
        return True
    if missing > len(level.inner):
        return False
    for inner in level.inner:
        if is_satisfied(inner, members):
            missing -= 1
            if missing <= 0:
                return True
    return False


def closure(trust: TrustStructure, pool: int, helpers: int = 0) -> int:
    """Return the largest quorum inside ``pool``, or 0; ``helpers`` agree with everyone."""
    for _ in range(_PASSES_MAX):
        satisfied = 0
        for level, owners in trust.demands:
            if owners & pool and is_satisfied(level, pool | helpers):
                satisfied |= owners
        if not pool & ~satisfied:
            return pool
        pool &= satisfied
    return _closure_by_dependents(trust, pool, helpers)


def _closure_by_dependents(trust: TrustStructure, pool: int, helpers: int) -> int:
    """Finish `closure` in a long cascade: recheck only the quorum sets that name a lost node."""
    dependents: dict[int, list[tuple[Level, int]]] = {}
    lost = 0
    for level, owners in trust.demands:
        for index in bits(named_nodes(level)):
            dependents.setdefault(index, []).append((level, owners))
        if not is_satisfied(level, pool | helpers):
            lost |= owners & pool
    while lost:
        pool &= ~lost
        removed = lost
        lost = 0
        for index in bits(removed):
            for level, owners in dependents.get(index, ()):
                if owners & pool & ~lost and not is_satisfied(level, pool | helpers):
                    lost |= owners & pool
    return pool


def level_of(trust: TrustStructure, bit: int) -> Level:
    """The quorum set of one node."""
    for level, owners in trust.demands:
        if owners & bit:
            return level
    return NEVER


def named_nodes(level: Level) -> int:
    """Every node that a level names, at any depth."""
    mask = level.layers[0] if level.layers else 0
    for inner in level.inner:
        mask |= named_nodes(inner)
    return mask


def weight(trust: TrustStructure) -> int:
    """The number of levels in all quorum sets: the cost of one pass over them."""
    return sum(_count_levels(level) for level, _ in trust.demands)


def _count_levels(level: Level) -> int:
    return 1 + sum(map(_count_levels, level.inner))


def lowest_bit(mask: int) -> int:
    """The mask of the first node of a set; 0 if the set is empty."""
    return mask & -mask


def highest_bit(mask: int) -> int:
    """The mask of the last node of a set that is not empty."""
    return 1 << (mask.bit_length() - 1)


def bits(mask: int) -> Iterator[int]:
    """The positions of the set bits of a mask, from the lowest."""
    while mask:
        low = mask & -mask
        yield low.bit_length() - 1
        mask ^= low
