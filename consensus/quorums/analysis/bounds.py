"""Lower bounds on the size of a quorum, from the smallest slices of its members.

If every node appears once in a quorum set, the cheapest entries at every level give its cheapest
slice. If a node appears twice, entries overlap and no bound is claimed.
"""

from .fbas import Level, TrustStructure, is_satisfied, named_nodes


def each_once(level: Level) -> bool:
    """Whether a level names every node at most once, at any depth."""
    seen = 0
    for layer in level.layers:
        if seen & layer:
            return False
        seen |= layer
    for each in level.inner:
        inside = named_nodes(each)
        if seen & inside or not each_once(each):
            return False
        seen |= inside
    return True


def plain_demands(trust: TrustStructure) -> tuple[tuple[Level, int], ...]:
    """The quorum sets for which a bound holds."""
    return tuple((level, owners) for level, owners in trust.demands if each_once(level))


def missing_nodes_bound(plain: tuple[tuple[Level, int], ...], chosen: int) -> int:
    """A lower bound on the further nodes of a quorum that contains ``chosen``."""
    return max(
        (_missing(level, chosen) for level, owners in plain if owners & chosen),
        default=0,
    )


def _missing(level: Level, chosen: int) -> int:
    """A lower bound on the further nodes that satisfy a level together with ``chosen``."""
    if is_satisfied(level, chosen):
        return 0
    own = level.layers[0] if level.layers else 0
    missing = level.threshold - (own & chosen).bit_count()
    prices = sorted(_missing(each, chosen) for each in level.inner)
    free = (own & ~chosen).bit_count()
    cheap = [price for price in prices if price == 0]
    # Validators cost one each, and no unsatisfied inner level costs less.
    rest = missing - len(cheap)
    return min(rest, free) + sum(prices[len(cheap) : len(cheap) + max(0, rest - free)])
