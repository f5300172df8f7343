"""The result of a run: its rows, and the status of each invariant.

L is a hospital's local validation set.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TypeAlias

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.training.loop_memory import LoopState
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.committee import Invitation
from tclearn.ledger.format.guide import GuidedStep
from tclearn.ledger.poisoner_search import Search
from tclearn.ledger.wire import Purpose

from ..engine.findings import Ending, Invariant, InvariantFinding, Status
from ..engine.network import Traffic
from ..engine.payload import Work
from .accounts import Accounts, CapturedCommittee, Disagreement, SlotLoss
from .evaluation import HeldOutScores
from .learning.setup.privacy import PrivacyLoss
from .learning.training.update_log import UpdateRow


@dataclass(frozen=True, slots=True)
class RoundRow:
    """One block of the ledger, as the first correct hospital recorded it."""

    height: int
    """The height of the block, which is the number of its slot."""
    type: RecordType
    """The type of the block."""
    proposer: str
    """The proposer; empty if there was none."""
    authors: tuple[str, ...]
    """The authors of the candidate's updates."""
    global_score: int | None
    """The candidate's score on the shared validation set G, in millionths."""
    global_loss: float | None
    """The candidate's mean cross-entropy on G (natural logarithm); None if it is not a valid
    model."""
    accept_count: int
    """The number of accepting verdicts in the block's seal."""
    reject_reasons: Mapping[str, int]
    """The number of rejecting verdicts, by reason."""
    voter_count: int
    """Votes in the certificate."""
    decided_us: int
    """Simulated time of the record."""
    about: str = ""
    """The subject of a notice or of a rejected end; empty for every other block."""
    member_count: int = 0
    """The number of members that could vote on the block."""
    outranked: tuple[str, ...] = ()
    """The authors whose updates were ranked too low to be selected."""
    round_count: int = 0
    """The number of rounds ended up to this block. Keys, collections and notices end none."""
    ends_round: bool = False
    """Whether this block ends a round of learning. Slots after the last round do not count."""
    loss: SlotLoss | None = None
    """Why the slot was lost; None if it was not."""
    late: tuple[str, ...] = ()
    """The hospitals whose update did not come in time."""
    needed_scores: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    """By reason of rejection, the thresholds of the rejecters whose signed scores were too low."""
    model_height: int = 0
    """The height of the model in force after this block; 0 for the first model."""
    weights: Mapping[NodeId, float] = field(default_factory=dict)
    """The weight that the rules gave each author's update; empty if they reported none."""
    model_file: Digest | None = field(default=None, compare=False, repr=False)
    """The name under which a full run stores the model in force after this block."""
    label: str = ""
    """The one-word description of the block that reports show, from `label_block`."""
    rekeyed: NodeId | None = None
    """The hospital for which this block proposes a new key in place of a leaked one."""
    global_dice: int | None = field(default=None, compare=False)
    """The candidate's Dice on G in millionths, if hospitals vote on masks by another score."""
    scorers: tuple[NodeId, ...] = ()
    """The hospitals whose score sheets the candidate lists."""
    committee: tuple[NodeId, ...] = ()
    """The voters that were drawn for the block; empty if all hospitals vote."""

    @property
    def is_empty(self) -> bool:
        """Whether the block records no candidate."""
        return self.type is RecordType.REJECTED and not self.proposer


@dataclass(frozen=True, slots=True, eq=False)
class BlockView:
    """What an observer outside the protocol sees after one block."""

    row: RoundRow
    model: bytes
    """The file of the model in force."""
    attackers: frozenset[str]
    """The instances that sent a poisoned update for the block's slot."""
    loop_states: Mapping[str, LoopState]
    """The state of each instance's training; an empty one has no entry."""
    scores: Mapping[NodeId, Mapping[NodeId, float]]
    """The scores in the block's sheets, by scorer and then by author."""
    invited: Invitation
    """The hospitals that are invited to the next round."""


OnBlock: TypeAlias = Callable[[BlockView], None]
"""A callback for each block of the chain that a run scores, in order."""


@dataclass(frozen=True, slots=True)
class DefenceRow:
    """The defences in one round: adaptive norm bound, search for a poisoner, guided step."""

    bound_step: int
    """The number of steps by which the adaptive norm bound has been lowered."""
    search: Search
    """The state of the search for a poisoner."""
    lacks_groups: bool
    """Whether the search for a poisoner is stuck: the model was rejected despite direction proofs,
    and the hospitals cannot be divided into test groups that keep single updates secret."""
    guided_step: GuidedStep | None = None
    """The step length that the round's candidate states, if there is a guide."""


@dataclass(frozen=True, slots=True)
class VerdictRow:
    """One verdict of one hospital."""

    slot: int
    instance: str
    """The validating instance."""
    accept: bool
    reason: str
    global_score: int | None
    """Score on G, in millionths."""
    local_score: int | None
    """Score on the hospital's own L, in millionths."""
    time_us: int
    """Simulated time."""


@dataclass(frozen=True, slots=True)
class InstanceRow:
    """One instance at the end of a run."""

    instance: str
    height: int
    """The height of the instance's replica."""
    chain_head: Digest
    """The core hash of the replica's last block."""
    ended: bool
    """Whether the replica's last block is an end block."""
    signature_count: int
    """The number of signatures that the instance made."""
    busy_us: int
    """The simulated time that the instance spent computing."""
    sent: Traffic


