"""Tells a file that the auditor may not read from a damaged one; it leaves an audit incomplete."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from ..codes import Code
from ..storage.durability import is_denied
from .finding import Finding

DENIED: Final = "This account has no permission to read"
"""The beginning of the sentence about such files."""
_READ_FAILURES: Final = frozenset(
    {Code.UNREADABLE, Code.BLOB_UNREADABLE, Code.CHECKPOINT_MALFORMED, Code.SUMMARY_MALFORMED}
)


def lacks_permission(run: Path, finding: Finding) -> bool:
    """Whether a finding says only that this account may not read its file."""
    return finding.code in _READ_FAILURES and is_denied(run / finding.file)


def describe_denied(findings: Sequence[Finding]) -> Iterator[str]:
    """Yield the sentence that takes the place of such findings."""
    if files := sorted({finding.file for finding in findings}):
        others = f" and {len(files) - 1} more" if len(files) > 1 else ""
        yield f"{DENIED} {files[0]}{others}. Ask the owner for access, or for a shared copy."
