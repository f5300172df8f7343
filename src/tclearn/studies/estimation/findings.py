"""Compares a study's expectations with its results, in one sentence each.

Each entry of the study file's `expect` list has been compiled into a `Claim`. This module passes
its parts to `cell_claims` and `threshold_claims`, and merges their judgements into one result.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from tclearn.formatting.humanize import plural

from ..definition.axes import matches
from ..definition.claims import Expectation, Label, ThresholdClaim
from ..definition.expectations import Claim
from ..definition.selections import Selection
from ..results_schema import CellResult, ExpectationResult, StudyFacts
from ..wording.omissions import count_failed, describe_omitted
from .cell_claims import Paired, judge_checks, judge_means, judge_rates
from .judgements import Judgement, describe_where
from .threshold_claims import judge_bounds, judge_theory

_PRECEDENCE: Final = ("not met", "undecided", "skipped", "met")
"""An expectation of several parts has the first of these statuses that any part has."""


def judge_claims(
    claims: Sequence[Claim], results: StudyFacts, paired: Paired
) -> list[ExpectationResult]:
    """Return what is expected, whether it is met, and what was found."""
    return [_judge_claim(claim, results, paired) for claim in claims]


def _judge_claim(claim: Claim, results: StudyFacts, paired: Paired) -> ExpectationResult:
    cells = [cell for cell in results.cells if cell.id in claim.cells]
    parts = list(_judge_parts(claim, cells, results, paired))
    status = min((part.status for part in parts), key=_PRECEDENCE.index)
    sentence = ", and ".join(part.expects for part in parts)
    finding = "; ".join(part.found for part in parts if part.status == status)
    result = ExpectationResult(expects=sentence, met=status == "met", found=finding)
    if status != "met":
        return result if status == "not met" else result.model_copy(update={status: True})

    # A met expectation also mentions the cells and runs that it could not check.
    if unchecked := _describe_unchecked(claim, cells, results):
        finding += f"; not checked{unchecked}"
        result = result.model_copy(update={"partly": True})
    if lost := _describe_lost_runs(claim.expectation.of, cells):
        return result.model_copy(update={"despite": lost, "found": f"despite {lost}: {finding}"})
    return result.model_copy(update={"found": finding})


def _describe_unchecked(claim: Claim, cells: Sequence[CellResult], results: StudyFacts) -> str:
    """Describe the cells that a claim lacks, as text to follow "not checked"; empty if none."""
    if absent := _find_absent(claim.expectation, results):
        return describe_where(absent, results)
    if claim.checks and (untried := len(claim.cells) - len(cells)):
        return f" in {plural(untried, 'cell')} that the search left out"
    if claim.checks and (unpaired := _count_unpaired(claim)):
        return f" in {plural(unpaired, 'cell')} without a reference"
    return ""


def _judge_parts(
    claim: Claim, cells: Sequence[CellResult], results: StudyFacts, paired: Paired
) -> Iterator[Judgement]:
    """Judge everything that one entry of `expect` states."""
    expectation = claim.expectation
    thresholds = [results.thresholds[index] for index in claim.thresholds if results.thresholds]
    wanted = expectation.thresholds
    if isinstance(wanted, ThresholdClaim):
        if wanted.located == "theory":
            yield judge_theory(wanted.where, thresholds, results)
        if wanted.has_bounds:
            yield judge_bounds(wanted, thresholds, results)
    elif wanted is not None:
        yield judge_theory({}, thresholds, results)
    if expectation.rates is not None:
        yield judge_rates(expectation.where, cells, results)
    if expectation.means is not None:
        yield judge_means(expectation.where, cells, results)
    if expectation.relations:
        yield judge_checks(claim, cells, results, paired)


def _count_unpaired(claim: Claim) -> int:
    """Count the selected cells that are on neither side of any comparison."""
    readings = (reading for check in claim.checks for reading in (check.reading, check.reference))
    return len(claim.cells - {reading.cell for reading in readings if reading is not None})


def _find_absent(expectation: Expectation, results: StudyFacts) -> Selection:
    """The values of axes that an expectation names, and that no cell has."""
    selections = expectation, expectation.thresholds, expectation.less_than, expectation.more_than
    absent: dict[str, tuple[Label, ...]] = {}
    for selection in selections:
        for axis, wanted in getattr(selection, "where", {}).items():
            for value in wanted if isinstance(wanted, tuple) else (wanted,):
                if not any(matches(cell.axes, {axis: value}) for cell in results.cells):
                    absent[axis] = (*absent.get(axis, ()), value)
    return absent


def _describe_lost_runs(of: str | None, cells: Sequence[CellResult]) -> str:
    """Describe the runs of these cells that had no value or that halted; empty if none did."""
    for name in dict.fromkeys(of or cell.estimate.of for cell in cells):
        measured = [cell for cell in cells if name == (of or cell.estimate.of)]
        if omitted := describe_omitted(measured, name):
            return f"no value in {omitted}"
        if failed := sum(count_failed(cell, name) for cell in measured):
            return f"{plural(failed, 'run')} that halted"
    return ""
