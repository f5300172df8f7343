"""Wraps the two searches of `tclearn explore` as adversaries of a study.

The twins search runs each Byzantine hospital twice, under partitions that change in lock-step
rounds. The guided search mutates message schedules to reach new protocol states. The numbers of
runs below are for four hospitals, and fall with the cube of the number of hospitals.
"""

from dataclasses import asdict, dataclass
from functools import lru_cache
from typing import Any, Final

from tclearn.analysis.exploration.findings import CaseTrace, Counterexample
from tclearn.analysis.exploration.schedules import witness
from tclearn.analysis.exploration.schedules.attacks import AttackResult
from tclearn.analysis.exploration.schedules.guided import GuidedSearch, scale_run_count
from tclearn.analysis.exploration.schedules.livelock import LivelockSearch
from tclearn.analysis.exploration.schedules.sampling import prepare_testbed
from tclearn.analysis.exploration.schedules.schedule import Schedule
from tclearn.analysis.exploration.schedules.witness import minimise_schedule
from tclearn.analysis.exploration.searches import count_default_runs
from tclearn.analysis.exploration.system import build_system
from tclearn.analysis.exploration.twins.case import Case
from tclearn.analysis.exploration.twins.configurations import RoundTiming
from tclearn.analysis.exploration.twins.lockstep import Lockstep
from tclearn.analysis.exploration.twins.search import decision_rounds, find_case_violation
from tclearn.analysis.exploration.twins.space import Bounds, Space
from tclearn.analysis.exploration.twins.trace import trace
from tclearn.config.rng import stream_seed
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.simulation.consensus_only.properties import FalseAccusation, Property, Violation
from tclearn.simulation.engine.protocols import protocol_kind

from ...measures import SAFETY, measures_of
from ..task import CellTask

RUNS_PER_ATTACK: Final = 5
"""The number of runs that the guided search gets for each attack in the study's `budget`."""
RUNS_ALONE: Final = 1_000
"""The number of runs of each guided search if it is the study's only adversary."""
RUNS_MAX: Final = 10_000
"""The most runs of one search. An interrupted study must start that search again."""
CUSTOM_PROTOCOL_SIZE_MAX: Final = 7
"""The largest coalition in which a custom protocol gets the full searches of `tclearn explore`."""
_UNCHECKED: Final = ("termination", "judgement")
"""Measures that a search never reports as held."""


def search_row(violation: Violation | None) -> dict[str, Any]:
    """Return the replication row of a search; measures that a search does not take are None."""
    row: dict[str, Any] = dict.fromkeys(measures_of("protocol"))
    row |= {of: "held" for of in row if of in SAFETY}
    row |= dict.fromkeys(_UNCHECKED, "undecided")
    if violation is not None:
        row[violation.property.value] = "violated"
    if isinstance(violation, FalseAccusation):
        row["accountability"] = "violated"
    elif row["consistency"] == "violated":
        row["accountability"] = "undecided"  # the search stops before anybody can accuse
    return row


class TwinsAdversary:
    """An adversary that runs each attacker twice in lock-step, alternating two kinds of partitions.

    A few partitions that last as long as a decision let each side decide alone. Many short ones,
    after which most hospitals go on without the others, expose a hospital that decided too early.
    """

    name: Final = "exploration"

    def __init__(self, task: CellTask) -> None:
        system = build_system(task.scenario)
        faulty = task.faulty
        slow = Lockstep(system, RoundTiming())
        sudden = Lockstep(system, RoundTiming(free=True))
        long = Bounds(2, faulty, decision_rounds(slow))
        short = Bounds(5, faulty, 1, 12, mutations=True)
        self._kinds = ((slow, Space(system, long)), (sudden, Space(system, short)))

    def row(self, turn: int, seed: int) -> dict[str, Any]:
        """Run this turn's twins case, and return its row; measures not taken are None."""
        lockstep, case = self._draw_case(turn, seed)
        played = lockstep.play(case)
        row = search_row(find_case_violation(played, case, lockstep, live=False))
        return {**row, "case": str(case), **lockstep.properties.report(played.marks)}

    def arguments(self, turn: int, seed: int) -> tuple[str, ...]:
        """The arguments with which `tclearn explore SCENARIO` plays the case of a turn."""
        lockstep, case = self._draw_case(turn, seed)
        return (*(["--free"] if lockstep.free else []), "--case", str(case))

    def trace(self, turn: int, seed: int) -> CaseTrace:
        """Play the case of a turn, and return its events."""
        return trace(*self._draw_case(turn, seed))

    def _draw_case(self, turn: int, seed: int) -> tuple[Lockstep, Case]:
        lockstep, space = self._kinds[turn % 2]
        return lockstep, space.case(stream_seed(seed, "case") % space.size)


