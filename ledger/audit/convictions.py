"""Collects convictions from forks, from contradictions between replicas, and from evidence files.

A conviction needs the culprit's signatures and a chain that may convict it (`ledger.audit.chains`).
Weaker evidence against a hospital that is already convicted is not reported.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from tclearn.crypto.keys.identity import NodeId

from ..evidence.files import Evidence
from .chains import Chains
from .compare import Fork, compare_chains, compare_replicas
from .equivocation import Contradictions, report_contradiction
from .evidence_files import EvidenceFiles
from .finding import EvidenceSource, Finding, Level, RecordedFault
from .reading import ReplicaScan
from .target import AuditTarget

_GENESES = (
    "The replicas begin with {} different genesis blocks. Only an anchor (--anchor) shows which"
    " one is the coalition's."
)
_NO_LAUNCH = (
    "Before format 6, two runs of one scenario sign under one chain id. If a replica given with "
    "--replica is from another run, honest hospitals can look as if they had signed a fork."
)
_WITHHELD = (
    "One chain has evidence against a hospital whose own replica is not on that chain. The "
    "hospital is not proven faulty; an anchor would name it or clear it."
)


@dataclass(frozen=True, slots=True)
class Convictions:
    """The convictions of an audit, and the divergence of its replicas."""

    findings: Sequence[Finding]
    """Other chains, forks and contradictions."""
    recorded: tuple[RecordedFault, ...]
    """The hospitals that the run's own evidence convicts, once for each rule."""
    evidence: Mapping[str, Evidence]
    """The self-contained evidence of findings, by the names that they use."""
    forked: bool
    """Whether any replicas diverge."""
    doubts: Sequence[str]
    """The parts that were not checked, in sentences."""
    notes: Sequence[str]
    """Other open points, in sentences."""

    @property
    def names(self) -> frozenset[str]:
        """The convicted hospitals."""
        by_findings = {name for each in self.findings for name in each.culprits}
        return frozenset(by_findings | {each.node for each in self.recorded})


def collect_convictions(subject: AuditTarget, scan: ReplicaScan, level: Level) -> Convictions:
    """Collect the convictions from the replicas of a run and from its evidence."""
    chains, files = scan.chains, EvidenceFiles(subject.root)
    other_chains = list(compare_chains(chains))
    forks = [
        _limit_culprits(fork, chains) for each in chains.counting for fork in compare_replicas(each)
    ]
    rulings = [*scan.recorded]
    if level >= Level.L2 and not subject.alone:
        rulings += files.judge(chains)
    allowed = [each.recorded for each in rulings if chains.scope.convicts(each.chain_id, each.node)]
    proven = [each for each in allowed if each.proof is not EvidenceSource.WORD]
    convicted = {name for each in forks for name in each.finding.culprits}
    on_chain = {each.node for each in proven if each.proof is EvidenceSource.RECORD}
    equivocations, evidence = _report_equivocations(
        scan.contradictions, chains, convicted | on_chain
    )
    convicted |= {name for each in equivocations for name in each.culprits} | {
        each.node for each in proven
    }
    unproven = [
        each for each in allowed if each.proof is EvidenceSource.WORD and each.node not in convicted
    ]
    for fork in forks:
        if fork.finding.evidence is not None and fork.evidence is not None:
            evidence[fork.finding.evidence] = fork.evidence
    return Convictions(
        findings=(*other_chains, *(each.finding for each in forks), *equivocations),
        recorded=tuple(
            {(each.node, each.code): each for each in (*unproven, *proven)[::-1]}.values()
        ),
        evidence=evidence,
        forked=bool(other_chains or forks),
        doubts=tuple(files.doubts),
        notes=(*_list_notes(chains, copies=bool(scan.copies)), *files.notes),
    )


def _limit_culprits(fork: Fork, chains: Chains) -> Fork:
    """The fork without the culprits that its chain may not convict."""
    culprits = tuple(
        each for each in fork.finding.culprits if chains.scope.convicts(fork.chain_id, NodeId(each))
    )
    return replace(fork, finding=replace(fork.finding, culprits=culprits))


def _report_equivocations(
    collected: Contradictions, chains: Chains, convicted: frozenset[str] | set[str]
) -> tuple[list[Finding], dict[str, Evidence]]:
    """The contradictions, with evidence, of hospitals that no fork or block convicts."""
    findings: list[Finding] = []
    evidence: dict[str, Evidence] = {}
    for (chain_id, node), contradictions in collected.by_culprit.items():
        if node in convicted or not chains.scope.convicts(chain_id, node):
            continue
        for each in contradictions:
            finding = report_contradiction(each)
            name = each.name if each.name not in evidence else f"{each.name}-{chain_id.hex()}"
            evidence[name] = each.evidence
            findings.append(replace(finding, evidence=name))
    return findings, evidence


def _list_notes(chains: Chains, *, copies: bool) -> Iterator[str]:
    chain_ids = {each.chain_id for each in chains.by_id.values()}
    if chains.scope.anchored is None and len(chain_ids) > 1:
        yield _GENESES.format(len(chain_ids))
    if copies and any(not each.founded.format.has_launch for each in chains.counting):
        yield _NO_LAUNCH
    if chains.scope.withheld:
        yield _WITHHELD
