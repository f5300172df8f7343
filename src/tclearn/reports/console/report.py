"""Builds the HTML report of a result, and the summary that ``tclearn report`` prints."""

from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, Final

from tclearn.formatting.humanize import plural, size
from tclearn.formatting.parts import Output
from tclearn.formatting.shell import quote_word
from tclearn.ledger.audit.summary import SUMMARY_FILE as RUN_FILE
from tclearn.ledger.storage.durability import is_absent
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.summary import read_summary
from tclearn.studies.storage.store import SUMMARY_FILE as STUDY_FILE
from tclearn.studies.storage.store import THRESHOLD_FILE

from ..page.parts import Page, list_main_charts
from ..sequence.diagram import Diagrams

FIGURES_MAX: Final = 5
"""The most figures that are named; ``--json`` has all."""


def report_output(
    page: Page, kind: str, file: Path, size_bytes: int, figures: Sequence[Path]
) -> Output:
    """Show the headline of a page, and the files that were written."""
    slots = _slots(page)
    verdict = "" if page.verdict is None else page.verdict.words
    label = "" if page.verdict is None else page.verdict.label
    data = {
        "report": str(file),
        "kind": kind,
        "size_bytes": size_bytes,
        "verdict": label or verdict,
        "slots": slots,
        "figures": list(map(str, figures)),
    }
    lines = [] if page.verdict and page.verdict.state == "none" else [verdict]
    if slots is not None and slots["left_out"]:
        omitted = plural(len(slots["left_out"]), "slot")
        lines.append(f"the report omits the message diagrams of {omitted}; add one with --slot N")
    lines += _list_figures(page, figures)
    return Output([*lines, f"report      {quote_word(str(file))}, {size(size_bytes)}"], data)


def _list_figures(page: Page, figures: Sequence[Path]) -> Iterator[str]:
    """Name the files of the main figures, and count the others."""
    keys = {chart.key for chart in list_main_charts(page)}
    named = [path for path in figures if not keys or path.stem in keys][:FIGURES_MAX]
    for path in named:
        yield f"figure      {quote_word(str(path))}"
    if count := len(figures) - len(named):
        yield f"            and {count} more in {quote_word(str(figures[0].parent))}"


def detect_result_kind(directory: Path) -> str:
    """Whether a directory is a run, a study or the folder of `tclearn threshold`.

    Raises:
        ReportError: The directory is none of these.
    """
    for kind, name in (("run", RUN_FILE), ("study", STUDY_FILE), ("threshold", THRESHOLD_FILE)):
        if not (is_absent(directory / name) or directory.is_file()):
            return kind
    what = f"it has no {RUN_FILE}, {STUDY_FILE} or {THRESHOLD_FILE}"
    what = what if directory.is_dir() else "no directory"
    raise ReportError(
        f"{directory} is neither a run nor a study: {what}; give a directory that tclearn run, "
        "study or threshold wrote"
    )


def build_page(directory: Path, slots: Sequence[int], progress: Callable[[str], None]) -> Page:
    """Build the page of a run or a study; `slots` get a sequence diagram."""
    # pandas takes a second to load, so it is imported only when there is something to read.
    if (kind := detect_result_kind(directory)) == "run":
        if (facts := read_summary(directory)).shared:
            if slots:
                raise ReportError("--slot needs the trace, which a shared copy does not have")
            from ..run.shared_report import shared_page

            return shared_page(directory, facts.scenario or directory.name, progress)
        from tclearn.simulation.runs.reading.results import load_run

        from ..run.report import run_page

        return run_page(load_run(directory), slots, progress)
    if slots:
        raise ReportError("--slot is for the report of a run; a study has no slots")
    if kind == "threshold":
        from ..threshold.report import tolerance_page

        return tolerance_page(directory)
    from tclearn.studies.results import load_study

    from ..study.report import study_page

    progress("reading the study")
    return study_page(load_study(directory))


def _slots(page: Page) -> dict[str, Any] | None:
    """List a page's slots with and without a sequence diagram; None if no slot has one."""
    for section in page.sections:
        for part in section.parts:
            if isinstance(part, Diagrams) and part.diagrams[0].slot is not None:
                shown = sorted(diagram.slot or 0 for diagram in part.diagrams)
                return {"shown": shown, "left_out": list(part.left_out)}
    return None
