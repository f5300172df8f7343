"""Measures a finished run for its report: ledger contents, audit result and fault tolerance.

Everything is read or computed from the run directory. An unavailable value is None, and the report
says so.
"""

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from tclearn.config.scenario import Scenario
from tclearn.consensus.quorums.analysis import (
    Minimum,
    minimum_blocking_set,
    minimum_splitting_set,
)
from tclearn.consensus.quorums.analysis.deadline import after
from tclearn.consensus.quorums.analysis.engine import Engine
from tclearn.crypto.keys.algorithm import ML_DSA
from tclearn.ledger.audit import AuditOptions, AuditReport, Level, audit_run
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.notice import OpinionNotice, QualityNotice
from tclearn.ledger.format.selection import count_tolerated
from tclearn.ledger.state import ChainState
from tclearn.simulation.engine.findings import Status
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.stored.walk import walk_sound
from tclearn.simulation.runs.summary_parts.part import WireBytes
from tclearn.simulation.runs.summary_parts.public_rows import PublicRows

from ..ending.run_ending import RunEnding, read_ending
from ..leakage.readers import Readers, find_readers
from ..quorums.inputs import scenario_trust

STEPS_MAX = 200_000
"""The limit on each quorum analysis, in steps and not in time so that results are deterministic."""


@dataclass(frozen=True, slots=True)
class LedgerCounts:
    """Counts over the reference replica of a run."""

    replica: str
    hospital_count: int
    """Hospitals that were members at some time."""
    committed_count: int
    """Members whose data the genesis block commits to."""
    signatures: Mapping[str, int]
    """Signatures in the commit certificates, by algorithm."""
    update_count: int
    """Updates aggregated in recorded candidates."""
    proven_count: int
    """Aggregated updates that came with a norm proof."""
    attested_count: int
    """Aggregated updates that their contributors signed."""
    accepted_count: int
    """Accepted models."""
    contributor_count: int
    """Hospitals with an update in an accepted model."""
    refusal_count: int
    """Verdicts against a candidate."""
    explained_count: int
    """Verdicts against a candidate that give a reason."""
    opinion_count: int
    """Blocks that record an expert's opinion or a review of a hospital's data."""
    local_scores: Mapping[str, int]
    """The last accepted model's score on each hospital's local validation set, in millionths."""
    considered_count: int = 0
    """Hospitals with an update that was voted on or ranked, whatever the result."""


@dataclass(frozen=True, slots=True)
class TrafficTotals:
    """The bytes sent, and the bytes that an eavesdropper can read."""

    size_bytes: Mapping[str, int]
    """The bytes sent in each stage of a round."""
    clear_bytes: Mapping[str, int]
    """The bytes that an eavesdropper can read in each stage."""

    def clear_share(self, *stages: str) -> float | None:
        """Return the readable share of the bytes in `stages` (default: all); None if none."""
        selected_stages = stages or tuple(self.size_bytes)
        size = sum(self.size_bytes.get(stage, 0) for stage in selected_stages)
        return (
            sum(self.clear_bytes.get(stage, 0) for stage in selected_stages) / size
            if size
            else None
        )


@dataclass(frozen=True, slots=True)
class RunMeasurements:
    """The measurements behind a report's security radar chart and its table of AI principles."""

    recorded: LedgerCounts | None
    """Counts of the ledger's contents; None if no replica contains a genesis block."""
    audit: AuditReport
    """The result of an audit at level L3."""
    ending: RunEnding
    """How the run ended, with the convictions of that audit."""
    traffic: TrafficTotals | None
    """The bytes sent; None if the run wrote no tables."""
    tolerated_count: int | None
    """How many hospitals may be faulty, whichever they are; None if the analysis hit its limit."""
    one_third_bound: int
    """The one-third bound, (n - 1) // 3: the most faults that are tolerable without synchrony."""
    invariants: Mapping[str, Status]
    """The status of each invariant; empty if the run did not finish."""
    busy_us: int | None
    """Simulated computing time of all hospitals."""
    readers: Readers
    """Who can read a single update."""
    public_rows: PublicRows | None
    """The data rows that every hospital receives; None if the run did not record them."""
    wire: WireBytes | None = None
    """The data that an eavesdropper read from encrypted messages; None if not measured."""
    post_quantum_transport: bool = True
    """Whether the transport encryption, if any, is post-quantum."""

    @property
    def held_count(self) -> int:
        """The number of invariants that held."""
        return sum(status is Status.HELD for status in self.invariants.values())

    @property
    def sound_share(self) -> float | None:
        """The share of blocks in which the audit found no defect, over all replicas."""
        total = self.audit.counters.records
        broken = {
            (finding.node, finding.height, finding.file, finding.offset)
            for finding in self.audit.findings
        }
        return max(0.0, 1 - len(broken) / total) if total else None


def measure(run: RunResult, progress: Callable[[int], None] = lambda _: None) -> RunMeasurements:
    """Measure a run and audit it up to level L3; `progress` receives the bytes just read.

    Raises:
        StoreError: A ledger cannot be read.
    """
    traffic, busy_us = _sum_traffic(run)
    hospitals, protection = run.scenario.hospitals, run.scenario.protection
    audit = audit_run(run.path, AuditOptions(Level.L3), progress)
    return RunMeasurements(
        recorded=_count_ledger(run),
        audit=audit,
        ending=read_ending(run, audit),
        traffic=traffic,
        tolerated_count=tolerated_count(run.scenario),
        one_third_bound=count_tolerated(len(hospitals)),
        invariants=_invariants(run),
        busy_us=busy_us,
        readers=find_readers(run.scenario, run.facts, run.reference),
        public_rows=run.facts.public_rows,
        wire=run.facts.wire,
        post_quantum_transport=protection is None or protection.transport != "classical",
    )


