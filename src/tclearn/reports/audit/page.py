"""The HTML report of an audit, and its section in the HTML report of a run."""

from dataclasses import replace
from pathlib import Path

from tclearn.formatting.parts import Table
from tclearn.ledger.audit import AuditReport, Judgement
from tclearn.ledger.audit.target import identify_target
from tclearn.simulation.runs.summary import read_summary_or_unknown

from ..answers import Answer
from ..page.parts import Page, PageSection, Verdict
from ..page.site_names import name_sites
from .answers import list_answers
from .contributors import contributor_table, find_model
from .grid import tabulate_copies
from .report import (
    MEANINGS,
    ReportPaths,
    describe_checks,
    describe_request,
    ignored_files,
    list_details,
    replica_table,
)
from .verdict import state_causes, state_verdict


def audit_page(report: AuditReport, paths: ReportPaths) -> Page:
    """Lay out the HTML report of an audit. It has no script, so that an auditor can trust it."""
    tables = (*list_details(report, paths), *_list_contributors(report))
    checks = [(check,) for check in (*describe_checks(report), *ignored_files(report))]
    verdict = judge_audit(report, state_verdict(report))
    if report.judgement is Judgement.INVALID:
        verdict = replace(verdict, reason="")  # the headline names the causes
    page = Page(
        kicker=f"tclearn · audit at level {report.level.name}, on a scale from L0 to L5",
        title=str(paths.path),
        answers=list_answers(report),
        verdict=verdict,
        sections=(
            *map(_as_section, sorted(tables, key=lambda table: table.key == "open")),
            PageSection(
                "checks",
                "Checks",
                describe_request(report),
                (Table(("",), checks), replace(replica_table(report), key="coverage")),
            ),
            PageSection(
                key="repeat",
                title="Repeating this audit",
                words="",
                parts=(),
                command=paths.repeat(),
            ),
        ),
        picture=tabulate_copies(report),
        opens_with_verdict=True,
        has_scripts=False,
    )
    hospitals = {*report.missing, *(replica.node for replica in report.replicas)}
    return name_sites(page, read_summary_or_unknown(paths.subject.root).sites, hospitals)


def judge_audit(report: AuditReport, words: str) -> Verdict:
    """Return the headline of an audit, in the colour of its result."""
    meaning = state_causes(report) or MEANINGS[report.judgement]
    if report.judgement is Judgement.VALID:
        return Verdict("good", words, meaning)
    return Verdict("bad" if report.judgement is Judgement.INVALID else "unsure", words, meaning)


def audit_section(run: Path, report: AuditReport, *, has_answers: bool = True) -> PageSection:
    """Lay out an audit as a section of a run's report; `has_answers` includes its summary."""
    checked = Answer("checked", [f"At {'; '.join(describe_checks(report))}."])
    paths = ReportPaths(identify_target(run), run)
    return PageSection(
        key="audit",
        title="Audit",
        answers=[*list_answers(report), checked] if has_answers else [checked],
        words="This report is not signed, so it proves nothing. To repeat the audit yourself:",
        parts=(
            *([tabulate_copies(report)] if report.changes or report.changed_models else []),
            *list_details(report, paths),
            *_list_contributors(report),
            replace(replica_table(report), key="coverage", title="Replicas"),
        ),
        command=paths.repeat(),
    )


def _list_contributors(report: AuditReport) -> list[Table]:
    return [] if (model := find_model(report)) is None else [contributor_table(model)]


def _as_section(table: Table) -> PageSection:
    return PageSection(table.key, table.title, table.about, (replace(table, title="", about=""),))
