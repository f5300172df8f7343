"""Compares a study's expectations with its results, in one sentence each."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from math import isclose
from typing import Final, Literal

from tclearn.config.schema.units import PPM
from tclearn.formatting.humanize import describe_threshold, plural

from ..definition.axes import matches
from ..definition.claims import Bound, Expectation, Label, OtherCells, ThresholdClaim
from ..measures import MEASURES, find_measure
from ..measures.notation import format_interval, format_value
from ..presentation.captions import name_measure, name_point, name_statistic
from ..presentation.omissions import count_failed, describe_omitted
from ..results_schema import (
    CellEstimate,
    CellResult,
    ExpectationResult,
    StudyFacts,
    ThresholdResult,
)
from ..statistics import Interval

SHOWN_MAX: Final = 3
"""The most cells that a sentence names."""
PARTLY_CHECKED: Final = "; not checked"
"""The words with which a met expectation goes on to name the cells that the study lacks."""


_Where = Mapping[str, Label | tuple[Label, ...]]
"""The values of axes that select cells."""

Paired = Callable[[str, Mapping[str, Label], Mapping[str, Label]], Interval | None]
"""The interval of a paired difference, from a measure and the axes of two cells."""


def judge_expectations(
    expected: Sequence[Expectation], results: StudyFacts, paired: Paired = lambda *_: None
) -> list[ExpectationResult]:
    """Return what is expected, whether it is met, and what was found."""
    return [_judge_expectation(each, results, paired) for each in expected]


def _judge_expectation(
    expected: Expectation, results: StudyFacts, paired: Paired
) -> ExpectationResult:
    if expected.rates is not None:
        sentence, status, finding = _judge_rates(expected.where, results)
    elif expected.means is not None:
        sentence, status, finding = _judge_means(expected.where, results)
    elif expected.thresholds is None:
        sentence, status, finding = _judge_cells(expected, results, paired)
    elif isinstance(expected.thresholds, ThresholdClaim):
        sentence, status, finding = _judge_claim(expected.thresholds, results)
    else:
        sentence, status, finding = _judge_theory({}, results)
    is_met = status == "met"
    if is_met and (absent := _find_absent(expected, results)):
        finding += PARTLY_CHECKED + _describe_where(absent, results)
    result = ExpectationResult(expects=sentence, met=is_met, found=finding)
    if is_met and expected.thresholds is None and (lost := _describe_lost_runs(expected, results)):
        return result.model_copy(update={"despite": lost, "found": f"despite {lost}: {finding}"})
    return result.model_copy(update={status: True}) if status in _UNSETTLED else result


_Status = Literal["met", "not met", "undecided", "skipped"]
_UNSETTLED: Final = ("undecided", "skipped")
"""The statuses that have a flag of their own in an `ExpectationResult`."""

_Judgement = tuple[str, _Status, str]
"""The expectation in words, its status, and what was found."""

_NO_CELLS: Final = "the study has no such cells"


def _find_absent(expected: Expectation, results: StudyFacts) -> _Where:
    """The values of axes that an expectation names, and that no cell has."""
    selections = expected, expected.thresholds, expected.less_than, expected.more_than
    absent: dict[str, tuple[Label, ...]] = {}
    for selection in selections:
        for axis, wanted in getattr(selection, "where", {}).items():
            for value in wanted if isinstance(wanted, tuple) else (wanted,):
                if not any(matches(cell.axes, {axis: value}) for cell in results.cells):
                    absent[axis] = (*absent.get(axis, ()), value)
    return absent


def _judge_theory(where: _Where, results: StudyFacts) -> _Judgement:
    """Judge whether each selected threshold equals theory's prediction, where there is one."""
    sentence = f"every threshold{_describe_where(where, results)} matches theory"
    chosen = [each for each in results.thresholds if matches(each.axes, where)]
    compared = [each for each in chosen if each.theory_interval is not None]
    apart = [each for each in compared if not each.agrees]
    if not chosen:
        return sentence, "skipped", _NO_CELLS
    if not compared:
        return sentence, "not met", "theory predicts none of them"
    if apart and all(each.agrees is None for each in apart):
        return (
            sentence,
            "undecided",
            f"none differs so far, but {len(apart)} of {len(compared)} need more runs",
        )
    if apart := [each for each in apart if each.agrees is False]:
        shown = [
            f"{_name_cell(each)}: {_format_bracket(each)}, "
            f"in theory {describe_threshold(each.theory_interval)}"
            for each in apart[:SHOWN_MAX]
            if each.theory_interval is not None
        ]
        return (
            sentence,
            "not met",
            f"{len(apart)} of {len(compared)} do not: {_join_shown(shown, apart)}",
        )
    finding = f"{len(compared)} of {len(compared)} do"
    if provisional := sum(bool(each.provisional) for each in compared):
        finding += f", {provisional} of them provisionally"
    silent = len(chosen) - len(compared)
    return sentence, "met", f"{finding}; {silent} without a prediction" if silent else finding


