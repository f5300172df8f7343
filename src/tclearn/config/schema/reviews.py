"""The `review` section of a scenario file: how hospitals review each other's data."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Annotated, Literal

from pydantic import Field

from tclearn.crypto.keys.identity import NodeId

from ..constraints.checks import Path, Problem, unknown_hospital
from .fields import HospitalRef, Listed, Section


class ReviewSection(Section):
    """Peer review of data. For a table, reviewers receive only sums."""

    reviewers: Annotated[int, Field(ge=1, le=100)] = 3
    """The number of reviewers of one hospital's data, drawn by hash."""

    every: Annotated[int, Field(ge=1, le=100_000)] = 3
    """The rounds between two reviews of a hospital."""

    conflicts: Mapping[NodeId, Annotated[tuple[HospitalRef, ...], Listed]] = Field(default={})
    """Conflicts of interest, by hospital; neither side reviews the other."""

    images: Literal["records", "sums"] = "records"
    """Whether reviewers receive the images themselves, or only the owner's sums."""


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
