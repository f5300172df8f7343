"""The results of a study as tables and lines."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from tclearn.formatting.humanize import or_dash, percent_of_one
from tclearn.formatting.parts import Part, Span, Table, Text, bad, dim, expectation, good, unsure
from tclearn.formatting.shell import command_line, shell_word

from .axes import named
from .findings import is_refuted
from .measures import MEASURES, SAFETY, baselines_in
from .thresholds import limit_words

VIOLATION_COUNT_MAX = 8
"""The most cells with violations that are named."""

_GUIDED = {
    "runs": "guided runs",
    "distinct": "distinct",
    "states": "states",
    "transitions": "transitions",
}
"""The headings of the guided search's coverage."""

ROW_COUNT_MAX = 200
"""The most rows that are printed; the results have all."""


def result_parts(results: Mapping[str, Any], directory: Path) -> Iterator[Part]:
    """Yield the thresholds or estimates, the expectations, and where the files are."""
    if results.get("worst"):
        yield from (_worst(results), "")
    yield _thresholds(results) if results["thresholds"] else _cells(results)
    if (hidden := len(results["thresholds"] or results["cells"]) - ROW_COUNT_MAX) > 0:
        yield dim(f"and {hidden} more in the results")
    if provisional := [each for each in results["thresholds"] if each.get("provisional")]:
        yield unsure("?"), f": no run failed, but termination is {provisional[0]['provisional']}"
    bounds = [_bound(each) for each in results["thresholds"] if not each.get("provisional")]
    if any(each.startswith("at most") for each in bounds):
        confidence = percent_of_one(results["question"]["confidence"], 0)
        yield (
            f"at most: upper {confidence} confidence limit for the "
            "failure rate at the largest tolerated number"
        )
    if any("distinct" in each for each in bounds):
        yield "distinct runs: too few to bound a rate; 'question.adversaries' adds attacks"
    yield from _attacks(results)
    yield from ("", *_violations(results, directory))
    for each in results["expectations"]:
        unmet = unsure("open   ") if each.get("undecided") else bad("not met")
        mark = good("met    ") if each["met"] else unmet
        yield mark, f"  {each['expects']}: {each['found']}"
    if results["expectations"]:
        is_open = not (results["as_expected"] or is_refuted(results))
        yield unsure("undecided") if is_open else expectation(results["as_expected"])
    replications = sum(cell["replications"] for cell in results["cells"])
    yield f"computed    {replications} replications in {len(results['cells'])} cells"
    yield f"results     {shell_word(str(directory / 'results.json'))}"
    yield f"report      {command_line(['tclearn', 'report', str(directory)])}"


def _violations(results: Mapping[str, Any], directory: Path) -> Iterator[Text]:
    """Where safety was violated, and the command that shows the run."""
    found = [
        (cell, of, seen)
        for cell in results["cells"]
        for of, seen in cell.get("violations", {}).items()
        if seen["count"]
    ]
    for cell, of, seen in found[:VIOLATION_COUNT_MAX]:
        words = ["tclearn", "study", str(directory), "--show", cell["id"], str(seen["first"][0])]
        often = f"{seen['count']} of {seen['replications']} runs"
        yield bad(of), f" violated in {often}: {command_line(words)}"
    if len(found) > VIOLATION_COUNT_MAX:
        yield dim(f"and in {len(found) - VIOLATION_COUNT_MAX} more cells: the results name them")


def _thresholds(results: Mapping[str, Any]) -> Table:
    names = [axis["name"] for axis in results["axes"] if axis["name"] != "faulty"]
    sized = "hospitals" not in names
    rows = [
        (
            *(_label(each["axes"][name]) for name in names),
            *([str(each["hospitals"])] if sized else []),
            each["of"],
            or_dash(each["interval"][0]) + ("?" if each.get("provisional") else ""),
            or_dash(each["interval"][1]),
            "" if each["theory_interval"] is None else _theory(*each["theory_interval"]),
            _agreement(each),
        )
        for each in results["thresholds"][:ROW_COUNT_MAX]
    ]
    axes = [*map(_heading, names), *(["n"] if sized else [])]
    return Table([*axes, "of", "holds", "breaks", "theory", ""], rows)


