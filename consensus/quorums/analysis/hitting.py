"""Finds a smallest blocking set by implicit hitting sets, with a SAT solver.

A blocking set hits every quorum. The solver finds a smallest set that hits the known quorums. If a
quorum remains without that set, it is added to the known ones; otherwise the set is a smallest
blocking set. Each iteration proves a lower bound.
"""

from .deadline import Deadline
from .errors import UndecidedError
from .fbas import Fbas, closure
from .formula import Clauses
from .minimum import Minimum
from .quorums import Classes, shrink_quorum
from .sat import Sat
from .symmetry import prefix


def minimum_blocking_by_sat(fbas: Fbas, some: int, deadline: Deadline) -> Minimum:
    """A blocking set with the fewest nodes, or bounds on how many it needs.

    Args:
        fbas: The core of the network.
        some: Any blocking set, as an upper bound.
    """
    trust = fbas.trust
    classes = Classes.of(trust)
    clauses = Clauses()
    taken = [clauses.unary(part.bit_count()) for part in classes.parts]
    above = clauses.at_most([each for number in taken for each in number], some.bit_count())
    demand_counts = [0] * len(taken)
    lower = 0
    with Sat(clauses.items) as solver:
        try:
            while lower < some.bit_count():
                model = solver.model([-above[lower]], deadline)
                if model is None:
                    lower += 1
                    continue
                hit = 0
                for part, number in zip(classes.parts, taken, strict=True):
                    hit |= prefix(part, sum(each in model for each in number))
                # Add many quorums per solver call: each is hit in the class that was hit least so
                # far.
                while left := closure(trust, trust.members & ~hit):
                    demand = _demand(classes, shrink_quorum(trust, classes, left))
                    solver.add(
                        [[n[least - 1] for n, least in zip(taken, demand, strict=True) if least]]
                    )
                    _, _, place = min(
                        (least, demand_counts[place], place)
                        for place, least in enumerate(demand)
                        if least
                    )
                    demand_counts[place] += 1
                    hit |= prefix(classes.parts[place], demand[place])
                some = min(some, hit, key=int.bit_count)
        except UndecidedError:
            pass
    return Minimum(fbas.names(some), lower)


def _demand(classes: Classes, quorum: int) -> list[int]:
    """The count of each class that hits a quorum, whichever nodes of the class it has."""
    return [
        part.bit_count() - (part & quorum).bit_count() + 1 if part & quorum else 0
        for part in classes.parts
    ]
