"""The page of `tclearn threshold`, and the files in its folder from which it is drawn again."""

import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from tclearn.formatting.humanize import join_names, plural
from tclearn.formatting.parts import Table
from tclearn.formatting.shell import command_line
from tclearn.ledger.audit import audit_run
from tclearn.ledger.errors import LedgerError
from tclearn.osutil.directories import ResultDirectory
from tclearn.osutil.files import read_input
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.results import load_run
from tclearn.studies.presentation.captions import capitalise
from tclearn.studies.storage.store import THRESHOLD_FILE
from tclearn.studies.threshold.ledger_thresholds import OF_UNANIMOUS_VOTES
from tclearn.studies.threshold.result import (
    FAILURES,
    FaultTolerance,
    Tolerance,
    ToleranceFacts,
)

from ..chain.blocks import read_replica
from ..chain.branches import read_tree
from ..chain.fork import fork_sections
from ..chain.ledger_part import ledger_section
from ..charts.address_space import explain_address_limit
from ..charts.chart import BarChart, Bars, ChartAxis, LineChart
from ..charts.one_third import ONE_THIRD
from ..drawing import PAPER_PX, svg
from ..page.document import render
from ..page.parts import Absent, Listing, Page, PageSection, Part, Verdict
from ..sequence.slots import draw_slots, link_slots
from .curve import chart_scores
from .model import explain_unmeasured, list_plans
from .summary import state_answer
from .text import (
    PAGE_FILE,
    PICTURE_FILE,
    UNANIMITY,
    advise,
    compare_with_third,
    describe_evidence,
    fails_below_third,
    name_failure,
    tolerance_table,
)
from .votes import chart_votes, tabulate_counts


def write_tolerance(result: FaultTolerance) -> dict[str, str | None]:
    """Write the result, its picture and its page into its folder; return the last two by name.

    They are None if this process cannot draw: the result is too dear to be lost for that.
    """
    directory = ResultDirectory(result.path)
    stated = json.dumps({**result.to_json(), "advice": advise(result)}, indent=2)
    directory.write(THRESHOLD_FILE, f"{stated}\n".encode())
    if explain_address_limit():
        return {"picture": None, "page": None}
    facts = _read_facts(result.path)
    directory.write(PICTURE_FILE, svg(_chart_thresholds(facts), PAPER_PX, "white").encode())
    page = render(tolerance_page(result.path))
    directory.write(PAGE_FILE, page.encode(errors="backslashreplace"))
    return {"picture": str(result.path / PICTURE_FILE), "page": str(result.path / PAGE_FILE)}


def _read_facts(folder: Path) -> ToleranceFacts:
    file = folder / THRESHOLD_FILE
    try:
        facts = TypeAdapter(ToleranceFacts).validate_python(json.loads(read_input(file)))
    except ValidationError as error:
        first = error.errors(include_url=False, include_input=False)[0]
        place = ".".join(map(str, first["loc"])) or "the file"
        raise ReportError(f"{file} is damaged: {place}: {first['msg']}") from None
    except (ValueError, RecursionError):
        raise ReportError(f"{file} is damaged: it is not JSON") from None
    if facts.thresholds.keys() != FAILURES.keys():
        raise ReportError(f"{file} is damaged: expected the failures {', '.join(FAILURES)}")
    return facts


