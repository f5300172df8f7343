"""Chooses the one table that answers a study's question within a screen."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from math import inf
from typing import Final

from tclearn.formatting.parts import Table

from ..estimation.ranking import find_attack_axes, list_rankings, list_varying_axes
from ..measures import FAILURES
from ..results_schema import StudyFacts, ThresholdResult
from ..wording.captions import (
    capitalise,
    find_quantity,
    name_confidence,
    name_statistic,
    name_statistics,
    name_threshold,
)
from ..wording.notation import format_estimate, format_value
from ..wording.omissions import explain_omissions, mark_omissions
from .fewest import write_bracket
from .overview import fits_terminal, has_overview, mean_table, split_columns
from .pivot import ROWS_MAX, Entry, pivot
from .tables import cell_table, worst_table

_MARKS: Final = {">": "this many were still tolerated", "!": "theory differs"}


def choose_table(results: StudyFacts) -> Table:
    """The most detailed table that has at most `ROWS_MAX` rows, over all its blocks of columns."""
    if results.thresholds:
        return _sample_rows(_fold_thresholds(results))
    if has_overview(results):
        means = mean_table(results, results.question.of or "")
        # Each further block repeats the heading, below an empty line.
        if sum(len(block.rows) + 2 for block in split_columns(means)) - 2 <= ROWS_MAX:
            return means
    table = fit_estimates(results, ROWS_MAX)
    return table or _sample_rows(_fold_estimates(results, list_varying_axes(results)))


def fit_estimates(results: StudyFacts, rows_max: int) -> Table | None:
    """The most detailed table of the estimates that fits; None if they are too many."""
    for table in _offer_tables(results):
        if len(table.rows) <= rows_max and fits_terminal(table):
            return table
    return None


def _offer_tables(results: StudyFacts) -> Iterator[Table]:
    """Yield tables of the estimates, the most detailed first."""
    if has_overview(results):
        yield mean_table(results, results.question.of or "")
    elif len(results.cells) <= ROWS_MAX:
        yield cell_table(results, ROWS_MAX)
    if worst := worst_table(results):
        yield worst
    yield _fold_estimates(results, (), has_intervals=True)
    yield _fold_estimates(results, find_attack_axes(results) if list_rankings(results) else ())


def _sample_rows(table: Table) -> Table:
    """Keep evenly spaced rows of a long axis, because its first values alone would mislead."""
    count = len(table.rows)
    if count <= ROWS_MAX:
        return table
    rows = [table.rows[step * (count - 1) // (ROWS_MAX - 1)] for step in range(ROWS_MAX)]
    return _remark(replace(table, rows=rows), f"These are {ROWS_MAX} of {count} rows.")


def _remark(table: Table, sentence: str) -> Table:
    return replace(table, about=f"{table.about} {sentence}".strip())


def _fold_estimates(
    results: StudyFacts, mergeable: Sequence[str], *, has_intervals: bool = False
) -> Table:
    names = name_statistics(results)
    entries = []
    for cell in results.cells:
        estimate = cell.estimate
        quantity = find_quantity(results.question, estimate.of)
        text = format_value(estimate.value, quantity)
        if has_intervals:
            text = format_estimate(estimate.numbers, quantity)
        text += mark_omissions(cell, estimate.of)
        point = {**cell.axes, "question.measure": names.get(cell.id, "")}
        entries.append(Entry(point, text, inf if estimate.value is None else estimate.value))
    title = capitalise(name_statistic(results))
    table = replace(pivot(entries, "estimate", mergeable), title=title)
    table = _remark(table, explain_omissions(results))
    if not has_intervals:
        return _remark(table, "--verbose has the intervals.")
    return _remark(table, f"Brackets hold {name_confidence(results)} confidence intervals.")


def _fold_thresholds(results: StudyFacts) -> Table:
    size = f"{results.unit}s"
    # Labels such as "fork" on an axis make a column of failures redundant.
    are_labelled = all(
        any(FAILURES.get(str(label)) == result.of for label in result.axes.values())
        for result in results.thresholds
    )
    entries = []
    for threshold in results.thresholds:
        text = _write_threshold(threshold)
        if threshold.provisional and not results.provisional:
            text += "?"
        if threshold.agrees is False:
            text += "!"
        # Dotted names keep these two apart from the axes that a user has named.
        failure = "" if are_labelled else name_threshold(results, threshold)
        point: dict[str, object] = {**threshold.axes, "question.failure": failure}
        if size not in threshold.axes:
            point[f"scenario.{size}"] = threshold.hospitals
        entries.append(Entry(point, text, -1 if threshold.held is None else threshold.held))

    # A number of faulty hospitals says nothing without the size of the coalition.
    mergeable = [name for name in list_varying_axes(results) if name != "hospitals"]
    table = pivot(entries, "needed", mergeable)
    for mark, meaning in _MARKS.items():
        if any(mark in entry.text for entry in entries):
            table = _remark(table, f"'{mark}' means that {meaning}.")
    failure, *other_failures = {name_threshold(results, result) for result in results.thresholds}
    total, *other_totals = {result.hospitals for result in results.thresholds}
    title = f"Faulty {size} needed for {'each failure' if other_failures else f'a {failure}'}"
    return replace(table, title=f"{title}, out of {total}" if total and not other_totals else title)


def _write_threshold(threshold: ThresholdResult) -> str:
    held, broken = threshold.interval
    if not threshold.decided or held is broken is None:
        return "undecided"
    return write_bracket(held, broken)