def _attacks(results: Mapping[str, Any]) -> Iterator[Part]:
    """The attacks on safety at the largest tolerated number, and their coverage."""
    tried = [
        (each["axes"], probe)
        for each in results["thresholds"][:ROW_COUNT_MAX]
        for probe in each["probes"]
        if probe["faulty"] == each["interval"][0] and probe.get("distinct") and each["of"] in SAFETY
    ]
    if not tried:
        return
    safety = [each for each in results["thresholds"] if each["of"] in SAFETY]
    names = [name for name in tried[0][0] if len({str(each["axes"][name]) for each in safety}) > 1]
    guided = _GUIDED if any(probe["guided"] for _, probe in tried) else {}
    rows = [
        (
            *(_label(axes[name]) for name in names),
            *(str(probe[key]) for key in ("faulty", "replications", "distinct")),
            *(or_dash((probe["guided"] or {}).get(key)) for key in guided),
        )
        for axes, probe in tried
    ]
    yield from ("", "attacks on safety:")
    yield Table([*map(_heading, names), "faulty", "attacks", "distinct", *guided.values()], rows)


def _worst(results: Mapping[str, Any]) -> Table:
    """The worst value over one axis, which an attacker would choose."""
    axis = results["question"]["worst_over"]
    names = [each["name"] for each in results["axes"] if each["name"] != axis]
    rows = [
        (
            *(_label(each["axes"][name]) for name in (*names, axis)),
            value(each["value"], each["of"]),
            _interval(each, each["of"]),
        )
        for each in results["worst"][:ROW_COUNT_MAX]
    ]
    return Table(
        [
            *map(_heading, names),
            f"worst {axis}",
            results["question"]["of"],
            "interval, on held-out seeds",
        ],
        rows,
    )


def _bound(threshold: Mapping[str, Any]) -> str:
    """The evidence at the largest tolerated number, where one failure decides."""
    held = threshold["interval"][0]
    for probe in threshold["probes"]:
        if probe["faulty"] == held and "at_most" in probe:
            return limit_words(probe["at_most"], probe.get("distinct"))
    return ""


def _theory(held: int | None, broken: int | None) -> str:
    if broken is None:
        return "never"
    return f"{'-' if held is None else held} | {broken}"


def _agreement(threshold: Mapping[str, Any]) -> Text:
    bound = _bound(threshold)
    if not threshold["decided"] and threshold["agrees"] is None:
        verdict = unsure(threshold["note"])
    elif threshold["agrees"] is None:
        return bound
    elif not threshold["agrees"]:
        return bad("differs"), f"; {threshold['note']}" if threshold["note"] else ""
    else:
        verdict = good("agrees")
    return verdict, f"; {bound}" if bound else ""


def _cells(results: Mapping[str, Any]) -> Table:
    names = [axis["name"] for axis in results["axes"]]
    question = results["question"]
    head = {
        "rate": f"rate of {question['is']}",
        "mean": "mean",
        "difference": f"more than {named(question.get('against', {}))}",
    }.get(question["kind"], f"{percent_of_one(question['quantile'], 0)} quantile")
    theory = any(cell["estimate"]["theory"] is not None for cell in results["cells"])
    beside = baselines_in(results)
    paired = any("difference" in cell for cell in results["cells"])
    columns = [
        *map(_heading, names),
        "of",
        head,
        f"{percent_of_one(question['confidence'], 0)} interval",
    ]
    columns += [f"minus {named(question.get('against', {}))}, paired"] if paired else []
    columns += [*beside.values(), *(["theory"] if theory else []), "replications"]
    rows: list[Sequence[Text]] = []
    for cell in results["cells"][:ROW_COUNT_MAX]:
        found = cell["estimate"]
        of = found["of"]
        row = [*(_label(cell["axes"][name]) for name in names), of, value(found["value"], of)]
        row.append(_interval(found, of))
        if paired:
            gap = cell.get("difference")
            row.append(f"{value(gap['value'], of)} ({_interval(gap, of)})" if gap else "")
        row += [value(cell["measures"][each]["mean"], each) for each in beside]
        if theory:
            row.append("" if found["theory"] is None else value(found["theory"], of))
        rows.append([*row, Span(str(cell["replications"]), number=True)])
    return Table(columns, rows)


def _interval(estimate: Mapping[str, Any], of: str) -> str:
    if estimate["low"] is None and estimate["high"] is None:
        return "-"
    return f"{value(estimate['low'], of)} to {value(estimate['high'], of)}"


def value(number: float | None, of: str) -> str:
    """A value of a measure as people read it: rates in per cent, times in seconds."""
    if number is None:
        return "-"
    measure = MEASURES[of]
    if measure.kind == "status":
        return percent_of_one(number)
    match measure.unit:
        case "us":
            return f"{number / 1e6:.3f} s"
        case "ppm":
            return percent_of_one(number / 1e6)
        case unit:
            return f"{number:,.6g} {unit}".rstrip()


def _label(label: object) -> str:
    return str(label).lower() if isinstance(label, bool) else str(label)


def _heading(axis: str) -> str:
    return axis.rpartition(".")[2]
