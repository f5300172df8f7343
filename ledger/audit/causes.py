"""Sorts the findings of an audit by what they mean: damage, misconduct, or a contradiction."""

from ..codes import Cause, Code
from .finding import AuditReport, Finding, Judgement


def list_causes(report: AuditReport) -> list[Cause]:
    """The causes of a report's findings, each once; empty unless the run is invalid."""
    causes = set(map(find_cause, report.findings))
    if any(finding.culprits for finding in report.findings):  # a fork can convict as well
        causes.add(Cause.MISCONDUCT)
    return [cause for cause in Cause if cause in causes]


def is_only_misconduct(report: AuditReport) -> bool:
    """Whether a run is invalid only for signed misconduct, and not for damage or a fork."""
    causes = set(list_causes(report))
    return causes - {Cause.STEP_LIMIT, Cause.RECOMPUTATION} == {Cause.MISCONDUCT}


def is_intact(report: AuditReport) -> bool:
    """Whether the whole ledger was checked and is unaltered, even if hospitals are convicted."""
    if not is_only_misconduct(report):
        return report.judgement is Judgement.VALID
    return not report.gaps and all(copy.judgement is Judgement.VALID for copy in report.replicas)


def find_cause(finding: Finding) -> Cause:
    """The cause under which a finding is reported."""
    if finding.is_of_line_ends:
        return Cause.LINE_ENDS
    if finding.code in (Code.REWRITTEN, Code.ROLLED_BACK) and finding.level == "LA":
        return Cause.ANCHOR  # at level L1, a log contradicts its own checkpoint instead
    return finding.code.cause
