"""The sections against attackers within the norm bound: `proof.adaptive`, `protection.search`."""

from typing import Annotated

from pydantic import Field

from .fields import FractionPpm, OpenFractionPpm, Section, given


class AdaptiveSection(Section):
    """A norm bound that follows a quantile of the updates, from `norm_bound` downwards."""

    floor: Annotated[float, Field(ge=1e-6, le=1e6)]
    """The bound never falls below this norm."""

    factor: Annotated[float, Field(ge=1.05, le=10)] = 2.0
    """The factor by which the bound rises or falls in a round."""

    quantile_ppm: OpenFractionPpm = Field(default=given("50 %"), alias="quantile")
    """The share of updates that should be shorter than the bound."""


class SearchSection(Section):
    """The search for a poisoner among masked updates, by direction proofs and group sums."""

    after: Annotated[int, Field(ge=1, le=1000)] = 1
    """The number of rejected models in a row that starts a search."""

    rounds: Annotated[int, Field(ge=1, le=100_000)] = 10
    """The number of rounds for which a suspect is suspended, or direction proofs are required."""

    tolerance_ppm: FractionPpm = Field(default=given("2 %"), alias="tolerance")
    """How far an update may go uphill along the gradient of the loss on G, as a share of the norm
    bound."""
