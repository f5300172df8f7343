"""All results of a study as tables and lines, for ``--verbose`` and the HTML report."""

from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from textwrap import wrap

from tclearn.config.user_code.permission import code_is_allowed
from tclearn.formatting.humanize import or_dash, plural
from tclearn.formatting.parts import (
    Part,
    Span,
    Table,
    Text,
    bad,
    bold,
    dim,
    expectation,
    good,
    unsure,
)
from tclearn.formatting.shell import command_line, quote_word

from ..definition.axes import format_label
from ..estimation.brackets import limit_words, shows_limit
from ..measures import SAFETY, find_measure
from ..results_schema import ExpectationResult, StudyFacts, ThresholdResult
from ..storage.store import EXPORTS
from ..wording.captions import (
    capitalise,
    define_measure,
    find_quantity,
    head_axes,
    name_baselines,
    name_confidence,
    name_harm,
    name_measure,
    name_point,
    name_statistic,
    name_statistics,
    name_threshold,
)
from ..wording.notation import format_estimate, format_value
from ..wording.omissions import explain_omissions, mark_omissions
from .fewest import fewest_table, has_failure_curves, show_fewest
from .headline import describe_finding
from .overview import TERMINAL_WIDTH, has_overview, overview_tables, split_columns

VIOLATION_COUNT_MAX = 8
"""The most cells with violations that are named."""

_GUIDED = {
    "runs": "guided runs",
    "distinct": "distinct",
    "states": "states",
    "last_novel": "last new state in run",
}
"""The headings of the guided search's coverage."""

THRESHOLD_LEGEND = (
    "'holds' is the most faulty {unit}s that were tolerated, and 'breaks' the fewest that were "
    "not. 'theory' predicts both numbers from the quorum sets."
)

ROW_COUNT_MAX = 200
"""The most rows that are printed; the results have all."""


def result_parts(results: StudyFacts, directory: Path) -> Iterator[Part]:
    """Yield the thresholds or estimates, the finding, the expectations, and where the files are."""
    if has_failure_curves(results) and len(results.families) > 1:
        yield from (*show_caption(fewest_table(results)), *show_fewest(results, ROW_COUNT_MAX), "")

    leads_with_overview = has_overview(results) and len(results.cells) <= ROW_COUNT_MAX
    if leads_with_overview:
        yield from _show_overview(results)
    if worst := worst_table(results):
        titled = *show_caption(worst), "", worst
        yield from ("", *titled) if leads_with_overview else (*titled, "")

    if results.thresholds:
        yield threshold_table(results, ROW_COUNT_MAX)
        yield from map(dim, wrap_prose(THRESHOLD_LEGEND.format(unit=results.unit)))
    elif not leads_with_overview:
        cells = cell_table(results, ROW_COUNT_MAX)
        yield from (*show_caption(cells), "", cells)
    if (hidden := len(results.thresholds or results.cells) - ROW_COUNT_MAX) > 0:
        yield dim(f"and {hidden} more in the results")
    yield from show_provisional(results)
    if finding := describe_finding(results):
        yield from ("", *wrap_prose(finding), "")

    # The legend has only the terms that the thresholds use.
    settled = (threshold for threshold in results.thresholds if not threshold.provisional)
    are_limits = [shows_limit(*evidence) for evidence in map(_read_evidence, settled) if evidence]
    if any(are_limits):
        confidence = name_confidence(results)
        yield (
            f"at most: upper {confidence} confidence limit for the "
            "failure rate with as many faulty hospitals as in 'holds'"
        )
    if not all(are_limits):
        yield "distinct runs: how many different runs passed; an untried attack may still succeed"
    if any(threshold.of == "termination" for threshold in results.thresholds):
        yield (
            "halts: only this study's faults count; 'tclearn explore --termination' also tries "
            "attackers that time their messages"
        )

    if not results.provisional:
        yield from (*_tabulate_attacks(results), *_advise_on_search(results, directory))
    yield from ("", *_list_violations(results, directory))
    yield from show_notes(results)
    for outcome in results.expectations:
        yield from show_expectation(outcome)
    if results.expectations:
        yield state_verdict(results)

    replications = sum(cell.replications for cell in results.cells)
    cell_count = plural(len(results.cells), "cell")
    yield f"computed    {plural(replications, 'replication')} in {cell_count}"
    yield f"results     {quote_word(str(directory / 'results.json'))}"
    exports = [name for name in EXPORTS if (directory / name).exists()]
    if leads_with_overview and exports:  # old studies have none
        first, *others = exports
        yield f"tables      {', '.join([quote_word(str(directory / first)), *others])}"
    yield f"report      {command_line(['tclearn', 'report', str(directory)])}"