@dataclass(frozen=True, slots=True)
class _SearchOutcome:
    """The outcome of one attack's guided search, and of the livelock search that may follow."""

    guided: GuidedSearch
    last: AttackResult
    """The last run of the guided search."""
    livelock: LivelockSearch | None
    """The livelock search that followed the guided one; None if it did not run."""

    @property
    def violation(self) -> Violation | None:
        """The violation that the guided search or the livelock search found, if any."""
        if self.livelock is not None and self.livelock.found is not None:
            return self.livelock.found.violation
        return self.last.violation


class GuidedAdversary:
    """An adversary that runs a whole coverage-guided search of message schedules as each attack.

    A search ends at a violation, or when its share of the budget is spent. If a user's protocol
    passes the first search, the livelock search follows.
    """

    name: Final = "guided"

    def __init__(self, task: CellTask) -> None:
        protocol = task.scenario.protocol.name
        count = len(task.scenario.hospitals)
        live = protocol_kind(protocol).terminates is not False
        self._testbed = prepare_testbed(build_system(task.scenario), live=live)
        self._task = task
        self._search = lru_cache(1)(self._run_searches)  # `--show` asks twice
        runs = min(RUNS_MAX, task.budget * (RUNS_PER_ATTACK if task.faulty else 1))
        if set(task.adversaries) == {self.name}:
            runs = RUNS_ALONE
        self._runs = scale_run_count(runs, count, power=3)
        self._uses_full_searches = (
            is_plugin(protocol) and task.faulty > 0 and count <= CUSTOM_PROTOCOL_SIZE_MAX
        )

    def row(self, turn: int, seed: int) -> dict[str, Any]:
        """Run the searches of a turn, and return their measures with their coverage."""
        searched = self._search(turn, seed)
        row = search_row(searched.violation)
        coverage = searched.guided.coverage
        if coverage.blocked == coverage.runs:
            row["validity"] = "undecided"
        row["coverage"] = asdict(coverage)
        marks = searched.guided.marks
        if (livelock := searched.livelock) is not None:
            row["livelock"] = {**asdict(livelock.coverage), "found": livelock.found_livelock}
            marks |= livelock.marks
        return {**row, **self._testbed.properties.report(marks)}

    def arguments(self, turn: int, seed: int) -> tuple[str, ...]:
        """Return the `explore` options that replay the violation, or else the whole search."""
        found = self._minimise(turn, seed)
        if found is None:
            runs, seed = self._plan(turn, seed)
            size = "--faulty", str(self._task.faulty), "--limit", str(runs)
            live = ["--termination"] if self._testbed.live else []
            return "--search", self.name, *size, *live, "--set", f"seed={seed}"
        stalls = found.violation.property is Property.TERMINATION
        options = ["--termination"] if stalls else []
        return *options, "--case", str(found.case)

    def trace(self, turn: int, seed: int) -> CaseTrace | None:
        """The events of the minimised violation; None if the search finds none."""
        found = self._minimise(turn, seed)
        return None if found is None else witness.trace(self._testbed, found.case)

    def _minimise(self, turn: int, seed: int) -> Counterexample[Schedule] | None:
        outcome = self._search(turn, seed)
        last = outcome.last
        if last.violation is not None and last.schedule is not None:
            return minimise_schedule(self._testbed, last.schedule, last.violation)
        return None if outcome.livelock is None else outcome.livelock.found

    def _plan(self, turn: int, seed: int) -> tuple[int, int]:
        """Return the number of runs and the seed of a turn's search.

        The first search of a user's protocol takes the study's seed, to match `tclearn explore`.
        """
        if turn or not self._uses_full_searches:
            return self._runs, seed
        return max(self._runs, count_default_runs(len(self._testbed.hospitals))), self._task.seed

    def _run_searches(self, turn: int, seed: int) -> _SearchOutcome:
        testbed = self._testbed
        faulty = self._task.faulty
        runs, seed = self._plan(turn, seed)
        guided = GuidedSearch(testbed, faulty, seed)
        last = next(
            result for result in guided.runs() if result.violation or guided.coverage.runs == runs
        )
        promises_termination = testbed.live and testbed.terminates_under_attack
        always_blocked = guided.coverage.blocked == guided.coverage.runs
        if (
            turn
            or not self._uses_full_searches
            or not promises_termination
            or always_blocked
            or last.violation
        ):
            return _SearchOutcome(guided, last, None)
        livelock = LivelockSearch(testbed, faulty, seed)
        runs = count_default_runs(len(testbed.hospitals))
        while not livelock.over and livelock.coverage.runs < runs:
            livelock.play()
        return _SearchOutcome(guided, last, livelock)
