"""The results of a study as tables and lines."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from tclearn.config.permission import code_is_allowed
from tclearn.formatting.humanize import or_dash, percent_of_one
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

from .axes import format_label, name_cell, shorten_axis
from .measures import BESIDE, MEASURES, SAFETY
from .overview import has_overview, overview_tables, split_columns
from .results_schema import Estimate, QuestionAsked, StudyFacts, ThresholdResult
from .store import CSV_FILE, LATEX_FILE, MARKDOWN_FILE
from .thresholds import limit_words

VIOLATION_COUNT_MAX = 8
"""The most cells with violations that are named."""

_GUIDED = {
    "runs": "guided runs",
    "distinct": "distinct",
    "states": "states",
    "last_novel": "last new state in run",
}
"""The headings of the guided search's coverage."""

ROW_COUNT_MAX = 200
"""The most rows that are printed; the results have all."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Notation:
    """How a table writes measures: the page uses the units of its charts."""

    measure: Callable[[str], str]
    """Names a measure."""
    value: Callable[[float | None, str], str]
    """Formats a value of the named measure."""
    right_aligned: bool


def result_parts(results: StudyFacts, directory: Path) -> Iterator[Part]:
    """Yield the thresholds or estimates, the expectations, and where the files are."""
    leads_with_overview = has_overview(results) and len(results.cells) <= ROW_COUNT_MAX
    if leads_with_overview:
        yield from _show_overview(results)
    if results.worst and (axis := results.question.worst_over):
        worst = _tabulate_worst(results, axis)
        yield from ("", worst) if leads_with_overview else (worst, "")
    if results.thresholds:
        yield threshold_table(results, ROW_COUNT_MAX)
    elif not leads_with_overview:
        yield cell_table(results, ROW_COUNT_MAX, _TERMINAL)
    if (hidden := len(results.thresholds or results.cells) - ROW_COUNT_MAX) > 0:
        yield dim(f"and {hidden} more in the results")
    if results.provisional:
        yield unsure("?"), f": provisional, with {results.provisional}; --resume goes on"
    elif provisional := [each for each in results.thresholds if each.provisional]:
        yield unsure("?"), f": no run failed, but termination is {provisional[0].provisional}"
    bounds = [_describe_limit(each) for each in results.thresholds if not each.provisional]
    if any(each.startswith("at most") for each in bounds):
        confidence = percent_of_one(results.question.confidence, 0)
        yield (
            f"at most: upper {confidence} confidence limit for the "
            "failure rate at the largest tolerated number"
        )
    if any("distinct" in each for each in bounds):
        yield "distinct runs: they bound no failure rate; an attacker chooses its own schedule"
    if any(each.of == "termination" for each in results.thresholds):
        yield (
            "termination: with this study's faults; 'tclearn explore --termination' also tries "
            "attackers that time their messages"
        )
    if not results.provisional:
        yield from (*_tabulate_attacks(results), *_advise_on_search(results, directory))
    yield from ("", *_list_violations(results, directory))
    yield from ((unsure("note   "), f"  {each}") for each in results.notes)
    for outcome in results.expectations:
        unmet = unsure("open   ") if outcome.undecided else bad("not met")
        mark = good("met    ") if outcome.met else unmet
        yield mark, f"  {outcome.expects}: {outcome.found}"
    if results.expectations:
        is_open = not (results.as_expected or results.refuted)
        yield unsure("undecided") if is_open else expectation(results.as_expected)
    replications = sum(cell.replications for cell in results.cells)
    yield f"computed    {replications} replications in {len(results.cells)} cells"
    yield f"results     {quote_word(str(directory / 'results.json'))}"
    if leads_with_overview and (directory / MARKDOWN_FILE).exists():  # old studies have none
        yield f"tables      {quote_word(str(directory / MARKDOWN_FILE))}, {LATEX_FILE}, {CSV_FILE}"
    yield f"report      {command_line(['tclearn', 'report', str(directory)])}"


def _show_overview(results: StudyFacts) -> Iterator[Part]:
    for number, table in enumerate(overview_tables(results)):
        if number:
            yield ""
        yield bold(table.title)
        if table.about:
            yield dim(table.about)
        for block in split_columns(table):
            yield from ("", block)


def _list_violations(results: StudyFacts, directory: Path) -> Iterator[Text]:
    """Where safety was violated, and the command that shows the run."""
    violated = [
        (cell, of, counts)
        for cell in results.cells
        for of, counts in cell.violations.items()
        if counts["count"] and counts["first"]
    ]
    for cell, of, counts in violated[:VIOLATION_COUNT_MAX]:
        words = ["tclearn", "study", str(directory), "--show", cell.id, str(counts["first"][0])]
        often = f"{counts['count']} of {counts['replications']} runs"
        yield bad(of), f" violated in {often}: {command_line(words)}"
    if len(violated) > VIOLATION_COUNT_MAX:
        yield dim(f"and in {len(violated) - VIOLATION_COUNT_MAX} more cells: the results name them")


def threshold_table(results: StudyFacts, rows_max: int | None = None) -> Table:
    """Each threshold beside theory's, for the terminal and the page."""
    names = [axis.name for axis in results.axes if axis.name != "faulty"]
    sized = "hospitals" not in names
    rows = [
        (
            *(format_label(each.axes[name]) for name in names),
            *([or_dash(each.hospitals)] if sized else []),
            each.of,
            or_dash(each.held) + ("?" if each.provisional else ""),
            or_dash(each.broken),
            "" if each.theory_interval is None else _format_theory(*each.theory_interval),
            _describe_agreement(each),
        )
        for each in results.thresholds[:rows_max]
    ]
    axes = [*map(shorten_axis, names), *(["n"] if sized else [])]
    return Table([*axes, "of", "holds", "breaks", "theory", ""], rows)