def show_provisional(results: StudyFacts) -> Iterator[Text]:
    """Yield the reason why thresholds are provisional, if any are."""
    if results.provisional:
        yield unsure("?"), f": provisional, with {results.provisional}; continue with --resume"
    elif provisional := [threshold for threshold in results.thresholds if threshold.provisional]:
        first = provisional[0]
        opening = "no run halted, but the ledger" if first.of == "termination" else "the margin"
        yield unsure("provisional (?)"), f": {opening} is {first.provisional}"


def show_notes(results: StudyFacts, told: Collection[str] = ()) -> Iterator[Text]:
    """Yield a line for each warning, except those in `told`, which were printed before the runs."""
    return ((unsure("note   "), f"  {note}") for note in results.notes if note not in told)


def show_expectation(outcome: ExpectationResult) -> Iterator[Text]:
    """Yield an expectation's status and claim, and what was found: below, if it is unmet."""
    if outcome.skipped:
        mark = dim("skipped")
    elif outcome.undecided:
        mark = unsure("open   ")
    else:
        mark = good("met    ") if outcome.met else bad("not met")
    if outcome.met or outcome.skipped:
        yield mark, f"  {outcome.expects}: {outcome.found}"
    else:
        yield mark, f"  {outcome.expects}"
        yield from (f"{'':11}{finding}" for finding in outcome.found.split("; "))


def state_verdict(results: StudyFacts) -> Span:
    """Summarise a study's expectations in one styled phrase."""
    if not results.checked_expectations:
        return unsure("nothing was checked")
    is_open = not (results.as_expected or results.refuted)
    return unsure("undecided") if is_open else expectation(results.as_expected)


def _show_overview(results: StudyFacts) -> Iterator[Part]:
    for number, table in enumerate(overview_tables(results)):
        if number:
            yield ""
        yield from show_caption(table)
        for block in split_columns(table):
            yield from ("", block)


def show_caption(table: Table) -> Iterator[Text]:
    """Yield the title of a table, and its explanation."""
    yield from map(bold, wrap_prose(table.title))
    yield from map(dim, wrap_prose(table.about))


def wrap_prose(text: str) -> list[str]:
    """Break sentences into lines as wide as the tables, but never between a number and its %."""
    glued = "\N{NO-BREAK SPACE}%"
    lines = wrap(text.replace(" %", glued), TERMINAL_WIDTH, break_on_hyphens=False)
    return [line.replace(glued, " %") for line in lines]


def show_command(directory: Path, cell_id: str, replication: int) -> str:
    """The command that prints the scenario of one replication."""
    words = ["tclearn", "study", str(directory), "--show", cell_id, str(replication)]
    return command_line([*words, "--allow-code"] if code_is_allowed() else words)


def _list_violations(results: StudyFacts, directory: Path) -> Iterator[Text]:
    """Where safety was violated, and the command that shows the run."""
    violated = [
        (cell, of, counts)
        for cell in results.cells
        for of, counts in cell.violations.items()
        if counts["count"] and counts["first"]
    ]
    if violated and results.thresholds:
        yield f"The search adds faulty {results.unit}s until a run fails. To see those runs:"
    for cell, of, counts in violated[:VIOLATION_COUNT_MAX]:
        command = show_command(directory, cell.id, counts["first"][0])
        frequency = f"{counts['count']} of {plural(counts['replications'], 'run')}"
        yield bad(name_harm(of, [cell])), f" in {frequency}: {command}"
    if len(violated) > VIOLATION_COUNT_MAX:
        yield dim(f"and in {len(violated) - VIOLATION_COUNT_MAX} more cells: the results name them")


