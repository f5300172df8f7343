"""Text and tables that only a study's HTML report shows: its verdict, summary and long tables."""

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Literal, NamedTuple

from tclearn.formatting.humanize import join_names, or_dash, percent_of_one, plural
from tclearn.formatting.parts import Span, Table

from ..results_schema import ExpectationResult, StudyFacts
from ..wording.captions import name_confidence, name_failure, name_fidelity, name_measure
from .fewest import has_failure_curves
from .figure_words import counts_outvoting
from .tables import THRESHOLD_LEGEND, threshold_table


class _Bracket(NamedTuple):
    """The numbers of faulty hospitals between which a property begins to fail, in one setting."""

    of: str
    hospitals: int | None
    held: int | None
    broken: int | None


def state_thresholds(results: StudyFacts) -> str:
    """Say how many faulty hospitals each failure needed in the largest coalition; may be empty."""
    brackets = list(_list_brackets(results))
    if not brackets:
        return ""
    size = max(bracket.hospitals or 0 for bracket in brackets)
    by_property: dict[str, list[_Bracket]] = {}
    for bracket in brackets:
        if (bracket.hospitals or 0) == size:
            by_property.setdefault(bracket.of, []).append(bracket)

    needs: list[str] = []
    unbroken: list[str] = []
    for of, property_brackets in by_property.items():
        harm = _name_harm(results, of)
        if any(bracket.broken is not None for bracket in property_brackets):
            needs.append(f"{_write_range(property_brackets)} to {harm}")
        else:
            unbroken.append(
                f"{min(bracket.held or 0 for bracket in property_brackets)} did not {harm}"
            )
    varies = any(
        len({bracket.broken for bracket in property_brackets} - {None}) > 1
        for property_brackets in by_property.values()
    )
    condition = ", depending on the setting" if varies else ""
    clauses = [f"it took {join_names(needs)}{condition}", *unbroken] if needs else unbroken
    among = f" in a coalition of {size}" if size else ""
    return f"Faulty {results.unit}s{among}: {'; '.join(clauses)}"


def _name_harm(results: StudyFacts, of: str) -> str:
    if counts_outvoting(results, of):
        return "outvote the honest hospitals"
    failure = name_failure(of)
    return f"{failure} the ledger" if failure else f"break {name_measure(results, of)}"


def _list_brackets(results: StudyFacts) -> Iterator[_Bracket]:
    if has_failure_curves(results):
        for cells in results.families:
            of = cells[0].estimate.of
            held = list(takewhile(lambda cell: not cell.count_failures(cell.estimate.of), cells))
            broken = cells[len(held)].faulty_count if len(held) < len(cells) else None
            yield _Bracket(of, cells[0].hospitals, held[-1].faulty_count if held else None, broken)
    elif all(threshold.decided and not threshold.provisional for threshold in results.thresholds):
        for threshold in results.thresholds:
            yield _Bracket(threshold.of, threshold.hospitals, threshold.held, threshold.broken)


def _write_range(brackets: Sequence[_Bracket]) -> str:
    """The numbers with which the settings first failed; at least one setting has."""
    pairs = [(bracket.held, bracket.broken) for bracket in brackets if bracket.broken is not None]
    counts = sorted({broken for _, broken in pairs})
    words = f"{counts[0]}\N{EN DASH}{counts[-1]}" if counts[1:] else str(counts[0])
    has_untried = any(broken > (0 if held is None else held + 1) for held, broken in pairs)
    if has_untried:
        words = f"at most {words}"
    return words if len(pairs) == len(brackets) else f"{words} (in the settings that failed)"


def word_verdict(results: StudyFacts) -> tuple[Literal["good", "bad", "unsure", "none"], str, str]:
    """Summarise the expectations as a state, a headline and its reason."""
    expected = results.checked_expectations
    skipped = len(results.expectations) - len(expected)
    met = sum(each.met for each in expected)
    if skipped and not expected:
        return "unsure", "Not checked", "The study lacks the cells of its expectations."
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
            Span(_format_share(each.located_fraction), number=True),
            Span(str(each.replications), number=True),
            each.provisional or each.note,
        )
        for row, each in zip(table.rows, results.thresholds, strict=True)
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
