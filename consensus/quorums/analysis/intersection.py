"""Quorum intersection: whether two quorums can agree without one node in common.

Two components that each contain a quorum are an immediate witness. Within one component, the search
looks for a quorum whose complement also contains a quorum. It looks for the smaller of the two,
whose size is bounded from below by the cheapest slice of its members.
"""

from tclearn.crypto.keys.identity import NodeId

from . import sat
from .bounds import demands_without_repeats, missing_nodes_bound
from .deadline import Deadline, check, never
from .engine import Engine, by_engine, solver_wanted
from .fbas import Fbas, TrustStructure, closure, restrict
from .formula import split_formula, value
from .graph import core, quorum_components
from .quorums import Classes, decisions, next_class, shrink_quorum
from .sat import Sat
from .symmetry import prefix

Pair = tuple[int, int]
"""Two disjoint quorums, as masks."""


def disjoint_quorums(
    fbas: Fbas, deadline: Deadline = never, engine: Engine = Engine.AUTO
) -> tuple[frozenset[NodeId], frozenset[NodeId]] | None:
    """Two quorums without a common node, or None if every two quorums share one.

    A network without a quorum also has no disjoint ones; ``minimal_quorums`` or the top tier
    distinguishes it from a network whose quorums intersect.

    Raises:
        SolverMissingError: A solver was requested and is not installed.
        UndecidedError: The deadline expired.
    """

    def by_python(until: Deadline) -> Pair | None:
        return disjoint_masks(fbas.trust, until)

    def by_solver(until: Deadline) -> Pair | None:
        return disjoint_by_sat(core(fbas).trust, until)

    if solver_wanted(engine, sat.MODULE):
        pair = by_engine(engine, by_python, by_solver, deadline)
    else:
        pair = by_python(deadline)
    if pair is None:
        return None
    first, second = pair
    return fbas.names(first), fbas.names(second)


def disjoint_masks(trust: TrustStructure, deadline: Deadline = never) -> Pair | None:
    """Two disjoint minimal quorums, or None.

    Raises:
        UndecidedError: The deadline expired.
    """
    components = quorum_components(trust)
    if len(components) > 1:
        return _any_minimal_quorum(trust, components[0]), _any_minimal_quorum(trust, components[1])
    if not components:
        return None
    return disjoint_inside(restrict(trust, components[0]), deadline)


def _any_minimal_quorum(trust: TrustStructure, component: int) -> int:
    restricted = restrict(trust, component)
    return shrink_quorum(restricted, Classes.of(restricted), restricted.members)


def disjoint_inside(trust: TrustStructure, deadline: Deadline) -> Pair | None:
    """Search one component for two disjoint minimal quorums; None if there are none.

    Raises:
        UndecidedError: The deadline expired.
    """
    classes = Classes.of(trust)
    repeat_free_demands = demands_without_repeats(trust)
    # The smaller of two disjoint quorums has at most half of the nodes that both can have.
    size_max = sum(map(_joint_count_max, classes.parts, classes.takes, strict=True)) // 2
    stack = [(0, trust.members, 0)]
    while stack:
        check(deadline)
        chosen, available, decided = stack.pop()
        available = closure(trust, available)
        if not available or chosen & ~available:
            continue  # no quorum contains the chosen nodes
        inside = closure(trust, chosen)
        # The first quorum is the one inside the chosen nodes; until there is one, it needs all.
        reserved = inside or chosen
        rest = closure(trust, trust.members & ~reserved)
        if not rest:
            continue  # they leave no second quorum
        if inside:
            return shrink_quorum(trust, classes, inside), shrink_quorum(trust, classes, rest)
        if chosen.bit_count() + missing_nodes_bound(repeat_free_demands, chosen) > size_max:
            continue  # this would be the larger quorum; another branch finds the smaller one
        class_index = next_class(trust, classes, chosen, available, decided)
        if class_index is not None:
            stack.extend(decisions(classes, class_index, chosen, available, decided))
    return None


def _joint_count_max(part: int, takes: tuple[int, ...]) -> int:
    """The most nodes of a class that two disjoint minimal quorums can have together."""
    counts = [take.bit_count() for take in takes]
    return max(
        first + second
        for first in counts
        for second in counts
        if first + second <= part.bit_count()
    )


def disjoint_by_sat(trust: TrustStructure, deadline: Deadline) -> Pair | None:
    """Ask the SAT solver for two disjoint minimal quorums; None if there are none.

    Raises:
        UndecidedError: The deadline expired.
    """
    split = split_formula(trust, lies=False)
    with Sat(split.clauses.items) as solver:
        model = solver.model((), deadline)
    if model is None:
        return None
    first, second = split.sides
    # The model gives only counts. The second quorum gets its nodes from those the first has left.
    one = 0
    other = 0
    for part, in_first, in_second in zip(split.parts, first, second, strict=True):
        first_nodes = prefix(part, value(in_first, model))
        one |= first_nodes
        other |= prefix(part & ~first_nodes, value(in_second, model))
    classes = Classes.of(trust)
    return shrink_quorum(trust, classes, one), shrink_quorum(trust, classes, other)
