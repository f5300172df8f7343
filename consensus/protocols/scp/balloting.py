"""SCP's ballot protocol: from a candidate to the decision.

    b   the current ballot                     h   the highest confirmed prepared; once a commit
    p   the highest accepted prepared              is accepted, the highest of those
    p'  the highest accepted prepared          c   the lowest vote to commit
        below p and incompatible with it       z   the value of the next ballot, once h was set

Balloting never checks the validity of a value: values come from a confirmed nomination, or from
statements backed by a v-blocking set or a quorum. The node's own statement counts like any other,
and each change of it is processed again. Only the last statement of a step is sent.

Source: Mazières 2015, section 6.2 ("step"); draft-mazieres-dinrg-scp-05, sections 3.5 to 3.8; the
order of the attempts follows stellar-core ``BallotProtocol::advanceSlot``.
"""

from collections.abc import Hashable, Mapping

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ...errors import InvariantError, ProtocolError
from ...messages import Broadcast, CancelTimer, Externalize, Output, Record, SetTimer
from ...statements import COUNTER_MAX, Ballot, BallotStatement
from .ballot_candidates import (
    BallotGroup,
    BallotTally,
    find_commit_boundaries,
    find_prepare_candidates,
    highest_interval,
)
from .order import is_newer
from .phases import Phase, build_statement, check_invariants, recover_state
from .predicates import Pledge, aborts, covers, is_compatible
from .timeouts import BALLOT_TIMER, ScpTimeouts

ADVANCE_MAX = 50
"""The limit on nested transitions that follow from one statement, as in stellar-core."""

Snapshot = tuple[tuple[Hashable, ...], frozenset[tuple[NodeId, BallotStatement]]]
"""The values of `_STATE`, and the latest statement of each node."""
_STATE = (
    *("phase", "composite", "b", "p", "p_prime", "h", "c", "z"),
    *("_own", "_last_sent", "_moved", "_heard", "_timer_runs", "_announced"),
)
"""The mutable state of the ballots, besides the tally."""


