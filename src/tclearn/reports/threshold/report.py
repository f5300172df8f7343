"""The HTML report of `tclearn threshold`, and the result files from which it is drawn."""

import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

from pydantic import TypeAdapter, ValidationError

from tclearn.analysis.quorums.capture import tabulate_capture
from tclearn.formatting.humanize import join_names, plural
from tclearn.formatting.parts import Table
from tclearn.formatting.shell import command_line
from tclearn.ledger.audit import audit_run
from tclearn.ledger.audit.reference import choose_reference
from tclearn.ledger.errors import LedgerError
from tclearn.osutil.directories import ResultDirectory
from tclearn.osutil.files import read_input
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.results import load_run
from tclearn.studies.storage.store import THRESHOLD_FILE
from tclearn.studies.threshold.result import FAILURES, FaultTolerance, Tolerance, ToleranceFacts
from tclearn.studies.wording.captions import capitalise

from ..chain.blocks import read_replica
from ..chain.branches import read_tree
from ..chain.fork import chart_audited_fork
from ..charts.address_space import explain_address_limit
from ..charts.chart import GridCell, GridChart, GridPanel, LineChart
from ..drawing import PAPER_PX, svg
from ..page.document import render
from ..page.parts import Absent, Listing, Page, PageSection, Part, Verdict
from ..page.site_names import name_sites
from ..run.ledger_part import ledger_section
from ..run.sequence_part import draw_slots, link_slots
from .answer import (
    state_answer,
)
from .curve import chart_scores
from .harms import state_harms
from .model import explain_unmeasured, list_plans
from .summary import list_answers
from .text import (
    COLUMN_MEANINGS,
    PAGE_FILE,
    PICTURE_FILE,
    UNANIMITY,
    advise,
    breaks_below_third,
    compare_with_third,
    describe_evidence,
    name_failure,
    tolerance_table,
)
from .votes import chart_votes, tabulate_counts

_LABELS: Final = {
    "backdoor": "Backdoor attack",
    "class": "Attack on one class",
    "delay": "Silent leaders",
    "fork": "Ledger fork",
    "G": "Shared validation set",
    "halt": "Ledger halt",
    "margin": "Tolerated loss",
    "masks": "Masked updates",
    "not run": "Left out of the search",
    "poison": "Poison alone",
    "quick": "Quick search",
    "rare": "Rare failures",
    "reject": "Good models rejected",
    "accept": "Bad models accepted",
    "replay": "Replay the halt",
    "sample": "Other test patients",
    "search": "Attacks tried",
    "see": "Reproduce a failure",
    "stopped": "Unfinished",
    "sums": "Encryption",
    "untried": "Not tried",
}
"""The label on the page of each line whose name in the terminal is too short to explain it."""
_COMMANDS: Final = ("replay", "see")
"""The labels of lines that begin with a command; the line on a fork ends with one."""


