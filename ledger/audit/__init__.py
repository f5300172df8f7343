"""Re-checking a ledger: what is wrong in it, where, and what the check cannot rule out."""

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
    "chains",
    "charges",
    "consent",
    "cosigned",
    "finding",
    "kept",
    "lone_record",
    "reference",
    "replica",
    "subject",
    "summary",
]