def is_post_quantum(algorithm: str) -> bool:
    """Whether signatures of an algorithm are post-quantum (those of FIPS 204 are)."""
    return algorithm in ML_DSA


def find_smallest_failures(
    scenario: Scenario, halting_steps: int = STEPS_MAX, forking_steps: int = STEPS_MAX
) -> tuple[Minimum, Minimum]:
    """Return the smallest sets of founders that can halt the ledger, and that can fork it."""
    fbas = scenario_trust(scenario).fbas()
    blocking = minimum_blocking_set(fbas, after(halting_steps), Engine.PYTHON)
    splitting = minimum_splitting_set(fbas, after(forking_steps), Engine.PYTHON)
    return blocking, splitting


def tolerated_count(scenario: Scenario) -> int | None:
    """The most faulty hospitals that can neither halt nor split the others.

    This is the size of a smallest blocking or splitting set, whichever is less, minus one.
    """
    sizes = []
    for smallest in find_smallest_failures(scenario):
        if not smallest.proved:
            return None
        if smallest.members is not None:
            sizes.append(len(smallest.members))
    return max(0, min(sizes, default=len(scenario.hospitals)) - 1)


def _sum_traffic(run: RunResult) -> tuple[TrafficTotals | None, int | None]:
    try:
        stages = run.stages
    except ReportError:
        return None, None
    sent = stages[stages["kind"] == "sending"].groupby("stage")[["size_bytes", "clear_bytes"]].sum()
    size, clear = ({str(k): int(v) for k, v in sent[name].items()} for name in sent)
    return TrafficTotals(size, clear), int(stages["busy_us"].sum())


def _invariants(run: RunResult) -> Mapping[str, Status]:
    statuses = set(Status)
    return {
        name: Status(each.verdict)
        for name, each in run.facts.verdicts.items()
        if each.verdict in statuses
    }


def _count_ledger(run: RunResult) -> LedgerCounts | None:
    """Count over the valid prefix of the reference replica."""
    directory = run.reference.directory
    count = _LedgerCounter()
    for step in walk_sound(directory):
        count.add(step.block, step.after)
    return count.result(directory.name)


class _LedgerCounter:
    """Accumulates `LedgerCounts` over the blocks of a replica."""

    def __init__(self) -> None:
        self._state: ChainState | None = None
        self._counts: Counter[str] = Counter()
        self._signatures: Counter[str] = Counter()
        self._contributors: set[str] = set()
        self._considered: set[str] = set()
        self._local_scores: dict[str, int] = {}
        self._attesting: frozenset[str] = frozenset()

    def add(self, block: Block, state: ChainState) -> None:
        """Count the block that led to a state of the chain."""
        self._state = state
        self._count_signatures(block, state)
        body, seal = block.core.body, block.seal
        refused = [verdict for verdict in seal.verdicts if not verdict.accept and body is not None]
        self._counts["refusals"] += len(refused)
        self._counts["explained"] += sum(bool(verdict.reason) for verdict in refused)
        self._counts["opinions"] += isinstance(body, OpinionNotice | QualityNotice)
        attesting = frozenset(str(attestation.node) for attestation in seal.attestations)
        if isinstance(body, CollectionCandidate):
            self._attesting = attesting  # masked updates, whose sum gives the next model
        if not isinstance(body, ModelCandidate):
            return
        if body.collection is not None:
            attesting = self._attesting
        authors = {update.author for update in body.updates}
        self._considered |= authors | body.outranked
        self._counts["updates"] += len(body.updates)
        self._counts["proven"] += sum(update.proof is not None for update in body.updates)
        self._counts["attested"] += len(authors & attesting)
        if block.core.type is RecordType.ACCEPTED:
            self._counts["accepted"] += 1
            self._contributors |= authors
            scores = (
                (verdict.node, dict(verdict.scores).get("local")) for verdict in seal.verdicts
            )
            self._local_scores = {node: score for node, score in scores if score is not None}

    def _count_signatures(self, block: Block, state: ChainState) -> None:
        # A hospital that joins in this block signs with the key that it has afterwards.
        keys = {**state.members.nodes, **state.trust_at(block.core.slot).nodes}
        witnesses = state.genesis.witnesses
        seal = block.seal
        proposer = None if seal.proposal is None else block.core.proposer
        signers = [each.node for each in (*seal.attestations, *seal.possessions)]
        signers += [verdict.node for verdict in seal.verdicts]
        signers += [vote.node for vote in seal.votes]
        for node in (proposer, *signers):
            key = None if node is None else keys.get(node)
            if key is not None:
                self._signatures[key.algorithm.value] += 1
        for possession in seal.witness_possessions:
            if possession.node in witnesses:
                self._signatures[witnesses[possession.node].algorithm.value] += 1

    def result(self, replica: str) -> LedgerCounts | None:
        """The counts; None if there was no genesis."""
        if self._state is None:
            return None
        members = {node for membership in self._state.memberships for node in membership.nodes}
        committed = {hospital.node for hospital in self._state.genesis.data.hospitals}
        return LedgerCounts(
            replica,
            len(members),
            len(members & committed),
            dict(self._signatures),
            self._counts["updates"],
            self._counts["proven"],
            self._counts["attested"],
            self._counts["accepted"],
            len(self._contributors),
            self._counts["refusals"],
            self._counts["explained"],
            self._counts["opinions"],
            self._local_scores,
            len(self._considered),
        )
