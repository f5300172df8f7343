"""Finds a smallest blocking set by implicit hitting sets, with a SAT solver.

A blocking set hits every quorum. The solver finds a smallest set that hits the known quorums. If a
quorum remains without that set, it is added to the known ones; otherwise the set is a smallest
blocking set. Each iteration proves a lower bound.
"""

from .deadline import Deadline
from .errors import UndecidedError
from .fbas import Fbas, closure
from .formula import Clauses, value
from .minimum import Minimum
from .quorums import Classes, shrink_quorum
from .sat import Sat
from .symmetry import prefix


def minimum_blocking_by_sat(fbas: Fbas, best: int, deadline: Deadline) -> Minimum:
    """A blocking set with the fewest nodes, or bounds on how many it needs.

    Args:
        fbas: The core of the network.
        best: The mask of the smallest blocking set known so far, which is the upper bound.
    """
    trust = fbas.trust
    classes = Classes.of(trust)
    clauses = Clauses()
    # The solver chooses how many nodes of each class fail. `more_than` limits their total.
    failed_counts = [clauses.unary(part.bit_count()) for part in classes.parts]
    more_than = clauses.at_most(
        [variable for number in failed_counts for variable in number], best.bit_count()
    )
    times_hit = [0] * len(failed_counts)
    lower = 0
    with Sat(clauses.items) as solver:
        try:
            while lower < best.bit_count():
                model = solver.model([-more_than[lower]], deadline)
                if model is None:
                    lower += 1  # so few nodes cannot even hit the known quorums
                    continue
                hit = 0
                for part, number in zip(classes.parts, failed_counts, strict=True):
                    hit |= prefix(part, value(number, model))

                # Extend the set until it blocks, so that one solver call yields many quorums.
                while surviving := closure(trust, trust.members & ~hit):
                    needed = _counts_that_hit(classes, shrink_quorum(trust, classes, surviving))
                    hits_quorum = [
                        number[least - 1]
                        for number, least in zip(failed_counts, needed, strict=True)
                        if least
                    ]
                    solver.add([hits_quorum])
                    # Hit it in the cheapest class; of those, in the one hit least often so far.
                    _, _, index = min(
                        (least, times_hit[index], index)
                        for index, least in enumerate(needed)
                        if least
                    )
                    times_hit[index] += 1
                    hit |= prefix(classes.parts[index], needed[index])
                best = min(best, hit, key=int.bit_count)
        except UndecidedError:
            pass  # the bounds found so far hold
    return Minimum(fbas.names(best), lower)


def _counts_that_hit(classes: Classes, quorum: int) -> list[int]:
    """For each class, how many nodes must fail to leave fewer than the quorum has of that class.

    The count is 0 for a class that has no node in the quorum, and so cannot hit it.
    """
    counts = []
    for part in classes.parts:
        if part & quorum:
            spare_count = (part & ~quorum).bit_count()
            counts.append(spare_count + 1)
        else:
            counts.append(0)
    return counts
