"""Estimates with intervals, and a summary of each measure, from a cell's replications.

G is the shared validation set.
"""

from collections import Counter
from collections.abc import Callable
from dataclasses import replace

from tclearn.formatting.humanize import finite_or_none

from ..definition.family import Cell, Family, Question
from ..definition.schema import PrecisionSection
from ..definition.theory import predict_cell
from ..measures import (
    CURVE,
    MEASURES,
    METRIC,
    SAFETY,
    SAMPLING,
    counts_as,
    find_measure,
    has_timed_out,
)
from ..measures.custom import list_custom
from ..measures.rows import CAUGHT, CAUGHT_MEASURES, CUSTOM_CURVES, TIME_CURVE
from ..results_schema import CellEstimate, CellResult, Curve, Estimate, MeasureSummary, Violations
from ..statistics import (
    Interval,
    highest_rate,
    paired_rates_interval,
    quantile_interval,
    rate_interval,
    rate_sequence,
)
from .means import Mean, estimate_difference, estimate_mean
from .means import Rows as Rows

NAMED_MAX = 3
"""The maximum number of violating replications listed in a cell's result; the cell's file has
all."""


def summarise_measures(rows: Rows, cell: Cell, *, sequential: bool) -> dict[str, MeasureSummary]:
    """Summarise every measure over the replications of a cell.

    A status gets its counts, and the interval of the rate at which it held. A number gets its mean,
    interval and quantiles. A missing number is left out of the mean. `Measure.missing_rank` says
    how it counts in the quantiles.
    """
    if any(CAUGHT in row for row in rows):
        nobody = dict.fromkeys(CAUGHT_MEASURES, 0)
        rows = [{**row, **row.get(CAUGHT, nobody)} for row in rows]

    summaries: dict[str, MeasureSummary] = {}
    custom = {*list_custom(rows), *cell.question.metrics}
    for name in rows[0] if rows else ():
        if name not in MEASURES and name not in custom:
            continue
        values = [row[name] for row in rows]
        if find_measure(name).kind == "status":
            held = values.count("held")
            interval = bound_rate(name, cell.question, rows, held, sequential=sequential)
            summaries[name] = {
                "held": held,
                "violated": values.count("violated"),
                "undecided": values.count("undecided"),
                "low": None if interval is None else interval.low,
                "high": None if interval is None else interval.high,
            }
        else:
            summaries[name] = _summarise_number(name, cell, rows)
    return summaries


def count_violations(rows: Rows, question: Question) -> dict[str, Violations]:
    """Count the violations of each safety property that failed or that the question names.

    `at_most` is the upper limit of the violation rate (Clopper and Pearson).
    """
    violations: dict[str, Violations] = {}
    for name in rows[0] if rows else ():
        if name in SAFETY:
            violated = [row["replication"] for row in rows if row[name] == "violated"]
            if violated or name == question.of:
                violations[name] = {
                    "count": len(violated),
                    "replications": len(rows),
                    "at_most": bound_failures(name, question, rows, len(violated)),
                    "first": violated[:NAMED_MAX],
                }
    return violations


def distinct_runs(rows: Rows, of: str) -> int:
    """How many runs differ in their outcomes or in their numbers of messages, bytes and events.

    Times count for termination, which has a deadline, but not for safety.
    """
    ignored = {"replication", "seed", "adversary", CUSTOM_CURVES, *list_custom(rows)}
    ignored |= {key for row in rows[:1] for key in row if of in SAFETY and key.endswith("_us")}
    return len({repr([row[key] for key in row if key not in ignored]) for row in rows})


def _count_evidence(rows: Rows, of: str, failures: int) -> int:
    """Return the sample size for a failure rate; without a failure, identical runs count once."""
    return len(rows) if failures else distinct_runs(rows, of)


def bound_failures(of: str, question: Question, rows: Rows, failures: int) -> float | None:
    """Return the upper confidence limit of a failure rate; None if the runs estimate no rate."""
    if not question.has_rates:
        return None
    return highest_rate(failures, _count_evidence(rows, of, failures), question.confidence)


