"""Groups the findings of an audit, and lists the proven faults of each hospital."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from tclearn.crypto.keys.identity import NodeId, natural_sort_key

from ..codes import Code
from ..evidence.verify import Conviction
from .finding import EvidenceSource, Finding, RecordedFault


@dataclass(frozen=True, slots=True)
class FindingGroup:
    """Findings of one rule that a report shows as one entry."""

    first: Finding
    count: int
    replicas: tuple[str, ...]
    """The replicas in which the findings occur, sorted."""
    heights: tuple[int, ...]
    """The lowest and the highest height, if any."""


@dataclass(frozen=True, slots=True)
class ProvenFault:
    """A rule that a hospital is proven to have broken."""

    conviction: Conviction
    """The first conviction for this rule, without any other culprits."""
    heights: tuple[int, ...]
    """The first and the last height at which the hospital broke the rule."""
    evidence: str | None
    """The key of the fault's self-contained evidence in `AuditReport.evidence`."""
    recorded: str | None = None
    """The path of the evidence file in the run, if the run contains one."""
    proof: EvidenceSource | None = None
    """Where the run keeps the evidence; None if the audit found it itself."""
    judged_by: str | None = None
    """The replica whose chain supplied the keys for verifying the evidence."""

    @property
    def node(self) -> NodeId:
        """The faulty hospital."""
        return self.conviction.culprits[0]

    @property
    def code(self) -> Code:
        """The code of the broken rule, as in findings."""
        return self.conviction.code


def group_by_cause(findings: Iterable[Finding]) -> list[FindingGroup]:
    """Group the findings that have the same code and subject.

    The subject is the culprits or the signer; without them the replica, or else the value found.
    Replicas that have the same findings at the same heights share one group.
    """
    groups: dict[tuple[str, object], list[Finding]] = {}
    for finding in findings:
        subject = finding.culprits or finding.signer or finding.node or finding.found
        groups.setdefault((finding.code, subject), []).append(finding)
    merged: dict[object, list[Finding]] = {}
    for group in groups.values():
        content = tuple(
            (finding.code, finding.culprits, finding.height, finding.expected, finding.found)
            for finding in group
        )
        merged.setdefault(content, []).extend(group)
    return [
        FindingGroup(
            equal_findings[0],
            len(equal_findings),
            tuple(sorted({finding.node for finding in equal_findings if finding.node is not None})),
            _height_range(finding.height for finding in equal_findings),
        )
        for equal_findings in merged.values()
    ]


def list_proven_faults(
    findings: Iterable[Finding], recorded: Sequence[RecordedFault]
) -> list[ProvenFault]:
    """The faults that findings and blocks prove, sorted by hospital; each rule once."""
    by_culprit_and_code: dict[tuple[NodeId, str], list[Finding]] = {}
    for finding in findings:
        for culprit in finding.culprits:
            by_culprit_and_code.setdefault((culprit, finding.code), []).append(finding)
    faults = [
        ProvenFault(
            conviction.limit_to([node]),
            _height_range(finding.height for finding in rule_findings),
            rule_findings[0].evidence,
            judged_by=rule_findings[0].judged_by,
        )
        for (node, _), rule_findings in by_culprit_and_code.items()
        if (conviction := rule_findings[0].conviction) is not None
    ]
    faults += [
        ProvenFault(
            fault.conviction, (fault.height,), None, fault.file, fault.proof, fault.judged_by
        )
        for fault in recorded
    ]
    return sorted(
        faults,
        key=lambda proven_fault: (
            natural_sort_key(proven_fault.node),
            proven_fault.code,
            proven_fault.heights,
        ),
    )


def _height_range(heights: Iterable[int | None]) -> tuple[int, ...]:
    present = [height for height in heights if height is not None]
    if not present:
        return ()
    return tuple(sorted({min(present), max(present)}))