def threshold_table(results: StudyFacts, rows_max: int | None = None) -> Table:
    """Tabulate each threshold with theory's prediction, for the terminal and the HTML report."""
    names = [axis.name for axis in results.axes if axis.name != "faulty"]
    size = f"{results.unit}s"
    sized = size not in names
    rows = [
        (
            *(format_label(threshold.axes[name]) for name in names),
            *([or_dash(threshold.hospitals)] if sized else []),
            name_threshold(results, threshold),
            or_dash(threshold.held) + ("?" if threshold.provisional else ""),
            or_dash(threshold.broken),
            _format_theory(threshold),
            _describe_agreement(threshold),
        )
        for threshold in results.thresholds[:rows_max]
    ]
    axes = [*head_axes(results, names), *([size] if sized else [])]
    return Table([*axes, "looks for", "holds", "breaks", "theory", "result"], rows)


def _tabulate_attacks(results: StudyFacts) -> Iterator[Part]:
    """The attacks on safety at the largest tolerated number, and their coverage."""
    tried = [
        (threshold.axes, probe)
        for threshold in results.thresholds[:ROW_COUNT_MAX]
        if threshold.of in SAFETY and (probe := threshold.held_probe) and probe.get("distinct")
    ]
    if not tried:
        return

    # A column needs an axis that varies, or a count that some attack has.
    safety = [threshold for threshold in results.thresholds if threshold.of in SAFETY]
    names = [
        name for name in tried[0][0] if len({str(threshold.axes[name]) for threshold in safety}) > 1
    ]
    guided = _GUIDED if any(probe.get("guided") for _, probe in tried) else {}
    potent = ["of kinds that fork"] if any("potent" in probe for _, probe in tried) else []

    rows = [
        (
            *(format_label(axes[name]) for name in names),
            *map(str, (probe["faulty"], probe["replications"], probe["distinct"])),
            *([or_dash(probe.get("potent"))] if potent else []),
            *(or_dash((probe.get("guided") or {}).get(key)) for key in guided),
        )
        for axes, probe in tried
    ]
    yield from ("", "attacks on safety:")
    yield Table(
        [*head_axes(results, names), "faulty", "attacks", "distinct", *potent, *guided.values()],
        rows,
    )


def _advise_on_search(results: StudyFacts, directory: Path) -> Iterator[Text]:
    """Say that no search of a study is exhaustive, and how to go on with the smallest coalition."""
    tolerant = [
        threshold for threshold in results.thresholds if threshold.of in SAFETY and threshold.held
    ]
    if not tolerant:
        return
    searches = [probe.get("guided") for result in tolerant if (probe := result.held_probe)]
    unsaturated_count = sum(
        bool(search and 2 * search["last_novel"] > search["runs"]) for search in searches
    )
    state = (
        f"; {unsaturated_count} of the guided searches were still finding new states"
        if unsaturated_count
        else ""
    )
    yield unsure("unfinished"), f": these attacks do not show that safety holds{state}"
    first = min(tolerant, key=lambda result: result.hospitals or 0)
    control = next(
        (cell for cell in results.cells if cell.axes == {**first.axes, "faulty": 0}), None
    )
    if control is not None:
        allow = ["--allow-code"] if code_is_allowed() else []
        show = show_command(directory, control.id, 0)
        explore = command_line(
            ["tclearn", "explore", "cell.yaml", "--faulty", str(first.held), *allow]
        )
        yield f"to go on    {show} > cell.yaml"
        yield f"and then    {explore}"


def worst_table(results: StudyFacts) -> Table | None:
    """The worst value on the axis `worst_over`, which an attacker would choose; None without it."""
    axis = results.question.worst_over
    if axis is None or not results.worst:
        return None

    names = [other.name for other in results.axes if other.name != axis and len(other.values) > 1]
    rows: list[list[Text]] = [
        [
            *(format_label(worst["axes"].get(name)) for name in (*names, axis)),
            Span(format_estimate(worst, find_measure(worst["of"]).quantity), number=True),
        ]
        for worst in results.worst[:ROW_COUNT_MAX]
    ]

    confidence = name_confidence(results)
    has_intervals = any(worst["low"] is not None for worst in results.worst)
    heading = f"mean ({confidence} interval)" if has_intervals else "mean, without an interval"
    about = (
        "Half of the seeds were used to find the worst case, and the other half to measure it. "
        "The study's other numbers use all seeds."
    )
    return Table(
        [*head_axes(results, names), f"worst {axis}", heading],
        rows,
        key="worst",
        title=capitalise(f"{name_measure(results, results.question.of)}, at worst"),
        about=f"{about} {explain_omissions(results)}".rstrip(),
    )