_DOUBT: Final = 0.01
"""The probability that correct rates are refused in any cell (union bound)."""


def _judge_rates(where: _Where, results: StudyFacts) -> _Judgement:
    """Judge whether each selected cell's rate is plausible under the rate that theory predicts."""
    return _judge_estimates(
        "rate", where, results, lambda cell, count: _compute_p_value(cell) >= _DOUBT / count
    )


def _judge_means(where: _Where, results: StudyFacts) -> _Judgement:
    def fits(cell: CellResult, _: int) -> bool:
        mean, theory = cell.estimate.value, cell.estimate.theory
        if mean is None or theory is None:
            return False
        complete = cell.measures[cell.estimate.of]["count"] == cell.replications
        return complete and isclose(mean, theory, abs_tol=1e-9)

    return _judge_estimates("mean", where, results, fits)


def _judge_estimates(
    what: str, where: _Where, results: StudyFacts, fits: Callable[[CellResult, int], bool]
) -> _Judgement:
    """Compare cells with theory; `fits` takes a cell, and how many are compared."""
    sentence = f"every {what}{_describe_where(where, results)} matches theory"
    chosen = [each for each in results.cells if matches(each.axes, where)]
    compared = [each for each in chosen if each.estimate.theory is not None]
    if not chosen:
        return sentence, "skipped", _NO_CELLS
    if not compared:
        return sentence, "not met", "theory predicts none of them"
    apart = [
        (_name_cell(each), each.estimate) for each in compared if not fits(each, len(compared))
    ]
    if apart:
        shown = [
            f"{cell}: {_format_value(estimate.value, estimate.of)}, "
            f"in theory {_format_value(estimate.theory, estimate.of)}"
            for cell, estimate in apart[:SHOWN_MAX]
        ]
        return (
            sentence,
            "not met",
            f"{len(apart)} of {len(compared)} do not: {_join_shown(shown, apart)}",
        )
    finding = f"{len(compared)} of {len(compared)} do"
    silent = len(chosen) - len(compared)
    return sentence, "met", f"{finding}; {silent} without a prediction" if silent else finding


def _compute_p_value(cell: CellResult) -> float:
    """The p-value of a cell's rate under theory's rate, by an exact two-sided binomial test."""
    from scipy.stats import binomtest

    count, rate = cell.replications, cell.estimate.theory or 0
    successes = round((cell.estimate.value or 0) * count)
    if rate <= 0 or rate >= 1:
        return float(successes == round(rate * count))
    return float(binomtest(successes, count, rate).pvalue)


def _judge_claim(claim: ThresholdClaim, results: StudyFacts) -> _Judgement:
    if claim.located == "theory":
        return _judge_theory(claim.where, results)
    chosen = [each for each in results.thresholds if matches(each.axes, claim.where)]
    wanted, holds = _interpret_claim(claim, f"faulty {results.unit}")
    sentence = f"thresholds{_describe_where(claim.where, results)}: {wanted}"
    apart = [each for each in chosen if not (each.decided and holds(each.held, each.broken))]
    if not chosen:
        return sentence, "skipped", _NO_CELLS
    if apart:
        shown = [f"{_name_cell(each)}: {_format_bracket(each)}" for each in apart[:SHOWN_MAX]]
        is_refuted = any(each.decided or _breaks_below(claim, each) for each in apart)
        finding = f"fails in {len(apart)} of {len(chosen)}: {_join_shown(shown, apart)}"
        return sentence, "not met" if is_refuted else "undecided", finding
    return (
        sentence,
        "met",
        _summarise_met([f"{_name_cell(each)}: {_format_bracket(each)}" for each in chosen]),
    )


def _breaks_below(claim: ThresholdClaim, threshold: ThresholdResult) -> bool:
    """Whether the property broke with a number that the claim says it tolerates."""
    broken = threshold.broken
    least = claim.located if isinstance(claim.located, int) else claim.at_least
    if broken is None or claim.located == "never":
        return broken is not None
    return least is not None and broken <= least


