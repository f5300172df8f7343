"""Writes the report of an audit to a file, as HTML or as Markdown."""

from pathlib import Path

from tclearn.ledger.audit import AuditReport
from tclearn.ledger.errors import StoreError
from tclearn.osutil.files import check_new, check_page, write_new, write_page

from .report import ReportPaths, markdown


def check_report_file(path: Path) -> None:
    """Raise a `StoreError` before the audit if its report could not be written to this file."""
    if path.suffix not in (".html", ".md"):
        raise StoreError(f"{path}: expected a --report file that ends in .html or .md")
    (check_page if path.suffix == ".html" else check_new)(path, "--report")


def write_report(path: Path, report: AuditReport, place: ReportPaths) -> None:
    """Write the report as HTML or Markdown, by the suffix of the file."""
    if path.suffix == ".md":
        text = markdown(report, place)
        write_new({path: text.encode(errors="backslashreplace")}, "--report")
        return

    # The layout of pages loads the code of all charts, which no other audit needs.
    from ..page.document import render
    from .page import audit_page

    write_page(path, render(audit_page(report, place)), "--report")
