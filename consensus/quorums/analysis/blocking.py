"""Blocking sets: nodes whose joint failure halts the network (loss of liveness).

A set blocks if it hits every quorum. The search decides one class of interchangeable nodes after
another. It takes a quorum that the current choice does not hit; one of that quorum's undecided
classes must be hit. The remaining nodes must contain no quorum. For minimality, every chosen node
must be the only one that hits some quorum.

Sets of nodes are bit masks. `symmetry` explains classes, their *parts* and *takes*, and orbits.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from itertools import islice

from . import sat
from .deadline import Deadline, check, never
from .engine import Engine, by_engine, solver_wanted
from .fbas import ALWAYS, Fbas, TrustStructure, bits, closure, level_of, lowest_bit, weight
from .graph import core
from .hitting import minimum_blocking_by_sat
from .minimum import Minimum, find_minimum
from .quorums import Classes, shrink_quorum
from .symmetry import SetFamily, class_thresholds, collect_family, prefix

_WORK_MAX = 400_000
"""The maximum number of quorum set levels that `_Search.any_mask` examines: about half a second."""


def minimal_blocking_sets(fbas: Fbas, deadline: Deadline = never) -> SetFamily:
    """All minimal blocking sets.

    In a network without a quorum, the only minimal blocking set is empty.

    Args:
        deadline: On expiry, the family is incomplete.
    """
    search = _Search.of(core(fbas).trust)
    return collect_family(fbas, search.blockers.parts, search.masks(None, deadline))


def minimum_blocking_set(
    fbas: Fbas, deadline: Deadline = never, engine: Engine = Engine.AUTO
) -> Minimum:
    """A blocking set with the fewest nodes, or bounds on how many it needs.

    Raises:
        SolverMissingError: A solver was requested and is not installed.
    """
    core_fbas = core(fbas)
    search = _Search.of(core_fbas.trust)

    def by_python(until: Deadline) -> Minimum:
        sets_up_to = partial(search.masks, deadline=until)
        return find_minimum(core_fbas, search.blockers.takes, sets_up_to, search.any_mask)

    def by_solver(until: Deadline) -> Minimum:
        return minimum_blocking_by_sat(core_fbas, search.any_mask(), until)

    if not solver_wanted(engine, sat.MODULE):
        return by_python(deadline)
    return by_engine(engine, by_python, by_solver, deadline)


@dataclass(frozen=True, slots=True)
class _Search:
    """A search for minimal blocking sets, over the classes of interchangeable nodes in a core."""

    trust: TrustStructure
    """The components that contain a quorum."""
    quorums: Classes
    """The subsets of each class of interchangeable nodes that a minimal quorum can have."""
    blockers: Classes
    """The subsets of each class of interchangeable nodes that a minimal blocking set can have."""

    @classmethod
    def of(cls, trust: TrustStructure) -> "_Search":
        """Prepare the search in a core."""
        quorums = Classes.of(trust)
        thresholds = class_thresholds(trust, quorums.parts)
        takes = tuple(map(partial(_useful_takes, trust), quorums.parts, thresholds, strict=True))
        return cls(trust, quorums, Classes(quorums.parts, takes))

    def masks(self, size_max: int | None, deadline: Deadline) -> Iterator[int]:
        """Yield the minimal blocking sets up to a size as bit masks, one per symmetric family.

        Raises:
            UndecidedError: The deadline expired.
        """
        trust = self.trust
        parts = self.blockers.parts
        stack = [(0, 0)]
        while stack:
            check(deadline)
            chosen, decided = stack.pop()
            if closure(trust, decided & ~chosen):
                continue  # the nodes that were passed over contain a quorum, which nothing can hit
            if not self._all_needed(chosen):
                continue  # no superset is minimal
            surviving = closure(trust, trust.members & ~chosen)
            if not surviving:
                yield chosen
                continue

            # Branch on a class of a surviving quorum: one of its classes must be hit.
            quorum = shrink_quorum(trust, self.quorums, surviving)
            if size_max is not None:
                room = size_max - chosen.bit_count()
                if self._lower_bound(quorum, surviving, decided, room) > room:
                    continue
            index = next(index for index, part in enumerate(parts) if part & quorum & ~decided)
            part = parts[index]
            stack.extend(
                (chosen | take, decided | part)
                for take in self.blockers.takes[index]
                if size_max is None or (chosen | take).bit_count() <= size_max
            )

    def _lower_bound(self, quorum: int, surviving: int, decided: int, room: int) -> int:
        """A lower bound on the nodes needed to hit every remaining quorum.

        Quorums without a common undecided node are hit by different nodes. The count begins with
        `quorum`, a minimal one among the `surviving` nodes, and stops once it exceeds `room`.
        """
        needed = 0
        while True:
            # The first take of a class is empty, so the second is the smallest that can hit.
            smallest_takes = [
                takes[1].bit_count()
                for part, takes in zip(self.blockers.parts, self.blockers.takes, strict=True)
                if part & quorum & ~decided and len(takes) > 1
            ]
            # If no undecided class can hit the quorum, no number of nodes is enough.
            needed += min(smallest_takes, default=room + 1)
            if needed > room:
                return needed
            surviving = closure(self.trust, surviving & ~self._undecided_classes(quorum, decided))
            if not surviving:
                return needed
            quorum = shrink_quorum(self.trust, self.quorums, surviving)

    def _undecided_classes(self, quorum: int, decided: int) -> int:
        """Return the mask of the node classes that meet `quorum` and are not yet branched on."""
        mask = 0
        for part in self.blockers.parts:
            if part & quorum & ~decided:
                mask |= part
        return mask

    def any_mask(self) -> int:
        """Find some blocking set by greedily removing nodes, starting from the lowest.

        In a large network not every node is tried.
        """
        blocking = self.trust.members
        tries = _WORK_MAX // max(1, weight(self.trust))
        for index in islice(bits(self.trust.members), tries):
            smaller = blocking & ~(1 << index)
            if not closure(self.trust, self.trust.members & ~smaller):
                blocking = smaller
        return blocking

    def _all_needed(self, chosen: int) -> bool:
        """Whether each chosen node is the only chosen member of some quorum, and so is needed."""
        rest = self.trust.members & ~chosen
        return all(
            closure(self.trust, rest | lowest_bit(part & chosen))
            for part in self.blockers.parts
            if part & chosen
        )


def _useful_takes(
    trust: TrustStructure, part: int, thresholds: frozenset[int] | None
) -> tuple[int, ...]:
    """Return the subsets of some interchangeable nodes that a minimal blocking set can have.

    A useful subset is empty, or leaves one node fewer than one of the class's `thresholds`. These
    are None if the class shares a level with other entries; then every count may matter.
    """
    size = part.bit_count()
    if thresholds is None:
        counts = set(range(size + 1))
    else:
        counts = {0} | {size - threshold + 1 for threshold in thresholds if threshold <= size}
        # Nodes that need no others are quorums on their own, so all of them must fail.
        if level_of(trust, lowest_bit(part)) == ALWAYS:
            counts.add(size)
    return tuple(prefix(part, count) for count in sorted(counts))
