"""Computes how many faulty hospitals quorum sets tolerate, and warns when that number drops."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import count, pairwise
from typing import Final, NamedTuple

from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets
from tclearn.ledger.membership import Membership

SEARCH_STEPS_MAX: Final = 10_000
"""Steps of a search in the quorum sets; a time limit would not be deterministic."""


class _Tolerated(NamedTuple):
    """Bounds on a number of tolerated hospitals; they differ if the search gave up."""

    least: int
    most: int

    def __str__(self) -> str:
        is_exact = self.least == self.most
        return str(self.least) if is_exact else f"between {self.least} and {self.most}"


def describe_weakenings(
    memberships: Sequence[Membership], *, has_fixed_sets: bool = False
) -> Iterator[str]:
    """Yield a warning for each change after which fewer hospitals can halt or fork the ledger.

    With `has_fixed_sets`, the protocol ignores the quorum sets that Byzantine hospitals announce.
    """
    searches: dict[str, Callable[[QuorumSets], _Tolerated]] = {
        "halts": _bound_failures,
        "forks": partial(_bound_liars, has_fixed_sets=has_fixed_sets),
    }
    for before, after in pairwise(memberships):
        if before.quorum_sets == after.quorum_sets:
            continue
        for failure, bound in searches.items():
            old, new = bound(before.quorum_sets), bound(after.quorum_sets)
            if new.least >= old.most:
                continue
            verb = "lowers" if new.most < old.least else "may lower"
            noun = "hospital" if new == (1, 1) else "hospitals"
            yield (
                f"{_name_change(before, after)} in block {after.since - 1} {verb} the "
                f"tolerance against {failure} from {old} to {new} faulty {noun}"
            )


def _name_change(before: Membership, after: Membership) -> str:
    old, new = before.quorum_sets, after.quorum_sets
    if joined := new.keys() - old.keys():
        return f"the join of {min(joined)}"
    if left := old.keys() - new.keys():
        return f"the leave of {min(left)}"
    return f"the new quorum set of {min(node for node in new if new[node] != old[node])}"


def count_tolerated_failures(sets: QuorumSets) -> int:
    """The number of arbitrary hospitals that may fail without stopping the coalition.

    If the search gives up, this is an upper bound, so that no violation is reported wrongly.
    """
    return _bound_failures(sets).most


def _bound_failures(sets: QuorumSets) -> _Tolerated:
    shared = _shared_flat_set(sets)
    if shared is not None:
        spare_count = len(shared.validators) - shared.threshold
        return _Tolerated(spare_count, spare_count)
    from tclearn.consensus.quorums.analysis import Engine, Fbas, minimum_blocking_set

    blocking = minimum_blocking_set(Fbas(sets), _limit_steps(), Engine.PYTHON)
    return _Tolerated(_count_below(blocking.lower, sets), _count_below(blocking.upper, sets))


def _bound_liars(sets: QuorumSets, *, has_fixed_sets: bool) -> _Tolerated:
    """The number of arbitrary hospitals that may equivocate without forking the ledger."""
    shared = _shared_flat_set(sets)
    if shared is not None:
        overlap = 2 * shared.threshold - len(shared.validators)
        liar_count = _count_below(overlap, sets)
        return _Tolerated(liar_count, liar_count)
    from tclearn.consensus.quorums.analysis import Engine, Fbas, minimum_splitting_set

    fbas = Fbas(sets, has_fixed_sets=has_fixed_sets)
    splitting = minimum_splitting_set(fbas, _limit_steps(), Engine.PYTHON)
    return _Tolerated(_count_below(splitting.lower, sets), _count_below(splitting.upper, sets))


def _count_below(breaking_count: int | None, sets: QuorumSets) -> int:
    """Return one less than the `breaking_count` that breaks the ledger, but at least 0.

    If no number does, which is None, all hospitals but one are tolerated.
    """
    return len(sets) - 1 if breaking_count is None else max(0, breaking_count - 1)


def _shared_flat_set(sets: QuorumSets) -> QuorumSet | None:
    """Return the members' common quorum set if it is a flat threshold; otherwise None."""
    first, *others = sets.values()
    is_flat = not first.inner_sets and sets.keys() >= set(first.validators)
    return first if is_flat and all(other == first for other in others) else None


def _limit_steps() -> Callable[[], bool]:
    steps = count()
    return lambda: next(steps) > SEARCH_STEPS_MAX
