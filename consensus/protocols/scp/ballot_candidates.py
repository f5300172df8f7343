"""Selects the SCP ballots and counters worth testing, from the received statements.

Other ballots cannot change the result, so a node need not try them.
"""

from collections.abc import Callable, Sequence

from tclearn.crypto.digest import Digest

from ...statements import Ballot, BallotStatement
from .predicates import Pledge
from .voting import Group, Tally

BallotTally = Tally[BallotStatement, Pledge]
BallotGroup = Group[BallotStatement, Pledge]


def find_prepare_candidates(
    tally: BallotTally, tops: Sequence[Ballot], useful: Callable[[Ballot], bool]
) -> Sequence[Ballot]:
    """The ballots up to one of `tops` that this node might newly prepare, highest first.

    Args:
        tops: The upper limits. A candidate has the value of a top, and no higher counter.
        useful: Whether a ballot could change the node's state. If it is false of a top, it must
            be false of that top's candidates too, because they are skipped.
    """
    # The keys are plain tuples, which are hashed and sorted faster than ballots.
    ballots: dict[tuple[int, Digest], Ballot] = {}
    for top in tops:
        if useful(top):
            for group in tally.groups.values():
                for ballot in group.meaning.candidates(top):
                    ballots[ballot.counter, ballot.value] = ballot
    if len(ballots) < 2:  # nothing to sort
        return [ballot for ballot in ballots.values() if useful(ballot)]
    return [ballots[key] for key in sorted(ballots, reverse=True) if useful(ballots[key])]


def find_commit_boundaries(tally: BallotTally, value: Digest) -> Sequence[int]:
    """The counters at which the support for the commit of a value may change, highest first."""
    boundaries: set[int] = set()
    for group in tally.groups.values():
        if group.meaning.value == value:
            boundaries.update(group.meaning.boundaries)
    return sorted(boundaries, reverse=True)


def highest_interval(
    boundaries: Sequence[int], holds: Callable[[int, int], bool]
) -> tuple[int, int] | None:
    """The highest maximal range of counters for which ``holds`` is true.

    `boundaries` are sorted highest first. If ``holds`` is true of a range, it must be true of every
    part of it.
    """
    interval: tuple[int, int] | None = None
    # The first counter that holds is the top. The range then grows downwards until it fails.
    for counter in boundaries:
        if interval is None:
            if holds(counter, counter):
                interval = (counter, counter)
            continue
        _, high = interval
        if not holds(counter, high):
            break
        interval = (counter, high)
    return interval
