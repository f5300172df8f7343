"""The audit section of a run's page: faulty hospitals, findings, coverage and limits."""

from collections.abc import Iterator
from pathlib import Path

from tclearn.formatting.parts import Span, Table
from tclearn.formatting.shell import shell_word
from tclearn.ledger.audit import AuditReport
from tclearn.ledger.audit.target import subject_of

from .audit_report import Place, checked, convicted, coverage, found
from .page_parts import PageSection, Part


def audit_section(run: Path, report: AuditReport) -> PageSection:
    """Lay out the report of an audit."""
    return PageSection(
        "audit",
        "Audit",
        f"An audit ran before this page was written: {'; '.join(checked(report))}. The page itself "
        "proves nothing. To repeat the audit on the files of the run:",
        tuple(_parts(report, Place(subject_of(run), run))),
        f"tclearn audit {shell_word(str(run))}",
    )


def _parts(report: AuditReport, place: Place) -> Iterator[Part]:
    head, *rows = coverage(report)
    charges = tuple((charge, Span(check, code=True)) for charge, check in convicted(report, place))
    if charges:
        yield Table(
            ("hospital and rule", "evidence"), charges, key="convicted", title="Proven faulty"
        )
    findings = tuple((each,) for each in found(report, place))
    if findings:
        yield Table(("",), findings, key="findings", title="Findings")
    yield Table(head, rows, key="coverage", title="Replicas")
    if report.not_ruled_out:
        rows_open = tuple((each,) for each in report.not_ruled_out)
        yield Table(("",), rows_open, key="open", title="Not ruled out by this audit")
