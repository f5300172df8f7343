"""Splitting sets: Byzantine nodes that together can fork the network (loss of safety).

A set splits if deleting it in the sense of Mazières (it then satisfies every node that names it)
leaves two disjoint quorums; `sides` has the stricter rule for protocols with fixed quorum sets.

Splitting is not monotone: a larger set may absorb one of the quorums. *Containing* a splitting set
is monotone, and can be decided by leaving out at most two nodes. If a subset D splits the network
into the quorums A and B, the other nodes of the set only help, provided that one node of A and one
of B remain.

The minimal splitting sets are the minimal sets that contain a splitting set. They are searched
class by class, as the quorums are.
"""

from collections.abc import Iterator
from functools import partial
from itertools import combinations_with_replacement

from . import cp, sat
from .deadline import Deadline, after, check, never
from .engine import Engine, by_engine, is_installed, solver_wanted
from .errors import UndecidedError
from .fbas import Fbas, TrustStructure, bits, lowest_bit, named_nodes, weight
from .minimum import Minimum, find_minimum
from .quorums import Classes
from .sides import find_sides
from .splitting_by_solver import minimum_splitting_by_cp, minimum_splitting_by_sat, splitting_by_sat
from .symmetry import SetFamily, class_thresholds, collect_family, find_symmetry_classes, prefix

_STEPS_BEFORE_SOLVER = 40
"""Steps before a solver is used; each step is one search for disjoint quorums."""

_STEPS_MAX = 300
"""Steps spent on finding any splitting set after the deadline, to obtain a bound."""

_WORK_MAX = 5_000_000
"""The limit on steps times levels times nodes in `any_splitting`, about half a second."""


def minimal_splitting_sets(
    fbas: Fbas, deadline: Deadline = never, engine: Engine = Engine.AUTO
) -> SetFamily:
    """All minimal splitting sets, among all members of the network.

    If two quorums are already disjoint, the empty set is the only one. To count only some nodes,
    restrict the network first (``core``, ``satisfiable``).

    Args:
        deadline: On expiry, the family is incomplete.

    Raises:
        SolverMissingError: A solver was requested and is not installed.
    """
    trust = fbas.trust
    classes = _candidates(trust)

    def by_python(until: Deadline) -> SetFamily:
        masks = _minimal_splitting_masks(trust, classes, None, until)
        return collect_family(fbas, classes.parts, masks)

    def by_solver(until: Deadline) -> SetFamily:
        return collect_family(fbas, classes.parts, splitting_by_sat(trust, until))

    if not solver_wanted(engine, sat.MODULE):
        return by_python(deadline)
    return by_engine(engine, by_python, by_solver, deadline, _STEPS_BEFORE_SOLVER)


def minimum_splitting_set(
    fbas: Fbas, deadline: Deadline = never, engine: Engine = Engine.AUTO
) -> Minimum:
    """A splitting set with the fewest nodes, or bounds on how many it needs.

    Raises:
        SolverMissingError: A solver was requested and is not installed.
    """
    trust = fbas.trust
    classes = _candidates(trust)

    def by_python(until: Deadline) -> Minimum:
        sets_up_to = partial(_minimal_splitting_masks, trust, classes, deadline=until)
        return find_minimum(fbas, classes.takes, sets_up_to, partial(any_splitting, trust, classes))

    # Either solver can answer this question. CP-SAT does so only if the SAT solver is missing.
    if engine is not Engine.PYTHON and not is_installed(sat.MODULE) and is_installed(cp.MODULE):
        by_solver = partial(minimum_splitting_by_cp, fbas)
    elif solver_wanted(engine, sat.MODULE):
        by_solver = partial(minimum_splitting_by_sat, fbas)
    else:
        return by_python(deadline)
    return by_engine(engine, by_python, by_solver, deadline, _STEPS_BEFORE_SOLVER)


def splits(trust: TrustStructure, byzantine: int, deadline: Deadline = never) -> bool:
    """Whether two quorums can disagree if exactly these nodes are Byzantine.

    Raises:
        UndecidedError: The deadline expired.
    """
    return find_sides(trust, byzantine, deadline) is not None


def contains_splitting(trust: TrustStructure, byzantine: int, deadline: Deadline = never) -> bool:
    """Whether a subset of these nodes is a splitting set.

    Raises:
        UndecidedError: The deadline expired.
    """
    if splits(trust, byzantine, deadline):
        return True

    # The set may have absorbed one quorum or both. Sparing one node of each restores them.
    parts = find_symmetry_classes(trust)
    for spared in sorted(lowest_bit(part & byzantine) for part in parts):
        if spared and splits(trust, byzantine & ~spared, deadline):
            return True
    for first, second in combinations_with_replacement(parts, 2):
        spared = _pick_pair(first & byzantine, second & byzantine)
        if spared and splits(trust, byzantine & ~spared, deadline):
            return True
    return False


