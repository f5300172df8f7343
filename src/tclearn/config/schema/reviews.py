"""The `review` section of a scenario file: how hospitals review each other's data."""

from collections.abc import Mapping
from typing import Annotated, Literal

from pydantic import Field

from tclearn.crypto.keys.identity import NodeId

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
