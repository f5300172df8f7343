"""Progress of a study: a bar with the remaining time on a terminal, occasional lines elsewhere."""

from time import monotonic

from tclearn.studies.axes import name_cell
from tclearn.studies.family import Cell, Family
from tclearn.studies.job import Job
from tclearn.studies.passes import PASSES, QUICK_PASSES
from tclearn.studies.plan import StudyPlan
from tclearn.studies.results_schema import StudyFacts
from tclearn.studies.scheduler import Progress
from tclearn.studies.statistics import probes_max
from tclearn.studies.stopping import choose_stopping_rule
from tclearn.studies.tables import ROW_COUNT_MAX, threshold_table
from tclearn.studies.work import SafetyThresholdSearch, Search, Source

from .bar import Bar

LINE_COUNT_MAX = 60
"""The most lines of a whole study."""
PROVISIONAL_AFTER_S = 2
"""A study that has run for less prints no provisional table."""


class StudyProgress(Progress):
    """Counts replications, weighted by their cost, and prints findings."""

    def __init__(self, plan: StudyPlan, progress: Bar, *, quick: bool = False) -> None:
        self._started_s = monotonic()
        self._tables_left = len(QUICK_PASSES) - 1 if quick else len(PASSES)
        self._progress = progress
        self._done_of: dict[int, float] = {}
        self._expected = {each.number: _count_expected(plan, each) for each in plan.families}
        total = sum(self._expected.values())
        self._task = progress.add_task("starting", total=total)
        self._results = 0
        self._every = -(-_result_count(plan) // LINE_COUNT_MAX)
        self._searches = plan.searches
        self._replications = 0

    def replications(self, cell: Cell, count: int) -> None:
        """Count replications that were computed or loaded."""
        self._replications += count
        family = int(cell.id.partition("-")[0])
        before = self._done_of.get(family, 0.0)
        after = min(before + count * _weigh(cell), self._expected[family])
        self._done_of[family] = after
        self._progress.update(
            self._task, advance=after - before, description=f"{self._replications} replications"
        )

    def cell(self, job: Job) -> None:
        """Report a finished cell."""
        cell = job.cell
        if not self._searches or cell.question.search == "every":
            rate = f"{job.hits} of {job.count} {cell.question.status}"
            counted = cell.question.kind in ("rate", "threshold")
            self._say(name_cell(cell.axes), rate if counted else f"{job.count} replications")

    def source(self, source: Source) -> None:
        """Report a finished threshold search, or the finished cells of a family."""
        family = source.family
        if isinstance(source, Search | SafetyThresholdSearch):
            before = self._done_of.get(family.number, 0.0)
            self._progress.update(self._task, advance=self._expected[family.number] - before)
            self._done_of[family.number] = self._expected[family.number]
            self._say(name_cell(family.axes), _describe_search(source))

    def provisional(self, facts: StudyFacts) -> None:
        """Print the thresholds of an early pass, unless they are the result."""
        self._tables_left -= 1
        if self._tables_left >= 0 and monotonic() - self._started_s >= PROVISIONAL_AFTER_S:
            self._progress.tell(f"provisional, with {facts.provisional}:")
            self._progress.tell(threshold_table(facts, ROW_COUNT_MAX))

    def _say(self, where: str, what: str) -> None:
        self._results += 1
        if self._results % self._every == 0:
            self._progress.tell(f"{where}: {what}" if where else what)


def _describe_search(search: Search | SafetyThresholdSearch) -> str:
    counts = search.family.counts or ()
    if isinstance(search, Search) and search.undecided:
        return "undecided within the replication limit"
    held = [counts[index] for index, decision in search.known.items() if decision == "held"]
    broken = [counts[index] for index, decision in search.known.items() if decision == "broken"]
    question = search.family.question
    of = question.of
    # Whether the runs suffice for termination is decided in the summary.
    holds = "never failed" if question.breaks_once and of == "termination" else "holds"
    if not broken:
        return f"{of} {holds} with up to {max(held)} faulty"
    if not held:
        return f"{of} breaks with {min(broken)} faulty"
    return f"{of} {holds} with {max(held)} faulty, breaks with {min(broken)}"


def _weigh(cell: Cell) -> float:
    """The relative cost of a replication: about one message per pair of hospitals."""
    return float(len(cell.task.scenario.hospitals) ** 2)


def _count_expected(plan: StudyPlan, family: Family) -> float:
    """The estimated cost of a family."""
    rule = choose_stopping_rule(family)
    counts = family.counts or (0,)
    cells = probes_max(0, len(counts) - 1) if family.bisects else len(counts)
    each = rule.least if family.bisects else rule.most
    return float(cells * each) * len(family.task.scenario.hospitals) ** 2


def _result_count(plan: StudyPlan) -> int:
    if plan.families[0].bisects:
        return len(plan.families)
    return sum(len(family.counts or (0,)) for family in plan.families)
