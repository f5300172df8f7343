"""The audit section of a run's page: faulty hospitals, findings, coverage and limits."""

from collections.abc import Iterator
from pathlib import Path

from tclearn.formatting.parts import Span, Table
from tclearn.formatting.shell import quote_word
from tclearn.ledger.audit import AuditReport
from tclearn.ledger.audit.target import identify_target

from ..page.parts import PageSection, Part
from .report import (
    ReportPaths,
    coverage,
    describe_checks,
    group_findings,
    list_convictions,
    list_exclusions,
)


def audit_section(run: Path, report: AuditReport) -> PageSection:
    """Lay out the report of an audit."""
    return PageSection(
        "audit",
        "Audit",
        "An audit ran before this page was written: "
        f"{'; '.join(describe_checks(report))}. The page itself "
        "proves nothing. To repeat the audit on the files of the run:",
        tuple(_parts(report, ReportPaths(identify_target(run), run))),
        f"tclearn audit {quote_word(str(run))}",
    )


def _parts(report: AuditReport, place: ReportPaths) -> Iterator[Part]:
    head, *rows = coverage(report)
    for key, title, rows_of in (
        ("convicted", "Proven faulty", list_convictions),
        ("excluded", "Excluded by a quorum, without proof", list_exclusions),
    ):
        charges = tuple(
            (charge, Span(check, code=True)) for charge, check in rows_of(report, place)
        )
        if charges:
            yield Table(("hospital and rule", "evidence"), charges, key=key, title=title)
    findings = tuple((each,) for each in group_findings(report, place))
    if findings:
        yield Table(("",), findings, key="findings", title="Findings")
    yield Table(head, rows, key="coverage", title="Replicas")
    for key, title, sentences in (
        ("gaps", "Incomplete because", report.incomplete_because),
        ("open", "Not ruled out by this audit", report.limits),
    ):
        if sentences:
            yield Table(("",), tuple((each,) for each in sentences), key=key, title=title)
