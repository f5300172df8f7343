"""Judges expectations of cells: against theory, against a bound, or against other cells.

An expectation is an entry of a study file's `expect` list. The planner turns it into a `Claim` with
one `CellCheck` for each comparison. A check compares a `Reading` (one measure of one cell) with a
bound or with a reference reading, either by point estimates or by confidence intervals.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from math import inf, isclose, ulp
from typing import Final, TypeAlias

from ..definition.claims import Expectation
from ..definition.expectations import CellCheck, Claim, Reading, format_bound
from ..definition.selections import Selection
from ..measures import FAILURES, find_measure
from ..measures.targets import TRIGGER_RATE
from ..results_schema import CellEstimate, CellResult, StudyFacts
from ..statistics import Interval, quantile_interval
from ..wording.captions import name_harm, name_measure, name_statistic
from ..wording.notation import format_interval, format_value
from ..wording.omissions import describe_omitted
from .comparisons import restore_mean, subtract_unpaired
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
from .means import Mean

Paired: TypeAlias = Callable[[str, str, str], Mean]
"""The paired difference of a measure, from its name and the ids of two cells."""

_SIGNIFICANCE: Final = 0.01
"""The probability of wrongly rejecting a correct rate in any cell (union bound)."""


def judge_rates(where: Selection, cells: Sequence[CellResult], results: StudyFacts) -> Judgement:
    """Judge whether each cell's rate is plausible under the rate that theory predicts."""
    sentence = f"every rate{describe_where(where, results)} matches theory"
    return _judge_predictions(
        sentence, cells, lambda cell, count: _compute_p_value(cell) >= _SIGNIFICANCE / count
    )


def judge_means(where: Selection, cells: Sequence[CellResult], results: StudyFacts) -> Judgement:
    """Judge whether each cell's mean equals its closed form."""

    def fits(cell: CellResult, _: int) -> bool:
        mean = cell.estimate.value
        theory = cell.estimate.theory
        if mean is None or theory is None or cell.count_missing(cell.estimate.of):
            return False
        return isclose(mean, theory, abs_tol=1e-9)

    sentence = f"every mean{describe_where(where, results)} matches theory"
    return _judge_predictions(sentence, cells, fits)


def _judge_predictions(
    sentence: str, cells: Sequence[CellResult], fits: Callable[[CellResult, int], bool]
) -> Judgement:
    """Judge whether all cells match theory; `fits` gets a cell and the number of cells compared."""
    compared = [cell for cell in cells if cell.estimate.theory is not None]
    if not cells:
        return Judgement(sentence, "skipped", NO_CELLS)
    if not compared:
        return Judgement(sentence, "not met", NO_THEORY)
    findings = [
        f"{name_place(cell)}: {_format_value(cell.estimate.value, cell.estimate.of)}, "
        f"in theory {_format_value(cell.estimate.theory, cell.estimate.of)}"
        for cell in compared
        if not fits(cell, len(compared))
    ]
    if findings:
        share = f"{len(findings)} of {len(compared)}"
        return Judgement(sentence, "not met", f"{share} do not: {join_findings(findings)}")
    return Judgement(sentence, "met", count_agreeing(len(compared), len(cells)))


def _compute_p_value(cell: CellResult) -> float:
    """The p-value of a cell's rate under theory's rate, by an exact two-sided binomial test."""
    from scipy.stats import binomtest

    count = cell.replications
    rate = cell.estimate.theory or 0
    successes = round((cell.estimate.value or 0) * count)
    if rate <= 0 or rate >= 1:
        return float(successes == round(rate * count))
    return float(binomtest(successes, count, rate).pvalue)


def judge_checks(
    claim: Claim, cells: Sequence[CellResult], results: StudyFacts, paired: Paired
) -> Judgement:
    """Judge the bounds of an expectation, and its comparisons with other cells."""
    expectation = claim.expectation
    sentence = _state_checks(claim, results.restrict(cells) if cells else results, results)
    judge = _CellJudge(results, paired, by_intervals=expectation.based_on == "interval")
    checks = list(filter(judge.has_cells, claim.checks))
    judgement = judge_cases(sentence, [judge.judge(check) for check in checks])
    lacks_cells = {check.relation for check in checks} != set(expectation.relations)
    if lacks_cells and judgement.status == "met":
        finding = "the study has no cell to compare with" if cells else NO_CELLS
        return Judgement(sentence, "skipped", finding)
    return judgement


