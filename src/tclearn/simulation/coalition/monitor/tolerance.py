"""The faulty hospitals that quorum sets tolerate, and the changes that lower their number."""

from collections.abc import Callable, Iterator, Sequence
from itertools import count, pairwise
from typing import Final

from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets
from tclearn.formatting.humanize import plural
from tclearn.ledger.membership import Membership

_SEARCH_STEPS_MAX: Final = 10_000
"""Steps of the search for a smallest set; a time limit would not be deterministic."""


def describe_weakenings(memberships: Sequence[Membership]) -> Iterator[str]:
    """Yield a sentence for each change after which fewer hospitals can halt or fork the ledger."""
    counters = {"halts": count_tolerated_failures, "forks": count_tolerated_liars}
    for before, after in pairwise(memberships):
        if before.quorum_sets == after.quorum_sets:
            continue
        for failure, count_tolerated in counters.items():
            old, new = count_tolerated(before.quorum_sets), count_tolerated(after.quorum_sets)
            if new < old:
                yield (
                    f"{_name_change(before, after)} in block {after.since - 1} lowers the "
                    f"tolerance against {failure} from {old} to {plural(new, 'faulty hospital')}"
                )


def _name_change(before: Membership, after: Membership) -> str:
    old, new = before.quorum_sets, after.quorum_sets
    if joined := new.keys() - old.keys():
        return f"the join of {min(joined)}"
    if left := old.keys() - new.keys():
        return f"the leave of {min(left)}"
    return f"the new quorum set of {min(each for each in new if new[each] != old[each])}"


def count_tolerated_failures(sets: QuorumSets) -> int:
    """The number of arbitrary hospitals that may fail without stopping the coalition.

    If the search gives up, this is an upper bound, so that no violation is reported wrongly.
    """
    shared = _shared_flat_set(sets)
    if shared is not None:
        return len(shared.validators) - shared.threshold
    from tclearn.consensus.quorums.analysis import Engine, Fbas, minimum_blocking_set

    bounds = minimum_blocking_set(Fbas(sets), _limit_steps(), Engine.PYTHON)
    return (bounds.upper or 1) - 1


def count_tolerated_liars(sets: QuorumSets) -> int:
    """The number of arbitrary hospitals that may equivocate without forking the ledger.

    If the search gives up, this is an upper bound.
    """
    shared = _shared_flat_set(sets)
    if shared is not None:
        overlap = 2 * shared.threshold - len(shared.validators)
        return max(0, overlap - 1)
    from tclearn.consensus.quorums.analysis import Engine, Fbas, minimum_splitting_set

    bounds = minimum_splitting_set(Fbas(sets), _limit_steps(), Engine.PYTHON)
    return len(sets) - 1 if bounds.upper is None else max(0, bounds.upper - 1)


def _shared_flat_set(sets: QuorumSets) -> QuorumSet | None:
    """The quorum set of all members, if it is one threshold over members."""
    first, *others = sets.values()
    is_flat = not first.inner_sets and sets.keys() >= set(first.validators)
    return first if is_flat and all(each == first for each in others) else None


def _limit_steps() -> Callable[[], bool]:
    steps = count()
    return lambda: next(steps) > _SEARCH_STEPS_MAX
