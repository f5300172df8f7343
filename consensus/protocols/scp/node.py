"""An SCP node: checks incoming statements and passes them to nomination and balloting.

It rejects unknown senders, other slots, insane statements and unknown quorum sets, and ignores
statements that are not newer. It compares every statement with its sender's latest, and accuses the
sender of a contradiction. The newer statement still counts, as in stellar-core: safety never
depends on catching the sender.

Source: stellar-core ``Slot::processEnvelope``, ``setStateFromEnvelope``.
"""

from dataclasses import dataclass

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ...errors import ProtocolError, QuorumSetError
from ...messages import (
    Accuse,
    AgreementInput,
    Begin,
    Justified,
    Learn,
    Output,
    Recall,
    Receive,
    Reject,
    TimerExpired,
)
from ...quorums.bitsets import CompiledQuorumSets, SliceMask
from ...quorums.sets import QuorumSet, check_sane, quorum_set_digest
from ...statements import BallotStatement, Externalized, Nominate, ScpStatement, Statement
from . import balloting, nomination, predicates
from .balloting import Balloting
from .leaders import compute_leader_weights
from .nomination import Combine, Nomination
from .order import find_defect, move
from .timeouts import BALLOT_TIMER, NOMINATION_TIMER, ScpTimeouts
from .voting import Group, ParsedStatement, Tally

LEARNED_MAX = 4096
"""The maximum number of quorum sets that a node keeps in addition to the declared ones."""


@dataclass(slots=True, eq=False)
class _Slot:
    """A node's nomination and balloting in the open slot."""

    slot: int
    begun: Begin
    """The input that opened the slot."""
    nomination: Nomination
    balloting: Balloting
    combined: int = 0
    """How many confirmed candidates have been combined into the value for the ballots."""


Snapshot = tuple[
    Begin,
    tuple[tuple[Digest, SliceMask], ...],
    int,
    nomination.Snapshot,
    balloting.Snapshot,
]
"""The slot's `Begin`, learned quorum sets, the number of combined candidates, both protocols."""