def _read_evidence(threshold: ThresholdResult) -> tuple[float | None, int | None] | None:
    """Return the failure rate's upper limit and the distinct runs at the last tolerated number.

    The result is None unless a single failure breaks the property.
    """
    probe = threshold.held_probe
    if probe is None or "at_most" not in probe:
        return None
    at_most = None if threshold.of in SAFETY else probe["at_most"]  # old results have one
    return at_most, probe.get("distinct")


def _describe_drops(threshold: ThresholdResult) -> str:
    """The mean drop of a score on both sides of its threshold."""
    quantity = find_measure(threshold.of).quantity.difference
    drops = [
        f"{format_value(probe['drop']['value'], quantity)} with {probe['faulty']}"
        for probe in threshold.probes
        if "drop" in probe and probe["faulty"] and probe["faulty"] in threshold.interval
    ]
    return f"drops by {', '.join(drops)}" if drops else ""


def _format_theory(threshold: ThresholdResult) -> str:
    if threshold.theory_interval is None:
        return ""
    held, broken = threshold.theory_interval
    if broken is None:
        # Theory was asked only about the numbers that the study lists.
        covers_all = threshold.hospitals is not None and (held or 0) >= threshold.hospitals - 1
        return "never" if covers_all else f"{held} or more"
    return f"{'-' if held is None else held} | {broken}"


def _describe_agreement(threshold: ThresholdResult) -> Text:
    evidence = _read_evidence(threshold)
    bound = limit_words(*evidence) if evidence else ""
    if not threshold.decided and threshold.agrees is None:
        result = unsure(threshold.note)
    elif threshold.agrees is None and threshold.provisional and threshold.theory_interval:
        return unsure("search unfinished")
    elif threshold.agrees is None:
        return bound or _describe_drops(threshold)
    elif not threshold.agrees:
        return bad("differs"), f"; {threshold.note}" if threshold.note else ""
    else:
        result = good("agrees")
    return result, f"; {bound}" if bound else ""


def cell_table(results: StudyFacts, rows_max: int) -> Table:
    """Tabulate the estimate of each cell, for the terminal and the HTML report."""
    names = [axis.name for axis in results.axes]
    question = results.question
    cells = results.cells
    has_theory = any(cell.estimate.theory is not None for cell in cells)
    is_paired = any(cell.difference for cell in cells)
    baselines = {
        of: heading
        for of, heading in name_baselines(results).items()
        if all("mean" in cell.measures.get(of, {}) for cell in cells)  # old results lack some
        and any(cell.measures[of]["mean"] is not None for cell in cells)
    }

    statistics = name_statistics(results)
    columns = [*head_axes(results, names), *(["measure"] if statistics else [])]
    columns.append(f"estimate ({name_confidence(results)} interval)")
    if is_paired:
        columns.append(f"minus {name_point(question.against, results.unit) or 'reference'}, paired")
    columns += [*baselines.values(), *(["theory"] if has_theory else []), "runs"]

    rows: list[Sequence[Text]] = []
    for cell in cells[:rows_max]:
        estimate = cell.estimate
        measure = find_measure(estimate.of)
        quantity = find_quantity(question, estimate.of)
        labels = [format_label(cell.axes[name]) for name in names]
        labels += [statistics[cell.id]] if statistics else []
        numbers = [format_estimate(estimate.numbers, quantity) + mark_omissions(cell, estimate.of)]
        if is_paired:
            gap = cell.difference
            numbers.append(format_estimate(gap, quantity.difference) if gap else "")
        numbers += [format_value(cell.measures[of]["mean"], measure.quantity) for of in baselines]
        if has_theory:
            numbers.append(
                "" if estimate.theory is None else format_value(estimate.theory, quantity)
            )
        numbers.append(str(cell.replications))
        rows.append([*labels, *(Span(number, number=True) for number in numbers)])

    title = capitalise(name_statistic(results))
    about = define_measure(results)
    return Table(columns, rows, title=title, about=f"{about} {explain_omissions(results)}".strip())
