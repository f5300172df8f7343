"""Questions about a trust graph that no command asks, but that published results answer."""

from collections.abc import Iterator

from tclearn.consensus.quorums.analysis.bounds import each_once
from tclearn.consensus.quorums.analysis.clusters import ClosedForm, compute_closed_form
from tclearn.consensus.quorums.analysis.deadline import Deadline, check, never
from tclearn.consensus.quorums.analysis.errors import UndecidedError
from tclearn.consensus.quorums.analysis.fbas import (
    Fbas,
    Level,
    TrustStructure,
    bits,
    closure,
    named_nodes,
    restrict,
    simplify,
)
from tclearn.consensus.quorums.analysis.quorums import Classes, decisions, minimal_quorums
from tclearn.consensus.quorums.analysis.symmetry import (
    SetFamily,
    collect_family,
    find_symmetry_classes,
    prefix,
)
from tclearn.crypto.keys.identity import NodeId


def top_tier(fbas: Fbas, deadline: Deadline = never) -> frozenset[NodeId]:
    """The union of the minimal quorums, which equals that of the minimal blocking sets.

    Raises:
        UndecidedError: The deadline expired.
    """
    family = minimal_quorums(fbas, deadline)
    if not family.complete:
        raise UndecidedError("the search for minimal quorums reached its time limit")
    return family.nodes


def all_quorums(fbas: Fbas, deadline: Deadline = never) -> SetFamily:
    """All quorums, minimal or not; there may be very many orbits of them.

    Args:
        deadline: On expiry, the family is incomplete.
    """
    trust = restrict(fbas.trust, closure(fbas.trust, fbas.trust.members))
    parts = find_symmetry_classes(trust)
    takes = tuple(
        tuple(prefix(part, count) for count in range(part.bit_count() + 1)) for part in parts
    )
    return collect_family(fbas, parts, _quorum_masks(trust, Classes(parts, takes), deadline))


def _quorum_masks(trust: TrustStructure, classes: Classes, deadline: Deadline) -> Iterator[int]:
    """One quorum of each orbit, minimal or not."""
    stack = [(0, trust.members, 0)]
    while stack:
        check(deadline)
        chosen, available, decided = stack.pop()
        if chosen & ~closure(trust, available):
            continue  # no quorum contains the chosen nodes
        place = next(
            (index for index, part in enumerate(classes.parts) if not part & decided), None
        )
        if place is not None:
            stack.extend(decisions(classes, place, chosen, available, decided))
        elif chosen:
            yield chosen


def closed_form(fbas: Fbas) -> ClosedForm | None:
    """The closed form of a network that is one symmetric cluster, else None.

    Nodes that the cluster does not name are ignored.
    """
    clusters = find_clusters(fbas)
    if len(clusters) != 1 or not each_once(clusters[0]):
        return None
    (level,) = clusters
    return compute_closed_form(level)


def find_clusters(fbas: Fbas) -> list[Level]:
    """The satisfiable quorum sets that are declared by all the nodes that they name."""
    trust = fbas.trust
    claims: dict[Level, int] = {}
    for level, owners in trust.demands:
        for place in bits(owners):
            own = _with_itself(level, 1 << place)
            claims[own] = claims.get(own, 0) | 1 << place
    clusters = []
    for level, owners in claims.items():
        named = named_nodes(level)
        if named and not named & ~owners and closure(trust, named) == named:
            clusters.append(level)
    return clusters


def _with_itself(level: Level, bit: int) -> Level:
    """A node's quorum set with the node itself added, and the threshold raised to match.

    A node is in each of its own quorums, so "2 of the other 3" means "3 of all 4". Written that
    way, the quorum sets of nodes that omit themselves become equal.
    """
    if named_nodes(level) & bit or not level.threshold:
        return level
    first, *rest = level.layers or (0,)
    return simplify(level.threshold + 1, (first | bit, *rest), level.inner)
