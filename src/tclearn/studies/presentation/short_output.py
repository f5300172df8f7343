"""A study on one screen: one table, its finding, what went wrong, and what was not checked."""

from collections.abc import Collection, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

from tclearn.formatting.humanize import plural
from tclearn.formatting.parts import Part, Text, bad, dim, unsure
from tclearn.formatting.shell import command_line

from ..measures import SAFETY, SCORE
from ..results_schema import StudyFacts
from ..wording.captions import (
    has_guide,
    name_baselines,
    name_confidence,
    name_fidelity,
    name_harm,
    name_point,
    name_threshold,
)
from ..wording.notation import format_interval, format_value
from ..wording.omissions import describe_failures
from .description import describe
from .fewest import fewest_table, has_failure_curves, show_fewest
from .headline import is_table_enough, state_answer
from .overview import difference_table, fits_terminal, has_overview, split_columns
from .pivot import ROWS_MAX
from .short_table import choose_table, fit_estimates
from .tables import (
    show_caption,
    show_command,
    show_expectation,
    show_notes,
    show_provisional,
    state_verdict,
    wrap_prose,
)

DOUBTS_MAX: Final = 3
"""The maximum number of undecided or unexpected thresholds that are explained; the table marks the
others."""


def short_parts(results: StudyFacts, directory: Path, told: Collection[str] = ()) -> Iterator[Part]:
    """Yield what ``tclearn study`` prints without ``--verbose``, except the notes in `told`."""
    yield from show_answer(results)
    yield from _show_baselines(results)
    yield ""
    if results.provisional:
        yield unsure("provisional"), f", with {results.provisional}; continue with --resume"
    else:
        yield from show_provisional(results)
    yield from _list_doubts(results)
    yield from _list_violations(results, directory)
    yield from show_notes(results, told)
    yield from _state_limits(results)
    yield from _show_expectations(results)
    runs = plural(sum(cell.replications for cell in results.cells), "run")
    yield f"simulated   {name_fidelity(results)}, in {runs}"
    yield f"report      {command_line(['tclearn', 'report', str(directory)])}"


def show_answer(results: StudyFacts) -> Iterator[Part]:
    """Yield the table, the answer in a sentence, and the conditions that it depends on."""
    if has_failure_curves(results):
        yield from _show_failures(results)
    elif len(results.cells) == 1 and not results.thresholds:
        # The sentence has the only estimate, so it needs just the caption of its table.
        about = choose_table(results).about
        if not has_overview(results) and results.cells[0].estimate.low is not None:
            about = f"Brackets hold the {name_confidence(results)} confidence interval. {about}"
        yield from wrap_prose(state_answer(results))
        yield from map(dim, wrap_prose(about))
    elif results.thresholds or results.cells:
        yield from _show_tables(results)
        if not is_table_enough(results):
            yield from wrap_prose(state_answer(results))
    yield from wrap_prose(" ".join(describe(results).conditions))


def _show_tables(results: StudyFacts) -> Iterator[Part]:
    """Yield the table unless it has a single entry, and the paired differences if there is room."""
    table = choose_table(results)
    if len(table.rows) == len(table.columns) == 1 and results.thresholds:
        return
    yield from show_caption(table)
    for block in split_columns(table) if has_overview(results) else [table]:
        yield from (block, "")
    gaps = difference_table(results) if has_overview(results) else None
    if gaps and len(gaps.rows) <= ROWS_MAX // 3 and fits_terminal(gaps):
        yield from (*show_caption(replace(gaps, about="")), gaps, "")


def _show_failures(results: StudyFacts) -> Iterator[Part]:
    """Yield the fewest attackers of several curves, the rates if they fit, and the answer."""
    fewest = fewest_table(results)
    if len(results.families) > 1:
        yield from (*show_caption(fewest), *show_fewest(results, ROWS_MAX), "")
    if rates := fit_estimates(results, ROWS_MAX + 1 - len(fewest.rows)):
        yield from (*show_caption(rates), rates, "")
    yield from wrap_prose(state_answer(results))