def _tabulate_attacks(results: StudyFacts) -> Iterator[Part]:
    """The attacks on safety at the largest tolerated number, and their coverage."""
    tried = [
        (each.axes, probe)
        for each in results.thresholds[:ROW_COUNT_MAX]
        if each.of in SAFETY and (probe := each.held_probe) and probe.get("distinct")
    ]
    if not tried:
        return
    safety = [each for each in results.thresholds if each.of in SAFETY]
    names = [name for name in tried[0][0] if len({str(each.axes[name]) for each in safety}) > 1]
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
        [*map(shorten_axis, names), "faulty", "attacks", "distinct", *potent, *guided.values()],
        rows,
    )


def _advise_on_search(results: StudyFacts, directory: Path) -> Iterator[Text]:
    """Say that no search of a study is exhaustive, and how to go on with the smallest coalition."""
    tolerant = [each for each in results.thresholds if each.of in SAFETY and each.held]
    if not tolerant:
        return
    searches = [probe.get("guided") for each in tolerant if (probe := each.held_probe)]
    growing = sum(bool(each and 2 * each["last_novel"] > each["runs"]) for each in searches)
    state = f"; {growing} of the guided searches were still finding new states" if growing else ""
    yield unsure("unfinished"), f": these attacks do not show that safety holds{state}"
    first = min(tolerant, key=lambda each: each.hospitals or 0)
    control = next(
        (cell for cell in results.cells if cell.axes == {**first.axes, "faulty": 0}), None
    )
    if control is not None:
        allow = ["--allow-code"] * code_is_allowed()
        show = command_line(["tclearn", "study", str(directory), "--show", control.id, "0", *allow])
        explore = command_line(
            ["tclearn", "explore", "cell.yaml", "--faulty", str(first.held), *allow]
        )
        yield f"search on   {show} > cell.yaml; {explore}"


def _tabulate_worst(results: StudyFacts, axis: str) -> Table:
    """The worst value over one axis, which an attacker would choose."""
    names = [each.name for each in results.axes if each.name != axis]
    rows = [
        (
            *(format_label(each["axes"].get(name)) for name in (*names, axis)),
            _format_value(each["value"], each["of"]),
            _format_interval(each["low"], each["high"], each["of"], _TERMINAL),
        )
        for each in results.worst[:ROW_COUNT_MAX]
    ]
    heads = (f"worst {axis}", results.question.of or "value", "interval, on held-out seeds")
    return Table([*map(shorten_axis, names), *heads], rows)


def _describe_limit(threshold: ThresholdResult) -> str:
    """The evidence at the largest tolerated number, where one failure decides."""
    probe = threshold.held_probe
    if probe is None or "at_most" not in probe:
        return ""
    at_most = None if threshold.of in SAFETY else probe["at_most"]  # old results have one
    return limit_words(at_most, probe.get("distinct"))