def stops_early(family: Family) -> bool:
    """Whether a sequential stopping rule chooses the number of replications from their results."""
    sequential = family.searches and not family.question.breaks_once
    return sequential or isinstance(family.replications, PrecisionSection)


def estimate(cell: Cell, family: Family, rows: Rows, others: Rows = ()) -> CellEstimate:
    """Estimate the rate, mean, quantile or difference that the question asks of a cell.

    Args:
        cell: The cell to estimate.
        family: The family of the cell.
        rows: The replications of the cell.
        others: For a difference, the replications of the reference cell, with the same seeds.
    """
    question = cell.question
    theory = None
    interval: Interval | None
    match question.kind if question.margin_ppm is None else "mean":
        case "rate" | "threshold":
            successes = sum(_match_status(question.of, question, rows))
            value: float | None = successes / len(rows) if rows else None
            interval = bound_rate(
                question.of, question, rows, successes, sequential=stops_early(family)
            )
            theory = predict_cell(cell)
        case "mean":
            mean = summarise_mean(question.of, cell, rows)
            return CellEstimate(of=question.of, **mean, theory=predict_cell(cell))
        case "difference":
            gap = difference(question.of, question, rows, others)
            value = gap.value
            interval = gap.interval
        case _:
            ordered = _order_for_quantiles(question.of, rows)
            value, interval = quantile_interval(ordered, question.quantile, question.confidence)
    return CellEstimate(of=question.of, **with_interval(value, interval), theory=theory)


def _match_status(of: str, question: Question, rows: Rows) -> list[bool]:
    """Whether each run counts for the status that a question asks about."""
    return [counts_as(of, row[of], question.status) for row in rows]


def _order_for_quantiles(of: str, rows: Rows) -> list[float]:
    """Sort a measure's values; a missing one counts as `Measure.missing_rank`, if that is set."""
    values = (find_measure(of).missing_rank if row[of] is None else row[of] for row in rows)
    return sorted(value for value in values if value is not None)


def summarise_mean(of: str, cell: Cell, rows: Rows) -> Estimate:
    """Return the mean of a measure as `value`, with `low` and `high`."""
    mean = estimate_mean(of, rows, cell.question.confidence)
    return with_interval(mean.value, mean.interval)


def with_interval(value: float | None, interval: Interval | None) -> Estimate:
    """Return a value with its interval; infinite ends become None."""
    return {
        "value": finite_or_none(value),
        "low": None if interval is None else finite_or_none(interval.low),
        "high": None if interval is None else finite_or_none(interval.high),
    }


def summarise_difference(cell: Cell, rows: Rows, others: Rows) -> Estimate:
    """Return the paired difference of a cell's measure as `value`, with `low` and `high`."""
    gap = difference(cell.question.of, cell.question, rows, others)
    return with_interval(gap.value, gap.interval)


def compare_columns(
    cell: Cell, rows: Rows, read_reference: Callable[[str], Rows]
) -> dict[str, Estimate | None]:
    """Return the paired difference of each further measure that a cell's question lists."""
    question = replace(cell.question, status="held")
    columns: dict[str, Estimate | None] = dict.fromkeys(question.columns)
    for of in question.columns if question.against else ():
        gap = difference(of, question, rows, read_reference(of))
        columns[of] = with_interval(gap.value, gap.interval)
    return columns


def difference(of: str, question: Question, rows: Rows, others: Rows) -> Mean:
    """A measure minus that of another cell, paired over the seeds that both cells have."""
    if find_measure(of).kind == "status":
        matches = _match_status(of, question, rows)
        pairs = list(zip(matches, _match_status(of, question, others), strict=False))
        table = Counter(pairs)
        only_first = table[True, False]
        only_second = table[False, True]
        both = table[True, True]
        neither = table[False, False]
        rates_interval = paired_rates_interval(
            both, only_first, only_second, neither, question.confidence
        )
        value = (only_first - only_second) / len(pairs) if pairs else None
        return Mean(value, rates_interval, rates_interval, None)
    return estimate_difference(of, rows, others, question.confidence)


