"""Prepares findings for the user: applies `data.confirmed`, and merges similar messages."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from tclearn.fl.columns.missing_values import MissingValues
from tclearn.fl.data.findings import REMARK, STOP, Declaration, Finding, Question
from tclearn.text import fold_text

_SEPARATE_MAX: Final = 2
"""Up to this many findings with the same cause keep their own, more detailed messages."""
_NAMES_MAX: Final = 12


def apply_confirmations(
    findings: Sequence[Finding], confirmed: Iterable[str], real: Mapping[str, Sequence[str]]
) -> list[Finding]:
    """Downgrade the findings that `data.confirmed` or `data.missing.real` answers to remarks.

    A column's name answers only its gravest findings, so that it waives none unseen. It never says
    that the column is no id, because that answer must not keep a leak. A column that is still to be
    dropped loses its other findings, which return if the user keeps it.
    """
    entries = set(map(fold_text, confirmed))

    def is_singled_out(finding: Finding) -> bool:
        if codes := list_codes(finding):
            return all(code in MissingValues(real.get(finding.name, ())) for code in codes)
        return is_confirmable(finding) and fold_text(name_entry(finding)) in entries

    findings = [as_remark(entry) if is_singled_out(entry) else entry for entry in findings]
    by_name = [entry for entry in findings if is_confirmable(entry) and entry.code != "no-id"]
    gravest = {entry.name: _rank(entry) for entry in sorted(by_name, key=_rank)}

    def is_named(finding: Finding) -> bool:
        is_listed = is_confirmable(finding) and fold_text(finding.name) in entries
        return is_listed and _rank(finding) == gravest.get(finding.name)

    findings = [as_remark(entry) if is_named(entry) else entry for entry in findings]
    dropped = {entry.name for entry in findings if _drops(entry)}
    return [entry for entry in findings if entry.name not in dropped or any(_rank(entry)[:2])]


def _drops(finding: Finding) -> bool:
    return isinstance(finding.effect, Declaration) and finding.effect.key == "columns.drop"


def _rank(finding: Finding) -> tuple[bool, bool, bool]:
    return finding.code == "no-id", _drops(finding), finding.effect == STOP


def is_confirmable(finding: Finding) -> bool:
    """Whether `data.confirmed` can answer a finding; it never decides how cells are read."""
    is_open = finding.effect != REMARK and not isinstance(finding.effect, Question)
    return is_open and finding.code not in ("missing-code", "unreadable")


def name_entry(finding: Finding) -> str:
    """Return the entry of `data.confirmed` that waives a finding; site differences share one."""
    return finding.code if finding.code == "site-differences" else f"{finding.code}:{finding.name}"


def list_codes(finding: Finding) -> tuple[str, ...]:
    """Return the numbers that a finding declares as missing."""
    effect = finding.effect
    return (
        effect.values if isinstance(effect, Declaration) and effect.key == "missing.where" else ()
    )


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