def _pick_pair(first: int, second: int) -> int:
    """One node of each of two classes, or two of the same; 0 if there are too few."""
    one = lowest_bit(first)
    other = lowest_bit(second & ~one)
    if not one or not other:
        return 0
    return one | other


def _minimal_splitting_masks(
    trust: TrustStructure, classes: Classes, size_max: int | None, deadline: Deadline
) -> Iterator[int]:
    """Yield the minimal splitting sets up to a size as bit masks, one per symmetric family.

    Raises:
        UndecidedError: The deadline expired.
    """
    candidates = 0
    for part in classes.parts:
        candidates |= part
    stack = [(0, 0)]
    while stack:
        check(deadline)
        chosen, decided = stack.pop()
        if size_max is not None and chosen.bit_count() > size_max:
            continue
        if splits(trust, chosen, deadline):
            if _is_minimal(trust, classes, chosen, deadline):
                yield chosen
            continue
        if size_max is not None and chosen.bit_count() == size_max:
            continue
        if not contains_splitting(trust, chosen | (candidates & ~decided), deadline):
            continue  # not even all undecided nodes would be enough
        index = next(
            (index for index, part in enumerate(classes.parts) if not part & decided), None
        )
        if index is not None:
            part = classes.parts[index]
            stack.extend((chosen | take, decided | part) for take in classes.takes[index])


def any_splitting(trust: TrustStructure, classes: Classes) -> int | None:
    """Some splitting set, or None if none was found quickly.

    It looks for two nodes that disagree if all others are Byzantine. It then makes one node after
    another honest, the least named first, wherever the rest still splits the network.
    """
    work = weight(trust) * trust.members.bit_count()
    until = after(min(_STEPS_MAX, _WORK_MAX // max(1, work)))
    byzantine: int | None = None
    try:
        for first, second in combinations_with_replacement(find_symmetry_classes(trust), 2):
            check(until)
            spared = _pick_pair(first, second)
            if spared and splits(trust, trust.members & ~spared, until):
                byzantine = trust.members & ~spared
                break
        if byzantine is None:
            return None
        for part in reversed(classes.parts):
            for index in bits(part & byzantine):
                check(until)
                if splits(trust, byzantine & ~(1 << index), until):
                    byzantine &= ~(1 << index)
    except UndecidedError:
        pass  # the set found so far splits, although it may not be minimal
    return byzantine


def _is_minimal(
    trust: TrustStructure, classes: Classes, byzantine: int, deadline: Deadline
) -> bool:
    """Whether removing one node of any class leaves no splitting set."""
    return not any(
        contains_splitting(trust, byzantine & ~lowest_bit(part & byzantine), deadline)
        for part in classes.parts
        if part & byzantine
    )


def _candidates(trust: TrustStructure) -> Classes:
    """The classes that can have a node in a minimal splitting set, the most often named first.

    A node that no quorum set names is left out, because its lies convince nobody.
    """
    naming = [(named_nodes(level), owners.bit_count()) for level, owners in trust.demands]

    def times_named(part: int) -> int:
        return sum(owner_count for named, owner_count in naming if part & named)

    parts = [part for part in find_symmetry_classes(trust) if times_named(part)]
    parts.sort(key=times_named, reverse=True)
    thresholds = class_thresholds(trust, tuple(parts))
    return Classes(tuple(parts), tuple(map(_useful_takes, parts, thresholds, strict=True)))


def _useful_takes(part: int, thresholds: frozenset[int] | None) -> tuple[int, ...]:
    """Return the subsets of some interchangeable nodes that a minimal splitting set can have.

    Suppose that the two quorums need s and t of the class's n nodes, both among its `thresholds`.
    If the second has no honest node of the class, t nodes must be Byzantine. If both have honest
    ones, they must share s + t - n Byzantine nodes.

    `thresholds` is None if some quorum set or inner set counts this class together with other nodes
    or inner sets, as in "5 of these 3 and those 4". Its threshold then does not say how many nodes
    of this class are needed, so every count is tried.
    """
    size = part.bit_count()
    if thresholds is None:
        counts = set(range(size + 1))
    else:
        overlaps = {first + second - size for first in thresholds for second in thresholds}
        counts = {0} | {count for count in thresholds | overlaps if 0 < count <= size}
    return tuple(prefix(part, count) for count in sorted(counts))
