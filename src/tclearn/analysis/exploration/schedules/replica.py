"""One honest hospital under attack: its node, and a record of all that the node has done."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from tclearn.consensus.errors import ConsensusError
from tclearn.consensus.messages import (
    Accuse,
    AskValidation,
    Broadcast,
    CancelTimer,
    Externalize,
    Input,
    Node,
    Output,
    Persist,
    Receive,
    Record,
    Reject,
    SetTimer,
    TimerExpired,
    Validated,
)
from tclearn.consensus.proofs.forensics import Signed
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.consensus_only.values import reason_of

from .features import Features, FeatureTable


class Sent(NamedTuple):
    """A broadcast."""

    features: Features
    number: int
    """The position of this broadcast among the sender's broadcasts in the same round."""
    events: tuple[Receive, ...]
    """The inputs of a receiver: supporting statements, then the statement itself."""
    to: frozenset[NodeId] | None
    """The receivers; None for all."""

    def is_for(self, hospital: NodeId) -> bool:
        """Whether `hospital` is among the receivers."""
        return self.to is None or hospital in self.to


@dataclass(slots=True, eq=False)
class Replica:
    """Runs an honest node and records its outputs.

    All recorded values are immutable, so a shallow copy is a snapshot of the record.
    """

    hospital: NodeId
    node: Node
    table: FeatureTable
    accepts: bool = True
    """The hospital's verdict on every candidate."""
    signed: tuple[Features, ...] = ()
    sent: tuple[Sent, ...] = ()
    round: int = 0
    """The highest round in which the hospital has signed a statement."""
    timers: tuple[tuple[int, str], ...] = ()
    """The microseconds left and the name of each running timer, the next one first."""
    decided: Digest | None = None
    accused: frozenset[NodeId] = frozenset()
    """The hospitals that this one has accused of equivocation."""
    broken: str | None = None
    """How the node itself violated the protocol, such as by deciding twice; None if it did not."""

    def take(self, events: Iterable[Input]) -> None:
        """Give the node some inputs."""
        try:
            for event in events:
                for output in self.node.step(event):
                    self._carry_out(output)
        except ConsensusError as error:
            self._note_broken_rule(f"failed: {error}")

    def next_timeout(self, slot: int) -> tuple[TimerExpired, ...]:
        """Advance this hospital's clock to its next timer, and return the input for the node."""
        if not self.timers:
            return ()
        (passed_us, name), *later = self.timers
        self.timers = tuple((left_us - passed_us, each) for left_us, each in later)
        return (TimerExpired(slot, name),)

    def _carry_out(self, output: Output) -> None:
        match output:
            case Record():
                self._sign(self.table[output.statement])
            case Broadcast():
                features = self.table[output.statement]
                number = sum(broadcast.features.round == features.round for broadcast in self.sent)
                signed = (*output.supporting, (self.hospital, features.statement))
                self.sent += (Sent(features, number, receipts(signed), output.to),)
            case Reject() | Persist():
                pass  # after a restart only safety is checked, which needs no justification
            case Accuse():
                self.accused |= {output.node}
            case SetTimer() | CancelTimer():
                timers = [timer for timer in self.timers if timer[1] != output.timer]
                if isinstance(output, SetTimer):
                    timers.append((output.delay_us, output.timer))
                self.timers = tuple(sorted(timers))
            case Externalize(value=value):
                if self.decided not in (None, value):
                    self._note_broken_rule("decided twice")
                self.decided = self.decided or value
            case AskValidation(slot=slot, candidate=candidate):
                self.take([Validated(slot, candidate, self.accepts, reason_of(self.accepts), ())])

    def _sign(self, features: Features) -> None:
        for earlier in self.signed:
            if reason := features.contradicts(earlier):
                self._note_broken_rule(f"contradicted itself: {reason}")
        self.signed += (features,)
        self.round = max(self.round, features.round)

    def _note_broken_rule(self, rule: str) -> None:
        self.broken = self.broken or f"{self.hospital} {rule}"


def receipts(signed: Iterable[Signed]) -> tuple[Receive, ...]:
    """The inputs by which a node receives some statements."""
    return tuple([Receive(*each) for each in signed])


def signed_in(replicas: Iterable[Replica], number: int) -> Iterator[Signed]:
    """The statements that some hospitals have signed in a round."""
    for replica in replicas:
        for features in replica.signed:
            if features.round == number:
                yield replica.hospital, features.statement
