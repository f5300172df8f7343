"""The cells of a table of attacks and audit results."""

from collections.abc import Sequence

from tclearn.ledger.audit import Finding

Cell = tuple[str, ...]
"""Audit findings as ``level code height [node]``; the node is omitted if it is h1."""


def shown(findings: Sequence[Finding]) -> Cell:
    return tuple(
        " ".join(
            [
                finding.level,
                finding.code,
                "-" if finding.height is None else str(finding.height),
                *([] if finding.node == "h1" else [finding.node or "-"]),
            ]
        )
        for finding in findings
    )