def _show_baselines(results: StudyFacts) -> Iterator[Text]:
    """Yield the mean of each baseline, as a range if it differs between cells."""
    scores = []
    for of, name in name_baselines(results).items():
        means = [m for cell in results.cells if (m := cell.read_mean(of)["value"]) is not None]
        texts = {format_value(mean, SCORE) for mean in means}
        if len(texts) == 1:
            scores.append(f"{name} {texts.pop()}")
        elif texts:
            scores.append(f"{name} {format_interval(min(means), max(means), SCORE)}")
    if scores:
        meaning = "" if has_guide(results) else " G is the shared validation set."
        yield from wrap_prose(f"Baselines, by training data: {', '.join(scores)}.{meaning}")


def _list_doubts(results: StudyFacts) -> Iterator[Text]:
    """Say why thresholds differ from theory, or are undecided after the last pass."""
    doubts = [
        (bad("differs"), threshold) for threshold in results.thresholds if threshold.agrees is False
    ]
    if not results.provisional:
        doubts += [
            (unsure("open   "), threshold)
            for threshold in results.thresholds
            if not threshold.decided
        ]
    for mark, doubtful in doubts[:DOUBTS_MAX]:
        place = name_point(doubtful.axes) or name_threshold(results, doubtful)
        yield mark, f"  {place}: {doubtful.note or 'see --verbose'}"
    if rest := doubts[DOUBTS_MAX:]:
        yield dim(f"and {plural(len(rest), 'more threshold')}")


def _list_violations(results: StudyFacts, directory: Path) -> Iterator[Text]:
    """Yield a line for each violated safety property, with the command that shows its first run."""
    for of in sorted(SAFETY):
        cells = [
            result
            for result in results.cells
            if of in result.violations and result.violations[of]["first"]
        ]
        if not cells:
            continue
        # No total is given: a share of runs with different settings would not be a rate.
        runs = plural(sum(cell.violations[of]["count"] for cell in cells), "run")
        replication = cells[0].violations[of]["first"][0]
        command = show_command(directory, cells[0].id, replication)
        yield bad(name_harm(of, cells)), f" in {runs}; to see one: {command}"


def _state_limits(results: StudyFacts) -> Iterator[Text]:
    properties = {threshold.of for threshold in results.thresholds}
    if properties:
        timing = ", such as carefully timed messages" if "termination" in properties else ""
        yield unsure("not checked"), f": other attacks{timing}"


def _show_expectations(results: StudyFacts) -> Iterator[Text]:
    """Yield each expectation that is unmet or has a caveat, and then the verdict with counts."""
    checked = results.checked_expectations
    has_named_failures = bool(describe_failures(results))
    for outcome in checked:
        has_new_caveat = outcome.despite and not has_named_failures
        # After an early pass, the line on provisional results gives the reason once.
        if has_new_caveat or not (outcome.met or (outcome.undecided and results.provisional)):
            yield from show_expectation(outcome)

    counts = []
    met_count = sum(outcome.met for outcome in checked)
    open_count = sum(outcome.undecided and not outcome.met for outcome in checked)
    if open_count:
        # After the last pass, the cause may be an untried number, which more runs do not fix.
        cause = "too few runs to judge" if results.provisional else "the runs do not settle"
        counts.append(f"{cause} {plural(open_count, 'expectation')}")
    if judged_count := len(checked) - open_count:
        noun = "other" if open_count else "expectation"
        counts.append(f"{met_count} of {plural(judged_count, noun)} met")
    if partly := sum(outcome.partly for outcome in checked):
        counts.append(f"{partly} of them checked only in part")
    if skipped := len(results.expectations) - len(checked):
        counts.append(f"{plural(skipped, 'expectation')} skipped for lack of cells")
    if counts:
        yield state_verdict(results), f": {', '.join(counts)}"
