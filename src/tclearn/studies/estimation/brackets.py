"""Brackets the number of faulty hospitals at which a property breaks.

A *bracket* is a pair of numbers of faulty hospitals: the largest with which the property held, and
the smallest with which it broke. This module counts the outcomes of each cell that the search
tried, derives the bracket, and compares it with theory. For a question that `breaks_once`, a single
failed run breaks the property; for other questions, a statistical test of the rate decides.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, TypeGuard

from tclearn.formatting.humanize import plural

from ..definition.family import Family, Question
from ..definition.theory import family_theory, predict_survival, verdicts_hide_forks
from ..errors import StudyError
from ..faults.idle_faults import describe_idle
from ..measures import IDLE, SAFETY, is_failure
from ..results_schema import AttackCounts, ProbeResult, ThresholdResult
from ..statistics import Decision, Interval, ThresholdBracket, bracket_threshold, runs_to_show
from .estimates import Rows, bound_failures, bound_rate, distinct_runs, stops_early
from .stopping import count_successes, decision

TERMINATION_RATE: Final = 0.99
"""The rate that the lower confidence limit must reach for termination to hold."""
TERMINATION_RATE_LARGE: Final = 0.95
"""The rate of termination that a large coalition must show; it is lower because runs are slow."""
SMALL_SIZE_MAX: Final = 16
"""The most hospitals for which `TERMINATION_RATE` applies."""
LIMIT_SHOWN_MAX: Final = 0.1
"""The largest upper confidence limit of a failure rate that is worth printing. Larger limits appear
only in the stored results."""


@dataclass(frozen=True, slots=True)
class ProbeCounts:
    """The outcome counts of one probe: a cell that a threshold search has tried."""

    successes: int
    """The number of replications in which the property held, or at least did not fail."""
    count: int
    """The number of replications, excluding successes in which some fault never acted."""
    first: int | None = None
    """The first replication in which safety was violated."""
    tried: Mapping[str, tuple[int, int]] = field(default_factory=dict)
    """The number of violations and the number of attacks, for each adversary that attacked the
    cell."""
    distinct: int | None = None
    """The number of distinct replications; None unless a single failure breaks the property."""
    guided: Mapping[str, int] | None = None
    """The coverage of the longest guided search among the cell's replications."""
    interval: Interval | None = None
    """The interval of the rate at which the property holds; None if the runs estimate no rate."""
    at_most: float | None = None
    """The upper confidence limit of the failure rate; None unless a single failure breaks the
    property and the runs estimate a rate."""
    idle: str = ""
    """A description of the replications in which a fault never acted; empty if there are none."""

    @property
    def failures(self) -> int:
        """The number of replications that did not succeed."""
        return self.count - self.successes


def select_tested(rows: Rows, question: Question) -> Rows:
    """The replications of a cell that count towards a threshold."""
    # A failure counts even if only some faults acted, and a success only if all did.
    tested = [row for row in rows if IDLE not in row or not count_successes([row], question)]
    # Other adversaries do not make up for a split that had its quorums, but was cut short.
    lacks_split = question.adversaries and question.of == "agreement" and len(tested) < len(rows)
    if lacks_split and count_successes(tested, question) == len(tested):
        return []
    return tested


def count_probe(family: Family, rows: Rows) -> ProbeCounts:
    """Count the replications of a cell."""
    question = family.question
    measure = family.question.of
    idle = describe_idle(rows)
    rows = select_tested(rows, question)
    if not rows:
        return ProbeCounts(successes=0, count=0, idle=idle)

    successes = count_successes(rows, question)
    violated = [row for row in rows if is_failure(measure, row[measure])]
    coverages = [row["coverage"] for row in rows if "coverage" in row]
    attacks = Counter(row["adversary"] for row in rows if "adversary" in row)
    violations = Counter(row["adversary"] for row in violated if "adversary" in row)
    return ProbeCounts(
        successes=successes,
        count=len(rows),
        idle=idle,
        first=violated[0]["replication"] if violated else None,
        tried={name: (violations[name], count) for name, count in sorted(attacks.items())},
        distinct=distinct_runs(rows, measure) if question.breaks_once else None,
        guided=max(coverages, key=lambda coverage: coverage["runs"], default=None),
        interval=bound_rate(measure, question, rows, successes, sequential=stops_early(family)),
        at_most=bound_failures(measure, question, rows, len(violated))
        if question.breaks_once
        else None,
    )