class ScpNode:
    """One SCP node. Satisfies `consensus.messages.Agreement`."""

    def __init__(
        self,
        node: NodeId,
        trust: CompiledQuorumSets,
        timeouts: ScpTimeouts | None = None,
        combine: Combine = max,
    ) -> None:
        """Make a node; `Begin` opens its first slot.

        The default timeouts are the draft's. `combine` makes one value of the confirmed candidates,
        and must be the same at every node.

        Raises:
            ProtocolError: The node declares no quorum set.
        """
        if node not in trust.bits:
            raise ProtocolError(f"expected a node of the coalition, found {node}")
        self._node = node
        self._trust = trust
        self._timeouts = timeouts or ScpTimeouts()
        self._combine = combine
        self._quorum_masks: dict[Digest, SliceMask] = dict(trust.masks)
        """By digest, the declared quorum sets and then the learned ones; they outlive slots."""
        self._open: _Slot | None = None
        """The open slot's state; None before the first `Begin`. Each one opens a higher slot."""

    def step(self, event: AgreementInput, /) -> tuple[Output, ...]:
        """Process one input, and return the outputs for the shell in order.

        Raises:
            ProtocolError: The shell opens a slot out of turn, speaks before any is open, or recalls
                a statement after this node has said something in the slot.
        """
        slot = self._open
        if type(event) is Receive and slot is not None:  # nearly all inputs, so they go first
            return self._receive(slot, event.sender, event.statement)
        if isinstance(event, Begin):
            return self._begin(event)
        if isinstance(event, Learn):
            return self._learn(event.quorum_set)
        if slot is None:
            raise ProtocolError("expected Begin before any other input")
        match event:
            case Justified():
                return self._on_justified(slot, event)
            case TimerExpired():
                return self._on_timeout(slot, event)
            case Recall():
                return self._recall(slot, event)
            case Receive():
                return self._receive(slot, event.sender, event.statement)

    def snapshot(self) -> Snapshot:
        """The state in the open slot.

        Raises:
            ProtocolError: Before any slot is open.
        """
        slot = self._open
        if slot is None:
            raise ProtocolError("expected a slot to be open")
        # The dictionary keeps its order: the declared quorum sets, then the learned ones.
        declared_count = len(self._trust.masks)
        learned = tuple(self._quorum_masks.items())[declared_count:]
        nominations = slot.nomination.snapshot()
        ballots = slot.balloting.snapshot()
        return slot.begun, learned, slot.combined, nominations, ballots

    def restore(self, snapshot: Snapshot, /) -> None:
        """Return to the state of a snapshot; cached comparisons are recomputed."""
        begun, learned, combined, nominations, ballots = snapshot
        self._quorum_masks = {**self._trust.masks, **dict(learned)}
        slot = self._open_slot(begun)
        slot.combined = combined
        slot.nomination.restore(nominations, self._trust.bits)
        slot.balloting.restore(ballots, self._trust.bits)
        self._open = slot

    def _begin(self, event: Begin) -> tuple[Output, ...]:
        before = self._open
        if before is not None and event.slot <= before.slot:
            raise ProtocolError(f"expected a slot after {before.slot}, found {event.slot}")
        self._open = self._open_slot(event)
        if before is None:
            return ()
        # The ledger can move on before this node has decided, so timers may still run.
        outputs = before.nomination.stop()
        outputs += before.balloting.stop()
        return outputs

    def _open_slot(self, event: Begin) -> _Slot:
        node = self._node
        bit = self._trust.bits[node]
        own_mask = self._trust.mask_of(node)
        own_digest = self._trust.digests[node]
        nominations = Nomination(
            slot=event.slot,
            previous=event.previous,
            absent=event.absent,
            quorum_set=own_digest,
            bit=bit,
            electorate=compute_leader_weights(node, self._trust, event.excluded),
            timeouts=self._timeouts,
            tally=Tally(own_mask, self._quorum_masks, nomination.read),
        )
        ballots = Balloting(
            slot=event.slot,
            quorum_set=own_digest,
            node=node,
            bit=bit,
            timeouts=self._timeouts,
            tally=Tally(own_mask, self._quorum_masks, predicates.read),
        )
        return _Slot(event.slot, event, nominations, ballots)

    def _learn(self, quorum_set: QuorumSet) -> tuple[Output, ...]:
        """Store a quorum set that statements may claim, unless it is malformed."""
        try:
            check_sane(quorum_set)
        except QuorumSetError:
            return ()
        if len(self._quorum_masks) < LEARNED_MAX + len(self._trust.masks):
            self._quorum_masks[quorum_set_digest(quorum_set)] = self._trust.compile(quorum_set)
        return ()

    def _on_justified(self, slot: _Slot, event: Justified) -> tuple[Output, ...]:
        if event.slot != slot.slot:
            return ()
        return self._after_nomination(slot, slot.nomination.justify(event.value))

    def _on_timeout(self, slot: _Slot, event: TimerExpired) -> tuple[Output, ...]:
        if event.slot != slot.slot:
            return ()
        if event.timer == NOMINATION_TIMER:
            return self._after_nomination(slot, slot.nomination.expire())
        if event.timer == BALLOT_TIMER:
            return self._after_balloting(slot, slot.balloting.expire())
        return ()

    def _recall(self, slot: _Slot, event: Recall) -> tuple[Output, ...]:
        """Resume after a crash from the newest statement of nomination and of balloting."""
        recalled = [statement for statement in event.statements if statement.slot == slot.slot]
        nominations = [statement for statement in recalled if isinstance(statement, Nominate)]
        ballots = [statement for statement in recalled if isinstance(statement, BallotStatement)]
        outputs: tuple[Output, ...] = ()
        if nominations:
            outputs += slot.nomination.recall(nominations[-1])
        if ballots:
            outputs += slot.balloting.recall(ballots[-1])
        return self._after_balloting(slot, outputs)

    def _receive(self, slot: _Slot, sender: NodeId, statement: Statement) -> tuple[Output, ...]:
        bit = self._trust.bits.get(sender)
        if bit is None or sender == self._node:
            return (Reject(sender, f"{sender} is not one of the other nodes"),)
        if statement.slot != slot.slot:
            return (Reject(sender, f"slot {statement.slot} is not open, slot {slot.slot} is"),)
        outputs: tuple[Output, ...] = ()
        # Most nodes send the same sequence of statements. If the sender's previous statement is in
        # `follows`, another sender has made the same move, and it need not be checked again.
        if isinstance(statement, Nominate):
            nominations = slot.nomination.tally
            nomination_group = nominations.group(statement)
            if nominations.latest.get(sender) not in nomination_group.follows:
                is_counted, outputs = self._check_statement(nominations, sender, nomination_group)
                if not is_counted:
                    return outputs
            outputs += slot.nomination.receive(sender, bit, nomination_group)
            return self._after_nomination(slot, outputs)
        if isinstance(statement, BallotStatement):
            ballots = slot.balloting.tally
            ballot_group = ballots.group(statement)
            if ballots.latest.get(sender) not in ballot_group.follows:
                is_counted, outputs = self._check_statement(ballots, sender, ballot_group)
                if not is_counted:
                    return outputs
            outputs += slot.balloting.receive(sender, bit, ballot_group)
            if not outputs:
                return ()  # without an output, there is no new decision
            return self._after_balloting(slot, outputs)
        return (Reject(sender, "expected a statement of SCP, found one of another protocol"),)

    def _check_statement[StatementT: ScpStatement, ParsedT: ParsedStatement](
        self,
        tally: Tally[StatementT, ParsedT],
        sender: NodeId,
        group: Group[StatementT, ParsedT],
    ) -> tuple[bool, tuple[Output, ...]]:
        """Check a statement, and compare it with the sender's latest.

        A legal move from the one to the other is remembered in `group.follows`.

        Returns:
            Whether the statement counts, and the rejection or accusation that it causes, if any.
        """
        statement = group.heard
        if not group.members:  # equal statements were checked when the first one came
            reason = self._rejection_reason(statement)
            if reason is not None:
                return False, (Reject(sender, reason),)
        latest = tally.latest.get(sender)
        if latest is group:
            return False, ()  # a repetition
        if latest is None:
            group.follows.add(None)
            return True, ()
        newer, contradiction = move(latest.statement, statement)
        if contradiction:
            # The move stays out of `follows`, so that every node that makes it is accused.
            accusation = Accuse(sender, latest.statement, statement)
            return newer, (accusation,)
        if newer:
            group.follows.add(latest)
        return newer, ()

    def _rejection_reason(self, statement: ScpStatement) -> str | None:
        # EXTERNALIZE counts with the quorum set {sender}, whichever one it names.
        needs_quorum_set = not isinstance(statement, Externalized)
        if needs_quorum_set and statement.quorum_set not in self._quorum_masks:
            return f"the claimed quorum set {statement.quorum_set.hex()[:16]} is not known"
        return find_defect(statement)

    def _after_nomination(self, slot: _Slot, outputs: tuple[Output, ...]) -> tuple[Output, ...]:
        """Pass new candidates to the ballot protocol."""
        candidates = slot.nomination.candidates
        # Candidates are never removed, so their number shows whether there is a new one.
        if len(candidates) == slot.combined or slot.balloting.decided:
            return outputs
        slot.combined = len(candidates)
        composite = self._combine(frozenset(candidates))
        outputs += slot.balloting.nominate(composite)
        return self._after_balloting(slot, outputs)

    def _after_balloting(self, slot: _Slot, outputs: tuple[Output, ...]) -> tuple[Output, ...]:
        """Stop the nomination if the slot is decided, and add its outputs to ``outputs``."""
        if slot.balloting.decided:
            outputs += slot.nomination.stop()
        return outputs
