"""The schema of a study's expectations about cells, thresholds and rates."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Annotated, Any, Final, Literal, TypeAlias, get_args

from pydantic import BeforeValidator, Discriminator, Field, Tag, WithJsonSchema

from tclearn.config.errors import ScenarioError, sanitise_input
from tclearn.config.mistakes import Path as YamlPath
from tclearn.config.mistakes import Problem
from tclearn.config.scenario import HOSPITALS_MAX
from tclearn.config.schema.fields import Line, Section, describe_value, refusal
from tclearn.config.schema.units import parse_duration, parse_fraction

Label: TypeAlias = str | int | float | bool
"""The value of an axis."""


def _read_where(value: object) -> object:
    if not isinstance(value, Mapping):
        raise refusal(
            f"expected a mapping of axes to values, found {describe_value(value)}; "
            "for example: {protocol: pbft}"
        )
    for axis, wanted in value.items():
        entries = wanted if isinstance(wanted, (list, tuple)) else [wanted]
        if not entries or not all(isinstance(entry, (str, int, float)) for entry in entries):
            raise refusal(
                f"{sanitise_input(str(axis))}: expected a value of the axis, or a list of some"
            )
    return {
        axis: tuple(wanted) if isinstance(wanted, (list, tuple)) else wanted
        for axis, wanted in value.items()
    }


Where: TypeAlias = Annotated[
    Mapping[str, Any], BeforeValidator(_read_where), WithJsonSchema({"type": "object"})
]
"""A selection of cells, by one value or a list of values for each axis that it restricts."""


def parse_bound(bound: float | str) -> tuple[float, str]:
    """Return a bound as a plain number, a fraction or microseconds, with the unit "", "%" or "ms".

    Raises:
        ScenarioError: The bound is a text that is neither a share nor a duration.
    """
    if not isinstance(bound, str):
        return bound, ""
    # A difference may be negative, which no share or duration of a scenario is.
    sign = -1 if bound.startswith(("-", "\N{MINUS SIGN}")) else 1
    magnitude = bound[1:] if sign < 0 else bound
    if bound.endswith("%"):
        return sign * parse_fraction(magnitude) / 1e6, "%"
    return float(sign * parse_duration(magnitude)), "ms"


def _check_bound(value: object) -> float | str:
    if isinstance(value, bool) or not isinstance(value, (int, float, str)):
        raise refusal(f"expected a number, '95 %' or '250 ms', found {describe_value(value)}")
    try:
        parse_bound(value)
    except ScenarioError as error:
        raise refusal(str(error)) from None
    return value if isinstance(value, str) else float(value)


Bound: TypeAlias = Annotated[
    float | str,
    BeforeValidator(_check_bound),
    WithJsonSchema({"anyOf": [{"type": "number"}, {"type": "string"}]}),
]
"""A bound as written in the file. Its unit is kept so that planning can check it against the
measure's."""

Relation: TypeAlias = Literal["at_least", "at_most", "less_than", "more_than"]
"""How an expectation compares a cell: with a bound, or with another cell."""

_RELATIONS: Final[tuple[Relation, ...]] = get_args(Relation)


class ThresholdClaim(Section):
    """The thresholds that the author of a study expects."""

    where: Where = Field(default={})
    """The thresholds, selected by axis values; all by default."""

    located: Annotated[int, Field(ge=0, le=HOSPITALS_MAX)] | Literal["theory", "never"] | None = (
        None
    )
    """The largest tolerated number of faulty hospitals: a number, `theory`, or `never` if no number
    breaks the property."""

    at_least: Annotated[int, Field(ge=0, le=HOSPITALS_MAX)] | None = None
    """A lower bound on the tolerated number of faulty hospitals."""

    at_most: Annotated[int, Field(ge=0, le=HOSPITALS_MAX)] | None = None
    """An upper bound on the tolerated number of faulty hospitals."""

    @property
    def has_bounds(self) -> bool:
        """Whether the claim states anything but a match with theory."""
        is_located = self.located not in (None, "theory")
        return is_located or self.at_least is not None or self.at_most is not None


