"""A family: cells that differ only in the number of faulty hospitals, with their question."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from tclearn.config.faults import Crash

from ..execution.cell import parse_roles
from ..execution.task import CellTask
from ..measures import SAFETY
from ..statistics import decide, error_each
from .axes import FAULTY_AXIS
from .claims import Label
from .schema import Replications

_MONOTONE_FAULTS: Final = {
    "termination": ("silence", "crash", "bias"),
    "judgement": ("silence", "crash", "bias", "poison"),
}
"""For each property, the kinds of fault whose harm grows with the number of faulty hospitals.

Other faults may do less harm with more hospitals. Under a `split`, a few twins leave one side
without a quorum, but more let both sides decide, and a fork needs two honest hospitals to be left.
A temporary crash is not monotone either: a quorum may permanently leave a few crashed hospitals
behind, but must wait if more have crashed.
"""


@dataclass(frozen=True, slots=True)
class Question:
    """The question that a study asks of a family of cells, checked and with its defaults."""

    kind: str
    """The kind of question: `rate`, `mean`, `quantile`, `difference` or `threshold`."""
    of: str
    """The name of the measure."""
    status: str
    """The status whose rate each cell estimates; `violated` stands for every failure."""
    quantile: float
    """The probability of the quantile, such as 0.95."""
    level: float
    """For a threshold: the success rate below which the property counts as broken."""
    confidence: float
    """The confidence level of each interval, and of a threshold as a whole."""
    method: str
    """The method for the interval of a rate: `wilson` or `clopper-pearson`."""
    search: str
    """How a threshold is located: by `bisection`, or by trying `every` number."""
    adversaries: tuple[str, ...] = ()
    """The adversaries of a portfolio; none if the study specifies the fault."""
    budget: int = 0
    """How many attacks are tried with each number of faulty hospitals."""
    against: Mapping[str, Label] = field(default_factory=dict)
    """The axis values in which the reference cell of a difference differs from each cell."""
    worst_over: str | None = None
    """The axis, such as the attack, over which the worst case is reported; None for no such
    axis."""
    margin_ppm: int | None = None
    """For the threshold of a score: the tolerated drop of its mean."""
    turns: int | None = None
    """The maximum number of attacks per adversary; None if only the budget limits them."""
    columns: tuple[str, ...] = ()
    """The further measures that the tables show next to `of`."""

    @property
    def metrics(self) -> tuple[str, ...]:
        """All measures that the question names."""
        return self.of, *self.columns

    @property
    def breaks_once(self) -> bool:
        """Whether one failed run breaks the property, as for safety and by default termination."""
        return self.kind == "threshold" and (self.of in SAFETY or self.level == 1)

    @property
    def has_rates(self) -> bool:
        """Whether the runs estimate a failure rate.

        A safety threshold has none, because the attacker chooses the schedule instead of sampling
        it.
        """
        return not (self.kind == "threshold" and self.of in SAFETY)

    @property
    def success(self) -> str:
        """The status that stopping rules count as a success; for a threshold, always `held`."""
        return "held" if self.kind == "threshold" else self.status


@dataclass(frozen=True, slots=True)
class Cell:
    """One point of a study's grid, with a value on every axis."""

    id: str
    """The id of the cell, which also names its file."""
    axes: Mapping[str, Label]
    """The cell's value on each axis; `faulty` comes last if there is such an axis."""
    task: CellTask
    """The inputs of the cell's replications."""
    question: Question
    replications: Replications
    """The number of replications, or the precision at which they stop."""

    @property
    def is_control(self) -> bool:
        """Whether the cell is a control, to which the study adds no fault and no adversary."""
        return self.task.fault is None and not self.task.adversaries


@dataclass(frozen=True, slots=True)
class Family:
    """Cells that differ in the number of faulty hospitals only."""

    number: int
    """The position of the family in the study, from 1."""
    axes: Mapping[str, Label]
    """The family's value on each axis except `faulty`."""
    task: CellTask
    """The inputs that the family's cells share, with no faulty hospital yet."""
    counts: tuple[int, ...] | None
    """The numbers of faulty hospitals, ascending; None if there is no such axis."""
    question: Question
    replications: Replications = 100
    """The number of replications of a cell, or the precision at which they stop."""
    names_placement: bool = False
    """Whether the study sets `faulty.placement` explicitly, which distinguishes the family from one
    with the same placement by default."""
    has_random_poisoners: bool = False
    """Whether the poisoning hospitals' data sizes vary at random from seed to seed.

    Such attackers do most harm in the few seeds that make them large, which a small sample may
    miss.
    """
    replications_by_count: Mapping[int, Replications] = field(default_factory=dict)
    """Exceptions to `replications`, by number of faulty hospitals."""

    def cell(self, faulty: int | None) -> Cell:
        """Return the cell with a number of faulty hospitals."""
        if faulty is None:
            return Cell(
                id=f"{self.number:04d}",
                axes=self.axes,
                task=self.task,
                question=self.question,
                replications=self.replications,
            )
        task = replace(self.task, faulty=faulty)
        axes = {**self.axes, FAULTY_AXIS: faulty}
        replications = self.replications_by_count.get(faulty, self.replications)
        return Cell(f"{self.number:04d}-f{faulty:03d}", axes, task, self.question, replications)

    def cells(self) -> Iterator[Cell]:
        """Yield the cells of the family, from the fewest faulty hospitals to the most."""
        for faulty in self.counts or (None,):
            yield self.cell(faulty)

    @property
    def size(self) -> int:
        """How many hospitals there are, or groups of them if `faulty` counts groups."""
        return len(self.task.groups)

    @property
    def error(self) -> float:
        """The error probability per probed cell that gives the threshold its confidence."""
        if self.bisects:
            return self.bisection_error
        return (1 - self.question.confidence) / len(self.counts or (0,))

    @property
    def bisection_error(self) -> float:
        """The error probability per probed cell if the threshold were found by bisection."""
        return error_each(self.question.confidence, 0, len(self.counts or (0,)) - 1)

    @property
    def searches(self) -> bool:
        """Whether a threshold search picks the cells to run, and stops each once it is decided."""
        is_status = self.question.kind == "threshold" and self.question.margin_ppm is None
        return is_status and self.question.search != "every"

    @property
    def is_monotone(self) -> bool:
        """Whether adding faulty hospitals is known never to restore a broken property."""
        fault = self.task.fault or {}
        if fault.get("kind") not in _MONOTONE_FAULTS.get(self.question.of, ()):
            return False
        roles = parse_roles(fault, self.task.scenario)
        return all(role.stops for role in roles if isinstance(role, Crash))

    @property
    def bisects(self) -> bool:
        """Whether the threshold is found by bisection."""
        return self.searches and self.is_monotone


def fewest(level: float, error: float) -> int:
    """Return the fewest runs, all with one outcome, that can show a rate above or below `level`."""
    count = 1
    while decide(count, count, level, error) is None and decide(0, count, level, error) is None:
        count += 1
    return count


def group_rivals(families: Sequence[Family]) -> list[tuple[Family, ...]]:
    """Group the families that differ only on the `worst_over` axis; these are called rivals."""
    groups: dict[str, list[Family]] = {}
    for family in families:
        others = {k: v for k, v in family.axes.items() if k != family.question.worst_over}
        groups.setdefault(repr(others), []).append(family)
    return [tuple(group) for group in groups.values()]
