"""Tells files without read permission from damaged ones; they only make an audit incomplete."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from ..codes import Code
from ..storage.durability import is_denied
from .finding import Finding
from .replica import FINDING_COUNT_MAX, ReplicaAudit

DENIED: Final = "This account has no permission to read"
"""The beginning of the message about files that the auditor may not read."""
_READ_FAILURES: Final = frozenset(
    {Code.UNREADABLE, Code.BLOB_UNREADABLE, Code.CHECKPOINT_MALFORMED, Code.SUMMARY_MALFORMED}
)


def lacks_permission(run: Path, finding: Finding) -> bool:
    """Whether a finding says only that this account may not read its file."""
    return finding.code in _READ_FAILURES and is_denied(run / finding.file)


def is_only_denied(run: Path, replica: ReplicaAudit) -> bool:
    """Whether a replica has findings, and missing permissions explain them all."""
    findings = replica.findings
    if not 0 < len(findings) < FINDING_COUNT_MAX:  # a full list may have left out other damage
        return False
    # The files of a kept copy are named as the user gave them.
    root = run if replica.directory.is_relative_to(run) else Path()
    return all(lacks_permission(root, finding) for finding in findings)


def excuse_denied(run: Path, replicas: Sequence[ReplicaAudit]) -> list[Finding]:
    """Remove and return the findings of replicas whose only problem is a missing permission."""
    excused = []
    for replica in replicas:
        if is_only_denied(run, replica):
            excused += replica.findings
            replica.drop_findings()
    return excused


def describe_denied(findings: Sequence[Finding]) -> Iterator[str]:
    """Yield the message that replaces the findings about files without read permission."""
    if files := sorted({finding.file for finding in findings}):
        others = f" and {len(files) - 1} more" if len(files) > 1 else ""
        yield f"{DENIED} {files[0]}{others}. Ask the owner for access, or for a shared copy."