def tolerance_page(folder: Path) -> Page:
    """Lay out the report of a measurement.

    Raises:
        ReportError: Its result is damaged.
        StoreError: It cannot be read.
    """
    facts = _read_facts(folder)
    table = tolerance_table(facts.thresholds, facts.hospitals, facts.scores, names_attackers=True)
    table = replace(table, key="thresholds", about=UNANIMITY)
    advice = [("" if i else "next", line) for i, line in enumerate(facts.advice.splitlines())]
    rows = [*describe_evidence(facts, folder), *advice]
    evidence = Table(("", ""), rows, key="facts")
    words = "More and more hospitals are malicious, and the others have no faults."
    curve, bars = chart_scores(facts), _chart_thresholds(facts)
    overview = (table, evidence) if curve is None else (bars, table, evidence)
    return Page(
        kicker="tclearn · thresholds of a scenario",
        title=facts.scenario,
        story=" ".join(_describe_finding(facts)),
        description=" ".join(f"Note: {note}." for note in facts.notes),
        verdict=replace(_verdict(facts), label=_label_measurement(facts)),
        facts=(),
        sections=(
            PageSection("thresholds", "Thresholds", words, overview),
            *_show_votes(facts),
            PageSection(
                "model",
                "Attacks on the model",
                "Each study in this folder has a page of its own:",
                tuple(_show_plans(facts)),
                command_line(["tclearn", "report", str(folder / "model")]),
            ),
            *_show_fork(facts, folder),
        ),
        repeat=(("seed", str(facts.seed)),),
        picture=curve or bars,
    )


def draw_opening(result: FaultTolerance) -> LineChart | BarChart:
    """The figure with which the page of a result opens."""
    facts = TypeAdapter(ToleranceFacts).validate_python({**result.to_json(), "advice": ""})
    return chart_scores(facts) or _chart_thresholds(facts)


def _show_votes(facts: ToleranceFacts) -> Iterator[PageSection]:
    if facts.votes is None:
        return
    words = (
        "Each honest hospital judges on its own patients. Liars reject every model, or flip their "
        "labels and accept every model, or play the worst attack found. A lost or poisoned model "
        "need not lower the score on T."
    )
    parts = chart_votes(facts.votes, facts.hospitals), tabulate_counts(facts.votes)
    yield PageSection("real-votes", "Real votes", words, parts)


def _show_plans(facts: ToleranceFacts) -> Iterator[Part]:
    if facts.scores is None or facts.scores.honest is None:
        yield Absent("The scores", explain_unmeasured(facts.scores))
    for heading, faults in list_plans(facts.scores):
        about = "To repeat it, put these lines in place of the scenario's faults."
        yield Listing(heading, about, faults)


def _show_fork(facts: ToleranceFacts, folder: Path) -> Iterator[PageSection]:
    if facts.fork_run is None or not facts.fork_run.forked:
        return
    run = folder / facts.fork_run.path.name
    words = "A full run with a smallest splitting set. For its whole report:"
    section = PageSection(
        "fork", "The fork", words, (), command_line(["tclearn", "report", str(run)])
    )
    try:
        replica = read_replica(run)
        audit = None if replica is None else audit_run(run)
        tree = None if replica is None else read_tree(run, replica, audit)
        diagrams = draw_slots(load_run(run), tree, others=False)
    except (ReportError, LedgerError) as error:
        yield replace(section, parts=(Absent("The messages", str(error)),))
        return
    quorums = (part for fork in fork_sections(run, tree, audit) for part in fork.parts)
    section = replace(
        section,
        parts=(
            *quorums,
            replace(diagrams, left_out=()),
        ),
    )
    yield section
    yield replace(ledger_section(run, link_slots(tree, section)), is_folded=True)


def _describe_finding(facts: ToleranceFacts) -> Iterator[str]:
    """The failures in the order in which more attackers cause them."""
    by_count: dict[int, list[str]] = {}
    for name, each in facts.thresholds.items():
        if each.breaks is not None:
            by_count.setdefault(each.breaks, []).append(_qualify_failure(name, each))
    for number, (count, effects) in enumerate(sorted(by_count.items())):
        cause = f"With {count}" if count else "Without any attacker"
        if count and number == (0 in by_count):
            cause += f" malicious of {plural(facts.hospitals, 'hospital')}"
        yield f"{cause}, {join_names(effects)}."
    vote_counts = [facts.thresholds[name].breaks or 0 for name in OF_UNANIMOUS_VOTES]
    if counts := [count for count in vote_counts if count > 1]:
        yield f"Fewer than {min(counts)} may tip a real vote, where honest hospitals can disagree."
    if not by_count:
        yield "No attack that was tried breaks this coalition."
    if facts.thresholds["model"].breaks is None and _depends_on_patients(facts):
        yield "For the model, other seeds or patients may give another result."


