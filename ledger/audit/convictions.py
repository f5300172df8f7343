"""Collects convictions from forks, from contradictions between replicas, and from evidence files.

A conviction needs verified evidence and a chain that may convict (`ledger.audit.chains`).
Weaker evidence against a hospital that is already convicted is not reported.
"""

from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, replace

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..evidence.files import Evidence
from .accusation import Accusation
from .chains import Chains
from .compare import Fork, compare_chains, compare_replicas
from .evidence_files import EvidenceFiles
from .finding import EvidenceSource, Exclusion, Finding, Level, RecordedFault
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
_NO_RESTARTS = (
    "Before format 7, all continuations of a resumed run sign under one launch. If a replica given "
    "with --replica is from another one, honest hospitals can look as if they had signed a fork."
)
_WITHHELD = (
    "One chain has evidence against a hospital whose own replica is not on that chain. The "
    "hospital is not proven faulty; an anchor would name it or clear it."
)


@dataclass(frozen=True, slots=True)
class Convictions:
    """The convictions of an audit, and the divergence of its replicas."""

    findings: Sequence[Finding]
    """The findings about other chains, forks and contradictory statements."""
    recorded: tuple[RecordedFault, ...]
    """The hospitals that the run's own evidence convicts, once for each rule."""
    excluded: tuple[Exclusion, ...]
    """The hospitals that evidence blocks exclude, but that no available evidence convicts."""
    evidence: Mapping[str, Evidence]
    """The self-contained evidence of the findings, by `Finding.evidence`."""
    forked: bool
    """Whether any replicas diverge."""
    doubts: Sequence[str]
    """Messages about the evidence that could not be checked."""
    notes: Sequence[str]
    """Messages about limits of the convictions which, unlike `doubts`, don't make the audit
    incomplete."""

    @property
    def names(self) -> frozenset[str]:
        """The hospitals that are convicted, or excluded by a quorum."""
        by_findings = {name for finding in self.findings for name in finding.culprits}
        return frozenset(
            by_findings
            | {fault.node for fault in self.recorded}
            | {exclusion.node for exclusion in self.excluded}
        )


def collect_convictions(subject: AuditTarget, scan: ReplicaScan, level: Level) -> Convictions:
    """Collect the convictions from the replicas of a run and from its evidence."""
    chains = scan.chains
    files = EvidenceFiles(subject.root)
    other_chains = list(compare_chains(chains))
    forks = [
        _limit_culprits(fork, chains)
        for chain in chains.admissible
        for fork in compare_replicas(chain)
    ]

    # The run's own evidence: its blocks, and then the files that hospitals have kept.
    rulings = [*scan.recorded]
    if level >= Level.L2 and not subject.is_single_replica:
        rulings += files.find_faults(chains)
    allowed = [
        ruling.recorded for ruling in rulings if chains.scope.convicts(ruling.chain_id, ruling.node)
    ]
    proven = [ruling for ruling in allowed if isinstance(ruling, RecordedFault)]

    # The evidence in seals. A contradiction is left out if a fork or an evidence block convicts its
    # signer, and a false update if anything else convicts its author. False verdicts always count.
    convicted = {name for fork in forks for name in fork.finding.culprits}
    on_chain = {fault.node for fault in proven if fault.proof is EvidenceSource.RECORD}
    evidence: dict[str, Evidence] = {}
    from_seals = [
        *_verify_accusations(
            scan.contradictions.by_culprit, chains, evidence, convicted | on_chain
        ),
        *_verify_accusations(scan.false_verdicts.by_culprit, chains, evidence),
    ]
    convicted |= {name for finding in from_seals for name in finding.culprits}
    convicted |= {fault.node for fault in proven}
    from_seals += _verify_accusations(scan.false_updates.by_culprit, chains, evidence, convicted)
    convicted |= {name for finding in from_seals for name in finding.culprits}

    # The word of a quorum is reported only where nothing is proven.
    excluded = [
        ruling
        for ruling in allowed
        if isinstance(ruling, Exclusion) and ruling.node not in convicted
    ]
    for fork in forks:
        if fork.finding.evidence is not None and fork.evidence is not None:
            evidence[fork.finding.evidence] = fork.evidence
    return Convictions(
        findings=(*other_chains, *(fork.finding for fork in forks), *from_seals),
        # The lists are reversed, so that the first of several entries stays.
        recorded=tuple({(fault.node, fault.code): fault for fault in proven[::-1]}.values()),
        excluded=tuple({exclusion.node: exclusion for exclusion in excluded[::-1]}.values()),
        evidence=evidence,
        forked=bool(other_chains or forks),
        doubts=tuple(files.doubts),
        notes=(*_list_notes(chains, copies=bool(scan.copies)), *files.notes),
    )


def _limit_culprits(fork: Fork, chains: Chains) -> Fork:
    """Remove from a fork's culprits those that its chain may not convict (`ConvictionScope`)."""
    finding = fork.finding
    if finding.conviction is None:
        return fork
    allowed = [node for node in finding.culprits if chains.scope.convicts(fork.chain_id, node)]
    return replace(fork, finding=replace(finding, conviction=finding.conviction.limit_to(allowed)))


def _verify_accusations(
    by_culprit: Mapping[tuple[Digest, NodeId], Sequence[Accusation]],
    chains: Chains,
    evidence: dict[str, Evidence],
    already_convicted: Set[NodeId] = frozenset(),
) -> Iterator[Finding]:
    """Yield a finding for each accusation that is proven.

    Args:
        by_culprit: The accusations, by launch id and hospital.
        evidence: Gains the evidence of each finding, under the name that the finding gives.
        already_convicted: The hospitals to skip.
    """
    for (launch_id, node), accusations in by_culprit.items():
        chain = chains.by_id[launch_id]
        if (
            node in already_convicted
            or not accusations
            or not chains.scope.convicts(chain.chain_id, node)
        ):
            continue
        for accusation in accusations:
            if conviction := chain.verify(accusation.evidence, accusation.judge):
                name = accusation.name
                if name in evidence:  # of another launch
                    name += f"-{launch_id.hex()}"
                evidence[name] = accusation.evidence
                yield replace(
                    accusation.finding,
                    conviction=conviction,
                    evidence=name,
                    judged_by=accusation.judge.name,
                )


def _list_notes(chains: Chains, *, copies: bool) -> Iterator[str]:
    chain_ids = {chain.chain_id for chain in chains.by_id.values()}
    if chains.scope.anchored is None and len(chain_ids) > 1:
        yield _GENESES.format(len(chain_ids))
    if copies and any(not chain.genesis.format.has_launch for chain in chains.admissible):
        yield _NO_LAUNCH
    elif copies and any(not chain.genesis.format.has_restarts for chain in chains.admissible):
        yield _NO_RESTARTS
    if chains.scope.withheld:
        yield _WITHHELD
