"""Text and tables that only a study's HTML report shows: its verdict, summary and long tables."""

from collections.abc import Iterator
from typing import Literal

from tclearn.formatting.humanize import or_dash, percent_of_one, plural
from tclearn.formatting.parts import Span, Table

from ..results_schema import ExpectationResult, StudyFacts
from ..wording.captions import name_confidence, name_fidelity
from .tables import THRESHOLD_LEGEND, threshold_table
from .threshold_sentence import describe_needed_hospitals


def state_thresholds(results: StudyFacts) -> str:
    """Say how many faulty hospitals each failure takes; empty unless all thresholds are final."""
    are_final = all(
        threshold.decided and not threshold.provisional for threshold in results.thresholds
    )
    return describe_needed_hospitals(results) if are_final else ""


def word_verdict(results: StudyFacts) -> tuple[Literal["good", "bad", "unsure", "none"], str, str]:
    """Summarise the expectations as a state, a headline and its reason."""
    expected = results.checked_expectations
    skipped = len(results.expectations) - len(expected)
    met = sum(expectation.met for expectation in expected)
    if skipped and not expected:
        return "unsure", "Not checked", "The expectations refer to cells that this study lacks."
    if not expected:
        return "none", "No expectations", "The study only reports its results."
    if results.as_expected:
        count = f"{met} of {plural(len(expected), 'expectation')} met"
        first = f": {expected[0].expects} ({expected[0].found})" if met == 1 else ""
        rest = f"; {skipped} more skipped for lack of cells" if skipped else ""
        return "good", "As expected", f"{count}{first}{rest}."

    unmet = [outcome for outcome in expected if not outcome.met]
    undecided = [f'"{outcome.expects}"' for outcome in unmet if outcome.undecided]
    failed = [f'"{outcome.expects}"' for outcome in unmet if not outcome.undecided]
    if not failed:
        return "unsure", "Undecided", f"The runs do not settle {'; '.join(undecided)}."
    rest = f"; {len(undecided)} undecided" if undecided else ""
    count = f"{len(failed)} of {plural(len(expected), 'expectation')} not met"
    return "bad", "Not as expected", f"{count}: {'; '.join(failed)}{rest}."


def list_facts(results: StudyFacts) -> Iterator[tuple[str, str]]:
    """Yield the size and the settings of a study, each after its label."""
    yield "simulated", name_fidelity(results)
    yield "cells", str(len(results.cells))
    yield "replications", str(sum(cell.replications for cell in results.cells))
    if results.thresholds:
        located = sum(threshold.located is not None for threshold in results.thresholds)
        yield "thresholds located", f"{located} of {len(results.thresholds)}"
    yield "confidence", name_confidence(results)
    yield "seed", or_dash(results.seed)


def _mark_expectation(outcome: ExpectationResult) -> Span:
    if outcome.skipped:
        return Span("skipped")
    if outcome.undecided:
        return Span("undecided")
    return Span("✓ met", "accepted") if outcome.met else Span("✕ not met", "rejected")


def tabulate_expectations(results: StudyFacts) -> Table:
    """Tabulate each expectation together with the observed result."""
    rows = tuple(
        (_mark_expectation(expectation), expectation.expects, expectation.found)
        for expectation in results.expectations
    )
    return Table(("", "expected", "found"), rows, key="expectations")


def tabulate_thresholds(results: StudyFacts) -> Table:
    """Extend the terminal's table of thresholds with the details that fit in the HTML report."""
    table = threshold_table(results)
    rows = [
        (
            *row,
            Span(_format_share(result.located_fraction), number=True),
            Span(str(result.replications), number=True),
            result.provisional or result.note,
        )
        for row, result in zip(table.rows, results.thresholds, strict=True)
    ]

    about = THRESHOLD_LEGEND.format(unit=results.unit)
    if any(threshold.provisional for threshold in results.thresholds):
        about += " More runs may lower a number with a '?'."

    columns = (*table.columns, "tolerated share", "replications", "note")
    return Table(
        columns,
        rows,
        key="thresholds",
        title="Every threshold",
        about=about,
        filtered=len(rows) > 12,
    )


def _format_share(value: float | None) -> str:
    return "-" if value is None else percent_of_one(value)