def _describe_drops(threshold: ThresholdResult) -> str:
    """The mean drop of a score on both sides of its threshold."""
    drops = [
        f"{_format_value(probe['drop']['value'], threshold.of)} with {probe['faulty']}"
        for probe in threshold.probes
        if "drop" in probe and probe["faulty"] and probe["faulty"] in threshold.interval
    ]
    return f"drops by {', '.join(drops)}" if drops else ""


def _format_theory(held: int | None, broken: int | None) -> str:
    if broken is None:
        return "never"
    return f"{'-' if held is None else held} | {broken}"


def _describe_agreement(threshold: ThresholdResult) -> Text:
    bound = _describe_limit(threshold)
    if not threshold.decided and threshold.agrees is None:
        verdict = unsure(threshold.note)
    elif threshold.agrees is None and threshold.provisional and threshold.theory_interval:
        verdict = unsure("search unfinished")
    elif threshold.agrees is None:
        return bound or _describe_drops(threshold)
    elif not threshold.agrees:
        return bad("differs"), f"; {threshold.note}" if threshold.note else ""
    else:
        verdict = good("agrees")
    return verdict, f"; {bound}" if bound else ""


def cell_table(results: StudyFacts, rows_max: int, notation: Notation) -> Table:
    """The estimate of each cell, for the terminal and the page."""
    names = [axis.name for axis in results.axes]
    question, cells = results.question, results.cells
    has_theory = any(cell.estimate.theory is not None for cell in cells)
    is_paired = any(cell.difference for cell in cells)
    baselines = {
        of: heading
        for of, heading in BESIDE.get(question.of or "", {}).items()
        if all("mean" in cell.measures.get(of, {}) for cell in cells)  # old results lack some
        and any(cell.measures[of]["mean"] is not None for cell in cells)
    }
    columns = [*map(shorten_axis, names), "of", _name_estimate(question)]
    columns.append(f"{percent_of_one(question.confidence, 0)} interval")
    columns += [f"minus {name_cell(question.against)}, paired"] if is_paired else []
    columns += [*baselines.values(), *(["theory"] if has_theory else []), "replications"]
    rows: list[Sequence[Text]] = []
    for cell in cells[:rows_max]:
        estimate, of = cell.estimate, cell.estimate.of
        numbers = [
            notation.value(estimate.value, of),
            _format_interval(estimate.low, estimate.high, of, notation),
        ]
        if is_paired:
            numbers.append(_format_difference(cell.difference, of, notation))
        numbers += [notation.value(cell.measures[each]["mean"], each) for each in baselines]
        if has_theory:
            numbers.append("" if estimate.theory is None else notation.value(estimate.theory, of))
        rows.append(
            [
                *(format_label(cell.axes[name]) for name in names),
                notation.measure(of),
                *(Span(each, number=True) if notation.right_aligned else each for each in numbers),
                Span(str(cell.replications), number=True),
            ]
        )
    return Table(columns, rows)


def _name_estimate(question: QuestionAsked) -> str:
    match question.kind if question.margin is None else "mean":
        case "rate" | "threshold":
            return f"rate of {question.status}"
        case "difference":
            return f"more than {name_cell(question.against)}"
        case "quantile" if question.quantile is not None:
            return f"{percent_of_one(question.quantile, 0)} quantile"
        case kind:
            return kind


def _format_interval(low: float | None, high: float | None, of: str, notation: Notation) -> str:
    if low is None and high is None:
        return "-"
    return f"{notation.value(low, of)} to {notation.value(high, of)}"


def _format_difference(gap: Estimate | None, of: str, notation: Notation) -> str:
    if gap is None:
        return ""
    interval = _format_interval(gap["low"], gap["high"], of, notation)
    return f"{notation.value(gap['value'], of)} ({interval})"


def _format_value(number: float | None, of: str) -> str:
    """A value of a measure as people read it: rates in per cent, times in seconds."""
    if number is None:
        return "-"
    measure = MEASURES.get(of)
    if measure is not None and measure.kind == "status":
        return percent_of_one(number)
    match "" if measure is None else measure.unit:
        case "us":
            return f"{number / 1e6:.3f} s"
        case "ppm":
            return percent_of_one(number / 1e6)
        case unit:
            return f"{number:,.6g} {unit}".rstrip()


_TERMINAL = Notation(measure=str, value=_format_value, right_aligned=False)