class Balloting:
    """One node's ballots in one slot."""

    def __init__(
        self,
        slot: int,
        quorum_set: Digest,
        node: NodeId,
        bit: int,
        timeouts: ScpTimeouts,
        tally: BallotTally,
    ) -> None:
        """Open the ballots of a slot; `quorum_set` is the digest of the node's own."""
        self.tally = tally
        self.phase = Phase.PREPARE
        self.composite: Digest | None = None
        """The combined candidates of nomination, if there are any."""
        self.b: Ballot | None = None
        self.p: Ballot | None = None
        self.p_prime: Ballot | None = None
        self.h: Ballot | None = None
        self.c: Ballot | None = None
        self.z: Digest | None = None
        self._slot = slot
        self._quorum_set = quorum_set
        self._node = node
        self._bit = bit
        self._timeouts = timeouts
        self._own: BallotStatement | None = None
        self._last_sent: BallotStatement | None = None
        self._depth = 0
        self._moved = False
        self._heard = False
        self._timer_runs = False
        self._announced = False

    @property
    def decided(self) -> bool:
        """Whether a commit was confirmed."""
        return self.phase is Phase.EXTERNALIZE

    def receive(self, node: NodeId, bit: int, group: BallotGroup) -> tuple[Output, ...]:
        """Process the newest statement of another node."""
        tally = self.tally
        stirs = tally.record(node, bit, group)
        if not stirs or self.phase is Phase.EXTERNALIZE:
            return ()
        tally.watch()
        self._advance(group.meaning)
        outputs = self._outputs()
        tally.rest(group)
        return outputs

    def nominate(self, composite: Digest) -> tuple[Output, ...]:
        """Adopt nomination's composite value; the first one becomes the first ballot."""
        self.composite = composite
        if self.b is None:
            self._bump(1)
        return self._outputs()

    def expire(self) -> tuple[Output, ...]:
        """The ballot's timer expired: go to the next counter."""
        self._timer_runs = False
        if self.b is not None and self.b.counter < COUNTER_MAX:
            self._bump(self.b.counter + 1)
        return self._outputs()

    def recall(self, statement: BallotStatement) -> tuple[Output, ...]:
        """Resume from this node's last statement after a crash, and send it again.

        Raises:
            ProtocolError: This node has already gone on without it.
        """
        if self._own is not None:
            raise ProtocolError("expected Recall before this node's first statement in the slot")
        self.phase, self.b, self.p, self.p_prime, self.h, self.c, self.z = recover_state(statement)
        check_invariants(self.phase, self.b, self.p, self.p_prime, self.h, self.c)
        self._own = self._last_sent = statement
        self.tally.changed()
        self.tally.record(self._node, self._bit, self.tally.group(statement))
        return (Broadcast(statement), *self._outputs())

    def snapshot(self) -> Snapshot:
        """The state of the ballots."""
        return tuple(getattr(self, each) for each in _STATE), self.tally.snapshot()

    def restore(self, snapshot: Snapshot, bits: Mapping[NodeId, int]) -> None:
        """Return to the state of a snapshot; the ballots must be newly opened for the same slot."""
        state, statements = snapshot
        for name, value in zip(_STATE, state, strict=True):
            setattr(self, name, value)
        self.tally.restore(statements, bits)

    # Advancing: the transitions that one new statement allows.

    def _advance(self, hint: Pledge) -> None:
        """Apply the rules to one new statement, of another node or of this one."""
        self._depth += 1
        if self._depth > ADVANCE_MAX:
            raise InvariantError(f"expected at most {ADVANCE_MAX} transitions from one statement")
        self._accept_prepared(hint)
        self._confirm_prepared(hint)
        self._accept_commit(hint)
        self._confirm_commit(hint)
        if self._depth == 1:
            while self._catch_up(hint.counter):
                pass
        self._depth -= 1

    def _accept_prepared(self, hint: Pledge) -> None:
        for ballot in find_prepare_candidates(self.tally, hint.ballots, self._may_raise_p):
            # stellar-core stops at the first one and so may leave p' behind until it hears more.
            if self._may_raise_p(ballot) and self._may_accept(ballot):
                self._set_prepared(ballot)

    def _may_accept(self, ballot: Ballot) -> bool:
        return self.tally.accepts(
            lambda pledge: pledge.prepares(ballot), lambda pledge: pledge.prepared(ballot)
        )

    def _may_raise_p(self, ballot: Ballot) -> bool:
        """Whether accepting a ballot as prepared would change p or p'."""
        if self.phase is Phase.EXTERNALIZE:
            return False
        if self.p is None:
            return True
        if covers(self.p, ballot) or (self.p_prime is not None and ballot <= self.p_prime):
            return False
        return self.phase is Phase.PREPARE or covers(ballot, self.p)

    def _set_prepared(self, ballot: Ballot) -> None:
        """Keep the two highest incompatible ballots accepted as prepared (step 1)."""
        if self.p is None or self.p < ballot:
            if self.p is not None and not is_compatible(self.p, ballot):
                self.p_prime = self.p
            self.p = ballot
        else:
            self.p_prime = ballot
        self._reset_commit()
        self._restate()

    def _reset_commit(self) -> None:
        """Give up the vote to commit if a ballot that aborts it was accepted (step 1)."""
        if self.c and self.h and (aborts(self.p, self.h) or aborts(self.p_prime, self.h)):
            self.c = None

    def _confirm_prepared(self, hint: Pledge) -> None:
        if self.phase is not Phase.PREPARE or self.p is None:
            return
        for high in find_prepare_candidates(self.tally, hint.ballots, self._may_raise_h):
            if self._is_prepared(high):
                self._set_high(high, self._lowest_commit(high))
                return

    def _may_raise_h(self, ballot: Ballot) -> bool:
        return self.h is None or self.h < ballot

    def _is_prepared(self, ballot: Ballot) -> bool:
        return self.tally.ratifies(lambda pledge: pledge.prepared(ballot))

    def _lowest_commit(self, high: Ballot) -> Ballot | None:
        """The new c, if h rises to ``high`` (step 3).

        Only if none is set and no ballot that aborts ``high`` was accepted: the lowest ballot from
        b on that is confirmed prepared and compatible, also where it lies below the h before.
        """
        if self.c or aborts(self.p, high) or aborts(self.p_prime, high):
            return None
        lowest: Ballot | None = None
        for ballot in find_prepare_candidates(self.tally, (high,), self._may_commit):
            if covers(high, ballot):
                if not self._is_prepared(ballot):
                    break
                lowest = ballot
        return lowest

    def _may_commit(self, ballot: Ballot) -> bool:
        return self.b is None or self.b <= ballot

    def _set_high(self, high: Ballot, commit: Ballot | None) -> None:
        self.z = high.value  # step 2
        changed = False
        if self.b is None or is_compatible(self.b, high):
            self.h, changed = high, True
            self.c = commit or self.c
        if self._raise_to(high) or changed:  # step 8
            self._restate()

    def _accept_commit(self, hint: Pledge) -> None:
        if self.phase is Phase.EXTERNALIZE or hint.votes_commit is None:
            return
        value, floor = hint.value, 0
        if self.phase is Phase.CONFIRM and self.h is not None:
            if value != self.h.value:
                return
            floor = self.h.counter
        boundaries = find_commit_boundaries(self.tally, value)
        if not boundaries or boundaries[0] <= floor:
            return  # no interval there reaches above h

        def accepted(low: int, high: int) -> bool:
            return self.tally.accepts(
                lambda pledge: pledge.commits(value, low, high),
                lambda pledge: pledge.committed(value, low, high),
            )

        interval = highest_interval(boundaries, accepted)
        if interval and interval[1] > floor:
            self._set_commit(Ballot(interval[0], value), Ballot(interval[1], value))

    def _set_commit(self, low: Ballot, high: Ballot) -> None:
        """Accept a commit (steps 4 and 6): from now on the value is fixed."""
        self.c, self.h, self.z = low, high, high.value
        if self.phase is Phase.PREPARE:
            self.phase = Phase.CONFIRM
            if self.p is None or not is_compatible(self.p, high):
                # Accepting a commit implies accepting its ballots as prepared. stellar-core leaves
                # an incompatible p and would go on to state its counter with the value of h.
                prime = self.p_prime
                self.p = prime if prime is not None and is_compatible(prime, high) else high
            self.p_prime = None
            if self.b is not None and not covers(self.b, high):
                self._move_to(high)
        self._raise_to(high)
        self._restate()

    def _confirm_commit(self, hint: Pledge) -> None:
        if self.phase is not Phase.CONFIRM or hint.accepts_commit is None:
            return
        value = hint.value
        if self.c is None or value != self.c.value:
            return
        interval = highest_interval(
            find_commit_boundaries(self.tally, value),
            lambda low, high: self.tally.ratifies(
                lambda pledge: pledge.committed(value, low, high)
            ),
        )
        if interval:  # step 7
            self.c, self.h = Ballot(interval[0], value), Ballot(interval[1], value)
            self._raise_to(self.h)
            self.phase = Phase.EXTERNALIZE
            self._restate()

    def _catch_up(self, heard_counter: int) -> bool:
        """Go to the lowest counter with no v-blocking set ahead (step 9).

        `heard_counter` is the counter of the newest statement. Unless b has moved since the last
        call, only a counter above b can change the result.
        """
        counter = self.b.counter if self.b is not None else 0
        if self.phase is Phase.EXTERNALIZE or (heard_counter <= counter and not self._moved):
            return False
        self._moved = False
        if not self._blocked_above(counter):
            return False
        ahead = {group.meaning.counter for group in self.tally.groups.values()}
        for each in sorted(ahead):
            if each > counter and not self._blocked_above(each):
                return self._bump(each)
        return False

    def _blocked_above(self, counter: int) -> bool:
        return self.tally.blocks(self.tally.senders(lambda pledge: pledge.counter > counter))

    # Moving b, and saying so.

    def _bump(self, counter: int) -> bool:
        """Go to a higher counter, with z, else the composite candidate, else the value of b."""
        value = self.z or self.composite or (self.b.value if self.b is not None else None)
        if value is None or self.decided:
            return False
        ballot = Ballot(counter, value)
        if self.c is not None and not is_compatible(self.c, ballot):
            return False  # a vote to commit is not given up for a timer
        if not self._raise_to(ballot):
            return False
        self._restate()
        return True

    def _raise_to(self, ballot: Ballot) -> bool:
        if self.b is not None and ballot <= self.b:
            return False
        self._move_to(ballot)
        return True

    def _move_to(self, ballot: Ballot) -> None:
        if self.b is None or self.b.counter != ballot.counter:
            self._heard = False
        self.b, self._moved = ballot, True
        if self.h is not None and not is_compatible(self.h, ballot):
            self.h = self.c = None

    def _restate(self) -> None:
        """Count the statement that the new state makes, and apply the rules to it."""
        self.tally.changed()
        check_invariants(self.phase, self.b, self.p, self.p_prime, self.h, self.c)
        claim = (self._slot, self._quorum_set)
        statement = build_statement(claim, self.phase, self.b, self.p, self.p_prime, self.h, self.c)
        if statement == self._own:
            return
        if self._own is not None and not is_newer(self._own, statement):
            raise InvariantError(f"expected a statement newer than {self._own}, found {statement}")
        self._own = statement
        group = self.tally.group(statement)
        self.tally.record(self._node, self._bit, group)
        if not self.decided:
            self._advance(group.meaning)

    def _outputs(self) -> tuple[Output, ...]:
        """The outputs of a step: this node's last statement, the timer and the decision."""
        outputs: tuple[Output, ...] = ()
        if self._own is not self._last_sent and self._own is not None and self.b is not None:
            self._last_sent = self._own
            outputs = (Record(self._own), Broadcast(self._own))
        outputs += self._timer()
        if self.c is not None and self.decided and not self._announced:
            self._announced = True
            outputs += (Externalize(self._slot, self.c.value),)
        return outputs

    def _timer(self) -> tuple[Output, ...]:
        """Arm the timer when a quorum is heard at this counter, disarm it when it is lost.

        draft-mazieres-dinrg-scp-05, section 3.6; a quorum once heard stays: counters only rise.
        """
        if self._heard and not self.decided:
            return ()
        if self.b is not None and not self.decided:
            counter = self.b.counter
            # CONFIRM and EXTERNALIZE count whatever their counter: they vote for (inf, x).
            if self.tally.convinces(
                self.tally.senders(lambda pledge: pledge.votes_prepare.counter >= counter)
            ):
                self._heard = self._timer_runs = True
                delay = self._timeouts.ballot_delay_us(counter)
                return (SetTimer(self._slot, BALLOT_TIMER, delay),)
        return self.stop()

    def stop(self) -> tuple[Output, ...]:
        """Cancel the timer: the slot is decided, the next one opens, or the quorum is lost."""
        if not self._timer_runs:
            return ()
        self._timer_runs = False
        return (CancelTimer(self._slot, BALLOT_TIMER),)
