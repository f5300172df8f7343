"""Checks the `review` section, under which hospitals rate the quality of each other's data."""

from collections.abc import Iterator, Sequence

from tclearn.crypto.keys.identity import NodeId

from ..mistakes import Path, Problem
from ..names.name_checks import unknown_hospital
from ..schema.reviews import ReviewSection


def problems_in_review(
    review: ReviewSection | None, hospitals: Sequence[NodeId]
) -> Iterator[Problem]:
    """Check that each hospital's data have enough reviewers without a conflict of interest."""
    if review is None:
        return
    hospital_names = frozenset(hospitals)
    for owner, others in review.conflicts.items():
        path: Path = ("review", "conflicts", owner)
        yield from unknown_hospital(path, owner, hospital_names)
        for index, name in enumerate(others):
            yield from unknown_hospital((*path, index), name, hospital_names)
    for owner in hospitals:
        conflicted = {hospital for hospital, others in review.conflicts.items() if owner in others}
        eligible = hospital_names - conflicted - {owner, *review.conflicts.get(owner, ())}
        if len(eligible) < review.reviewers:
            problem = f"{len(eligible)} may review the data of '{owner}'"
            yield ("review", "reviewers"), f"expected at most {len(eligible)}: {problem}"
            return
