"""The simplest protocol: one round of voting after validation, as in TCLearn's figure 1.

A node casts its only *vote* of the slot for the first value that is justified; a quorum of equal
votes decides. "Quorum" is what the node's quorum set says, so one machine serves the plain
majority, two thirds, and declared quorum sets.

There are no ballots. If the votes of correct nodes split, the slot stays undecided. The protocol is
safe against f equivocators only while 2T - n > f, which a simple majority of an odd n violates at
f = 1.

A node that signs votes for two values is accused, and both votes count. Safety rests on two quorums
sharing a correct node, which votes once. Counting only the first vote would add nothing to that,
since the equivocator chooses which vote each node receives first. It would cost liveness: a node
that received the other vote first could not follow a quorum that has decided. It would also
disagree with the ledger, whose certificates accept any quorum of signed votes for one value: an
auditor cannot know in which order they arrived.

Source: Macq 2021, figure 1; thresholds from Mazières 2015, section 4.
"""

from dataclasses import dataclass, field

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..errors import ProtocolError
from ..messages import (
    Accuse,
    AgreementInput,
    Begin,
    Broadcast,
    Externalize,
    Justified,
    Learn,
    Output,
    Recall,
    Receive,
    Record,
    Reject,
    TimerExpired,
)
from ..quorums.bitsets import CompiledQuorumSets
from ..statements import Vote

Snapshot = tuple[int, frozenset[tuple[NodeId, Vote]], frozenset[tuple[Digest, int]], Digest | None]
"""A node's saved state: its slot, each node's first vote, each value's voters, its decision."""


@dataclass(slots=True)
class _Slot:
    """A node's state for the votes of the open slot."""

    slot: int
    votes: dict[NodeId, Vote] = field(default_factory=dict)
    """The first vote of each node. A second, different vote proves equivocation."""
    voters: dict[Digest, int] = field(default_factory=dict)
    """For each value, the bit mask of the nodes that voted for it."""
    decided: Digest | None = None


class MajorityNode:
    """A node that votes once and counts the votes. Satisfies `consensus.messages.Agreement`."""

    def __init__(self, node: NodeId, trust: CompiledQuorumSets) -> None:
        self._node = node
        self._trust = trust
        self._open: _Slot | None = None
        """The open slot's state; None before the first `Begin`. Each one opens a higher slot."""

    def step(self, event: AgreementInput, /) -> tuple[Output, ...]:
        """Process one input, and return the outputs for the shell in order.

        Raises:
            ProtocolError: The shell opens a slot out of turn or speaks before any is open.
        """
        if isinstance(event, Begin):
            if self._open is not None and event.slot <= self._open.slot:
                raise ProtocolError(f"expected a slot after {self._open.slot}, found {event.slot}")
            self._open = _Slot(event.slot)
            return ()
        slot = self._open
        if slot is None:
            raise ProtocolError("expected Begin before any other input")
        match event:
            case Justified():
                return self._on_justified(slot, event)
            case Receive():
                return self._receive(slot, event)
            case Recall():
                return self._recall(slot, event)
            case Learn() | TimerExpired():
                return ()  # this protocol uses only the declared quorum sets, and sets no timer

    def _on_justified(self, slot: _Slot, event: Justified) -> tuple[Output, ...]:
        # Safety rests on this: a correct node votes once, however many values become justified.
        if event.slot != slot.slot or self._node in slot.votes:
            return ()
        vote = Vote(slot.slot, event.value)
        decision = self._count(slot, self._node, vote)
        return (Record(vote), Broadcast(vote), *decision)

    def _recall(self, slot: _Slot, event: Recall) -> tuple[Output, ...]:
        """Resume after a crash: count the earlier vote, so that no second one is cast."""
        outputs: list[Output] = []
        for statement in event.statements:
            if isinstance(statement, Vote):
                outputs.append(Broadcast(statement))
                outputs.extend(self._count(slot, self._node, statement))
        return tuple(outputs)

    def _receive(self, slot: _Slot, event: Receive) -> tuple[Output, ...]:
        vote = event.statement
        sender = event.sender
        if not isinstance(vote, Vote):
            return (Reject(sender, "expected a vote, found a statement of another protocol"),)
        if sender == self._node or sender not in self._trust.bits:
            return (Reject(sender, f"{sender} is not one of the other nodes"),)
        if vote.slot != slot.slot:
            return (Reject(sender, f"slot {vote.slot} is not open, slot {slot.slot} is"),)
        voters = slot.voters.get(vote.value, 0)
        if voters & self._trust.bits[sender]:
            return ()  # a repetition
        first = slot.votes.get(sender)
        if first is None:
            return self._count(slot, sender, vote)
        accusation = Accuse(sender, first, vote)
        # The second vote counts too, as it does in a certificate: see the module docstring.
        decision = self._count(slot, sender, vote)
        return (accusation, *decision)

    def _count(self, slot: _Slot, voter: NodeId, vote: Vote) -> tuple[Output, ...]:
        """Count a vote, and decide if a quorum of equal votes convinces this node."""
        slot.votes.setdefault(voter, vote)
        voters = slot.voters.get(vote.value, 0) | self._trust.bits[voter]
        slot.voters[vote.value] = voters
        if slot.decided is not None or not self._trust.convinces(self._node, voters):
            return ()
        slot.decided = vote.value
        return (Externalize(slot.slot, vote.value),)

    def snapshot(self) -> Snapshot:
        """The state of the count.

        Raises:
            ProtocolError: Before any slot is open.
        """
        slot = self._open
        if slot is None:
            raise ProtocolError("expected a slot to be open")
        votes = frozenset(slot.votes.items())
        voters = frozenset(slot.voters.items())
        return slot.slot, votes, voters, slot.decided

    def restore(self, snapshot: Snapshot, /) -> None:
        """Return to the state of a snapshot."""
        slot, votes, voters, decided = snapshot
        self._open = _Slot(slot, dict(votes), dict(voters), decided)
