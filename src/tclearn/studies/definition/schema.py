"""The schema of a study file: scenario, axes, faulty hospitals, question and expectations.

``plan`` checks the scenario of each cell, once the axes have set their values.
"""

from collections.abc import Iterator, Mapping
from typing import Annotated, Any, Final, Literal, Self, TypeAlias, get_args

from pydantic import (
    AfterValidator,
    BeforeValidator,
    Discriminator,
    Field,
    NonNegativeInt,
    Tag,
    ValidationError,
    WithJsonSchema,
    model_validator,
)
from pydantic_core import InitErrorDetails

from tclearn.config.mistakes import Path as YamlPath
from tclearn.config.mistakes import Problem
from tclearn.config.scenario import HOSPITALS_MAX, SEED_MAX, Scenario
from tclearn.config.schema.fields import (
    NAME_PATTERN,
    PATH_MAX,
    Description,
    FractionPpm,
    HospitalRef,
    Line,
    Listed,
    OpenFractionPpm,
    Section,
    refusal,
    yaml_default,
)
from tclearn.config.schema.plugin_fields import or_plugin, reference_validator

from ..faults.corruption import CorruptionSection
from ..faults.incentives import IncentivesSection
from ..measures import Fidelity
from .axes import POINTS_MAX, problems_in_sweep
from .claims import Expectation, Where, problems_in_expectations

CELLS_MAX: Final = 10_000
"""The maximum number of cells in a study."""

REPLICATIONS_MAX: Final = 1_000_000
"""The maximum number of replications of a cell."""

BATCH_MAX: Final = 10_000
"""The maximum number of replications in a batch."""

EXPECTATIONS_MAX: Final = 200
"""The maximum number of expectations in a study."""

METRICS_MAX: Final = 50
"""The maximum number of metrics that a question lists."""

SCENARIO_KEYS: Final = tuple(field.alias or name for name, field in Scenario.model_fields.items())
"""The top-level scenario keys that an axis may set."""

STUDY_SECTIONS: Final = ("faulty", "verdicts", "question")
"""The keys of the study itself that an axis may set."""

Kind: TypeAlias = Literal["rate", "mean", "quantile", "threshold", "difference"]
"""The kinds of question."""

BuiltInAdversary: TypeAlias = Literal[
    "split", "twins", "equivocation", "mutation", "schedules", "exploration", "guided"
]
"""The adversaries of `studies.execution.portfolio`."""

ADVERSARIES: Final[tuple[BuiltInAdversary, ...]] = get_args(BuiltInAdversary)
"""The names of all built-in adversaries, which `adversaries: portfolio` selects."""

SEARCHES: Final = frozenset({"exploration", "guided"})
"""The adversaries that search over message schedules, and ignore the scenario's faults."""

Adversary: TypeAlias = or_plugin(ADVERSARIES, "an adversary")  # type: ignore[valid-type]


class CountRange(Section):
    """A range of numbers of faulty hospitals."""

    first: Annotated[int, Field(ge=0, le=HOSPITALS_MAX, alias="from")] = 0
    """The smallest number of faulty hospitals in the range."""

    last: Annotated[int, Field(ge=0, le=HOSPITALS_MAX, alias="to")]
    """The largest number of faulty hospitals in the range."""

    step: Annotated[int, Field(ge=1, le=HOSPITALS_MAX)] = 1
    """The step between two numbers of the range."""


def _list_single_count(value: object) -> object:
    return [value] if isinstance(value, int | float) else value


def _form_of_count(value: object) -> str:
    if isinstance(value, Mapping | CountRange):
        return "(range)"
    return "(list)" if isinstance(value, (list, tuple)) else "(word)"


_CountForms: TypeAlias = Annotated[
    Annotated[Literal["all", "theory"], Tag("(word)")]
    | Annotated[
        tuple[Annotated[int, Field(ge=0, le=HOSPITALS_MAX)], ...],
        Listed,
        Field(min_length=1, max_length=POINTS_MAX),
        Tag("(list)"),
    ]
    | Annotated[CountRange, Tag("(range)")],
    Discriminator(_form_of_count),
]
Counts: TypeAlias = Annotated[
    _CountForms,
    BeforeValidator(_list_single_count, json_schema_input_type=_CountForms | NonNegativeInt),
]


def _form_of_words(value: object) -> str:
    return "(list)" if isinstance(value, (list, tuple)) else "(word)"


def _number_as_text(value: object) -> object:
    """Convert a hospital's number to text; each cell later resolves it to one of its hospitals."""
    return str(value) if isinstance(value, int) else value


