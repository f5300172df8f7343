"""Lower bounds on the size of a quorum, from the smallest slices of its members.

The searches use these bounds to skip branches that cannot give a small enough quorum. A *level* is
a quorum set or one of its inner sets, and sets of nodes are bit masks (see `fbas`).

If every node appears once in a quorum set, the cheapest entries at every level give its cheapest
slice. If a node appears twice, entries overlap and no bound is claimed.
"""

from .fbas import Level, TrustStructure, is_satisfied, named_nodes


def each_once(level: Level) -> bool:
    """Whether a quorum set names every node at most once, including its inner sets."""
    seen = 0
    for layer in level.layers:
        if seen & layer:
            return False
        seen |= layer
    for inner in level.inner:
        inside = named_nodes(inner)
        if seen & inside or not each_once(inner):
            return False
        seen |= inside
    return True


def demands_without_repeats(trust: TrustStructure) -> tuple[tuple[Level, int], ...]:
    """The quorum sets that name no node twice, each with the mask of the nodes that declare it."""
    return tuple((level, owners) for level, owners in trust.demands if each_once(level))


def missing_nodes_bound(demands: tuple[tuple[Level, int], ...], chosen: int) -> int:
    """A lower bound on the further nodes of a quorum that contains ``chosen``.

    `demands` is the result of `demands_without_repeats`.
    """
    return max(
        (_missing(level, chosen) for level, owners in demands if owners & chosen),
        default=0,
    )


def _missing(level: Level, chosen: int) -> int:
    """Return a lower bound on the nodes that ``chosen`` lacks to satisfy a quorum set."""
    if is_satisfied(level, chosen):
        return 0
    validators = level.layers[0] if level.layers else 0  # bit mask of the directly named nodes
    inner_costs = [_missing(inner, chosen) for inner in level.inner]
    entries_needed = level.threshold - (validators & chosen).bit_count() - inner_costs.count(0)

    # Validators go first: they cost one node each, and no unsatisfied inner level costs less.
    validator_count = min(entries_needed, (validators & ~chosen).bit_count())
    unsatisfied_costs = sorted(cost for cost in inner_costs if cost)
    return validator_count + sum(unsatisfied_costs[: entries_needed - validator_count])