def _form_of_claim(value: object) -> str:
    return "(claim)" if isinstance(value, Mapping | ThresholdClaim) else "(theory)"


class OtherCells(Section):
    """Reference cells for a comparison."""

    where: Where
    """The axis values in which the reference differs from the compared cell."""

    of: Line | None = None
    """The metric in the reference cells; by default the same one."""


class Expectation(Section):
    """One expected result."""

    thresholds: (
        Annotated[
            Annotated[Literal["theory"], Tag("(theory)")]
            | Annotated[ThresholdClaim, Tag("(claim)")],
            Discriminator(_form_of_claim),
        ]
        | None
    ) = None
    """Expected thresholds: `theory` wherever theory predicts one, or explicit values."""

    rates: Literal["theory"] | None = None
    """Observed rates match the exact theoretical rates, where known, at a joint confidence of 99
    %."""

    means: Literal["theory"] | None = None
    """Every mean of `least_deposit` or `attack_cost` equals its closed form."""

    where: Where = Field(default={})
    """The cells, selected by axis values; all by default."""

    of: Line | None = None
    """The metric whose rate or mean is compared, or `fork` or `halt`; by default the question's
    estimate."""

    at_least: Bound | None = None
    """The lowest value that the selected cells may have."""

    at_most: Bound | None = None
    """The highest value that the selected cells may have."""

    less_than: OtherCells | None = None
    """Reference cells that must have a greater value."""

    more_than: OtherCells | None = None
    """Reference cells that must have a smaller value."""

    by: Bound | None = None
    """The minimum difference from the reference cells."""

    based_on: Literal["estimate", "interval"] = "estimate"
    """Whether the estimate is compared, or the end of its interval that is nearer to the bound."""

    @property
    def relations(self) -> tuple[Relation, ...]:
        """The comparisons that the expectation asks of each selected cell."""
        return tuple(key for key in _RELATIONS if getattr(self, key) is not None)


_CELL_KEYS: Final = ("where", "of", "at_least", "at_most", "less_than", "more_than", "by")


def problems_in_expectations(expect: Sequence[Expectation], question: str) -> Iterator[Problem]:
    """Yield a problem for each expectation that is empty, or does not fit the question."""
    for index, expected in enumerate(expect):
        path: YamlPath = ("expect", index)
        cell_keys = [key for key in _CELL_KEYS if getattr(expected, key) not in (None, {})]
        if expected.thresholds is not None:
            if question != "threshold":
                asked = f"the question is for a {question}"
                yield (*path, "thresholds"), f"requires a threshold question; {asked}"
            if cell_keys:
                yield (*path, cell_keys[0]), "cannot be used next to 'thresholds'; move it inside"
            if isinstance(expected.thresholds, ThresholdClaim):
                yield from _problems_in_claim((*path, "thresholds"), expected.thresholds)
        elif expected.rates is not None:
            if question not in ("rate", "threshold"):
                yield (*path, "rates"), f"applies to rates, found a {question}"
        elif expected.means is not None:
            if question != "mean":
                yield (*path, "means"), f"applies to means, found a {question}"
        elif not expected.relations:
            yield (
                path,
                f"expects nothing; give 'thresholds', 'rates' or one of {', '.join(_RELATIONS)}",
            )
        elif expected.by is not None and not {"less_than", "more_than"} & set(cell_keys):
            yield (*path, "by"), "requires 'less_than' or 'more_than'"
        elif isinstance(expected.by, str) and parse_bound(expected.by)[0] < 0:
            # A plain negative number has always counted as 0, and such files must still load.
            yield (*path, "by"), "cannot be negative; the relation gives the direction"


def _problems_in_claim(path: YamlPath, claim: ThresholdClaim) -> Iterator[Problem]:
    if claim.located is None and claim.at_least is None and claim.at_most is None:
        yield path, "expects nothing; give 'located', 'at_least' or 'at_most'"