def write_tolerance(result: FaultTolerance) -> dict[str, str | None]:
    """Write the result, its picture and its HTML report; return the paths of the last two.

    Those paths are None if this process cannot draw charts. The result is written anyway, because
    it is expensive to compute.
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
    except ValueError, RecursionError:
        raise ReportError(f"{file} is damaged: it is not JSON") from None
    if facts.thresholds.keys() != FAILURES.keys():
        raise ReportError(f"{file} is damaged: expected the failures {', '.join(FAILURES)}")
    return facts


def tolerance_page(folder: Path) -> Page:
    """Lay out the report of a measurement.

    Raises:
        ReportError: Its result is damaged.
        StoreError: The measurement cannot be read.
    """
    facts = _read_facts(folder)
    table = tolerance_table(facts.thresholds, facts.hospitals, facts.scores)
    table = replace(table, about=f"{COLUMN_MEANINGS} {UNANIMITY}")
    evidence = _tabulate_evidence(facts, folder)
    words = "The number of attackers was raised until each failure occurred. The rest are honest."
    if (count := facts.thresholds["model"].attackers) is not None:
        only = f"The model was tested only with {plural(count, 'attacker')}."
        words = f"{only} For the ledger, their number was raised until each failure occurred."

    # The curve opens the page if there is one, and otherwise the grid does.
    curve = chart_scores(facts)
    grid = _chart_thresholds(facts)
    overview = (table, evidence) if curve is None else (grid, table, evidence)
    page = Page(
        kicker="tclearn · thresholds of a scenario",
        title=facts.scenario + ("" if facts.extent == "complete" else " (provisional)"),
        answers=list_answers(facts),
        verdict=replace(_verdict(facts), label=_label_measurement(facts)),
        sections=(
            PageSection("thresholds", "Thresholds", words, overview),
            *_show_capture(facts),
            *_show_votes(facts),
            PageSection(
                key="model",
                title="Attacks on the model",
                words="For a report on the runs behind these attacks:",
                parts=tuple(_show_plans(facts)),
                command=command_line(["tclearn", "report", str(folder / "model")]),
            ),
            *_show_fork(facts, folder),
        ),
        repeat=(("seed", str(facts.seed)),),
        picture=curve or grid,
        opens_with_verdict=True,
    )
    return name_sites(page, facts.sites, facts.sites or ())


def _tabulate_evidence(facts: ToleranceFacts, folder: Path) -> Table:
    """Tabulate the evidence lines of ``--verbose``, with full labels and whole sentences."""
    rows: list[tuple[str, str]] = []
    for name, line in describe_evidence(facts, folder):
        text = line if name in _COMMANDS else capitalise(line)
        text += "" if name in (*_COMMANDS, "fork") else "."  # a command must stay fit to copy
        if name:
            rows.append((_LABELS.get(name, capitalise(name)), text))
        else:
            label, earlier_text = rows.pop()
            rows.append((label, f"{earlier_text} {text}"))
    advice = facts.advice.splitlines()  # each may end with options, so they are not joined
    rows += [("" if index else "What to try", line) for index, line in enumerate(advice)]
    return Table(("Topic", "Finding"), rows, key="facts")


def draw_opening(result: FaultTolerance) -> LineChart | GridChart:
    """The figure with which the page of a result opens."""
    facts = TypeAdapter(ToleranceFacts).validate_python({**result.to_json(), "advice": ""})
    return chart_scores(facts) or _chart_thresholds(facts)


def _show_capture(facts: ToleranceFacts) -> Iterator[PageSection]:
    if facts.capture is not None:
        words = "The ledger's thresholds above apply if all attackers are drawn to vote together."
        yield PageSection("voters", "Voters", words, (tabulate_capture(facts.capture),))


def _show_votes(facts: ToleranceFacts) -> Iterator[PageSection]:
    if facts.votes is None:
        return
    words = (
        "With real training, honest hospitals can misjudge a model, so fewer attackers may sway a "
        "vote than the table above says. Here they reject every model, or accept their own "
        "poisoned ones. A wrong decision does not always lower the test score."
    )
    parts = chart_votes(facts.votes, facts.hospitals), tabulate_counts(facts.votes)
    yield PageSection("real-votes", "Votes on trained models", words, parts)


def _show_plans(facts: ToleranceFacts) -> Iterator[Part]:
    if facts.scores is None or facts.scores.honest is None:
        yield Absent("The scores", explain_unmeasured(facts.scores))
    for heading, faults in list_plans(facts.scores):
        about = "To reproduce it, replace the scenario's faults with these lines."
        yield Listing(heading, about, faults)


def _show_fork(facts: ToleranceFacts, folder: Path) -> Iterator[PageSection]:
    if facts.fork_run is None or not facts.fork_run.forked:
        return

    run = folder / facts.fork_run.path.name
    words = "This full run has the fewest attackers that can fork the ledger. For its whole report:"
    section = PageSection(
        key="fork",
        title="The fork",
        words=words,
        parts=(),
        command=command_line(["tclearn", "report", str(run)]),
    )

    try:
        result = load_run(run)
        chain = choose_reference(run)  # the fork is expected here, so it is not announced
        replica = read_replica(chain)
        audit = None if replica is None else audit_run(run)
        tree = None if replica is None else read_tree(run, replica, audit)
        diagrams = draw_slots(result, tree, others=False, chain=chain)
    except (ReportError, LedgerError) as error:
        yield replace(section, parts=(Absent("The messages", str(error)),))
        return

    quorums = filter(None, [chart_audited_fork(run, tree, audit)])
    section = replace(section, parts=(*quorums, replace(diagrams, left_out=())))
    yield section
    yield replace(ledger_section(run, link_slots(tree, section)), is_folded=True)


def _label_measurement(facts: ToleranceFacts) -> str:
    rows = facts.thresholds.values()
    if any(row.agrees is False for row in rows):
        return "Not as theory predicts"
    # The rows may be decided before the full runs that have to confirm them.
    is_decided = facts.extent != "stopped" and all(row.decided for row in rows)
    return "Measured" if is_decided else "Undecided"


def _verdict(facts: ToleranceFacts) -> Verdict:
    """Return the headline: good only if all holds below one third, without a serious harm."""
    rows = facts.thresholds
    size = facts.hospitals
    answer = capitalise(state_answer(rows, size, facts.scores))
    is_unfinished = facts.extent == "stopped"
    if is_unfinished:  # `tclearn report` prints nothing but these words
        answer += " (the measurement did not finish)"
    reason = compare_with_third(rows, size, facts.scores)
    if differing := [f"'{name}'" for name, row in rows.items() if row.agrees is False]:
        reason += f" The result for {join_names(differing)} differs from theory."
        return Verdict("bad", answer, reason)
    certain = [row for row in rows.values() if not row.may_tolerate_break]
    if any(row.breaks == 1 or breaks_below_third(row, size) for row in certain):
        return Verdict("bad", answer, reason)
    is_settled = all(row.certainty.is_settled and not row.attackers for row in rows.values())
    if is_unfinished or not is_settled or state_harms(facts.scores):
        return Verdict("unsure", answer, reason)
    return Verdict("good", answer, reason)


def _chart_thresholds(facts: ToleranceFacts) -> GridChart:
    """A row for each kind of failure, with a cell for each number of attackers."""
    fails_alone = any(row.breaks == 0 for row in facts.thresholds.values())
    counts = range(0 if fails_alone else 1, max(1, facts.hospitals) + 1)
    groups: dict[str, dict[str, tuple[GridCell | None, ...]]] = {"Model": {}, "Ledger": {}}
    for name, row in facts.thresholds.items():
        failure = name_failure(name, row) + ("" if row.certainty.is_settled else "?")
        cells = tuple(_make_cell(row, count) for count in counts)
        groups["Model" if name == "model" else "Ledger"][failure] = cells

    below_third = sum(3 * count < facts.hospitals for count in counts)
    title = f"attackers, of {plural(facts.hospitals, 'hospital')}"
    return GridChart(
        key="threshold",
        title="Attackers that the coalition tolerates",
        about="In each row, red starts at the fewest attackers that caused the failure.",
        panels=(GridPanel(title, tuple(map(str, counts)), groups, below_third),),
        meanings=("fails", "tolerated"),
        footnote=(UNANIMITY,),
    )


def _make_cell(row: Tolerance, count: int) -> GridCell | None:
    """The outcome with `count` attackers; None if the search stopped before that number."""
    if row.attackers is not None:
        is_known = row.certainty.is_settled
        cell = GridCell(has_failed=row.breaks is not None if is_known else None)
        return cell if count == row.attackers else None
    least, most = row.tolerated_here or (row.tolerated, row.tolerated)
    if row.breaks is not None and count >= row.breaks:
        return GridCell(has_failed=None if row.may_tolerate_break else True)
    if row.certainty.has_number and least is not None and count <= least:
        return GridCell(has_failed=False)
    is_untried = row.breaks is None and (most is None or count > most)
    return None if is_untried else GridCell(has_failed=None)
