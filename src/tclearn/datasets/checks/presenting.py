"""Prepares findings for the user: applies `data.confirmed`, and merges similar messages."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from tclearn.fl.data.findings import REMARK, STOP, Finding, Question
from tclearn.text import fold_text

SITE_DIFFERENCES: Final = "site-differences"
"""The entry of `data.confirmed` that confirms all differences between sites."""

_SEPARATE_MAX: Final = 2
"""Up to this many findings with the same cause keep their own, more detailed messages."""
_NAMES_MAX: Final = 12


def apply_confirmations(findings: Sequence[Finding], confirmed: Iterable[str]) -> list[Finding]:
    """Make minor remarks of the findings that `data.confirmed` answers.

    If a column has a stop, its name answers only that: a user who confirms a unit has not said that
    999 is a value.
    """
    names = set(map(fold_text, confirmed))
    if fold_text(SITE_DIFFERENCES) in names:
        findings = [as_remark(entry) if entry.compares_sites else entry for entry in findings]
    stopped = {finding.name for finding in findings if finding.effect == STOP}

    def is_answered(finding: Finding) -> bool:
        is_meant = finding.effect == STOP or finding.name not in stopped
        is_named = fold_text(finding.name) in names
        return is_meant and is_named and not isinstance(finding.effect, Question)

    return [as_remark(finding) if is_answered(finding) else finding for finding in findings]


def as_remark(finding: Finding) -> Finding:
    """Return a finding as a remark that only `data check` prints."""
    return replace(finding, effect=REMARK, is_minor=True)


def join_findings(findings: Iterable[Finding]) -> Iterator[str]:
    """Yield the messages, merging those with a common cause so that they do not bury the others."""
    by_cause: dict[str, list[Finding]] = {}
    for finding in findings:
        by_cause.setdefault(finding.cause or finding.text, []).append(finding)
    for cause, group in by_cause.items():
        if len(group) <= _SEPARATE_MAX:
            yield from (finding.message for finding in group)
            continue
        names = ", ".join(finding.name for finding in group[:_NAMES_MAX])
        more = f" and {len(group) - _NAMES_MAX} more" if len(group) > _NAMES_MAX else ""
        yield f"each of {names}{more}: {cause}"