def _interpret_claim(
    claim: ThresholdClaim, faulty: str
) -> tuple[str, Callable[[int | None, int | None], bool]]:
    """A claim in words, and as a test of the last tolerated and the first fatal number."""
    words, tests = [], list[Callable[[int | None, int | None], bool]]()
    if claim.located == "never":
        words.append(f"no number of {faulty}s breaks it")
        tests.append(lambda held, broken: held is not None and broken is None)
    elif isinstance(claim.located, int):
        wanted = claim.located
        words.append(f"it holds with {plural(wanted, faulty)} and breaks with more")
        tests.append(lambda held, broken: held == wanted and broken is not None)
    if (least := claim.at_least) is not None:
        words.append(f"it holds with at least {plural(least, faulty)}")
        tests.append(lambda held, _: held is not None and held >= least)
    if (most := claim.at_most) is not None:
        words.append(f"it breaks with at most {plural(most + 1, faulty)}")
        tests.append(lambda _, broken: broken is not None and broken <= most + 1)
    return " and ".join(words), lambda held, broken: all(test(held, broken) for test in tests)


def _judge_cells(expected: Expectation, results: StudyFacts, paired: Paired) -> _Judgement:
    chosen = [each for each in results.cells if matches(each.axes, expected.where)]
    of = expected.of or results.question.of or "the measure"
    tests: list[tuple[str, Iterator[tuple[bool | None, str]]]] = []
    if expected.at_least is not None:
        words = f"at least {_format_value(_scale_bound(expected.at_least, of), of)}"
        tests.append((words, _check_bound(expected, results, chosen, "low")))
    if expected.at_most is not None:
        words = f"at most {_format_value(_scale_bound(expected.at_most, of), of)}"
        tests.append((words, _check_bound(expected, results, chosen, "high")))
    for other, word in ((expected.less_than, "less"), (expected.more_than, "more")):
        if other is not None:
            words = _describe_reference(other, word, results)
            if expected.by is not None:
                words += f", by at least {_format_gap(_scale_bound(expected.by, of), of)}"
            side: Literal["less", "more"] = "less" if word == "less" else "more"
            tests.append((words, _compare_cells(expected, results, chosen, other, side, paired)))
    subject = _name_subject(expected.of, results) + _describe_where(expected.where, results)
    sentence = f"{subject} is {' and '.join(words for words, _ in tests)}"
    if expected.based_on == "interval":
        sentence += ", judged by intervals"
    by_test = [list(test) for _, test in tests]
    outcomes = [outcome for each in by_test for outcome in each]
    if apart := [finding for met, finding in outcomes if not met]:
        shown = _join_shown(apart[:SHOWN_MAX], apart)
        return sentence, "not met", f"fails in {len(apart)} of {len(outcomes)}: {shown}"
    if not all(by_test):
        return sentence, "skipped", "the study has no cell to compare with" if chosen else _NO_CELLS
    return sentence, "met", _summarise_met([finding for _, finding in outcomes])


def _describe_lost_runs(expected: Expectation, results: StudyFacts) -> str:
    """Count the failed or missing runs behind an expectation of cells; empty without any."""
    of = expected.of
    cells = [cell for cell in results.cells if matches(cell.axes, expected.where)]
    for name in dict.fromkeys(of or cell.estimate.of for cell in cells):
        measured = [cell for cell in cells if name == (of or cell.estimate.of)]
        if omitted := describe_omitted(measured, name):
            return f"no value in {omitted}"
        if failed := sum(count_failed(cell, name) for cell in measured):
            return f"{plural(failed, 'run')} that did not terminate"
    return ""


def _refuse_flattered(cell: CellResult, of: str, claimed: str, results: StudyFacts) -> str:
    """Why a mean cannot show that a cell is `lower` or `higher` than something; empty if it can.

    A mean that leaves out failed runs is too good. A quantile counts them as infinite.
    """
    measure = find_measure(of)
    is_quantile = results.question.kind == "quantile" and of == cell.estimate.of
    if is_quantile or not measure.missing_is_failure or claimed != measure.better:
        return ""
    omitted = describe_omitted([cell], of)
    return f"{_name_cell(cell)}: the mean leaves out {omitted}" if omitted else ""


def _name_subject(of: str | None, results: StudyFacts) -> str:
    """Name the estimate of a measure that an expectation is about, such as "median latency"."""
    is_status = find_measure(of).kind == "status"
    is_as_asked = not is_status or results.question.status == "held"
    if of is None or (of == results.question.of and is_as_asked):
        return name_statistic(results, results.question.of)
    name = name_measure(results, of)
    return f"share of runs in which {name} holds" if is_status else f"mean {name}"


def _describe_reference(other: OtherCells, word: str, results: StudyFacts) -> str:
    measure = f" the {_name_subject(other.of, results)}" if other.of else ""
    return f"{word} than{measure}{_describe_where(other.where, results)}"