@dataclass(frozen=True, slots=True)
class StageRow:
    """The computing time or the traffic of one instance in one stage of its work."""

    instance: str
    stage: Work | Purpose
    busy_us: int = 0
    """The simulated time that the instance spent computing in this stage."""
    sent: Traffic = field(default_factory=Traffic)
    """The traffic of this stage; parts of other messages count as bytes alone."""
    sealed: bool = False
    """Whether messages are encrypted."""

    @property
    def clear_bytes(self) -> int:
        """The bytes that an eavesdropper can read: all or none."""
        return 0 if self.sealed else self.sent.size_bytes


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of a run."""

    scenario: str
    seed: int
    """The run's master seed."""
    findings: Mapping[Invariant, InvariantFinding]
    """The verdict on each invariant."""
    expected: Mapping[Invariant, Status]
    """The expectations of the scenario's author."""
    rounds: tuple[RoundRow, ...]
    """One row per height, on the branch that leads to `chain_head`."""
    verdicts: tuple[VerdictRow, ...]
    """One row per verdict."""
    updates: tuple[UpdateRow, ...]
    """One row per submitted update."""
    instances: tuple[InstanceRow, ...]
    """One row per instance, in the order of their names."""
    stages: tuple[StageRow, ...]
    """One row for each stage in which an instance spent time or sent bytes."""
    traffic: Mapping[tuple[str, str], Traffic]
    """The traffic by sender and receiver."""
    accused: Mapping[str, int]
    """By node, the number of its violations that honest hospitals can prove."""
    suspected: Mapping[str, tuple[str, ...]]
    """The nodes that took part in every failed decryption, with their observers; this does not
    prove misconduct. Nodes that cannot be told apart are named together."""
    false_ciphertexts: Mapping[str, tuple[int, ...]]
    """By author, the rounds in which a leader refused its ciphertexts."""
    quarantined_honest: tuple[str, ...]
    """Hospitals that were quarantined though they neither lied nor poisoned."""
    first_score: int
    """Score of the first model on G, in millionths."""
    final_score: int
    """Score on G of the model accepted last, in millionths."""
    first_loss: float | None
    """Mean cross-entropy of the first model on G."""
    final_loss: float | None
    """Mean cross-entropy on G of the model accepted last."""
    chain_head: Digest
    """Core hash of the last block, in the replica whose model is scored."""
    trace_digest: Digest
    """SHA-256 of the trace."""
    event_count: int
    """Lines in the trace."""
    time_us: int
    """Simulated time of the last event."""
    ending: Ending
    """The reason why the run stopped."""
    reason: str
    """`ending` in words, if the run stopped early by itself; otherwise empty."""
    stopped_by: int | None
    """The number of the signal that interrupted the run, if one did."""
    model: bytes
    """The model accepted last."""
    accounts: Accounts
    """The causes of lost rounds, and the accounts of hospitals and faults."""
    on_test: HeldOutScores | None = None
    """The scores of the last accepted model on the test set T; None without T."""
    privacy_loss: PrivacyLoss | None = None
    """An upper bound on the privacy loss; None if updates are not noised."""
    defences: tuple[DefenceRow, ...] = ()
    """One row per round."""
    warnings: tuple[str, ...] = ()
    """A warning for each open request, refused or total withdrawal, and loss of tolerance."""
    outages: tuple[str, ...] = ()
    """A description of each crash, partition, firewall, delay and dead link."""
    disagreement: Disagreement | None = None
    """The details of a violation of agreement; None if there is none."""
    captured: tuple[CapturedCommittee, ...] = ()
    """The first captured voting committee of each kind."""
    unadmitted: tuple[InstanceRow, ...] = ()
    """The dormant twins, and the hospitals still asking to join; `instances` omits them."""

    @property
    def costs(self) -> tuple[InstanceRow, ...]:
        """The rows of `instances` and `unadmitted`: all that may have computed or sent anything."""
        return *self.instances, *self.unadmitted

    @property
    def scored_instance(self) -> str:
        """An instance whose replica ends in `chain_head`."""
        return next(row.instance for row in self.instances if row.chain_head == self.chain_head)

    @property
    def counted_updates(self) -> list[UpdateRow]:
        """The updates that could enter a model, and those whose proof was refused in any slot."""
        return [row for row in self.updates if row.refused_by or not row.is_postponed]

    @property
    def accepted_count(self) -> int:
        """The number of accepted models."""
        return sum(row.type is RecordType.ACCEPTED for row in self.rounds)

    @property
    def rejected_count(self) -> int:
        """The number of rounds whose candidate was rejected or never came."""
        return sum(loss.rounds for loss in self.accounts.losses)

    @property
    def empty_count(self) -> int:
        """The number of lost rounds in which no candidate came."""
        return sum(loss.rounds for loss in self.accounts.losses if not loss.cause.had_candidate)

    @property
    def as_expected(self) -> bool:
        """Whether every invariant came out as the scenario's author expects."""
        return not self.unexpected

    @property
    def unexpected(self) -> tuple[Invariant, ...]:
        """The invariants whose status differs from what the scenario expects."""
        return tuple(
            invariant
            for invariant, finding in self.findings.items()
            if self.expected[invariant] not in (finding.status, Status.ANY)
        )
