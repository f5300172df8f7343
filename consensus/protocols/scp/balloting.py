"""SCP's ballot protocol: from a candidate to the decision.

A node's state has the letters of the paper. Ballots are *compatible* if they have the same value.

    b   the current ballot
    p   the highest ballot accepted as prepared
    p'  the highest ballot accepted as prepared that is below p and incompatible with it
    h   the highest ballot confirmed as prepared
    c   the lowest ballot that the node votes to commit
    z   the value of the next ballot, once a ballot was confirmed as prepared

From the phase CONFIRM on, c to h are the ballots whose commit is accepted, and finally confirmed.

Balloting never checks the validity of a value: values come from a confirmed nomination, or from
statements backed by a v-blocking set or a quorum. The node's own statement counts like any other,
and each change of it is processed again. Only the last statement of a step is sent.

Source: Mazières 2015, section 6.2, with the nine steps of its revision of February 2016;
draft-mazieres-dinrg-scp-05, sections 3.5 to 3.8. The order of the attempts follows stellar-core
``BallotProtocol::advanceSlot``.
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
    *("_own", "_last_sent", "_moved", "_quorum_at_counter", "_timer_runs", "_announced"),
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
        """This node's newest statement, which may not be sent yet."""
        self._last_sent: BallotStatement | None = None
        """The last statement given to the shell. If `_own` is another object, it is still to be
        sent."""
        self._depth = 0
        """The number of nested calls of `_advance`."""
        self._moved = False
        """Whether the ballot b has changed since `_catch_up` (step 9 of the paper) last ran."""
        self._quorum_at_counter = False
        """Whether a quorum has reached the counter of b."""
        self._timer_runs = False
        """Whether the shell holds a ballot timer; between steps, only for the counter of b."""
        self._announced = False
        """Whether the shell has been given the decision."""

    @property
    def decided(self) -> bool:
        """Whether a commit was confirmed."""
        return self.phase is Phase.EXTERNALIZE

    def receive(self, node: NodeId, bit: int, group: BallotGroup) -> tuple[Output, ...]:
        """Process the newest statement of another node."""
        tally = self.tally
        may_matter = tally.record(node, bit, group)
        if not may_matter or self.phase is Phase.EXTERNALIZE:
            return ()
        # `watch` and `rest` only save time: they find out how many equal statements can be skipped.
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
        self._own = statement
        self._last_sent = statement
        self.tally.changed()
        self.tally.record(self._node, self._bit, self.tally.group(statement))
        # The statement was recorded before the crash, but may have reached nobody.
        return (Broadcast(statement), *self._outputs())

    def snapshot(self) -> Snapshot:
        """The state of the ballots."""
        state = tuple(getattr(self, name) for name in _STATE)
        return state, self.tally.snapshot()

    def restore(self, snapshot: Snapshot, bits: Mapping[NodeId, int]) -> None:
        """Return to the state of a snapshot; the ballots must be newly opened for the same slot."""
        state, statements = snapshot
        for name, value in zip(_STATE, state, strict=True):
            setattr(self, name, value)
        self.tally.restore(statements, bits)

    # Advancing: the transitions that one new statement allows.

    def _advance(self, hint: Pledge) -> None:
        """Apply the rules to one new statement, of another node or of this one.

        `hint` is that statement, from which the rules take the ballots to try. A rule that changes
        the state calls `_restate`, which comes back here with this node's own new statement.
        """
        self._depth += 1
        if self._depth > ADVANCE_MAX:
            raise InvariantError(f"expected at most {ADVANCE_MAX} transitions from one statement")
        self._accept_prepared(hint)
        self._confirm_prepared(hint)
        self._accept_commit(hint)
        self._confirm_commit(hint)
        # Step 9 comes last, when the nested calls have settled the value of the next ballot.
        if self._depth == 1:
            moved = True
            while moved:
                moved = self._catch_up(hint.counter)
        self._depth -= 1

    def _accept_prepared(self, hint: Pledge) -> None:
        """Raise p and p' to the ballots that are now accepted as prepared (steps 1 and 5)."""
        # stellar-core stops at the first one and so may leave p' behind until it hears more.
        for ballot in find_prepare_candidates(self.tally, hint.ballots, self._may_raise_p):
            # An earlier pass of this loop may have raised p or p' already.
            if self._may_raise_p(ballot) and self._may_accept(ballot):
                self._set_prepared(ballot)

    def _may_accept(self, ballot: Ballot) -> bool:
        """Whether federated voting lets this node accept a ballot as prepared."""
        return self.tally.accepts(
            lambda pledge: pledge.prepares(ballot), lambda pledge: pledge.prepared(ballot)
        )

    def _may_raise_p(self, ballot: Ballot) -> bool:
        """Whether accepting a ballot as prepared would change p or p'."""
        if self.phase is Phase.EXTERNALIZE:
            return False
        if self.p is None:
            return True
        if covers(self.p, ballot):
            return False  # it was accepted together with p
        if self.p_prime is not None and ballot <= self.p_prime:
            return False  # only the two highest incompatible ballots are kept
        if self.phase is Phase.PREPARE:
            return True
        # Step 5: in CONFIRM the value is fixed, so only the counter of p may rise.
        return covers(ballot, self.p)

    def _set_prepared(self, ballot: Ballot) -> None:
        """Keep the two highest incompatible ballots accepted as prepared (step 1)."""
        if self.p is None or self.p < ballot:
            if self.p is not None and not is_compatible(self.p, ballot):
                self.p_prime = self.p
            self.p = ballot
        else:
            # By `_may_raise_p`, the ballot lies above p' and is incompatible with p.
            self.p_prime = ballot
        self._reset_commit()
        self._restate()

    def _reset_commit(self) -> None:
        """Give up the vote to commit if a ballot that aborts it was accepted (step 1)."""
        if self.c is None or self.h is None:
            return
        if aborts(self.p, self.h) or aborts(self.p_prime, self.h):
            self.c = None

    def _confirm_prepared(self, hint: Pledge) -> None:
        """Raise h to the highest ballot that is now confirmed as prepared (steps 2 and 3)."""
        if self.phase is not Phase.PREPARE or self.p is None:
            return
        for high in find_prepare_candidates(self.tally, hint.ballots, self._may_raise_h):
            if self._is_prepared(high):
                commit = self._lowest_commit(high)
                self._set_high(high, commit)
                return  # the remaining candidates are lower

    def _may_raise_h(self, ballot: Ballot) -> bool:
        return self.h is None or self.h < ballot

    def _is_prepared(self, ballot: Ballot) -> bool:
        """Whether a ballot is confirmed as prepared: a quorum has accepted it."""
        return self.tally.ratifies(lambda pledge: pledge.prepared(ballot))

    def _lowest_commit(self, high: Ballot) -> Ballot | None:
        """The new c, if h rises to ``high`` (step 3).

        It is the lowest ballot from b on that is confirmed as prepared and has the value of
        ``high``, and it may lie below the previous h. The result is None if there is no such
        ballot, if c is set already, or if a ballot that aborts ``high`` was accepted as prepared.
        """
        if self.c or aborts(self.p, high) or aborts(self.p_prime, high):
            return None
        lowest: Ballot | None = None
        for ballot in find_prepare_candidates(self.tally, (high,), self._may_commit):
            if covers(high, ballot):
                if not self._is_prepared(ballot):
                    break  # a vote to commit covers every counter from c to h
                lowest = ballot
        return lowest

    def _may_commit(self, ballot: Ballot) -> bool:
        # Step 3: this node may have voted to abort the ballots below b.
        return self.b is None or self.b <= ballot

    def _set_high(self, high: Ballot, commit: Ballot | None) -> None:
        """Adopt a ballot that is confirmed as prepared, and the vote to commit that it allows."""
        # Step 2: this ballot may have been committed elsewhere, so later ballots take its value.
        self.z = high.value
        # A PREPARE statement has only the counters of h and c, so both need the value of b.
        fits_b = self.b is None or is_compatible(self.b, high)
        if fits_b:
            self.h = high
            if commit is not None:
                self.c = commit
        # Step 8. If this changes the value of b, h is set in the pass that `_restate` starts.
        b_rose = self._raise_to(high)
        if fits_b or b_rose:
            self._restate()

    def _accept_commit(self, hint: Pledge) -> None:
        """Accept the commit of the highest range that federated voting allows (steps 4 and 6)."""
        if self.phase is Phase.EXTERNALIZE or hint.votes_commit is None:
            return
        value = hint.value
        floor = 0
        if self.phase is Phase.CONFIRM and self.h is not None:
            # Step 6: a commit is accepted already. Only a higher range of its value can follow.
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
        if interval is None:
            return
        lowest, highest = interval
        if highest > floor:
            self._set_commit(Ballot(lowest, value), Ballot(highest, value))

    def _set_commit(self, low: Ballot, high: Ballot) -> None:
        """Accept a commit (steps 4 and 6): from now on the value is fixed."""
        self.c = low
        self.h = high
        self.z = high.value
        if self.phase is Phase.PREPARE:
            self.phase = Phase.CONFIRM
            if self.p is None or not is_compatible(self.p, high):
                # Accepting a commit implies accepting its ballots as prepared. stellar-core leaves
                # an incompatible p and would go on to state its counter with the value of h.
                if self.p_prime is not None and is_compatible(self.p_prime, high):
                    self.p = self.p_prime
                else:
                    self.p = high
            self.p_prime = None  # a CONFIRM statement has no p'
            # Step 4: b must cover h, even if b has to go down to take the value of h.
            if self.b is not None and not covers(self.b, high):
                self._move_to(high)
        self._raise_to(high)  # step 8
        self._restate()

    def _confirm_commit(self, hint: Pledge) -> None:
        """Decide once a quorum has accepted the commit of this node's value (step 7)."""
        if self.phase is not Phase.CONFIRM or hint.accepts_commit is None:
            return
        value = hint.value
        if self.c is None or value != self.c.value:
            return

        def confirmed(low: int, high: int) -> bool:
            return self.tally.ratifies(lambda pledge: pledge.committed(value, low, high))

        boundaries = find_commit_boundaries(self.tally, value)
        interval = highest_interval(boundaries, confirmed)
        if interval:
            lowest, highest = interval
            self.c = Ballot(lowest, value)
            self.h = Ballot(highest, value)
            self._raise_to(self.h)
            self.phase = Phase.EXTERNALIZE
            self._restate()

    def _catch_up(self, heard_counter: int) -> bool:
        """Go to the lowest counter with no v-blocking set ahead (step 9); return whether b moved.

        `heard_counter` is the counter of the newest statement. Unless b has moved since the last
        call, only a counter above b can change the result.
        """
        if self.phase is Phase.EXTERNALIZE:
            return False
        counter = self.b.counter if self.b is not None else 0
        if heard_counter <= counter and not self._moved:
            return False
        self._moved = False
        if not self._blocked_above(counter):
            return False
        # The set of nodes ahead shrinks only at a counter that some node has stated.
        counters = {group.meaning.counter for group in self.tally.groups.values()}
        for target in sorted(counters):
            if target > counter and not self._blocked_above(target):
                return self._bump(target)
        return False

    def _blocked_above(self, counter: int) -> bool:
        """Whether the nodes with a higher counter are a v-blocking set."""
        ahead = self.tally.senders(lambda pledge: pledge.counter > counter)
        return self.tally.blocks(ahead)

    # Moving b, and announcing the new state.

    def _bump(self, counter: int) -> bool:
        """Move b to a higher counter, and return whether it moved.

        The new ballot has the value z. Without z it has the composite candidate, and without that
        it keeps the value of b.
        """
        value = self.z or self.composite
        if value is None and self.b is not None:
            value = self.b.value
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
        """Move b to a ballot if that is higher; return whether it was."""
        if self.b is not None and ballot <= self.b:
            return False
        self._move_to(ballot)
        return True

    def _move_to(self, ballot: Ballot) -> None:
        if self.b is None or self.b.counter != ballot.counter:
            # Each counter waits for its own quorum before its timer starts.
            self._quorum_at_counter = False
        self.b = ballot
        self._moved = True
        # A statement gives h and c the value of b, so they cannot stay when that changes.
        if self.h is not None and not is_compatible(self.h, ballot):
            self.h = None
            self.c = None

    def _restate(self) -> None:
        """Build this node's statement from its new state, record it, and apply the rules to it."""
        self.tally.changed()
        check_invariants(self.phase, self.b, self.p, self.p_prime, self.h, self.c)
        statement = build_statement(
            self._slot, self._quorum_set, self.phase, self.b, self.p, self.p_prime, self.h, self.c
        )
        if statement == self._own:
            return
        if self._own is not None and not is_newer(self._own, statement):
            raise InvariantError(f"expected a statement newer than {self._own}, found {statement}")
        self._own = statement
        group = self.tally.group(statement)
        self.tally.record(self._node, self._bit, group)
        # This node's own statement may be the one that completes a quorum.
        if not self.decided:
            self._advance(group.meaning)

    def _outputs(self) -> tuple[Output, ...]:
        """Return a step's outputs: any unsent statement, timer change and new decision."""
        outputs: tuple[Output, ...] = ()
        # Without a ballot, a node counts its own statement but keeps it: others would reject it.
        if self._own is not self._last_sent and self._own is not None and self.b is not None:
            self._last_sent = self._own
            outputs = (Record(self._own), Broadcast(self._own))
        outputs += self._timer()
        if self.c is not None and self.decided and not self._announced:
            self._announced = True
            outputs += (Externalize(self._slot, self.c.value),)
        return outputs

    def _timer(self) -> tuple[Output, ...]:
        """Start the timer once a quorum has reached the counter of b; until then, none may run.

        A quorum that has reached a counter stays at or above it, so the timer starts only once
        for each counter. Source: draft-mazieres-dinrg-scp-05, section 3.6.
        """
        if self.decided or self.b is None:
            return self.stop()
        if self._quorum_at_counter:
            return ()
        counter = self.b.counter
        # CONFIRM and EXTERNALIZE count whatever their counter: they vote for (inf, x).
        arrived = self.tally.senders(lambda pledge: pledge.votes_prepare.counter >= counter)
        if not self.tally.convinces(arrived):
            return self.stop()  # the timer of a lower counter may still run
        self._quorum_at_counter = True
        self._timer_runs = True
        delay = self._timeouts.ballot_delay_us(counter)
        return (SetTimer(self._slot, BALLOT_TIMER, delay),)

    def stop(self) -> tuple[Output, ...]:
        """Cancel the timer: the slot is decided, the next one opens, or b has a new counter."""
        if not self._timer_runs:
            return ()
        self._timer_runs = False
        return (CancelTimer(self._slot, BALLOT_TIMER),)
