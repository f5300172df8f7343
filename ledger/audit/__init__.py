"""The audit of a ledger: its findings, their locations, and the limits of the check.

An audit trusts no single replica, and what it could not check never counts as valid. Start with
`run.audit_run`, which lists the steps. `replica` checks one replica, `reading` reads all of them
side by side, `convictions` names the culprits, and `coverage` reports what remains unchecked.

Other commands read only one replica: `order.py` ranks the replicas, and `reference.py` chooses one.

A *finding* is a broken rule, and makes the run invalid. A *gap* or *doubt* is something that could
not be checked, and makes the audit incomplete. A hospital is *convicted* if its own signatures
prove misconduct. The levels L0 to L5 (`finding.Level`) say how far an audit goes; LA marks findings
from comparing replicas with each other or with external sources.
"""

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