def threshold_result(
    family: Family, probes: Mapping[int, ProbeCounts], *, tentative: bool = False
) -> ThresholdResult:
    """Return where a property breaks, from probes by number of faulty hospitals."""
    counts = family.counts or ()
    decisions: dict[int, Decision] = {}
    undecided = []
    for faulty, probe in sorted(probes.items()):
        outcome = None
        if probe.count:
            outcome = decision(family, probe.successes, probe.count, tentative=tentative)
        if outcome is None:
            undecided.append(faulty)
        else:
            decisions[faulty] = outcome

    # A probe above the first break cannot move the threshold, so it may stay undecided.
    bounds, note = _find_bracket(decisions, counts)
    undecided = [number for number in undecided if _matters(number, bounds)]
    if undecided:
        note = f"not decided with {_join_numbers(undecided)} faulty; try more replications"
    if family.question.breaks_once:
        note = _describe_failures(family, probes, bounds)
    if untested := [number for number in undecided if probes[number].idle]:
        remark = f"not tested with {untested[0]} faulty: {probes[untested[0]].idle}"
        note = f"{remark}; {note}" if family.question.breaks_once and note else remark

    expected = family_theory(family)
    agrees = None
    if expected is not None and tentative:
        # An early pass has not tried every attack, so it can only refute theory.
        agrees = False if _breaks_early(family, bounds, expected) else None
    elif expected is not None and not undecided:
        agrees = _agree(bounds, expected) or _missed_rare_failures(family, probes)
    task = family.task
    if agrees is False and task.judged and verdicts_hide_forks(task.scenario, family.question.of):
        note += "; verdicts count declared quorum sets only: set verdicts.asked to false"

    decided = not undecided
    located = bounds.located if decided else None
    size = family.size
    tried = _total_attacks(probes.values())
    return ThresholdResult(
        axes=dict(family.axes),
        of=family.question.of,
        hospitals=size,
        located=located,
        located_fraction=None if located is None else located / size,
        interval=[bounds.held, bounds.broken],
        theory=None if expected is None or expected.broken is None else expected.held,
        theory_interval=None if expected is None else [expected.held, expected.broken],
        agrees=agrees,
        decided=decided,
        provisional=_explain_provisional(family, probes, bounds.held),
        note=note,
        confidence=family.question.confidence,
        replications=sum(probe.count for probe in probes.values()),
        probes=[
            _summarise_probe(family, faulty, probe, tried)
            for faulty, probe in sorted(probes.items())
        ],
        tried=tried,
    )


def runs_for_termination(hospital_count: int, confidence: float = 0.95) -> int:
    """Return how many distinct runs without a failure are needed to show termination."""
    return runs_to_show(_required_rate(hospital_count), confidence)


def _required_rate(hospital_count: int) -> float:
    return TERMINATION_RATE if hospital_count <= SMALL_SIZE_MAX else TERMINATION_RATE_LARGE


def _explain_provisional(
    family: Family, probes: Mapping[int, ProbeCounts], held: int | None
) -> str | None:
    """Why termination is not shown to hold with `held` faulty hospitals, although no run failed."""
    question = family.question
    if not question.breaks_once or question.of in SAFETY or held is None:
        return None
    probe = probes[held]
    rate = _required_rate(len(family.task.scenario.hospitals))
    if probe.at_most is None or probe.at_most <= 1 - rate:
        return None
    needed = runs_to_show(rate, question.confidence)
    advice = "set 'replications'" if probe.count < needed else "draw latencies at random"
    return (
        f"not shown to hold with {held} faulty: a success rate of {rate * 100:.0f} % "
        f"needs {needed} distinct runs, but there were {probe.distinct}; {advice}"
    )


def _summarise_probe(
    family: Family, faulty: int, counts: ProbeCounts, tried: Mapping[str, AttackCounts]
) -> ProbeResult:
    question = family.question
    held = counts.successes
    interval = counts.interval
    probe: ProbeResult = {
        "faulty": faulty,
        "held": held,
        "replications": counts.count,
        "low": None if interval is None else interval.low,
        "high": None if interval is None else interval.high,
    }
    if not question.breaks_once:
        return probe

    # Only adversaries that succeed at some number of faulty hospitals are evidence of safety.
    if tried:
        effective_attacks = (
            count for name, (_, count) in counts.tried.items() if tried[name]["violations"]
        )
        probe["potent"] = sum(effective_attacks)
    return {
        **probe,
        "violations": counts.failures,
        "at_most": counts.at_most,
        "first": counts.first,
        "distinct": counts.distinct,
        "guided": None if counts.guided is None else dict(counts.guided),
    }