Placements: TypeAlias = Annotated[
    Annotated[Literal["last", "first", "random", "targeted", "leaders"], Tag("(word)")]
    | Annotated[
        tuple[Annotated[HospitalRef, BeforeValidator(_number_as_text)], ...],
        Listed,
        Field(min_length=1, max_length=HOSPITALS_MAX),
        Tag("(list)"),
    ],
    Discriminator(_form_of_words),
]


class FaultySection(Section):
    """The number and behaviour of faulty hospitals."""

    count: Counts = "all"
    """The values of the axis `faulty`: `all` (0 to n - 1), `theory` (0 and the two numbers around
    the theoretical threshold), a number, a list, or a range. A threshold is searched among them."""

    fault: Mapping[str, Any] | None = None
    """The fault of each faulty hospital, as in a scenario but without `hospital`, `hospitals` or
    `faulty`. Required unless the question names `adversaries`. In a study that trains,
    `{roles: [[FAULT, ...], ...]}` gives each faulty hospital in turn its own list of faults."""

    placement: Placements | None = None
    """The choice of faulty hospitals: the `last` or `first` of `hospitals`, `random` in each
    replication, `targeted` for the greatest harm, or the successive `leaders` of the first round. A
    list names the hospitals that are taken first. A `split` chooses its own. By default a threshold
    is `targeted`, or takes the largest hospitals if they poison models. Other questions take the
    `last`."""

    chance_ppm: OpenFractionPpm | None = Field(default=None, alias="chance")
    """Instead of `count`: the probability that a hospital is faulty, drawn in each replication."""

    population: Annotated[int, Field(ge=1, le=1_000_000)] | None = None
    """With `chance`: the size of the population from which the hospitals are sampled. Exactly that
    fraction of it is faulty."""

    by: Annotated[str, Field(pattern=NAME_PATTERN)] | None = None
    """A tag, such as `country`, whose hospitals are faulty together. `count` and `chance`
    then refer to these groups. `targeted` takes the most harmful ones, or the largest if there are
    too many to search."""

    corruption: CorruptionSection | None = None
    """With a `split`: the hospitals are corrupted one after another during the run."""

    incentives: IncentivesSection | None = None
    """Utilities for the metrics `attack_cost` and `least_deposit`."""


class VerdictsSection(Section):
    """The probability that an honest hospital accepts a model, in studies without training."""

    good_ppm: FractionPpm = Field(default=yaml_default("100 %"), alias="good")
    """The probability that an honest hospital accepts a clean model."""

    poisoned_ppm: FractionPpm = Field(default=yaml_default("0 %"), alias="poisoned")
    """The probability that an honest hospital accepts a poisoned model."""

    asked: bool = True
    """Whether hospitals exchange verdicts. If not, the justified values are given to them, and only
    consensus is measured."""


def _read_adversaries(value: object) -> object:
    return list(ADVERSARIES) if value == "portfolio" else value


Adversaries: TypeAlias = Annotated[
    tuple[Adversary, ...],
    Listed,
    BeforeValidator(_read_adversaries),
    WithJsonSchema(
        {
            "anyOf": [
                {"const": "portfolio"},
                {"type": "array", "items": {"enum": list(ADVERSARIES)}},
            ]
        }
    ),
]


Metrics: TypeAlias = Annotated[
    Annotated[Line, Tag("(word)")]
    | Annotated[
        tuple[Line, ...], Listed, Field(min_length=1, max_length=METRICS_MAX), Tag("(list)")
    ],
    Discriminator(_form_of_words),
]


