"""The diagnostics (*accounts*) of a run: its lost rounds, its hospitals and its faults.

They are stored under `accounts` in ``run.json``, so this module loads no heavy library.

A slot is *lost* if it ends without an accepted block, because its proposal was rejected or none was
decided in time. "Loss" in this module always means such a slot, never a model's loss function.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum, unique
from typing import Final, Literal, TypeAlias

from tclearn.crypto.keys.identity import NodeId

from ..adversaries.fault_log import FaultAccount

BLOCKED: Final = "stalled: Byzantine hospitals reject every proposal"
"""The stop reason of a run that stalled, and whose last proposal was rejected."""
SPLIT: Final = "stalled: the verdicts on every proposal are split"
"""The stop reason of a run that stalled, and whose last proposal was not decided."""
LATE: Final = "stalled: every proposal or its verdicts come too late"
"""The reason that a run gives for stopping if its timeouts let no proposal through."""
LEADERLESS: Final = "stalled: no leader proposes the end"
"""The reason that a run without simulated time gives for stopping at its limit of slots."""
WITHHELD: Final = "the update was withheld"
"""The reason why a saboteur sends no update."""
KEYLESS: Final = "the keys of the epoch are missing"
"""The reason why a hospital cannot mask its update."""
WITHDRAWN: Final = "patients have withdrawn their consent"
"""The reason why a hospital may not train."""
AGAINST_GRADIENT: Final = "the update goes against the gradient on G"
"""The reason why a hospital discards its own update."""
FALSE_SHARES: Final = "decryption shares were false"
"""The reason why a complete decryption failed under an honest leader."""
FALSE_SHARES_OR_UPDATE: Final = "decryption shares or the leader's own update were false"
"""The reason why a complete decryption failed under a Byzantine leader."""
LATE_SHARES: Final = "decryption shares were late"
"""The reason why a decryption was incomplete when its slot ended."""


@unique
class Cause(StrEnum):
    """The observed reason why a slot was lost; `words` describes each."""

    REJECTED = "rejected"
    SPLIT_VERDICTS = "split-verdicts"
    LATE_VERDICTS = "late-verdicts"
    ABSENT_LEADER = "absent-leader"
    LAGGING_LEADER = "lagging-leader"
    NO_QUORUM = "no-quorum"
    BYZANTINE_LEADER = "byzantine-leader"
    LATE_CANDIDATE = "late-candidate"
    LATE_UPDATES = "late-updates"
    LATE_SHEETS = "late-sheets"
    TOO_FEW_SHEETS = "too-few-sheets"
    TOO_FEW_FOR_RULE = "too-few-for-rule"
    TOO_FEW_FOR_SUM = "too-few-for-sum"
    NO_UPDATE = "no-update"
    REFUSED_UPDATES = "refused-updates"
    NO_KEYS = "no-keys"
    UNOPENED_SUM = "unopened-sum"
    UNKNOWN = "unknown"

    @property
    def words(self) -> str:
        """The description of the cause, worded to fit into a longer message."""
        return _WORDS[self]

    @property
    def had_candidate(self) -> bool:
        """Whether the hospitals got a candidate in time, and validated it."""
        return self in (Cause.REJECTED, Cause.SPLIT_VERDICTS, Cause.LATE_VERDICTS)

    @property
    def is_lateness(self) -> bool:
        """Whether a message came after its deadline."""
        return self in (
            Cause.LATE_VERDICTS,
            Cause.LATE_CANDIDATE,
            Cause.LATE_UPDATES,
            Cause.LATE_SHEETS,
        )

    @property
    def may_be_timeout(self) -> bool:
        """Whether a longer wait might have saved the slot."""
        return self.is_lateness or self in (Cause.NO_KEYS, Cause.UNOPENED_SUM, Cause.UNKNOWN)


_WORDS: Final = {
    Cause.REJECTED: "the candidate was rejected",
    Cause.SPLIT_VERDICTS: "the verdicts were split",
    Cause.LATE_VERDICTS: "too few verdicts came in time",
    Cause.ABSENT_LEADER: "the leader was absent",
    Cause.LAGGING_LEADER: "the leader was still in an earlier slot",
    Cause.NO_QUORUM: "too few hospitals heard the leader",
    Cause.BYZANTINE_LEADER: "no valid proposal came from a Byzantine leader",
    Cause.LATE_CANDIDATE: "the leader's proposal was late",
    Cause.LATE_UPDATES: "updates were late",
    Cause.LATE_SHEETS: "score sheets were late",
    Cause.TOO_FEW_SHEETS: "too few score sheets came",
    Cause.TOO_FEW_FOR_RULE: "too few updates came for the aggregation rule",
    Cause.TOO_FEW_FOR_SUM: "too few updates came for a masked or encrypted sum",
    Cause.NO_UPDATE: "no hospital sent an update",
    Cause.REFUSED_UPDATES: "the leader could use none of the updates",
    Cause.NO_KEYS: "the key exchange did not finish",
    Cause.UNOPENED_SUM: "the hidden sum was not recovered",
    Cause.UNKNOWN: "false messages or a timeout left the slot empty",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class ReceivedUpdates:
    """The hospitals whose updates a leader expected, and had, when it stopped waiting."""

    awaited: frozenset[NodeId]
    """The hospitals that were due to send an update in this slot."""
    arrived: frozenset[NodeId]
    """The hospitals whose update had arrived, valid or not."""
    valid: frozenset[NodeId]
    """The hospitals whose update had passed the checks on arrival."""


@dataclass(frozen=True, slots=True)
class SlotLoss:
    """Why one slot was lost."""

    cause: Cause
    hospitals: tuple[str, ...] = ()
    """The hospitals that the cause concerns: the leader, the missing authors or the rejecters."""
    detail: str = ""
    """The commonest reason of the rejecters or abstainers, or why a hidden sum failed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LossAccount:
    """The slots of a run that were lost to one cause."""

    cause: Cause
    rounds: int
    """The number of rounds of learning that were lost."""
    slots: int
    """The number of lost slots, including those that end no round."""
    hospitals: tuple[str, ...]
    """The hospitals involved in the lost rounds or, if no round was lost, in the lost slots."""
    detail: str
    """The most common `SlotLoss.detail` of these slots."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HospitalAccount:
    """What one hospital, or its twin, has contributed and recorded."""

    made: int
    """The number of updates that the hospital signed."""
    used: int
    """The number of the hospital's updates that are part of an accepted model."""
    due: int
    """The number of slots in which the hospital's update was awaited, and it could have sent
    one."""
    late: int
    """The number of slots in which the hospital's update or proposed model did not come in time."""
    omitted: int = 0
    """The number of masked sums that left the hospital out, because it had blocked an earlier
    one."""
    keyless: int | None = None
    """The number of masked sums that the running hospital missed for lack of keys; None if the run
    did not count them."""
    hid: int = 0
    """The number of others' updates that the hospital has hidden as a malicious leader."""
    false_scores: tuple[int, ...] = ()
    """The rounds in which the hospital signed other scores of updates than it had measured."""
    height: int
    """The height of the hospital's replica."""
    byzantine: bool
    """Whether the scenario or an adversary makes the hospital deviate from the protocol."""
    stranded: bool
    """Whether the hospital is correct, but has no quorum of correct ones and missed the end
    block."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Disagreement:
    """The details of a run in which honest hospitals have decided differently."""

    is_recorded: bool
    """Whether the replicas of these hospitals differ too, which is a fork."""
    misled: tuple[str, ...]
    """The honest hospitals that decided another block than the intact hospitals did.

    If the intact hospitals have no common decision, the only block that was recorded takes its
    place.
    """
    intact: tuple[str, ...] | None
    """The hospitals that are intact in all disputed slots, in SCP's sense that the faulty ones can
    neither block nor mislead them; None if the search gave up."""
    do_intact_agree: bool | None
    """Whether no two intact hospitals decided differently; None if none is known to be intact."""


CaptureKind: TypeAlias = Literal["halt", "fork", "quorum"]


@dataclass(frozen=True, slots=True, kw_only=True)
class CapturedCommittee:
    """A voting committee in which faulty hospitals had enough seats to break the run."""

    kind: CaptureKind
    """Whether the faulty voters halted the ledger, forked it, or accepted a model by themselves."""
    height: int
    """The height of the block that the committee was to decide."""
    voters: tuple[str, ...]
    """The members of the committee."""
    faulty: tuple[str, ...]
    """The attackers among them; for a halt, also those that were down."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Accounts:
    """The diagnostics that the monitor collected during a run."""

    losses: tuple[LossAccount, ...]
    """The lost slots by cause; the cause that cost most rounds is first."""
    hospitals: Mapping[str, HospitalAccount]
    """The account of each instance, by name."""
    faults: tuple[FaultAccount, ...]
    """One account for each fault in the run's ``scenario.yaml``, in the same order."""
    proposal_timeout_us: int
    """The timeout for a candidate that the run used."""
    vote_timeout_us: int
    """The timeout for verdicts that the run used."""


def describe_short_sum(needed_count: int, author_count: int, withheld_count: int) -> str:
    """The `SlotLoss.detail` of a hidden sum with too few updates."""
    counts = f"it needs {needed_count}, and {author_count} took part"
    return f"{counts}; {withheld_count} withheld" if withheld_count else counts
