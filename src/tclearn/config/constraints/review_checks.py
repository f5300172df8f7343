"""Checks the `review` section against the hospitals of a scenario."""

from collections.abc import Iterator, Sequence

from tclearn.crypto.keys.identity import NodeId

from ..mistakes import Path, Problem
from ..names.name_checks import unknown_hospital
from ..schema.reviews import ReviewSection


def problems_in_review(
    review: ReviewSection | None, hospitals: Sequence[NodeId]
) -> Iterator[Problem]:
    """Check that there are hospitals enough without an interest."""
    if review is None:
        return
    hospital_names = frozenset(hospitals)
    for owner, others in review.conflicts.items():
        path: Path = ("review", "conflicts", owner)
        yield from unknown_hospital(path, owner, hospital_names)
        for index, name in enumerate(others):
            yield from unknown_hospital((*path, index), name, hospital_names)
    for owner in hospitals:
        apart = {each for each, others in review.conflicts.items() if owner in others}
        able = hospital_names - apart - {owner, *review.conflicts.get(owner, ())}
        if len(able) < review.reviewers:
            problem = f"{len(able)} may review the data of '{owner}'"
            yield ("review", "reviewers"), f"expected at most {len(able)}: {problem}"
            return
