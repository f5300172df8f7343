"""The searches of `tclearn explore` as adversaries."""

from dataclasses import asdict
from typing import Any, Final

from tclearn.analysis.exploration.findings import CaseTrace
from tclearn.analysis.exploration.schedules import witness
from tclearn.analysis.exploration.schedules.attacker import prepare_testbed
from tclearn.analysis.exploration.schedules.attacks import AttackResult
from tclearn.analysis.exploration.schedules.guided import Coverage, GuidedSearch, scale_run_count
from tclearn.analysis.exploration.schedules.witness import minimise_schedule
from tclearn.analysis.exploration.system import build_system
from tclearn.analysis.exploration.twins.case import Case
from tclearn.analysis.exploration.twins.configurations import RoundTiming
from tclearn.analysis.exploration.twins.lockstep import Lockstep
from tclearn.analysis.exploration.twins.search import decision_rounds, find_case_violation
from tclearn.analysis.exploration.twins.space import Bounds, Space
from tclearn.analysis.exploration.twins.trace import trace
from tclearn.config.rng import stream_seed
from tclearn.simulation.consensus_only.properties import Violation

from ..measures import SAFETY, measures_of
from ..task import Task

RUNS_PER_ATTACK: Final = 5
"""Runs of the search for each attack of the budget, with four hospitals and some liars."""
RUNS_ALONE: Final = 1_000
"""Runs of each search if there is no other adversary, so that every attack is a search."""
RUNS_MAX: Final = 10_000
"""The most runs of one search: a study cannot be resumed within it."""
_UNCHECKED: Final = ("termination", "judgement")
"""Measures that a search never reports as held."""


def search_row(violation: Violation | None) -> dict[str, Any]:
    """The measures of a search; those that it does not take are null."""
    row: dict[str, Any] = dict.fromkeys(measures_of("protocol"))
    row |= {of: "held" for of in row if of in SAFETY}
    row |= dict.fromkeys(_UNCHECKED, "undecided")
    if violation is not None:
        row[violation.property.value] = "violated"
    return row


class TwinsAdversary:
    """Plays cases of a small coalition in lock-step, by turns with two kinds of cuts.

    A few cuts that last as long as a decision let each side decide alone; many short ones, after
    which most go on without the others, find what a single hospital decided too early.
    """

    name: Final = "exploration"

    def __init__(self, task: Task) -> None:
        system, faulty = build_system(task.scenario), task.faulty
        slow = Lockstep(system, RoundTiming())
        sudden = Lockstep(system, RoundTiming(free=True))
        long = Bounds(2, faulty, decision_rounds(slow))
        short = Bounds(5, faulty, 1, 12, mutations=True)
        self._kinds = ((slow, Space(system, long)), (sudden, Space(system, short)))

    def row(self, turn: int, seed: int) -> dict[str, Any]:
        """Play a case; what is not measured in lock-step is null."""
        lockstep, case = self._drawn(turn, seed)
        violation = find_case_violation(lockstep.play(case), case, lockstep, live=False)
        return {**search_row(violation), "case": str(case)}

    def arguments(self, turn: int, seed: int) -> tuple[str, ...]:
        """The arguments with which `tclearn explore SCENARIO` plays the same case."""
        lockstep, case = self._drawn(turn, seed)
        return (*(["--free"] if lockstep.free else []), "--case", str(case))

    def trace(self, turn: int, seed: int) -> CaseTrace:
        """The events of the same case."""
        return trace(*self._drawn(turn, seed))

    def _drawn(self, turn: int, seed: int) -> tuple[Lockstep, Case]:
        lockstep, space = self._kinds[turn % 2]
        return lockstep, space.case(stream_seed(seed, "case") % space.size)


class GuidedAdversary:
    """One attack is a whole guided search: until a violation, or for its share of the budget."""

    name: Final = "guided"

    def __init__(self, task: Task) -> None:
        self._testbed = prepare_testbed(build_system(task.scenario))
        self._faulty = task.faulty
        runs = min(RUNS_MAX, task.budget * (RUNS_PER_ATTACK if task.faulty else 1))
        if set(task.adversaries) == {self.name}:
            runs = RUNS_ALONE
        self._runs = scale_run_count(runs, len(task.scenario.hospitals), power=3)

    def row(self, turn: int, seed: int) -> dict[str, Any]:
        """Search, and return the result with the coverage."""
        last, coverage = self._search(seed)
        row = search_row(last.violation)
        if coverage.blocked == coverage.runs:
            row["validity"] = "undecided"
        return {**row, "coverage": asdict(coverage)}

    def arguments(self, turn: int, seed: int) -> tuple[str, ...]:
        """The options of `tclearn explore` that replay the violation, or else the search."""
        last, _ = self._search(seed)
        if last.violation is None or last.schedule is None:
            return "--search", self.name, "--faulty", str(self._faulty), "--limit", str(self._runs)
        return "--case", str(minimise_schedule(self._testbed, last.schedule, last.violation).case)

    def trace(self, turn: int, seed: int) -> CaseTrace | None:
        """The events of the minimised violation; None if the search finds none."""
        last, _ = self._search(seed)
        if last.violation is None or last.schedule is None:
            return None
        smallest = minimise_schedule(self._testbed, last.schedule, last.violation).case
        return witness.trace(self._testbed, smallest)

    def _search(self, seed: int) -> tuple[AttackResult, Coverage]:
        search = GuidedSearch(self._testbed, self._faulty, seed)
        last = next(e for e in search.runs() if e.violation or search.coverage.runs == self._runs)
        return last, search.coverage
