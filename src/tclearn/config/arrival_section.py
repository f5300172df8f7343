"""The section `data.arrivals` of a scenario file."""

from typing import Annotated

from pydantic import Field

from .fields import LINE_MAX, FractionPpm, Line, OpenFractionPpm, Section, given


class DriftSection(Section):
    """How later records differ from earlier ones."""

    scanner: Annotated[float, Field(ge=0, le=10)] = 0.0
    """The standard deviation of the yearly change of each feature's gain and offset."""

    population_ppm: FractionPpm = Field(default=given("0 %"), alias="population")
    """The fraction of patients who arrive sorted by class, so that the last class becomes more
    common; not with `column`."""


class ArrivalsSection(Section):
    """How records arrive over the years, in blocks."""

    rounds_per_year: Annotated[int, Field(ge=1, le=100_000)] = 5
    """The training rounds in one year."""

    blocks_per_year: Annotated[int, Field(ge=1, le=366)] = 1
    """The blocks of records that arrive in one year."""

    first_ppm: OpenFractionPpm = Field(default=given("20 %"), alias="first")
    """The fraction of the records that exist from the start."""

    rate_ppm: OpenFractionPpm | None = Field(default=None, alias="rate")
    """The fraction of all patients who arrive in a year; by default the run uses all of them."""

    column: Annotated[Line, Field(min_length=1, max_length=LINE_MAX)] | None = None
    """Instead of a rate, the column with each row's arrival date; not a feature. Dates start with
    the year, unless `columns.dates` gives another order."""

    drift: DriftSection = Field(default_factory=DriftSection)
    """How later records differ from earlier ones."""

    used: bool = True
    """Whether hospitals use new blocks. If not, only T grows, which gives a baseline."""
