"""The report of a study: thresholds and estimates, with intervals and theory."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from tclearn.formatting.humanize import or_dash, percent, percent_of_one, plural, threshold_words
from tclearn.formatting.parts import Span, Table, Text
from tclearn.ledger.errors import StoreError
from tclearn.studies.findings import is_refuted
from tclearn.studies.measures import baselines_in
from tclearn.studies.results import StudyResults
from tclearn.studies.results_schema import facts_of
from tclearn.studies.store import RESULTS_FILE, SUMMARY_FILE, read_json

from .page_parts import Absent, Page, PageSection, Part, Verdict
from .study_axes import axes_of, value_words
from .study_charts import estimate_parts, heat_map_parts, other_parts, rate_parts
from .study_measures import estimate_words, scale_of, words_of
from .study_thresholds import threshold_parts

CELLS_MAX = 2000
"""The most cells that the page lists one by one."""


def study_page(study: StudyResults) -> Page:
    """Lay out the report of a study.

    Raises:
        ReportError: Its results are damaged.
    """
    results = study.summary
    facts_of(results, study.path / RESULTS_FILE)
    sections = [
        PageSection(
            "expectations",
            "Expectations",
            "The expectations of the study's author, compared with the results.",
            (_expectations(results),),
        )
    ]
    if results["thresholds"]:
        sections.append(
            PageSection(
                "thresholds",
                "Thresholds",
                "The greatest number of faulty hospitals with which the property still holds, as "
                "measured and as predicted by theory.",
                (*threshold_parts(results), _thresholds(results)),
            )
        )
    curves = tuple(rate_parts(results))
    if curves:
        words = (
            "How often the property holds, by the share of faulty hospitals. Dashed lines are "
            "theory, not measurements."
        )
        sections.append(PageSection("curves", "Curves", words, curves))
    estimates = (*estimate_parts(results), *heat_map_parts(results))
    if estimates:
        words = "The estimate for each cell, plotted along the axes of the study."
        sections.append(PageSection("cells-drawn", "Along the axes", words, estimates))
    others = tuple(other_parts(results))
    if others:
        words = "Further measures: means with confidence intervals, and rates."
        sections.append(PageSection("measures", "Other measures", words, others))
    sections.append(
        PageSection("cells", "Cells", "All points of the parameter grid.", (_cells(results),))
    )
    return Page(
        "tclearn · report of a study",
        str(results["study"]),
        str(results.get("description", "")),
        "",
        _verdict(results),
        tuple(_facts(results)),
        tuple(sections),
        tuple(_repeat(study)),
    )


def _verdict(results: Mapping[str, Any]) -> Verdict:
    expected = results["expectations"]
    met = sum(bool(each["met"]) for each in expected)
    if not expected:
        return Verdict("unsure", "No expectations", "The study only reports its results.")
    if results["as_expected"]:
        count = f"{met} of {plural(len(expected), 'expectation')} met"
        first = f": {expected[0]['expects']} ({expected[0]['found']})" if met == 1 else ""
        return Verdict("good", "As expected", f"{count}{first}.")
    failed = [str(each["expects"]) for each in expected if not each["met"]]
    if not is_refuted(results):
        return Verdict("unsure", "Undecided", f"Too few runs to decide: {'; '.join(failed)}.")
    count = f"{len(failed)} of {plural(len(expected), 'expectation')} not met"
    return Verdict("bad", "Not as expected", f"{count}: {'; '.join(failed)}.")


def _facts(results: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    question = results["question"]
    of = question.get("of")
    yield "question", f"{question['kind']} of {words_of(of)}" if of else str(question["kind"])
    yield "fidelity", str(results.get("fidelity", ""))
    yield "cells", str(len(results["cells"]))
    yield "replications", str(sum(each["replications"] for each in results["cells"]))
    if results["thresholds"]:
        located = sum(each["located"] is not None for each in results["thresholds"])
        yield "thresholds located", f"{located} of {len(results['thresholds'])}"
    yield "confidence", percent_of_one(question["confidence"], 0)
    yield "seed", str(results.get("seed", ""))


def _repeat(study: StudyResults) -> Iterator[tuple[str, str]]:
    """The provenance in ``study.json``, as far as it can be read."""
    try:
        summary = read_json(study.path / SUMMARY_FILE) or {}
    except StoreError:
        summary = {}
    for key in ("repeat", "started", "identity"):
        if isinstance(summary.get(key), str):
            yield key, summary[key]
    environment = summary.get("environment")
    if isinstance(environment, Mapping):
        yield "versions", ", ".join(f"{name} {each}" for name, each in environment.items())


def _expectations(results: Mapping[str, Any]) -> Part:
    rows = tuple(
        (
            Span("undecided")
            if each.get("undecided")
            else Span("✓ met", "accepted")
            if each["met"]
            else Span("✕ not met", "rejected"),
            str(each["expects"]),
            str(each["found"]),
        )
        for each in results["expectations"]
    )
    if not rows:
        return Absent("Expectations", "the author of the study states none")
    return Table(("", "expected", "found"), rows, key="expectations")


def _thresholds(results: Mapping[str, Any]) -> Part:
    names = [name for name, _ in axes_of(results) if name != "faulty"]
    rows = tuple(
        (
            *(value_words(each["axes"].get(name)) for name in names),
            Span(or_dash(each["located"]), number=True),
            Span(_share(each.get("located_fraction")), number=True),
            threshold_words(each["interval"], provisional=bool(each.get("provisional"))),
            Span(or_dash(each["theory"]), number=True),
            _agreement(each["agrees"]),
            Span(str(each["replications"]), number=True),
            str(each.get("provisional") or each.get("note", "")),
        )
        for each in results["thresholds"]
    )
    heads = ("located", "of all", "between", "theory", "agrees", "replications", "")
    return Table(
        (*names, *heads), rows, key="thresholds", title="Every threshold", filtered=len(rows) > 12
    )


def _share(value: float | None) -> str:
    return "-" if value is None else percent_of_one(value)


def _agreement(agrees: bool | None) -> Text:
    if agrees is None:
        return "-"
    return Span("✓ yes", "accepted") if agrees else Span("✕ no", "rejected")


def _cells(results: Mapping[str, Any]) -> Part:
    cells = results["cells"]
    if not cells:
        return Absent("Cells", "none is done")
    names = [name for name, _ in axes_of(results)]
    beside = baselines_in(results)
    paired = ("paired difference", "its interval") if all("difference" in c for c in cells) else ()
    rows: list[Sequence[Text]] = []
    for each in cells[:CELLS_MAX]:
        estimate = each["estimate"]
        scale = scale_of(estimate["of"], results["question"]["kind"])
        value, ends, theory = estimate_words(estimate, scale)
        gap = estimate_words({**estimate, **each["difference"]}, scale)[:2] if paired else ()
        rows.append(
            (
                *(value_words(each["axes"].get(name)) for name in names),
                scale.axis.title,
                Span(value, number=True),
                Span(ends, number=True),
                *(Span(words, number=True) for words in gap),
                *(Span(_mean(each["measures"], name), number=True) for name in beside),
                Span(theory, number=True),
                Span(str(each["replications"]), number=True),
            )
        )
    about = f"The first {CELLS_MAX} of {len(cells)}." if len(cells) > CELLS_MAX else ""
    heads = ("measure", "value", "interval", *paired, *beside.values(), "theory", "replications")
    return Table((*names, *heads), tuple(rows), key="cells", about=about, filtered=True)


def _mean(measures: Mapping[str, Any], name: str) -> str:
    """The mean of a score over the replications, in per cent."""
    mean = measures.get(name, {}).get("mean")
    return "" if mean is None else percent(round(mean))
