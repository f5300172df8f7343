"""Groups the findings of an audit, and lists the proven faults of each hospital."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from tclearn.crypto.keys.identity import NodeId, natural

from .finding import EvidenceSource, Finding, RecordedFault


@dataclass(frozen=True, slots=True)
class FindingGroup:
    """Findings that say the same of several places."""

    first: Finding
    """The first of them."""
    count: int
    """How many there are."""
    replicas: tuple[str, ...]
    """The replicas in which they are, sorted."""
    heights: tuple[int, ...]
    """The least and the greatest height, where there is any."""


@dataclass(frozen=True, slots=True)
class ProvenFault:
    """What a hospital is convicted of."""

    node: NodeId
    """The hospital."""
    code: str
    """Name of the rule that it broke, as in findings."""
    heights: tuple[int, ...]
    """The first and the last height at which it did."""
    evidence: str | None
    """Name of what proves it by signatures alone, in `AuditReport.evidence`."""
    recorded: str | None = None
    """The file with the same in the run, where the run brings evidence along."""
    proof: EvidenceSource | None = None
    """What was seen of that."""
    judged_by: str | None = None
    """The replica whose chain says whose keys are whose."""


def grouped(findings: Iterable[Finding]) -> list[FindingGroup]:
    """Put findings of one rule together: those that convict the same, or are in one replica."""
    groups: dict[tuple[str, object], list[Finding]] = {}
    for each in findings:
        groups.setdefault((each.code, each.culprits or each.node), []).append(each)
    return [
        FindingGroup(
            same[0],
            len(same),
            tuple(sorted({each.node for each in same if each.node is not None})),
            _span(each.height for each in same),
        )
        for same in groups.values()
    ]


def charges(findings: Iterable[Finding], recorded: Sequence[RecordedFault]) -> list[ProvenFault]:
    """Whom findings and records of the chain convict, sorted by name; each rule once."""
    broken: dict[tuple[NodeId, str], list[Finding]] = {}
    for finding in findings:
        for culprit in finding.culprits:
            broken.setdefault((NodeId(culprit), finding.code), []).append(finding)
    found = [
        ProvenFault(
            node,
            code,
            _span(each.height for each in same),
            same[0].evidence,
            judged_by=same[0].judged_by,
        )
        for (node, code), same in broken.items()
    ]
    found += [
        ProvenFault(
            each.node, each.code, (each.height,), None, each.file, each.proof, each.judged_by
        )
        for each in recorded
    ]
    return sorted(found, key=lambda charge: (natural(charge.node), charge.code, charge.heights))


def _span(heights: Iterable[int | None]) -> tuple[int, ...]:
    known = [height for height in heights if height is not None]
    return tuple(sorted({min(known), max(known)})) if known else ()
