"""The results of an audit: findings, counters, and a result for each replica and the run."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import IntEnum, StrEnum

from tclearn.crypto.keys.identity import NodeId

from ..evidence.files import Evidence
from ..format.norm import NormRule


class Level(IntEnum):
    """How far an audit goes; each level includes those below."""

    L0 = 0
    """Structure: framing, checksums, lengths, torn tails, segments."""
    L1 = 1
    """Chain: decoding, schema, links, the end record."""
    L2 = 2
    """Authority: signatures, certificates, possession proofs, cosignatures."""
    L3 = 3
    """Artefacts: model files, their tensors and sizes."""
    L4 = 4
    """Re-validation: every verdict is judged again on the stored candidates."""
    L5 = 5
    """Replay: the run is run again and compared block by block."""


class Judgement(StrEnum):
    """The outcome of an audit, from best to worst."""

    VALID = "VALID"
    """Every check passed, on all that was asked for, and every replica ends with an end record."""
    INCOMPLETE = "INCOMPLETE"
    """Nothing is wrong, and something is not there: a replica, its end record, or what vouches for
    its records."""
    VALID_PREFIX = "VALID_PREFIX"
    """As `INCOMPLETE`, and the last record of a replica is torn: a crash, or a cut."""
    INVALID = "INVALID"
    """At least one finding."""


_SEVERITY = tuple(Judgement)
_EXIT_STATUS = {
    Judgement.VALID: 0,
    Judgement.INCOMPLETE: 3,
    Judgement.VALID_PREFIX: 3,
    Judgement.INVALID: 1,
}


@dataclass(frozen=True, slots=True)
class Finding:
    """One broken rule, located."""

    code: str
    """Stable machine-readable name of the rule."""
    level: str
    """The level that saw it: L0 framing, L1 chain, L2 authority, L3 artefacts, LA replicas."""
    node: str | None
    """The replica, by the name of its folder; None for what all replicas share."""
    height: int | None
    """Height of the block, where there is one."""
    file: str
    """The file, relative to the run."""
    offset: int | None
    """Byte offset in the file, where it is known."""
    expected: str
    """What the rule asks for."""
    found: str
    """What stood there."""
    culprits: tuple[str, ...] = ()
    """Nodes that the finding convicts by their own signatures."""
    evidence: str | None = None
    """Name of what proves it without the run, in `AuditReport.evidence`."""
    judged_by: str | None = None
    """The replica whose chain says whose keys are whose, where anybody is convicted."""

    def __str__(self) -> str:
        place = self.file if self.offset is None else f"{self.file} at byte {self.offset}"
        height = "" if self.height is None else f", height {self.height}"
        blame = f"; proven faulty by their own signatures: {', '.join(self.culprits)}"
        return (
            f"{self.code} in {place}{height}: expected {self.expected}, found {self.found}"
            f"{blame if self.culprits else ''}"
        )


@dataclass(slots=True)
class Counters:
    """How much was checked."""

    records: int = 0
    """Records read."""
    bytes: int = 0
    """Bytes of ledger files read."""
    signatures: int = 0
    """Signatures verified."""
    verified: int = 0
    """Distinct signatures verified: replicas hold many in common."""
    cosignatures: int = 0
    """Signatures of checkpoints verified."""
    blobs: int = 0
    """Blob files whose content was compared with their name."""
    proofs: int = 0
    """Distinct proofs of norms verified."""


@dataclass(frozen=True, slots=True)
class Coverage:
    """How many records of a replica, from the first on, something vouches for.

    None where it was not asked: a level that reads no checkpoints, no anchor, no policy.
    """

    checkpoint: int | None = None
    """Up to the newest head that its owner signed."""
    anchor: int | None = None
    """Up to what the anchor knows."""
    policy: int | None = None
    """Up to the newest head, if its witnesses satisfy the policy."""

    def reaches(self, size: int) -> bool:
        """Whether everything that was asked vouches for so many records."""
        asked = (self.checkpoint, self.anchor, self.policy)
        return all(each is None or each >= size for each in asked)


@dataclass(frozen=True, slots=True)
class ReplicaReport:
    """One replica."""

    node: str
    """Name of its folder."""
    judgement: Judgement
    """Its own judgement."""
    height: int | None
    """Height of the last sound block; None when there is none."""
    chain_head: str | None
    """Core hash of that block, in hexadecimal."""
    size: int
    """Records in its log."""
    root: str
    """RFC 9162 root of the log over their exact bytes, in hexadecimal."""
    covered: Coverage
    """Who vouches for how many of them."""


class EvidenceSource(StrEnum):
    """What an audit has seen of evidence that it did not find itself."""

    RECORD = "record"
    """A record of the chain, and the file that shows what it says."""
    WORD = "word"
    """The record alone: its file is not there, or damaged. A quorum has signed it, which the
    convicted itself trusts."""
    FILE = "file"
    """A file that the hospitals kept, and no record."""


@dataclass(frozen=True, slots=True)
class RecordedFault:
    """A hospital that evidence convicts which the run brings along."""

    node: NodeId
    """The hospital."""
    code: str
    """Of what."""
    height: int
    """Height of the record; of a kept file, the slot that it is about."""
    file: str
    """The file of evidence, relative to the run."""
    judged_by: str = ""
    """The replica whose chain says whose keys are whose."""
    proof: EvidenceSource = EvidenceSource.RECORD
    """What shows it."""


@dataclass(frozen=True, slots=True)
class ConsentCount:
    """What the hospitals' own folders show of their newest commitments to training records."""

    withdrawn: int
    """Withdrawn patients in the commitments that were opened."""
    opened: int
    """Hospitals whose commitment was opened."""
    hospitals: int
    """Hospitals with a commitment on the ledger."""


@dataclass(frozen=True, slots=True)
class AuditReport:
    """The result of an audit."""

    level: Level
    """How far it went."""
    judgement: Judgement
    """The worst of all replicas."""
    findings: tuple[Finding, ...]
    """What is wrong, in the order found."""
    replicas: tuple[ReplicaReport, ...]
    """One entry per replica."""
    missing: tuple[NodeId, ...] = ()
    """Nodes of the genesis of whom there is no replica."""
    counters: Counters = field(default_factory=Counters)
    """How much was checked."""
    not_ruled_out: tuple[str, ...] = ()
    """What the checks made cannot see, and why."""
    evidence: Mapping[str, Evidence] = field(default_factory=dict)
    """What proves findings by signatures alone, by name."""
    recorded: tuple[RecordedFault, ...] = ()
    """Whom the chain itself convicts: no finding, for the coalition has dealt with it."""
    passed_over: tuple[str, ...] = ()
    """Files in the folders of the ledger that are no part of it, relative to the run: nobody read
    them."""
    norm: NormRule | None = field(default=None, kw_only=True)
    """What the proofs are about; None without proofs, or if the replicas disagree on it."""
    consent: ConsentCount | None = field(default=None, kw_only=True)
    """None unless data are kept in blocks, and a hospital's own folder is there."""
    replayed: Mapping[str, int] | None = None
    """How much was judged again and replayed, at the levels that do."""

    @property
    def exit_status(self) -> int:
        """0 valid, 1 invalid, 3 incomplete."""
        return _EXIT_STATUS[self.judgement]


def worst(judgements: Iterable[Judgement]) -> Judgement:
    """The most severe of several judgements; of none, `Judgement.INCOMPLETE`."""
    return max(judgements, key=_SEVERITY.index, default=Judgement.INCOMPLETE)
