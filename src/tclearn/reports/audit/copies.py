"""An audit's first answer: which copy of the ledger differs, and whether the others agree."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import abbreviate_names, join_names
from tclearn.ledger.audit import AuditReport, Level
from tclearn.ledger.audit.causes import find_cause
from tclearn.ledger.audit.finding import Branch, Damage
from tclearn.ledger.codes import Cause

_NAMES_MAX: Final = 7
_PLACES_MAX: Final = 5
"""The most sentences about damage, or about branches; the table of replicas has all."""


def describe_copies(report: AuditReport) -> Iterator[str]:
    """Say which copies are damaged or missing, and on which blocks the others agree."""
    if misfits := list_misfits(report):
        subject = _name_copies(misfits, "does", "do")
        yield f"{subject} not fit your anchor, kept copy, policy or earlier report."
    yield from _describe_damage(report.damaged)
    if report.missing:
        yield f"{_name_copies(report.missing, 'is', 'are')} missing."
    if unread := _list_unread(report):
        yield f"{_name_copies(unread, 'has', 'have')} no block that can be read here."
    if len(report.branches) > 1:
        yield from _describe_branches(report.branches)
    elif report.branches:
        yield from _describe_agreement(report, report.branches[0])
    elif report.damaged and not unread and report.level >= Level.L1:
        yield "No copy is intact."
    if report.replicas[0].covered.anchor and not report.findings and not report.gaps:
        yield "The ledger matches your anchor."


def _list_unread(report: AuditReport) -> set[str]:
    """The copies that are empty or closed to this account, and not known to be damaged."""
    without_blocks = {replica.node for replica in report.replicas if not replica.size}
    return without_blocks - {damage.replica for damage in report.damaged}


def _describe_damage(damaged: Sequence[Damage]) -> Iterator[str]:
    by_place: dict[str, list[str]] = {}
    for damage in damaged:
        place = "in a checkpoint or another file beside the blocks"
        if damage.height is not None:
            place = f"from block {damage.height} on"
            if not damage.is_exact:
                place = f"in block {damage.height} or a later one"
        by_place.setdefault(place, []).append(damage.replica)
    groups = list(by_place.items())
    for place, names in groups[:_PLACES_MAX]:
        yield f"{_name_copies(names, 'is', 'are')} damaged or altered {place}."
    if rest := [name for _, names in groups[_PLACES_MAX:] for name in names]:
        yield f"{_name_copies(rest, 'is', 'are')} damaged or altered too."


def _describe_agreement(report: AuditReport, branch: Branch) -> Iterator[str]:
    longest = [name for name, height in branch.heights.items() if height == branch.height]
    behind = [name for name in branch.heights if name not in longest]
    has_others = bool(behind or report.damaged or report.missing or _list_unread(report))
    if behind:
        ends = sorted({branch.heights[name] for name in behind})
        where = f"block {ends[0]}" if len(ends) == 1 else f"blocks {ends[0]} to {ends[-1]}"
        harmless = ", without a contradiction" if list_misfits(report).isdisjoint(behind) else ""
        yield f"{_name_copies(behind, 'ends', 'end')} early, at {where}{harmless}."
    if len(longest) == 1:
        copies = f"{_name_copies(longest, 'holds', 'hold')}" if has_others else "The copy holds"
    elif has_others:
        copies = f"The other {len(longest)} copies hold the same"
    else:
        copies = f"All {len(longest)} copies of the ledger hold the same"
    signed = ", correctly signed" if report.level >= Level.L2 else ""
    blocks = f"blocks 0 to {branch.height}" if branch.height else "block 0"
    yield f"{copies} {blocks}{signed}."


def _describe_branches(branches: Sequence[Branch]) -> Iterator[str]:
    start = min(branch.start for branch in branches if branch.start is not None)
    if start:
        yield f"The copies disagree from block {start} on."
    else:
        yield "The copies disagree from block 0 on: they begin with different geneses."
    for branch in branches[:_PLACES_MAX]:
        which = "one branch" if branch.start is None else "another"
        if branch.start not in (None, start):
            which += f" from block {branch.start} on"
        holders = _name_copies(branch.heights, "holds", "hold")
        yield f"{holders} {which}, up to block {branch.height}."
    if len(branches) > _PLACES_MAX:
        yield f"There are {len(branches)} branches in all."


def list_misfits(report: AuditReport) -> set[str]:
    """The copies that contradict what the auditor has brought along."""
    return {
        finding.node
        for finding in report.findings
        if finding.node is not None and find_cause(finding) is Cause.ANCHOR
    }


def _name_copies(names: Iterable[str], singular: str, plural: str) -> str:
    """The subject and the verb of a sentence about some copies."""
    ordered = sorted(names, key=natural_sort_key)
    if len(ordered) == 1:
        return f"The copy of {ordered[0]} {singular}"
    is_short = len(ordered) <= _NAMES_MAX
    listed = join_names(ordered) if is_short else abbreviate_names(ordered, _NAMES_MAX)
    return f"The copies of {listed} {plural}"