def _qualify_failure(name: str, tolerance: Tolerance) -> str:
    """A way to fail in words, with the doubt about its threshold."""
    failure = name_failure(name, tolerance)
    if tolerance.decided and not tolerance.has_open_break:
        return failure
    if name == "model" and tolerance.is_measured and not tolerance.is_void:
        return f"{failure} (other seeds or patients may give another result)"
    return f"{failure} (not decided)"


def _depends_on_patients(facts: ToleranceFacts) -> bool:
    model = facts.thresholds["model"]
    return model.is_measured and not model.decided and not model.is_void


def _label_measurement(facts: ToleranceFacts) -> str:
    rows = facts.thresholds.values()
    if any(each.agrees is False for each in rows):
        return "Not as theory predicts"
    return "Measured" if all(each.decided for each in rows) else "Undecided"


def _verdict(facts: ToleranceFacts) -> Verdict:
    """The answer; it is favourable only if everything is known to hold below one third."""
    rows = facts.thresholds
    answer = capitalise(state_answer(rows, facts.hospitals))
    reason = compare_with_third(rows, facts.hospitals)
    if differing := [f"'{name}'" for name, each in rows.items() if each.agrees is False]:
        return Verdict("bad", answer, f"{reason} Theory differs for {join_names(differing)}.")
    certain_rows = {
        name: row for name, row in rows.items() if row.decided or not row.may_tolerate_break
    }
    breaks_with_one = any(row.breaks == 1 for row in certain_rows.values())
    if breaks_with_one or fails_below_third(certain_rows, facts.hospitals):
        return Verdict("bad", answer, reason)
    if undecided := [f"'{name}'" for name, each in rows.items() if not each.decided]:
        doubt = f"These runs do not decide {join_names(undecided)}."
        return Verdict("unsure", answer, f"{reason} {doubt}")
    return Verdict(
        "good", answer, f"{reason} Attacks that were not tried may need fewer hospitals."
    )


def _chart_thresholds(facts: ToleranceFacts) -> BarChart:
    """A bar for each way to fail: green as far as it is tolerated, red from where it breaks."""
    count, measured = facts.hospitals, facts.thresholds.values()
    tolerated = tuple(0 if each.is_void else each.tolerated or 0 for each in measured)
    broken = tuple(0 if each.breaks is None else count - each.breaks for each in measured)
    between = tuple(count - sum(ends) for ends in zip(tolerated, broken, strict=True))
    notes = tuple(_describe_bar(each) for each in measured)
    axis = f"malicious hospitals, of {count}"
    if _depends_on_patients(facts):
        axis += "\n(other seeds or patients\nmay give the model\nanother result)"
    return BarChart(
        key="threshold",
        title="Malicious hospitals that the coalition tolerates",
        about="Red begins at the fewest that break a row. The bars for refused and for "
        "bad models assume unanimous honest verdicts.",
        x=ChartAxis(""),
        y=ChartAxis(axis, 0, count, whole=True),
        categories=tuple(
            name_failure(name, each) + ("" if each.decided else "?")
            for name, each in facts.thresholds.items()
        ),
        bars=(
            Bars("tolerated", tolerated, "accepted", notes),
            Bars("in between", between, "faint", notes),
            Bars("fails", broken, "rejected", notes),
        ),
        stacked=True,
        horizontal=True,
        reference=(ONE_THIRD, count / 3),
    )


def _describe_bar(tolerance: Tolerance) -> str:
    if not tolerance.is_measured:
        return "not measured"
    return "never broke" if tolerance.breaks is None else f"breaks with {tolerance.breaks}"
