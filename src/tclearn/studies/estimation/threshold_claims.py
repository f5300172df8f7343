"""Judges a study's expectations about thresholds.

The runs may only narrow a threshold down to a range of numbers of faulty hospitals. An expectation
is met if every number in that range satisfies it, refuted if none does, and otherwise undecided.

If a number is tolerated, all smaller ones are assumed to be tolerated too. `located: never` is met
only if the property held with all hospitals but one faulty. A bound that depends on a provisional
number is undecided. Such a number can still match theory, except in an early pass, which can only
refute theory.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import TypeAlias

from tclearn.formatting.humanize import plural

from ..definition.claims import ThresholdClaim
from ..definition.selections import Selection
from ..results_schema import StudyFacts, ThresholdResult
from .judgements import (
    NO_CELLS,
    NO_THEORY,
    Judgement,
    Status,
    count_agreeing,
    describe_where,
    join_findings,
    judge_cases,
    name_place,
)

_Test: TypeAlias = Callable[[int | None], bool]
"""A predicate on the fewest faulty hospitals that break a property (None if no number does)."""


def judge_theory(
    where: Selection, thresholds: Sequence[ThresholdResult], results: StudyFacts
) -> Judgement:
    """Judge whether each threshold equals theory's prediction, where there is one."""
    sentence = f"every threshold{describe_where(where, results)} matches theory"
    compared = [threshold for threshold in thresholds if threshold.theory_interval is not None]
    if not thresholds:
        return Judgement(sentence, "skipped", NO_CELLS)
    if not compared:
        return Judgement(sentence, "not met", NO_THEORY)

    # One difference refutes the claim, even while other thresholds are open.
    if differing := [threshold for threshold in compared if threshold.agrees is False]:
        findings = [
            f"{_describe(threshold)}, in theory {_name_bracket(threshold.theory_interval or ())}"
            for threshold in differing
        ]
        share = f"{len(differing)} of {len(compared)}"
        return Judgement(sentence, "not met", f"{share} do not: {join_findings(findings)}")

    if open_count := sum(threshold.agrees is None for threshold in compared):
        finding = f"none differs so far, but {open_count} of {len(compared)} need more runs"
        return Judgement(sentence, "undecided", finding)
    if imprecise := [threshold for threshold in compared if threshold.has_untried_numbers]:
        findings = list(map(_describe, imprecise))
        share = f"{len(imprecise)} of {len(compared)}"
        return Judgement(sentence, "undecided", f"undecided in {share}: {join_findings(findings)}")

    # A number that theory predicts too does not rest on the few runs alone.
    provisional = sum(bool(threshold.provisional) for threshold in compared)
    remark = f", {provisional} of them provisionally" if provisional else ""
    return Judgement(sentence, "met", count_agreeing(len(compared), len(thresholds), remark))


def judge_bounds(
    claim: ThresholdClaim, thresholds: Sequence[ThresholdResult], results: StudyFacts
) -> Judgement:
    """Judge an expectation that states a threshold's value, or a lower or upper bound on it."""
    tests = dict(_list_tests(claim, f"faulty {results.unit}"))
    sentence = f"thresholds{describe_where(claim.where, results)}: {' and '.join(tests)}"
    if not thresholds:
        return Judgement(sentence, "skipped", NO_CELLS)

    cases: list[tuple[Status, str]] = []
    for threshold in thresholds:
        breaks = _list_possible_breaks(threshold)
        outcomes = [all(test(broken) for test in tests.values()) for broken in breaks]
        status: Status = "met" if all(outcomes) else "undecided"
        cases.append((status if any(outcomes) else "not met", _describe(threshold)))
    return judge_cases(sentence, cases)


def _list_possible_breaks(threshold: ThresholdResult) -> list[int | None]:
    """List the possible values of the fewest faulty hospitals that break the property.

    If the threshold is provisional, the numbers that have held so far are included.
    """
    if not threshold.provisional or threshold.held is None:
        return threshold.candidates
    # A margin is measured from the runs without faulty hospitals, so those cannot break it.
    has_margin = any("drop" in probe for probe in threshold.probes)
    return [*range(1 if has_margin else 0, threshold.held + 1), *threshold.candidates]


def _list_tests(claim: ThresholdClaim, faulty: str) -> Iterator[tuple[str, _Test]]:
    """Yield each statement of a claim, in words and as a test."""
    if claim.located == "never":
        yield f"no number of {faulty}s breaks it", lambda broken: broken is None
    elif isinstance(located := claim.located, int):
        words = f"it holds with {plural(located, faulty)} and breaks with more"
        yield words, lambda broken: broken == located + 1
    if (least := claim.at_least) is not None:
        words = f"it holds with at least {plural(least, faulty)}"
        yield words, lambda broken: broken is None or broken > least
    if (most := claim.at_most) is not None:
        words = f"it breaks with at most {plural(most + 1, faulty)}"
        yield words, lambda broken: broken is not None and broken <= most + 1


def _describe(threshold: ThresholdResult) -> str:
    if not threshold.decided:
        return f"{name_place(threshold)}: {threshold.note}"
    so_far = "tolerated so far" if threshold.tolerated_failures else "no failure yet"
    bracket = _name_bracket(threshold.interval, so_far if threshold.provisional else "")
    untried = ", other numbers untried" if threshold.has_untried_numbers else ""
    return f"{name_place(threshold)}: {bracket}{untried}"


def _name_bracket(bracket: Sequence[int | None], so_far: str = "") -> str:
    """Describe a threshold's limits; `so_far` replaces "holds" if that is provisional."""
    held, broken = bracket
    if broken is None:
        return f"{so_far or 'not broken'} with up to {held}"
    holds = so_far or "holds"
    return f"broken with {broken}" if held is None else f"{holds} with {held}, broken with {broken}"
