"""Sorts the findings of an audit by what they mean: damage, misconduct, or a contradiction."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Final

from .cosigned import WINDOWS_LINE_ENDS
from .finding import AuditReport, Finding


class Cause(StrEnum):
    """Why a run is invalid."""

    DAMAGE = "damage"
    """A replica, or a file that a block names, is damaged or breaks a rule of the ledger."""
    LINE_ENDS = "line-ends"
    """The line ends of a checkpoint were converted."""
    FORK = "fork"
    """Replicas have different certified blocks at one height."""
    ANCHOR = "anchor"
    """The ledger does not fit an anchor, a witness policy or an earlier report."""
    MISCONDUCT = "misconduct"
    """A hospital's own signatures convict it."""
    CONSENT = "consent"
    """A hospital has committed to patients that it lists as withdrawn."""
    SCENARIO = "scenario"
    """The genesis does not fit the scenario or its files."""
    RECOMPUTATION = "recomputation"
    """This auditor computes other values than were signed."""
    FILES = "files"
    """A summary, a table or a list of records contradicts what was checked."""


_CODES: Final[Mapping[Cause, tuple[str, ...]]] = {
    Cause.FORK: ("FORK", "FORK_CONFIG_NO_INTERSECTION", "CONTINUATION_DIFFERS"),
    Cause.ANCHOR: ("ANCHOR_MALFORMED", "GENESIS_REPLACED", "REPLICA_MISSING", "WITNESS_POLICY"),
    Cause.MISCONDUCT: ("FALSE_VERDICT", "EQUIVOCATION", "UPDATES", "NORM"),
    Cause.CONSENT: ("WITHDRAWN_COMMITTED",),
    Cause.SCENARIO: (
        "SCENARIO_DIFFERS",
        "WITHDRAWALS_DIFFER",
        "RULES_DIFFER",
        "STEP_LIMIT_DIFFERS",
    ),
    Cause.RECOMPUTATION: (
        *("CLAIM_DIFFERS", "VERDICT_DIFFERS", "COST_DIFFERS"),
        *("UPDATE_DIFFERS", "MEAN_DIFFERS", "REPLAY_DIFFERS"),
    ),
    Cause.FILES: ("SUMMARY_MALFORMED", "SUMMARY_DIFFERS", "RESULT_DIFFERS", "RECORDS_DIFFER"),
}
"""Every other code is damage, so that a new one never lets a ledger pass as intact."""


def list_causes(report: AuditReport) -> list[Cause]:
    """The causes of a report's findings, each once; empty unless the run is invalid."""
    found = set(map(_find_cause, report.findings))
    if any(each.culprits for each in report.findings):  # a fork can convict as well
        found.add(Cause.MISCONDUCT)
    return [each for each in Cause if each in found]


def _find_cause(finding: Finding) -> Cause:
    if finding.found == WINDOWS_LINE_ENDS:
        return Cause.LINE_ENDS
    if finding.code in ("REWRITTEN", "ROLLED_BACK") and finding.level == "LA":
        return Cause.ANCHOR  # at level L1, a log contradicts its own checkpoint instead
    return next((cause for cause, codes in _CODES.items() if finding.code in codes), Cause.DAMAGE)
