"""The result of an audit in one line, which distinguishes signed misconduct from damaged files."""

from collections.abc import Mapping
from typing import Final

from tclearn.config.schema.units import format_fraction
from tclearn.formatting.humanize import join_names, plural
from tclearn.ledger.audit import AuditReport, Judgement
from tclearn.ledger.audit.causes import is_intact, is_only_misconduct, list_causes
from tclearn.ledger.codes import Cause

_NAMES_MAX: Final = 5

_CLAUSES: Final[Mapping[Cause, str]] = {
    Cause.DAMAGE: "the ledger is damaged, or breaks its rules",
    Cause.LINE_ENDS: "the line ends of checkpoints were changed, as git does on Windows",
    Cause.FORK: "the ledger has forked",
    Cause.ANCHOR: "the ledger does not match your anchor or earlier record",
    Cause.STEP_LIMIT: "an accepted model exceeds the step limit",
    Cause.CONSENT: "a committed training set has withdrawn patients",
    Cause.SCENARIO: "the genesis does not match the scenario",
    Cause.RECOMPUTATION: "the recomputed values differ from the signed ones",
    Cause.FILES: "the run's result files or records do not match the ledger",
}


def state_verdict(report: AuditReport) -> str:
    """The result of an audit in words: why it is invalid, or within which tolerance it is valid."""
    verdict = report.judgement.value
    if causes := _describe_causes(report):
        return f"{verdict}: {causes}"
    if report.tolerance_ppm is None or report.judgement is not Judgement.VALID:
        return verdict
    return f"{verdict} within a tolerance of {format_fraction(report.tolerance_ppm)}"


def _describe_causes(report: AuditReport) -> str:
    """Why a run is invalid, in one clause for each cause; empty if it is not."""
    return "; ".join(
        _describe_misconduct(report) if cause is Cause.MISCONDUCT else _CLAUSES[cause]
        for cause in list_causes(report)
    )


def state_causes(report: AuditReport) -> str:
    """Why a run is invalid, as a sentence; empty if it is not."""
    causes = _describe_causes(report)
    return f"The audit found that {causes}." if causes else ""


def write_audit_headline(report: AuditReport) -> str:
    """Summarise an audit for the headline of a run's report.

    If it found only misconduct, the word "INVALID" is avoided, because it would suggest tampering.
    """
    if not is_only_misconduct(report):
        return f"Audit: {report.judgement.value}"
    state = "intact" if is_intact(report) else "incomplete"
    return f"Audit: ledger {state}, {plural(len(report.convicted), 'hospital')} convicted"


def _describe_misconduct(report: AuditReport) -> str:
    if not is_intact(report):
        return f"signatures convict {join_names(report.convicted, _NAMES_MAX)}"
    # Misconduct that the ledger has recorded is no finding, and leaves it valid.
    culprits = {name for finding in report.findings for name in finding.culprits}
    names = join_names([name for name in report.convicted if name in culprits], _NAMES_MAX)
    return f"the ledger is intact, but fails to record the misconduct of {names}"
