"""The interface between a host and its payload.

A host runs one consensus node in simulated time. A *payload* is what is agreed about: models and a
ledger (`scenarios.coalition`), or digests alone (`scenarios.agreement`). The host asks it; it
answers with values, and with *effects*: what the host is to do, in order. A payload starts nothing
by itself and knows no clock, no network and no other host.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum, unique
from typing import Any, Protocol

from tclearn.consensus.messages import Accuse, Input, Validated
from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.wire import Checks, Purpose, WireMessage

from .trace import Word


@unique
class Work(StrEnum):
    """What computing time goes to, in the order in which a round needs it."""

    TRAIN = "train"
    MASK = "mask"
    ENCRYPT = "encrypt"
    PROVE = "prove"
    CHECK = "check-proof"
    DECRYPT = "decrypt"
    VALIDATE = "validate"
    SIGN = "sign"
    VERIFY = "verify"


Cost = Mapping[Work, int]
"""Simulated microseconds by what they go to; empty where nothing is computed."""

NO_COST: Cost = {}


class Message(Protocol):
    """What hosts send each other."""

    @property
    def slot(self) -> int | None:
        """The slot that it belongs to; None for none: then it is handled whatever is open."""

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire."""

    @property
    def waiting(self) -> bool:
        """Whether its sender waits for the slot's decision, and may have missed it."""


@dataclass(frozen=True, slots=True)
class SyncRequest(WireMessage):
    """A host that is behind, or was down, asks what it missed. Not signed: it only asks."""

    node: NodeId
    """The host's hospital."""
    open_slot: int
    """The slot that is open for it."""
    everything: bool
    """Whether the receiver is to show how slots were decided; if not, it only repeats what it said
    itself in the open slot."""
    size_bytes: int = 128
    """Bytes on the wire: chain, slot and name."""

    slot = None
    purpose = Purpose.CATCH_UP

    def checks(self, height: int) -> Checks:
        """Nothing: it is not signed."""
        return Checks()


@dataclass(frozen=True, slots=True)
class Opening:
    """A slot opens."""

    slot: int
    """Its number."""
    leader: NodeId
    """Whose proposal counts."""
    absent: Digest
    """The value if no candidate comes."""
    previous: Digest
    """Something that the slots before decided, the same everywhere: the seed of SCP's lots."""
    excluded: frozenset[NodeId] = frozenset()
    """Nodes that lead nothing in it."""
    effects: Sequence["Effect"] = ()
    """What is to be done once the node knows of the slot."""
    others: bool = False
    """Whether others decide it than the slot before: then a new node is needed."""
    repeats: bool = False
    """Whether a host says again what it said until the slot is decided."""


@dataclass(frozen=True, slots=True)
class Finished:
    """All slots are decided, or this host decides none for now."""

    slot: int
    """The one after the last."""
    helps: bool = False
    """Whether the node still takes in messages of the last slot, to help others decide it."""
    effects: Sequence["Effect"] = ()
    """What is to be done all the same."""


@dataclass(frozen=True, slots=True)
class Post:
    """Send a message."""

    receivers: tuple[str, ...]
    """The instances that it is for; the same tuple each time is faster."""
    message: Message
    """The message."""
    cost: Cost = field(default_factory=dict)
    """Computing time that has to be spent before."""


@dataclass(frozen=True, slots=True)
class Compute:
    """Spend computing time, after what is already under way; then call `Payload.due`."""

    cost: Cost
    """The time."""
    key: str
    """Comes back."""
    slot: int | None
    """The slot that it is for: what is due after its decision is dropped. None for none."""


@dataclass(frozen=True, slots=True)
class Wait:
    """Wait, then call `Payload.due`."""

    delay_us: int
    """How long."""
    key: str
    """Comes back."""
    slot: int | None
    """See `Compute`."""


@dataclass(frozen=True, slots=True)
class Answered:
    """A host that was asked has answered."""

    slot: int
    """The slot that is open for it, or the one after its last."""
    moved: bool
    """Whether the payload has taken decisions over from it: the next slot is to be opened."""


@dataclass(frozen=True, slots=True)
class Passed:
    """A message came inside another one: take it in as if it had come by itself."""

    message: Message
    """The message."""


@dataclass(frozen=True, slots=True)
class Refused:
    """Something was not taken in."""

    node: NodeId
    """Whose it was."""
    reason: str
    """One sentence."""


Effect = Input | Post | Compute | Wait | Answered | Passed | Refused
"""What a host does for its payload. An input is given to the node."""

Effects = Sequence[Effect]


class Payload(Protocol):
    """What one host agrees about with the others. Each payload has its own message types."""

    verifies: bool
    """Whether messages take an effort; where none does, they are taken in on a shorter way."""
    outsiders: frozenset[str]
    """Instances that are sent nothing that belongs to a slot: what is said there is secret."""

    def start(self) -> None:
        """Begin, or begin again after a crash: what is on the disk is all that is known."""

    def stop(self) -> None:
        """Forget everything that is not on the disk."""

    def open(self) -> Opening | Finished:
        """Open the slot after the last one that was decided."""

    def describe(self, message: Any) -> Mapping[str, Word] | None:
        """What a trace says of a message that arrives; None where it keeps nothing of it."""

    def effort(self, message: Any) -> Cost:
        """What it takes to check a message."""

    def handle(self, sender: str, message: Any) -> Effects:
        """Take in a message of the open slot, or of none."""

    def due(self, key: str, slot: int | None) -> Effects:
        """Time that was asked for is over."""

    def record(self, statement: Statement) -> None:
        """Sign a statement of the node and keep it on the disk, before anybody hears it."""

    def said(self) -> Sequence[Statement]:
        """What this node signed in the open slot, of each kind the newest; a crash keeps it.

        A proposal is left out as long as what it is about is gone.
        """

    @property
    def signing(self) -> Cost:
        """What a signature takes."""

    def wrap(
        self, statement: Statement, supporting: Sequence[tuple[NodeId, Statement]], *, again: bool
    ) -> Message | None:
        """The message that carries a recorded statement; None where what it is about is gone."""

    def lie(
        self, statement: Statement, supporting: Sequence[tuple[NodeId, Statement]], *, again: bool
    ) -> Message | None:
        """The message that carries what a liar says in the place of its node."""

    def values(self) -> Sequence[Digest]:
        """What the open slot may be decided for, as far as it is known: liars name these."""

    def validate(self, candidate: Digest) -> tuple[Cost, Validated] | None:
        """This hospital's own judgement of a candidate; None if it does not have it."""

    def validated(self, answer: Validated) -> Effects:
        """The node has taken a judgement in."""

    def accuse(self, accusation: Accuse) -> None:
        """The node has caught another with two statements that contradict each other."""

    def decided(self, value: Digest) -> Effects | None:
        """Take the decision of the open slot in; None as long as it cannot be shown to others."""

    def serve(self, request: SyncRequest) -> tuple[Cost, Message | None]:
        """Answer somebody who missed something."""


class Light:
    """The parts of a payload for which nothing is computed and that needs no disk."""

    verifies = False
    outsiders: frozenset[str] = frozenset()
    signing: Cost = NO_COST

    def start(self) -> None:
        """Nothing is read: what was signed and decided is still here."""

    def stop(self) -> None:
        """Nothing is lost."""

    def effort(self, message: Any) -> Cost:
        """Nothing is signed, so nothing is verified."""
        return NO_COST

    def validated(self, answer: Validated) -> Effects:
        """Nothing follows from it."""
        return ()

    def accuse(self, accusation: Accuse) -> None:
        """Whoever watches has seen it, too."""
