"""Plays cases in order or at random, until a violation or a limit."""

from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from itertools import islice

from tclearn.config.user_code.plugins import PluginError
from tclearn.crypto.digest import digest
from tclearn.osutil.engines.batches import IN_PROCESS, BatchMapper
from tclearn.simulation.consensus_only.properties import Property, Violation, find_invalid_decision
from tclearn.simulation.consensus_only.run import without_collector
from tclearn.simulation.consensus_only.shrinking import shrink
from tclearn.simulation.engine.own_properties import NO_MARKS, Marks

from ..findings import Counterexample
from ..limits import Limit
from .case import SPAN_MAX, Case, smaller_cases
from .configurations import Configuration
from .lockstep import Lockstep
from .space import Space

BATCH = 4096
"""The number of cases sorted before playing, so that consecutive ones share cached steps."""
FAIR_BATCH = 32
"""The batch size under a time limit. The limit is checked only between batches, because a part of
a sorted batch would be a biased sample."""
_CASES_PER_TASK = 256
"""The number of cases that a worker plays at once."""
_PROGRESS_EVERY = 64
"""The number of cases between two progress reports."""


@dataclass(frozen=True, slots=True)
class CaseCount:
    """The counts of an exploration."""

    size: int
    """Cases in the space."""
    explored: int = 0
    """Cases that were played."""
    undecided: int = 0
    """Played cases in which an honest hospital did not decide."""
    seconds: float = 0.0
    """The processor time that the search took."""
    marks: Marks = NO_MARKS
    """The observations about a custom protocol, over all played cases."""


@dataclass(frozen=True, slots=True)
class TwinsResult:
    """The result of an exploration."""

    coverage: CaseCount
    found: Counterexample[Case] | None
    """The first violation."""


def find_case_violation(
    configuration: Configuration, case: Case, lockstep: Lockstep, *, live: bool
) -> Violation | None:
    """The violation in a played case; with `live`, an undecided honest hospital is one."""
    if configuration.violation is not None:
        return configuration.violation
    roster = configuration.roster
    who = range(len(case.values)) if lockstep.free else roster.honest
    justified = {lockstep.values[case.values[each]] for each in who}
    wrong = find_invalid_decision(
        [configuration.states[index] for index in roster.honest], justified
    )
    if wrong is None and live and configuration.undecided:
        late = ", ".join(roster.names[index] for index in configuration.undecided)
        return Violation(Property.TERMINATION, f"{late} did not decide in a healed network")
    return wrong


def search(
    lockstep: Lockstep,
    space: Space,
    limit: Limit,
    *,
    live: bool = False,
    stop: Callable[[], bool] = lambda: False,
    show: Callable[[CaseCount], None] = lambda _: None,
    workers: BatchMapper = IN_PROCESS,
) -> TwinsResult:
    """Play the cases of a space until one shows a violation, or a limit is reached.

    With `live`, an undecided honest hospital is a violation. `stop` is asked between two cases, and
    `show` receives the progress.

    Raises:
        PluginError: A custom protocol went wrong; with the smallest case in which it does.
    """
    time_is_up = limit.timer()
    began_s, explored, undecided, marks = workers.cpu_s(), 0, 0, NO_MARKS

    def reached() -> CaseCount:
        return CaseCount(space.size, explored, undecided, workers.cpu_s() - began_s, marks)

    shares = _batch_cases(space, lockstep.system.seed, limit)
    player = partial(_play_case, lockstep, live=live)
    results = workers.map(player, shares, lambda _: 2 * workers.count - 1)
    with without_collector(), closing(results):
        while not (stop() or (explored % FAIR_BATCH == 0 and time_is_up())):
            if (result := next(results, None)) is None:
                break
            explored += 1
            marks |= result.marks
            if result.found is not None:
                return TwinsResult(reached(), _minimise_case(*result.found, lockstep, live=live))
            undecided += result.undecided
            if explored % _PROGRESS_EVERY == 0:
                show(reached())
    return TwinsResult(reached(), None)


@dataclass(frozen=True, slots=True)
class _CaseResult:
    found: tuple[Case, Violation] | None
    undecided: bool
    marks: Marks


def _play_case(lockstep: Lockstep, case: Case, *, live: bool) -> _CaseResult:
    try:
        configuration = lockstep.play(case)
    except PluginError as error:
        raise _minimise_error(case, error, lockstep) from None
    violation = find_case_violation(configuration, case, lockstep, live=live)
    found = None if violation is None else (case, violation)
    return _CaseResult(found, bool(configuration.undecided), configuration.marks)


def _minimise_error(case: Case, error: PluginError, lockstep: Lockstep) -> PluginError:
    """Return a custom protocol's error with the smallest case that raises it at the same line."""
    last = error

    def fails(smaller: Case) -> bool:
        nonlocal last
        try:
            lockstep.play(smaller)
        except PluginError as raised:
            if raised.place == error.place:
                last = raised
                return True
        return False

    last.case = str(shrink(case, smaller_cases, fails))
    return last


def _minimise_case(
    case: Case, violation: Violation, lockstep: Lockstep, *, live: bool
) -> Counterexample[Case]:
    def violates(smaller: Case) -> bool:
        observed = find_case_violation(lockstep.play(smaller), smaller, lockstep, live=live)
        return observed is not None and observed.property is violation.property

    least = shrink(case, smaller_cases, violates)
    reason = find_case_violation(lockstep.play(least), least, lockstep, live=live)
    return Counterexample(reason or violation, least, case)


def _batch_cases(space: Space, seed: int, limit: Limit) -> Iterator[list[Case]]:
    """The cases to play: all of them in order, or a random sample as large as the limit."""
    whole = limit.seconds is None and (limit.cases is None or limit.cases >= space.size)
    numbers = iter(range(space.size)) if whole else _draw_numbers(space.size, seed, limit.cases)
    size = BATCH if limit.seconds is None else FAIR_BATCH
    while batch := [space.case(number) for number in islice(numbers, size)]:
        batch.sort(key=_locality_key)
        yield from (
            batch[first : first + _CASES_PER_TASK]
            for first in range(0, len(batch), _CASES_PER_TASK)
        )


def _locality_key(case: Case) -> tuple[object, ...]:
    return len(case.twins), case.leader or 0, case.twins, case.values, case.script, str(case)


def _draw_numbers(size: int, seed: int, count: int | None) -> Iterator[int]:
    """A uniformly random order of the numbers below ``size``, determined by the seed."""
    wanted = size if count is None else min(count, size)
    used_numbers: set[int] = set()
    turn = 0
    while len(used_numbers) < wanted:
        # With 256 bits, the modulo bias is negligible.
        sample = int.from_bytes(digest("tclearn/exploration/v1", ["lot", seed, turn]))
        turn += 1
        if (number := sample % size) not in used_numbers:
            used_numbers.add(number)
            yield number


def decision_rounds(lockstep: Lockstep) -> int:
    """Return the rounds that a fault-free decision takes: the default length of a partition."""
    system = lockstep.system
    values = (0,) * len(system.hospitals)
    rounds = lockstep.play(Case(0 if system.led else None, (), values)).round_number
    return min(max(1, rounds), SPAN_MAX)  # a broken protocol may never decide