def _state_checks(claim: Claim, selected: StudyFacts, results: StudyFacts) -> str:
    """Say in words what an expectation asks of the `selected` part of the results."""
    expectation = claim.expectation
    statements = []
    for relation in expectation.relations:
        words = relation.replace("_", " ")
        wanted = getattr(expectation, relation)
        checks = [check for check in claim.checks if check.relation == relation]
        if relation in ("at_least", "at_most"):
            statements.append(f"{words} {_name_bound(checks) or format_bound(wanted)}")
            continue
        if wanted.of:
            words += f" the {_name_subject(wanted.of, selected)}"
        words += describe_where(wanted.where, results)
        if expectation.by is not None:
            words += f", by at least {_name_bound(checks) or format_bound(expectation.by)}"
        statements.append(words)
    subject = _name_subject(expectation.of, selected) + describe_where(expectation.where, results)
    return f"{subject} is {' and '.join(statements)}{_name_basis(expectation)}"


def _name_basis(expectation: Expectation) -> str:
    return ", judged by intervals" if expectation.based_on == "interval" else ""


def _name_bound(checks: Sequence[CellCheck]) -> str:
    """Format the bound that all checks share; empty if they differ or a check is a mistake."""
    names = set()
    for check in checks:
        quantity = check.reading.quantity
        if check.reference is not None:
            quantity = quantity.difference
        names.add("" if check.mistake else format_value(check.bound, quantity))
    return names.pop() if len(names) == 1 else ""


def _name_subject(of: str | None, results: StudyFacts) -> str:
    """Name the estimate of a measure that an expectation is about, such as "median latency"."""
    if of is not None and of in FAILURES:
        is_asked = (results.question.of, results.question.status) == (FAILURES[of], "violated")
        failure = name_harm(FAILURES[of], ())
        return name_statistic(results) if is_asked else f"share of runs with a {failure}"
    is_status = find_measure(of).kind == "status"
    is_as_asked = not is_status or results.question.status == "held"
    if of is None or (of == results.question.of and is_as_asked):
        return name_statistic(results)
    name = name_measure(results, of)
    return f"share of runs in which {name} holds" if is_status else f"mean {name}"