class QuestionSection(Section):
    """The quantity to estimate in every cell."""

    kind: Kind = "rate"
    """The statistic: the `rate` of a status, a `mean`, a `quantile`, the `threshold` number of
    faulty hospitals, or the paired `difference` from the cell named by `against`. The rate of a
    share, such as `accepted_rate`, is its mean."""

    against: Annotated[Where, Field(min_length=1)] | None = None
    """For a difference or a mean: the axis values that select each cell's reference cell.
    Replications are paired by seed."""

    worst_over: Line | None = None
    """The axis, such as the attack, whose worst value counts. For the mean of a score, it is chosen
    on one half of the seeds and measured on the other. With a `margin`, the search ends at the
    first value that breaks it."""

    margin_ppm: FractionPpm | None = Field(default=None, alias="margin")
    """For the threshold of a score: the tolerated drop of its mean, in points, against the same
    seeds without faulty hospitals."""

    named: Metrics | None = Field(default=None, alias="of")
    """The metric, or a failure: `fork` (agreement is violated), `halt` (termination is violated),
    `accept` or `reject` (that verdict wins, although all honest hospitals give the other one), or
    `model` (the threshold of `test_score`, by default with a margin of 3 %).
    Required unless an axis sets it. A mean or a difference takes a list, whose first metric is the
    question, and whose others are further columns of its tables."""

    status: Literal["held", "violated", "undecided"] | None = Field(default=None, alias="is")
    """The status whose rate each cell estimates; by default `held`. `violated` counts every failed
    run: except for safety, also one that was `undecided` at the time limit. A threshold always asks
    where failures begin."""

    quantile_ppm: OpenFractionPpm = Field(default=yaml_default("50 %"), alias="quantile")
    """The quantile to estimate."""

    level_ppm: OpenFractionPpm | None = Field(default=None, alias="level")
    """For a threshold: the share of runs without a failure below which the metric is broken. By
    default it is 50 %, except for `termination`: one run that does not decide breaks it, and it
    holds after 299 distinct runs (59 above 16 hospitals). One violation always breaks safety."""

    spare_timeouts: Annotated[int, Field(ge=0, le=1000)] | None = None
    """Replaces `time_limit` by a deadline in timeouts: once the network has healed, a slot may take
    one timeout for each faulty hospital, and this many more."""

    confidence_ppm: OpenFractionPpm = Field(default=yaml_default("95 %"), alias="confidence")
    """The confidence level of each interval, and of a threshold as a whole."""

    interval: Literal["wilson", "clopper-pearson"] = "wilson"
    """The interval method for a rate with a fixed number of replications."""

    search: Literal["bisection", "every"] = "bisection"
    """The search for a threshold: `bisection`, or `every` number of faulty hospitals. The first
    climbs to the first failure instead, unless more faulty hospitals are known to do more harm."""

    adversaries: Adversaries = ()
    """The attack strategies for a safety threshold: a list, or `portfolio` for all. Without this
    key, `faulty.fault` applies."""

    budget: Annotated[int, Field(ge=1, le=REPLICATIONS_MAX)] | None = None
    """Attacks for each number of faulty hospitals; by default `replications`. The `guided` search
    counts as one, and searches longer with a larger budget."""

    turns: Annotated[int, Field(ge=1, le=REPLICATIONS_MAX)] | None = None
    """The most attacks of each adversary, within the `budget`. The `guided` search keeps the length
    that the budget gives it."""

    @property
    def metrics(self) -> tuple[str, ...]:
        """All that the key `of` names."""
        return (self.named,) if isinstance(self.named, str) else self.named or ()

    @property
    def of(self) -> str | None:
        """The metric or failure of the question itself."""
        return next(iter(self.metrics), None)


class OtherReplications(Section):
    """A selection of cells with their own number of replications."""

    where: Where
    """The cells, selected by axis values."""

    count: Annotated[int, Field(ge=1, le=REPLICATIONS_MAX)]
    """Replications per selected cell."""


class PrecisionSection(Section):
    """A target precision of a rate, at which the replications of a cell stop."""

    precision_ppm: OpenFractionPpm = Field(alias="precision")
    """The target half-width of the confidence interval."""

    at_least: Annotated[int, Field(ge=1, le=REPLICATIONS_MAX)] = 20
    """The minimum number of replications."""

    at_most: Annotated[int, Field(ge=1, le=REPLICATIONS_MAX)] = 2000
    """The maximum number of replications, even if the precision is not reached."""


def _form_of_replications(value: object) -> str:
    return "(precision)" if isinstance(value, Mapping | PrecisionSection) else "(number)"


Replications: TypeAlias = Annotated[
    Annotated[int, Field(ge=1, le=REPLICATIONS_MAX), Tag("(number)")]
    | Annotated[PrecisionSection, Tag("(precision)")],
    Discriminator(_form_of_replications),
]


class AppendixSection(Section):
    """Single runs that `tclearn study` examines and prints after the cells."""

    kind: Literal["observers", "zkfl-pq"]
    """The data that each observer can read in the first replication of each cell (`observers`), or
    the experiments of the ZKFL-PQ paper next to its published results (`zkfl-pq`)."""

    rounds: Annotated[int, Field(ge=1, le=100)] = 10
    """With `zkfl-pq`: rounds of the main experiment; the ablation has at most five."""

    hidden: Annotated[
        tuple[Annotated[int, Field(ge=1, le=512)], ...], Listed, Field(min_length=1, max_length=4)
    ] = Field(default=yaml_default([128, 64]))
    """With `zkfl-pq`: widths of the model's hidden layers."""

    norm_bounds: Annotated[
        tuple[Annotated[float, Field(ge=0.01, le=1000)], ...], Listed, Field(max_length=20)
    ] = Field(default=yaml_default([1, 2, 5, 10, 50]))
    """With `zkfl-pq`: the norm bounds of the ablation."""

    attackers: Annotated[
        tuple[Annotated[int, Field(ge=1, le=4)], ...], Listed, Field(max_length=4)
    ] = Field(default=yaml_default([1, 2, 3]))
    """With `zkfl-pq`: the numbers of attackers in the ablation."""