def _describe_failures(
    family: Family, probes: Mapping[int, ProbeCounts], bounds: ThresholdBracket
) -> str:
    """Describe the evidence on both sides of the first violation, and how to replay it."""
    words = []
    if bounds.held is not None:
        count = sum(probe.count for faulty, probe in probes.items() if faulty <= bounds.held)
        last = probes[bounds.held]
        words.append(f"no violation in {count} runs with up to {bounds.held} faulty")
        words.append(f"with exactly {bounds.held}, {_describe_evidence(last)}")
    if bounds.broken is not None:
        cell = family.cell(bounds.broken).id
        first = probes[bounds.broken].first
        words.append(f"first violation: --show {cell} {first}")
    return "; ".join(words)


def _describe_evidence(probe: ProbeCounts) -> str:
    """Describe runs without a failure: by the failure rate's upper limit, or how many differed."""
    if shows_limit(probe.at_most, probe.distinct):
        return f"the failure rate is {limit_words(probe.at_most, probe.distinct)}"
    if (probe.distinct or 0) <= 1:
        return "all runs were identical"
    return f"there were {probe.distinct} different runs"


def shows_limit(at_most: float | None, distinct: int | None) -> TypeGuard[float]:
    """Whether to print a failure rate's upper limit, rather than the number of distinct runs."""
    return at_most is not None and (at_most <= LIMIT_SHOWN_MAX or distinct is None)


def limit_words(at_most: float | None, distinct: int | None) -> str:
    """State the upper limit of a failure rate or, if that says little, the distinct runs."""
    if shows_limit(at_most, distinct):
        return f"at most {at_most * 100:.2g} %"
    return plural(distinct or 0, "distinct run")


def _total_attacks(probes: Iterable[ProbeCounts]) -> dict[str, AttackCounts]:
    """Sum the attacks and the violations of each adversary over all probes."""
    totals: dict[str, AttackCounts] = {}
    for probe in probes:
        for name, (violations, count) in probe.tried.items():
            total = totals.setdefault(name, {"attacks": 0, "violations": 0})
            total["attacks"] += count
            total["violations"] += violations
    return totals


def _find_bracket(
    decisions: Mapping[int, Decision], counts: Sequence[int]
) -> tuple[ThresholdBracket, str]:
    """Return the threshold's bracket, noting if it is open-ended or the property held again."""
    try:
        bounds = bracket_threshold(decisions)
    except StudyError:
        # With `search: every` a property may hold again; its first break counts.
        broken = min(faulty for faulty, outcome in decisions.items() if outcome == "broken")
        below = [
            faulty for faulty, outcome in decisions.items() if outcome == "held" and faulty < broken
        ]
        bounds = ThresholdBracket(max(below, default=None), broken)
        return bounds, "broke, but held again with more faults"
    if bounds.broken is None and bounds.held == max(counts):
        return bounds, f"never broken, with up to {max(counts)} faulty"
    if bounds.held is None and bounds.broken == min(counts):
        return bounds, f"broken already with {min(counts)} faulty"
    return bounds, ""


def _matters(undecided: int, bounds: ThresholdBracket) -> bool:
    """Whether an undecided number of faulty hospitals lies below the first one that breaks."""
    return bounds.broken is None or undecided < bounds.broken


def _agree(measured: ThresholdBracket, expected: ThresholdBracket) -> bool:
    """Whether theory's threshold lies within the measured bracket, which may span several steps."""
    if measured.held is not None and (expected.held is None or measured.held > expected.held):
        return False  # it held where theory breaks it
    if measured.broken is None:
        return expected.broken is None
    return expected.broken is not None and expected.broken <= measured.broken


def _breaks_early(family: Family, measured: ThresholdBracket, expected: ThresholdBracket) -> bool:
    """Whether a run has failed with fewer faulty hospitals than theory needs."""
    if not family.question.breaks_once or measured.broken is None:
        return False
    return expected.broken is None or measured.broken < expected.broken


def _missed_rare_failures(family: Family, probes: Mapping[int, ProbeCounts]) -> bool:
    """Whether every probe fits theory's failure rate, which may be too low to show in runs."""
    if not family.question.breaks_once:
        return False
    for faulty, probe in probes.items():
        rate = predict_survival(family.cell(faulty))
        if rate is None:
            return False  # theory says nothing
        if probe.failures and rate == 1:
            return False  # theory allows no failure
        if not probe.failures and rate**probe.count < family.error:
            return False  # so many runs should have shown one
    return True


def _join_numbers(numbers: Sequence[int]) -> str:
    return " and ".join(map(str, numbers))
