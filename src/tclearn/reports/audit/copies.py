"""Describes which replicas of an audited ledger differ, and whether the others agree."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import join_names
from tclearn.ledger.audit import AuditReport, Judgement, Level
from tclearn.ledger.audit.causes import find_cause
from tclearn.ledger.audit.finding import Branch, Change
from tclearn.ledger.codes import Cause, Code
from tclearn.ledger.storage.folder_names import TWIN_SUFFIX, is_replica_name, owner_of, replica_name

from .changes import describe_change, describe_files

_TRUSTED_RECORD: Final = "your anchor or earlier record"
_NAMES_MAX: Final = 7
_PLACES_MAX: Final = 5
"""The most changes or branches that are described; the full report has all."""


class Detail(str):
    """A sentence that belongs to the one before it; a terminal indents it."""

    __slots__ = ()


def describe_copies(report: AuditReport) -> Iterator[str]:
    """Say what was changed, which replicas are missing, and on which blocks the others agree."""
    for folder, name in report.renamed.items():
        yield f"By its checkpoint, the folder {folder} is a copy of the replica of {name}."
    all_mismatches = find_anchor_mismatches(report)
    yield from _describe_changes(report, all_mismatches)
    yield from describe_files(report)
    damaged = {damage.replica for damage in report.damaged}
    absent = {
        finding.node or "" for finding in report.findings if finding.code == Code.REPLICA_MISSING
    }
    if anchor_mismatches := all_mismatches - damaged - absent:
        yield f"{_name_replicas(anchor_mismatches, 'does', 'do')} not match {_TRUSTED_RECORD}."
    if absent := absent - set(map(replica_name, report.missing)):
        yield f"{_name_replicas(absent, 'is', 'are')} in {_TRUSTED_RECORD}, but not here."
    if report.missing:
        yield f"{_name_replicas(report.missing, 'is', 'are')} missing."
    if unread := _list_unread(report):
        yield f"{_name_replicas(unread, 'has', 'have')} no block that can be read here."
    if len(report.branches) > 1:
        yield from _describe_branches(report.branches)
        if all(replica.judgement is Judgement.VALID for replica in report.replicas):
            yield "Each replica is valid alone, but the replicas contradict each other."
    elif report.branches:
        yield from _describe_agreement(report, report.branches[0])
    elif report.damaged and not unread and report.level >= Level.L1:
        yield "No replica is intact."
    twins = [replica.node for replica in report.replicas if replica.node.endswith(TWIN_SUFFIX)]
    if damaged:  # an intact twin has nothing to do with the damage
        twins = [name for name in twins if name in damaged]
    if owners := [owner_of(name) for name in twins if is_replica_name(name)]:
        yield f"{join_names(owners)} kept a second replica, whose name ends in {TWIN_SUFFIX}."
    if report.replicas[0].covered.anchor and not report.findings and not report.gaps:
        yield "The ledger matches your anchor."


def _list_unread(report: AuditReport) -> set[str]:
    """The replicas that are empty or unreadable by this user, and not known to be damaged."""
    without_blocks = {replica.node for replica in report.replicas if not replica.size}
    return without_blocks - {damage.replica for damage in report.damaged}


def _describe_changes(report: AuditReport, anchor_mismatches: set[str]) -> Iterator[str]:
    """Describe the damaged replicas, grouping those with the same change."""
    replicas_by_change: dict[tuple[str, ...], list[str]] = {}
    for change in report.changes:
        consequences = _state_consequences(report, change, anchor_mismatches)
        words = _name_place(change), *describe_change(change), *consequences
        replicas_by_change.setdefault(words, []).append(change.damage.replica)
    groups = list(replicas_by_change.items())
    for (place, *details), names in groups[:_PLACES_MAX]:
        yield f"{_name_replicas(names, 'is', 'are')} damaged or altered{place}."
        yield from map(Detail, details)
    if rest := [name for _, names in groups[_PLACES_MAX:] for name in names]:
        yield f"{_name_replicas(rest, 'is', 'are')} damaged or altered too."


def _name_place(change: Change) -> str:
    if change.is_found_by_comparison:
        return f", with a different chain from block {change.height} on"
    if change.height is not None:
        return f" from block {change.height} on"
    if change.damage.height is not None:
        return f" in block {change.damage.height} or a later one"
    return " in a checkpoint or another auxiliary file"


def _state_consequences(
    report: AuditReport, change: Change, anchor_mismatches: set[str]
) -> Iterator[str]:
    """Yield at most one sentence on what else fails in a replica."""
    name = change.damage.replica
    replica_findings = [
        finding for finding in report.findings if finding.node == name and finding.level != "LA"
    ]
    checkpoint_findings = [
        finding
        for finding in replica_findings
        if finding.code in (Code.REWRITTEN, Code.ROLLED_BACK)
    ]
    sources = ["its checkpoint (a signed hash of its blocks)"] if checkpoint_findings else []
    if name in anchor_mismatches:
        sources.append(_TRUSTED_RECORD)
    clauses = [f"the damaged replica does not match {', nor '.join(sources)}"] if sources else []

    # The findings about the file of a checkpoint have no offset.
    block_findings = [
        finding
        for finding in replica_findings
        if finding.offset is not None and finding not in checkpoint_findings
    ]
    last_height = max((finding.height or 0 for finding in block_findings), default=0)
    if change.height is not None and last_height > change.height:
        clauses.insert(0, "a later block fails too")
    if clauses:
        yield f"{', and '.join(clauses).capitalize()}."


def _describe_agreement(report: AuditReport, branch: Branch) -> Iterator[str]:
    longest = [name for name, height in branch.heights.items() if height == branch.height]
    behind = [name for name in branch.heights if name not in longest]
    has_others = bool(behind or report.damaged or report.missing or _list_unread(report))
    if behind:
        ends = sorted({branch.heights[name] for name in behind})
        where = f"block {ends[0]}" if len(ends) == 1 else f"blocks {ends[0]} to {ends[-1]}"
        harmless = (
            ", without a contradiction" if find_anchor_mismatches(report).isdisjoint(behind) else ""
        )
        yield f"{_name_replicas(behind, 'ends', 'end')} early, at {where}{harmless}."
    if len(longest) == 1:
        replicas = (
            f"{_name_replicas(longest, 'holds', 'hold')}" if has_others else "The replica holds"
        )
    elif has_others:
        replicas = f"The other {len(longest)} replicas hold the same"
    else:
        replicas = f"All {len(longest)} replicas of the ledger hold the same"
    signed = ", correctly signed" if report.level >= Level.L2 else ""
    blocks = f"blocks 0 to {branch.height}" if branch.height else "block 0"
    yield f"{replicas} {blocks}{signed}."
    if all(replica.covered.checkpoint == 0 for replica in report.replicas):
        yield f"The ledger stops at block {branch.height}, without a checkpoint (a signed hash)."


def _describe_branches(branches: Sequence[Branch]) -> Iterator[str]:
    start = min(branch.start for branch in branches if branch.start is not None)
    if start:
        yield f"The replicas disagree from block {start} on."
    else:
        yield "The replicas disagree from block 0 on: they begin with different genesis blocks."
    for branch in branches[:_PLACES_MAX]:
        which = "one branch" if branch.start is None else "another"
        if branch.start not in (None, start):
            which += f" from block {branch.start} on"
        holders = _name_replicas(branch.heights, "holds", "hold")
        yield f"{holders} {which}, up to block {branch.height}."
    if len(branches) > _PLACES_MAX:
        yield f"There are {len(branches)} branches in all."


def find_anchor_mismatches(report: AuditReport) -> set[str]:
    """The replicas that contradict the auditor's anchor or other trusted record."""
    return {
        finding.node
        for finding in report.findings
        if finding.node is not None and find_cause(finding) is Cause.ANCHOR
    }


def _name_replicas(names: Iterable[str], singular: str, plural: str) -> str:
    """Return the subject and verb of a sentence, such as "The replicas of a and b are"."""
    ordered = sorted(names, key=natural_sort_key)
    if len(ordered) == 1:
        preposition = "of" if is_replica_name(ordered[0]) else "in"  # a kept copy has a path
        return f"The replica {preposition} {ordered[0]} {singular}"
    return f"The replicas of {join_names(ordered, _NAMES_MAX)} {plural}"