class Study(Section):
    """A parameter grid, the replications of each of its cells, and the quantity to estimate."""

    name: Annotated[str, Field(pattern=NAME_PATTERN, alias="study")]
    """The id of the study: lower-case letters, digits and hyphens."""

    description: Description = ""
    """The research question, in one line."""

    fidelity: Fidelity = "protocol"
    """The simulated parts: consensus only (`protocol`); training, aggregation, validation and the
    vote (`learning`); or everything, including cryptography and the ledger (`full`). Without this
    key, a study gets the cheapest one that suits its question and its scenario."""

    seed: Annotated[int, Field(ge=0, le=SEED_MAX)] = 42
    """The seed from which those of the replications are derived."""

    base: Annotated[Line, Field(min_length=1, max_length=PATH_MAX)] | None = None
    """The scenario to start from: a built-in name or a path. Proofs with `proof.optional`, as in
    `quickstart`, are not inherited."""

    scenario: Mapping[str, Any] = Field(default={})
    """Scenario keys shared by all cells, nested or dotted as in `training.epochs`."""

    sweep: Mapping[str, Any] = Field(default={})
    """The axes of the parameter grid, in order."""

    faulty: FaultySection | None = None
    """The number and behaviour of faulty hospitals; none by default."""

    verdicts: VerdictsSection | None = None
    """Acceptance probabilities for the `protocol` fidelity. By default clean models are always
    accepted and poisoned ones never."""

    calibration: Annotated[Line, Field(min_length=1, max_length=PATH_MAX)] | None = None
    """Instead of `verdicts`: a file that `tclearn calibrate` wrote."""

    measure: Annotated[str, AfterValidator(reference_validator)] | None = None
    """A Python file whose function `measure(round)` returns custom metrics after each round.
    Write `mine.py:name` for another function."""

    question: QuestionSection = Field(default_factory=QuestionSection)
    """The quantity to estimate."""

    replications: Replications = 100
    """Replications per cell (for a threshold, the maximum per probe), or a target precision."""

    replications_where: Annotated[
        tuple[OtherReplications, ...], Listed, Field(max_length=POINTS_MAX)
    ] = ()
    """Different replication counts for selected cells; the last match applies."""

    batch: Annotated[int, Field(ge=1, le=BATCH_MAX)] = 10
    """Replications per task and stopping check. A fixed number of trainings is sent one by one."""

    appendix: AppendixSection | None = None
    """Single runs that are examined after the cells; none if absent."""

    expect: Annotated[tuple[Expectation, ...], Listed, Field(max_length=EXPECTATIONS_MAX)] = ()
    """The expected results, which determine the exit status."""

    @model_validator(mode="after")
    def _check_relations(self) -> Self:
        breaks = (
            *problems_in_sweep(self.sweep),
            *_problems_in_replications(self),
            *problems_in_expectations(self.expect, self.question.kind),
        )
        if breaks:
            errors = [
                InitErrorDetails(type=refusal(sentence), loc=path, input=None)
                for path, sentence in breaks
            ]
            raise ValidationError.from_exception_data("Study", errors)
        return self


def _problems_in_replications(study: Study) -> Iterator[Problem]:
    wanted = study.replications
    if isinstance(wanted, PrecisionSection):
        if wanted.at_least > wanted.at_most:
            yield ("replications", "at_most"), f"expected at least at_least, {wanted.at_least}"
        if study.question.kind != "rate":
            what = f"a precision applies to rates, and the question is for a {study.question.kind}"
            yield ("replications",), f"{what}; give a number"
    if study.replications_where and isinstance(wanted, PrecisionSection):
        path: YamlPath = ("replications_where",)
        yield path, "requires a fixed number of replications, not a precision; remove one"
    if study.calibration is not None and study.verdicts is not None:
        yield ("calibration",), "expected 'verdicts' or 'calibration', found both"
    if study.fidelity != "protocol":
        for key in ("verdicts", "calibration"):
            if getattr(study, key) is not None:
                yield (key,), "requires 'fidelity: protocol'; here, hospitals validate real models"