class _CellJudge:
    """Carries out the checks of one expectation."""

    def __init__(self, results: StudyFacts, paired: Paired, *, by_intervals: bool) -> None:
        self._question_of = results.question_of
        self._kind = results.question.kind
        self._cells: Mapping[str, CellResult] = {cell.id: cell for cell in results.cells}
        self._paired = paired
        self._by_intervals = by_intervals

    def has_cells(self, check: CellCheck) -> bool:
        """Whether the cells of a check were run; a threshold search may skip some."""
        readings = check.reading, check.reference or check.reading
        return all(reading.cell in self._cells for reading in readings)

    def judge(self, check: CellCheck) -> tuple[Status, str]:
        """The status of a check, and the evidence."""
        reading = check.reading
        reference = check.reference
        place = name_place(self._cells[reading.cell])
        if check.mistake:
            return "not met", f"{place}: {check.mistake}"
        claims_higher = check.relation in ("at_least", "more_than")
        objection = self._explain_biased_mean(reading, claims_higher=claims_higher)
        if reference is not None and not objection:
            objection = self._explain_biased_mean(reference, claims_higher=not claims_higher)
        if objection:
            return "not met", objection

        if reference is None:
            mean = self._read_mean(reading)
            evidence = self._describe(reading)
            least = check.bound if claims_higher else -check.bound
        else:
            mean, evidence = self._subtract(reading, reference)
            least = max(check.bound, ulp(0))  # a tie is no lead
        status = _judge_at_least(mean if claims_higher else mean.negate(), least)
        return status, f"{place}: {evidence}"

    def _subtract(self, reading: Reading, reference: Reading) -> tuple[Mean, str]:
        """One reading minus another, and the evidence in words."""
        is_alike = (reading.of, reading.counts_failures) == (
            reference.of,
            reference.counts_failures,
        )
        if self._by_intervals and self._kind == "mean" and is_alike:
            gap = self._paired(reading.of, reading.cell, reference.cell)
            if reading.counts_failures:
                gap = gap.negate()
            quantity = reading.quantity.difference
            if gap.interval is not None:
                ends = format_interval(gap.interval.low, gap.interval.high, quantity)
                return gap, f"paired difference {ends}"
            if gap.compare(0) != "undecided":
                value = format_value(gap.value, quantity)
                return gap, f"paired difference {value} in all {gap.identical_seeds} seeds"
        if is_alike and reading.of == TRIGGER_RATE and self._are_means(reading, reference):
            # The mean of a control may be that of another target; only its rows have them all.
            gap = self._paired(reading.of, reading.cell, reference.cell)
            if not self._by_intervals and gap.value is not None:
                gap = replace(gap, interval=Interval(gap.value, gap.value))
            return gap, f"paired difference {format_value(gap.value, reading.quantity.difference)}"
        gap = subtract_unpaired(self._read_mean(reading), self._read_mean(reference))
        return gap, f"{self._describe(reading)} against {self._describe(reference)}"

    def _are_means(self, *readings: Reading) -> bool:
        """Whether some readings are means of cells that all ran the same seeds."""
        are_asked = any(reading.is_asked for reading in readings)
        return self._kind == "mean" or not (are_asked or self._kind == "threshold")

    def _read_estimate(self, reading: Reading) -> CellEstimate:
        cell = self._cells[reading.cell]
        if reading.counts_failures:
            return cell.estimate_failures(reading.of)
        return cell.estimate if reading.is_asked else cell.estimate_measure(reading.of)

    def _read_mean(self, reading: Reading) -> Mean:
        """Return a reading's value and interval: one point if point estimates are compared."""
        mean = restore_mean(self._read_estimate(reading))
        if self._is_infinite(reading):
            mean = self._restore_infinite(reading, mean)
        if not self._by_intervals and mean.value is not None:
            return replace(mean, interval=Interval(mean.value, mean.value))
        summary = self._cells[reading.cell].measures.get(reading.of, {})
        is_plain_mean = not reading.is_asked or self._kind == "mean"
        if is_plain_mean and summary.get("min") == summary.get("max"):
            return replace(mean, identical_seeds=summary.get("count", 0))
        return mean

    def _is_infinite(self, reading: Reading) -> bool:
        """Whether a reading is a quantile that falls among failed runs, which is stored as None."""
        is_quantile = self._kind == "quantile" and reading.is_asked
        is_missing = self._read_estimate(reading).value is None
        return is_quantile and is_missing and find_measure(reading.of).missing_is_failure

    def _restore_infinite(self, reading: Reading, stored: Mean) -> Mean:
        """Restore a quantile that is infinite; its interval is too if enough runs failed."""
        cell = self._cells[reading.cell]
        question = self._question_of(cell)
        failed_count = cell.count_missing(reading.of)
        values = [0.0] * (cell.replications - failed_count) + [inf] * failed_count
        _, interval = quantile_interval(values, question.quantile or 0, question.confidence or 0)
        is_certain = interval is not None and interval.low == inf
        return replace(stored, value=inf, interval=interval if is_certain else stored.interval)

    def _explain_biased_mean(self, reading: Reading, *, claims_higher: bool) -> str:
        """Say why a mean cannot support a claim that a cell is higher or lower; empty if it can.

        A mean that leaves out failed runs is too optimistic. A quantile counts them as infinite.
        """
        measure = find_measure(reading.of)
        cell = self._cells[reading.cell]
        is_quantile = self._kind == "quantile" and reading.is_asked
        claims_better = measure.better == ("higher" if claims_higher else "lower")
        if is_quantile or not measure.missing_is_failure or not claims_better:
            return ""
        omitted = describe_omitted([cell], reading.of)
        return f"{name_place(cell)}: the mean leaves out {omitted}" if omitted else ""

    def _describe(self, reading: Reading) -> str:
        estimate = self._read_estimate(reading)
        if estimate.value is None:
            return "infinite" if self._is_infinite(reading) else "no value"
        value = format_value(estimate.value, reading.quantity)
        if not self._by_intervals:
            return value
        if estimate.low is None and estimate.high is None:
            return f"{value}, without an interval (too few different values)"
        return format_interval(estimate.low, estimate.high, reading.quantity)


def _judge_at_least(mean: Mean, bound: float) -> Status:
    """Judge whether a mean reaches a bound; one without a value does not."""
    side = mean.negate().compare(-bound)  # equality counts as below
    if side == "undecided" and mean.value is not None:
        return "undecided"
    return "met" if side == "below" else "not met"


def _format_value(value: float | None, of: str) -> str:
    return "no value" if value is None else format_value(value, find_measure(of).quantity)
