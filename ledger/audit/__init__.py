"""The audit of a ledger: its findings, their locations, and the limits of the check."""

from .finding import AuditReport, Finding, Judgement, Level, ReplicaReport
from .options import AuditOptions, Resume
from .run import audit_run

__all__ = [
    "AuditOptions",
    "AuditReport",
    "Finding",
    "Judgement",
    "Level",
    "ReplicaReport",
    "Resume",
    "audit_run",
]