def _check_bound(
    expected: Expectation, results: StudyFacts, chosen: Sequence[CellResult], side: str
) -> Iterator[tuple[bool, str]]:
    for cell in chosen:
        estimate = _select_estimate(cell, expected.of, results)
        claimed = "higher" if side == "low" else "lower"
        if refusal := _refuse_flattered(cell, estimate.of, claimed, results):
            yield False, refusal
            continue
        limit = estimate.low if side == "low" else estimate.high
        end = estimate.value if expected.based_on == "estimate" else limit
        if side == "low":
            met = end is not None and end >= _scale_bound(expected.at_least, estimate.of)
        else:
            met = end is not None and end <= _scale_bound(expected.at_most, estimate.of)
        yield met, f"{_name_cell(cell)}: {_describe_estimate(estimate, expected.based_on)}"


def _compare_cells(
    expected: Expectation,
    results: StudyFacts,
    chosen: Sequence[CellResult],
    other: OtherCells,
    side: Literal["less", "more"],
    paired: Paired,
) -> Iterator[tuple[bool, str]]:
    """Compare each chosen cell with those that differ from it only as `other.where` says."""
    for cell in chosen:
        mine = _select_estimate(cell, expected.of, results)
        for against in results.cells:
            rest = {k: v for k, v in cell.axes.items() if k not in other.where}
            if not matches(against.axes, {**rest, **other.where}):
                continue
            theirs = _select_estimate(against, other.of or expected.of, results)
            if against is cell and theirs.of == mine.of:
                continue
            less, more = (mine, theirs) if side == "less" else (theirs, mine)
            lower, higher = (cell, against) if side == "less" else (against, cell)
            refusal = _refuse_flattered(lower, less.of, "lower", results)
            if refusal := refusal or _refuse_flattered(higher, more.of, "higher", results):
                yield False, refusal
                continue
            exact, of = expected.based_on == "estimate", mine.of
            means = results.question.kind == "mean" and of == theirs.of
            if means and not exact and (gap := paired(of, cell.axes, against.axes)):
                least = -gap.high if side == "less" else gap.low
                ends = format_interval(gap.low, gap.high, find_measure(of).quantity.difference)
                words = f"paired difference {ends}"
                yield (
                    least > 0 and least >= _scale_bound(expected.by, of),
                    f"{_name_cell(cell)}: {words}",
                )
                continue
            high, low = (less.value, more.value) if exact else (less.high, more.low)
            met = (
                high is not None
                and low is not None
                and high < low
                and low - high >= _scale_bound(expected.by, mine.of)
            )
            words = (
                f"{_describe_estimate(mine, expected.based_on)} "
                f"against {_describe_estimate(theirs, expected.based_on)}"
            )
            yield met, f"{_name_cell(cell)}: {words}"


def _select_estimate(cell: CellResult, of: str | None, results: StudyFacts) -> CellEstimate:
    """The estimate of a measure in a cell: the question's, or else its mean or rate of `held`."""
    if of is None:
        return cell.estimate
    is_as_asked = MEASURES[of].kind == "number" or results.question.status == "held"
    return cell.estimate if of == cell.estimate.of and is_as_asked else cell.estimate_measure(of)


def _describe_where(where: _Where, results: StudyFacts) -> str:
    return f" with {name_point(where, results.unit)}" if where else ""


def _name_cell(result: CellResult | ThresholdResult) -> str:
    return name_point(result.axes, result.unit) or "the cell"


def _format_bracket(threshold: ThresholdResult) -> str:
    if not threshold.decided:
        return threshold.note
    return describe_threshold(threshold.interval, provisional=bool(threshold.provisional))


def _scale_bound(bound: Bound | None, of: str) -> float:
    """Convert a bound to the unit of the rows, which have scores in millionths."""
    return (bound or 0.0) * (PPM if find_measure(of).unit == "ppm" else 1)


def _describe_estimate(estimate: CellEstimate, based_on: str) -> str:
    of = estimate.of
    if based_on == "estimate" or estimate.value is None:
        return _format_value(estimate.value, of)
    if estimate.low is None and estimate.high is None:
        return (
            f"{_format_value(estimate.value, of)}, without an interval (too few different values)"
        )
    return format_interval(estimate.low, estimate.high, find_measure(of).quantity)


def _format_value(value: Bound | None, of: str | None) -> str:
    return "no value" if value is None else format_value(value, find_measure(of).quantity)


def _format_gap(value: float, of: str) -> str:
    return format_value(value, find_measure(of).quantity.difference)


def _summarise_met(findings: Sequence[str]) -> str:
    return (
        findings[0] if len(findings) == 1 else f"true in {len(findings)} of {len(findings)} cases"
    )


def _join_shown(shown: Sequence[str], findings: Sequence[object]) -> str:
    rest = len(findings) - len(shown)
    return "; ".join(shown) + (f"; and {rest} more" if rest else "")
