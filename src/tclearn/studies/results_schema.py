"""The results of a study as frozen, typed values: the checked form of ``results.json``."""

from collections.abc import Mapping
from typing import Annotated, Any

from pydantic import BaseModel, ConfigDict, Field, ValidationError, model_validator

from tclearn.simulation.runs.errors import ReportError

_Point = str | int | float | bool


class _Shape(BaseModel):
    model_config = ConfigDict(strict=True, frozen=True, extra="allow")


class AxisValues(_Shape):
    """An axis of the parameter grid."""

    name: str
    values: list[_Point]


class CellEstimate(_Shape):
    """The estimate of one measure, with its confidence interval."""

    of: str
    value: float | None
    low: float | None
    high: float | None
    theory: float | None = None


class CellResult(_Shape):
    """One point of the grid."""

    id: str
    axes: dict[str, _Point]
    replications: int
    estimate: CellEstimate
    measures: dict[str, dict[str, float | None]]


class ThresholdResult(_Shape):
    """The largest number of faulty hospitals with which a property holds."""

    axes: dict[str, _Point]
    of: str
    located: int | None
    interval: Annotated[list[int | None], Field(min_length=2, max_length=2)]
    theory: int | None
    agrees: bool | None
    hospitals: int | None = None
    located_fraction: float | None = None
    confidence: float
    replications: int


class ExpectationResult(_Shape):
    """One expectation of the study's author."""

    expects: str
    met: bool
    found: str


class QuestionAsked(_Shape):
    """The question of the study."""

    kind: str
    of: str | None
    confidence: float
    quantile: float | None = None

    @model_validator(mode="after")
    def _has_its_quantile(self) -> "QuestionAsked":
        if self.kind == "quantile" and self.quantile is None:
            raise ValueError("a quantile is asked for, and none is named")
        return self


class StudyFacts(_Shape):
    """Everything that a study found."""

    study: str
    question: QuestionAsked
    axes: list[AxisValues]
    cells: list[CellResult]
    thresholds: list[ThresholdResult]
    expectations: list[ExpectationResult]
    as_expected: bool

    @model_validator(mode="after")
    def _has_all_points(self) -> "StudyFacts":
        names = {each.name for each in self.axes}
        missing = {name for each in self.cells for name in names - each.axes.keys()}
        missing |= {
            name for each in self.thresholds for name in names - each.axes.keys() - {"faulty"}
        }
        if missing:
            raise ValueError(f"a cell has no value of the axis {min(missing)}")
        return self


def facts_of(results: Mapping[str, Any], where: object) -> StudyFacts:
    """Check the results of a study, read from the file `where`.

    Raises:
        ReportError: When something is missing, or of another type.
    """
    try:
        return StudyFacts.model_validate(dict(results))
    except ValidationError as error:
        first = error.errors()[0]
        path = ".".join(map(str, first["loc"]))
        raise ReportError(f"{where} is damaged: {path}: {first['msg'].lower()}") from None
