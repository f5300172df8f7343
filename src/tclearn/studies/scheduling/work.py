"""Plans the remaining work of a study: batches of cells, and probes of thresholds.

It is pure: it issues jobs and receives their results, without processes, files or clocks.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Protocol

from ..definition.family import Cell, Family, group_rivals
from ..definition.theory import family_theory
from ..estimation.stopping import (
    CONTROL_ATTACKS,
    FixedCountStop,
    choose_stopping_rule,
    decision,
    limit_rule,
)
from ..measures import SAFETY
from ..statistics import Decision, Probe, bracket_threshold, next_probe
from .job import Job
from .margin_search import MarginSearch


class Source(Protocol):
    """A cell or a threshold search, which yields one job after the other."""

    @property
    def family(self) -> Family:
        """The family to which the source's cells belong."""

    def next(self) -> Cell | None:
        """Return the next cell to compute; None when the source needs no more."""

    def record_result(self, job: Job) -> None:
        """Record the result of a finished cell."""


@dataclass(slots=True)
class FixedCell:
    """One cell with a fixed number of replications."""

    family: Family
    cell: Cell
    _done: bool = False

    def next(self) -> Cell | None:
        """Return the one cell of this source; None once it is done."""
        return None if self._done else self.cell

    def record_result(self, job: Job) -> None:
        """Record that the cell is done."""
        self._done = True


@dataclass(slots=True)
class ThresholdSearch:
    """Chooses the numbers of faulty hospitals to try in the search for a threshold.

    It bisects if more faulty hospitals are known to do more harm, and otherwise counts upwards.
    """

    family: Family
    """The family whose threshold is searched for."""
    is_early: bool = False
    """Whether this is an early pass, which decides each probe tentatively from a few runs and
    begins at the threshold that theory predicts."""
    known: dict[int, Decision] = field(default_factory=dict)
    """The decisions so far, by the index of the number of faulty hospitals."""
    undecided: bool = False
    """Whether a probe has used all its replications without a decision."""

    def next(self) -> Cell | None:
        """The next cell to be done; None when the threshold is located, or cannot be."""
        counts = self.family.counts or ()
        middle = next_probe(self.known, 0, len(counts) - 1)
        if self.undecided or not isinstance(middle, Probe):
            return None

        held = bracket_threshold(self.known).held
        if self.is_early and held is None and (theory := family_theory(self.family)):
            for side in (theory.broken, theory.held):
                if side in counts and counts.index(side) not in self.known:
                    return self.family.cell(side)
        if self.family.is_monotone:
            return self.family.cell(counts[middle.faulty])
        return self.family.cell(counts[0 if held is None else held + 1])

    def record_result(self, job: Job) -> None:
        """Record whether the property held or broke in a finished cell, or stayed undecided."""
        outcome = decision(self.family, job.successes, job.count, tentative=self.is_early)
        if outcome is None:
            self.undecided = True
        else:
            self.known[(self.family.counts or ()).index(job.cell.task.faulty)] = outcome


def list_sources(families: tuple[Family, ...], *, early: bool = False) -> Iterator[Source]:
    """Yield the cells and threshold searches, in the order of the study."""
    if families[0].question.margin_ppm is not None:
        yield from map(MarginSearch, group_rivals(families))
        return
    for family in families:
        if early or family.searches:
            yield ThresholdSearch(family, is_early=early)
        else:
            for cell in family.cells():
                yield FixedCell(family, cell)


def start_job(source: Source, cell: Cell, size: int, runs_max: int | None = None) -> Job:
    """Create the job that computes a cell, with its stopping rule and batch size.

    `runs_max` limits an early pass, which also leaves out the long guided search.
    """
    family = source.family
    adversaries = cell.task.adversaries
    rule = choose_stopping_rule(family, cell)
    if runs_max is not None:
        is_mixed = "guided" in adversaries and len(adversaries) > 1
        skipped = adversaries.index("guided") if is_mixed else None
        return Job(cell, limit_rule(rule, runs_max), 1, skipped)
    attacks_safety = adversaries and family.searches and family.question.of in SAFETY
    if attacks_safety and not cell.task.faulty:
        theory = family_theory(family)
        if theory is not None and theory.held and theory.held in (family.counts or ()):
            rule = limit_rule(rule, CONTROL_ATTACKS)
    # A fixed count ignores the ends of batches, and a training far outweighs the cost of a task.
    if isinstance(rule, FixedCountStop) and cell.task.fidelity != "protocol":
        return Job(cell, rule, 1)
    return Job(cell, rule, size)
