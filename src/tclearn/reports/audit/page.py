"""The HTML report of an audit, and its section in the HTML report of a run."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from tclearn.formatting.humanize import plural
from tclearn.formatting.parts import Role, Table
from tclearn.ledger.audit import AuditReport, Judgement, Level
from tclearn.ledger.audit.target import identify_target
from tclearn.ledger.storage.folder_names import TWIN_SUFFIX

from ..page.parts import KeyNumber, Labelled, Page, PageSection, Verdict
from .answers import describe_misconduct
from .contributors import contributor_table
from .copies import describe_copies, find_anchor_mismatches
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
from .verdict import NOT_FOR_DAMAGE, state_causes, state_verdict


def audit_page(report: AuditReport, paths: ReportPaths) -> Page:
    """Lay out an audit as a page of its own. It has no script, so that an auditor can trust it."""
    tables = (*list_details(report, paths), *_list_contributors(report))
    checks = [(check,) for check in (*describe_checks(report), *ignored_files(report))]
    verdict = judge_audit(report, state_verdict(report))
    if report.judgement is Judgement.INVALID:
        verdict = replace(verdict, reason="")  # the headline names the causes
    return Page(
        kicker=f"tclearn · audit at level {report.level.name}, on a scale from L0 to L5",
        title=str(paths.path),
        numbers=tuple(_list_numbers(report)),
        answers=_label_answers(report),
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


def judge_audit(report: AuditReport, words: str) -> Verdict:
    """Return the headline of an audit, in the colour of its result."""
    meaning = state_causes(report) or MEANINGS[report.judgement]
    if report.judgement is Judgement.VALID:
        return Verdict("good", words, meaning)
    return Verdict("bad" if report.judgement is Judgement.INVALID else "unsure", words, meaning)


def audit_section(run: Path, report: AuditReport) -> PageSection:
    """Lay out an audit as a section of the page of its run."""
    paths = ReportPaths(identify_target(run), run)
    return PageSection(
        key="audit",
        title="Audit",
        answers=(*_label_answers(report), ("Checked", f"At {'; '.join(describe_checks(report))}.")),
        words="This report is not signed, so it proves nothing. To repeat the audit yourself:",
        parts=(
            *([tabulate_copies(report)] if report.changes or report.changed_models else []),
            *list_details(report, paths),
            *_list_contributors(report),
            replace(replica_table(report), key="coverage", title="Replicas"),
        ),
        command=paths.repeat(),
    )


def _label_answers(report: AuditReport) -> Labelled:
    """Label damage and misconduct separately: a convicted hospital may not have caused damage."""
    answers = {
        "Replicas of the ledger": " ".join(describe_copies(report)),
        "Conduct of the hospitals": " ".join(describe_misconduct(report)),
    }
    return tuple((label, words) for label, words in answers.items() if words)


def _list_contributors(report: AuditReport) -> list[Table]:
    return [] if report.model is None else [contributor_table(report.model)]


def _as_section(table: Table) -> PageSection:
    return PageSection(table.key, table.title, table.about, (replace(table, title="", about=""),))


def _list_numbers(report: AuditReport) -> Iterator[KeyNumber]:
    unsound = {damage.replica for damage in report.damaged} | find_anchor_mismatches(report)
    intact_count = sum(
        replica.size > 0 and replica.node not in unsound for replica in report.replicas
    )
    total = len(report.replicas) + len(report.missing)
    role: Role | None = "rejected" if intact_count < total else None
    label = "Intact replicas" if report.level >= Level.L2 else "Replicas with no damage found"
    twin_count = sum(replica.node.endswith(TWIN_SUFFIX) for replica in report.replicas)
    twins = f"the {total} include {plural(twin_count, 'twin')}, a second node with a hospital's key"
    yield KeyNumber(label, f"{intact_count} of {total}", twins if twin_count else "", role)
    if len(report.branches) > 1:
        yield KeyNumber("Conflicting branches", str(len(report.branches)), role="rejected")

    convicted = set(report.convicted)
    if report.level >= Level.L2:
        role = "rejected" if convicted else None
        note = NOT_FOR_DAMAGE if convicted and report.damaged else ""
        yield KeyNumber("Hospitals convicted", str(len(convicted)), note, role)

    if report.model is None:
        return
    contributors = f"{len(report.model.authors)} of {len(report.model.rounds)}"
    guilty_count = len(convicted & report.model.authors)
    note = f"{guilty_count or 'none'} of these contributors convicted" if convicted else ""
    yield KeyNumber("Hospitals with updates in the model", contributors, note)
