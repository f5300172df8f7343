"""The `Measure` type: how a measure is computed, its unit and range, and how it is described."""

from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass, replace
from math import inf
from typing import TYPE_CHECKING, Final, Literal, TypeAlias

from tclearn.config.schema.units import PPM

from .needs import Need

if TYPE_CHECKING:
    from .run_readings import RunReadings
    from .trial_readings import TrialReadings

Fidelity = Literal["protocol", "learning", "full"]
"""The parts that a study simulates: consensus only, learning only, or everything."""

Direction: TypeAlias = Literal["higher", "lower"]
OfRun: TypeAlias = Callable[["RunReadings"], float | str | None]
OfTrial: TypeAlias = Callable[["TrialReadings"], float | str | None]


@dataclass(frozen=True, slots=True, kw_only=True)
class Quantity:
    """The unit and the range that several measures share."""

    stored_unit: str = ""
    """The unit in the files of a study; empty for plain numbers."""
    shown_unit: str = ""
    """The unit in tables, sentences and charts."""
    factor: float = 1.0
    """The factor that converts a stored value to the shown unit."""
    least: float = 0
    """The lowest stored value; an R² and its differences can leave this range."""
    most: float = inf
    """The highest stored value."""
    is_rate: bool = False
    """Whether a value is a share of few runs or updates, whose interval is seldom symmetric."""

    @property
    def difference(self) -> "Quantity":
        """The quantity of one value minus another; percentages differ by points."""
        unit = "points" if self.shown_unit == "%" else self.shown_unit
        width = self.most - self.least
        return replace(self, shown_unit=unit, least=-width, most=width)


NUMBER: Final = Quantity()
RATE: Final = Quantity(shown_unit="%", factor=100, most=1.0, is_rate=True)
SCORE: Final = Quantity(stored_unit="ppm", shown_unit="%", factor=1e-4, most=PPM)
TIME: Final = Quantity(stored_unit="us", shown_unit="ms", factor=1e-3)
SIZE: Final = Quantity(stored_unit="bytes", shown_unit="MB", factor=1e-6)


@dataclass(frozen=True, slots=True)
class Measure:
    """One result of each replication of a study."""

    heading: str
    """A name that is understood alone, above a table or along the axis of a chart."""
    quantity: Quantity
    """The measure's unit and range; for a status, those of the rate at which it holds."""
    better: Direction | None
    """Which values are better for the coalition; None if neither are."""
    _: KW_ONLY
    detail: str = ""
    """Complete sentences that explain the measure beyond its heading."""
    missing: str = "there was nothing to measure"
    """The reason why a run may have no value, phrased to follow "runs in which"."""
    needs: tuple[Need, ...] = ()
    """The settings that a run with training needs in order to have a value."""
    missing_is_failure: bool = False
    """Whether a run without a value did worse than all that have one."""
    kind: Literal["status", "number"] = "number"
    """Whether the measure is a status (held, violated, undecided), or a number that may be null."""
    measured_on: Literal["T", "G"] | None = None
    """The patient set on which the measure is computed: the test set T or the shared validation set
    G. Its origin determines the confidence interval."""
    follows_metric: bool = False
    """Whether the measure is a score, or a gain in score, whose metric the scenario chooses."""
    has_jackknife: bool = False
    """Whether the interval uses a jackknife over patients when the data give a fixed set."""
    protocol: OfTrial | None = None
    """Computes the measure from a consensus-only run."""
    learning: OfRun | None = None
    """Computes the measure from any run with training."""
    full: OfRun | None = None
    """Computes the measure from a full run, if training alone does not give it."""

    @property
    def unit(self) -> str:
        """The unit of the stored values; empty for counts, rates and statuses."""
        return self.quantity.stored_unit

    @property
    def sign(self) -> int:
        """The factor that makes a better value the larger one: -1 if lower is better, else 1."""
        return -1 if self.better == "lower" else 1

    def choose_metric(self, validation_metric: str | None, test_metric: str | None) -> str | None:
        """Return the validation or test metric, whichever applies; None if the metric is fixed."""
        if not self.follows_metric:
            return None
        return validation_metric if self.measured_on == "G" else test_metric

    @property
    def missing_rank(self) -> float | None:
        """What a missing value counts as in a quantile; None if it is left out.

        An event that never came is later than all others. A share or a score cannot be infinite,
        and is missing where nothing was tested. A custom metric may be any of these.
        """
        return inf if (self.quantity.least, self.quantity.most) == (0, inf) else None

    @property
    def meaning(self) -> str:
        """The heading and the detail, in one line."""
        return f"{self.heading}. {self.detail}" if self.detail else self.heading

    @property
    def fidelities(self) -> frozenset[Fidelity]:
        """The fidelities that compute the measure."""
        computations: dict[Fidelity, object] = {
            "protocol": self.protocol,
            "learning": self.learning,
            "full": self.learning or self.full,
        }
        return frozenset(name for name, compute in computations.items() if compute)


def define_status(
    name: str, condition: str, *fidelities: Fidelity, heading: str = ""
) -> dict[str, Measure]:
    """Return `{name: measure}` for a property that runs report as held, violated or undecided."""

    def read(run: "RunReadings | TrialReadings") -> str:
        return run.statuses[name]

    heading = heading or name
    measure = Measure(
        heading,
        RATE,
        "higher",
        kind="status",
        detail=f"{heading.capitalize()} holds if {condition}.",
        protocol=read if "protocol" in fidelities else None,
        learning=read if "learning" in fidelities else None,
        full=read if "full" in fidelities else None,
    )
    return {name: measure}


def floor_mean(numbers: Sequence[int]) -> int | None:
    """The mean, rounded down; None without numbers."""
    return sum(numbers) // len(numbers) if numbers else None