def bound_rate(
    of: str, question: Question, rows: Rows, successes: int, *, sequential: bool
) -> Interval | None:
    """The interval of a cell's rate; None if the runs estimate no rate."""
    if not question.has_rates:
        return None
    count = len(rows)
    if question.breaks_once and all(row[of] == "held" for row in rows):
        count = _count_evidence(rows, of, 0)
        successes = min(successes, count)
    return estimate_rate_interval(of, question, successes, count, sequential=sequential)


def estimate_rate_interval(
    of: str, question: Question, successes: int, count: int, *, sequential: bool
) -> Interval:
    """Return the confidence interval of a rate, by the method that fits how it was sampled.

    If the replications may stop early, it is a confidence sequence, which is valid whenever they
    stop. Otherwise a safety property gets the Clopper-Pearson interval, and any other measure gets
    the interval that the question names.
    """
    if sequential:
        return rate_sequence(successes, count, question.confidence)
    if of in SAFETY or question.method == "clopper-pearson":
        return rate_interval(successes, count, question.confidence, "clopper-pearson")
    return rate_interval(successes, count, question.confidence, "wilson")


def cell_result(cell: Cell, family: Family, rows: Rows, others: Rows = ()) -> CellResult:
    """Summarise the replications `rows` of a cell; `others` are those of its reference cell."""
    result = CellResult(
        id=cell.id,
        axes=dict(cell.axes),
        replications=len(rows),
        estimate=estimate(cell, family, rows, others),
        measures=summarise_measures(rows, cell, sequential=stops_early(family)),
        violations=count_violations(rows, family.question),
    )

    # The conditions that a table or figure must name beside the estimate.
    optional: dict[str, object] = {}
    if family.counts is not None:
        optional["hospitals"] = len(cell.task.scenario.hospitals)
    if cell.task.by is not None:
        optional["by"] = cell.task.by
    if rows and SAMPLING in rows[0]:
        optional["sets"] = rows[0][SAMPLING]
        if cell.task.scenario.has_guide:
            optional["guided"] = True
    if timed_out := sum(has_timed_out(cell.question.of, row) for row in rows):
        optional["timed_out"] = timed_out
    if rows and CURVE in rows[0]:
        optional["metric"] = rows[0].get(METRIC)

    # Further estimates. Any question about a number gets the curves against time.
    is_timed = cell.question.kind in ("quantile", "difference") and rows and TIME_CURVE in rows[0]
    if is_timed or (cell.question.kind == "mean" and rows and CURVE in rows[0]):
        optional["curve"] = _estimate_curve(cell, rows)
    if cell.question.kind == "mean" and cell.question.against:
        optional["difference"] = summarise_difference(cell, rows, others)
    return result.model_copy(update=optional)


def _estimate_curve(cell: Cell, rows: Rows) -> Curve:
    """The mean score on G after each round that all replications reached."""
    means = []
    for index in range(min(len(row[CURVE]) for row in rows)):
        rows_at_round = [{**row, "final_score": row[CURVE][index]} for row in rows]
        means.append(summarise_mean("final_score", cell, rows_at_round))
    curve: Curve = {
        "mean": [mean["value"] for mean in means],
        "low": [mean["low"] for mean in means],
        "high": [mean["high"] for mean in means],
    }
    if TIME_CURVE in rows[0]:
        by_round = zip(*(row[TIME_CURVE] for row in rows), strict=False)
        curve["seconds"] = [sum(times_us) / len(rows) / 1e6 for times_us in by_round]
    return curve


def _summarise_number(of: str, cell: Cell, rows: Rows) -> MeasureSummary:
    values = [row[of] for row in rows]
    numbers = [value for value in values if value is not None]
    mean = summarise_mean(of, cell, rows)
    ordered = _order_for_quantiles(of, rows)
    return {
        "mean": mean["value"],
        "low": mean["low"],
        "high": mean["high"],
        "median": finite_or_none(ordered[(len(ordered) + 1) // 2 - 1]) if ordered else None,
        "p95": finite_or_none(ordered[-(-len(ordered) * 95 // 100) - 1]) if ordered else None,
        "min": min(numbers) if numbers else None,
        "max": max(numbers) if numbers else None,
        "count": len(numbers),
    }
