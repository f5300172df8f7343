"""SCP's nomination: from justified values to one composite candidate for the ballots.

A node votes for its own value only if it is a leader, and otherwise follows its leaders. Each round
adds leaders. It votes only for justified values. Accepting and confirming need no justification,
because a v-blocking set or a quorum backs the value. Rounds begin with the first justified value;
nominations of others are processed as soon as the slot opens.

A slot leader that signs many proposals may leave each node with values that no other node can
justify. No node can then follow another. After some rounds, each votes for the one value that all
eventually justify: that no candidate came. The draft has no such value.

Source: draft-mazieres-dinrg-scp-05, section 3.4; Mazières 2015, section 6.1; stellar-core
``NominationProtocol.cpp``.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping, Set
from dataclasses import dataclass
from functools import lru_cache

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ...errors import ProtocolError
from ...messages import Broadcast, CancelTimer, Output, Record, SetTimer
from ...statements import Nominate
from . import leaders
from .timeouts import NOMINATION_TIMER, ScpTimeouts
from .voting import Group, Tally

LAST_RESORT_ROUND = 4
"""From this round on a node votes for the absence of a candidate, too, if that is justified."""

_STATEMENTS_MAX = 1024
"""The size of the caches of nominations: most nodes make and receive the same ones."""

Combine = Callable[[frozenset[Digest]], Digest]
"""Combines the confirmed candidates into one value. It must be the same at every node."""


@dataclass(frozen=True, slots=True, eq=False)
class ParsedNomination:
    """A parsed nomination."""

    votes: frozenset[Digest]
    """X: votes to nominate these."""
    accepted: frozenset[Digest]
    """Y: accepts these as nominated."""

    @property
    def terms(self) -> Set[Hashable]:
        """The empty set: a stored nomination adds no query to those of later statements.

        A node asks only about the values that the newest statement or the node itself names.
        """
        return frozenset()


@lru_cache(_STATEMENTS_MAX)
def build_nomination(
    slot: int, quorum_set: Digest, votes: frozenset[Digest], accepted: frozenset[Digest]
) -> Nominate:
    """Build a NOMINATE statement; nodes with equal values get the same cached object."""
    return Nominate(slot, quorum_set, tuple(sorted(votes)), tuple(sorted(accepted)))


@lru_cache(_STATEMENTS_MAX)
def read(statement: Nominate) -> ParsedNomination:
    """Parse a nomination."""
    return ParsedNomination(frozenset(statement.votes), frozenset(statement.accepted))


NominateTally = Tally[Nominate, ParsedNomination]
NominateGroup = Group[Nominate, ParsedNomination]
Snapshot = tuple[
    frozenset[NodeId],
    frozenset[Digest],
    tuple[Digest, ...],
    frozenset[Digest],
    frozenset[Digest],
    tuple[int, bool, bool],
    tuple[Nominate | None, Nominate | None],
    frozenset[tuple[NodeId, Nominate]],
]
"""Leaders, candidates, justified values, votes, accepted values, progress and statements."""


class Nomination:
    """One node's nomination in one slot."""

    def __init__(
        self,
        slot: int,
        previous: Digest,
        absent: Digest,
        quorum_set: Digest,
        bit: int,
        electorate: leaders.LeaderWeights,
        timeouts: ScpTimeouts,
        tally: NominateTally,
    ) -> None:
        """Open the nomination of a slot; `quorum_set` is the digest of the node's own.

        For `previous` and `absent`, see `Begin`.
        """
        self.tally = tally
        self.leaders: set[NodeId] = set()
        """The leaders of the rounds so far."""
        self.candidates: set[Digest] = set()
        """Z: values confirmed as nominated."""
        self._slot = slot
        self._previous = previous
        self._absent = absent
        self._quorum_set = quorum_set
        self._node = electorate.node
        self._bit = bit
        self._electorate = electorate
        self._timeouts = timeouts
        self._justified: dict[Digest, None] = {}
        """The values that this node may vote for, in the order in which they were justified."""
        self._votes: set[Digest] = set()
        """X: values that this node votes to nominate."""
        self._accepted: set[Digest] = set()
        """Y: values that this node accepts as nominated."""
        self._round = 0
        """The current round; 0 until a value is justified."""
        self._stopped = False
        """Whether the slot is over for this node, which then votes and accepts no more."""
        self._timer_runs = False
        """Whether the shell holds the round's timer; the first candidate cancels it."""
        self._own: Nominate | None = None
        """This node's newest statement, which may not be sent yet."""
        self._last_sent: Nominate | None = None
        """The last statement given to the shell. If `_own` is another object, it is still to be
        sent."""

    def justify(self, value: Digest) -> tuple[Output, ...]:
        """A value may be voted for from now on; the first one opens the first round."""
        if value in self._justified:
            return ()
        self._justified[value] = None
        if not self._round:
            return self._next_round()
        # A leader may have nominated the value before this node could justify it.
        if not self.candidates and not self._stopped:
            self._follow_leaders()
            self._settle()
        return self._outputs()

    def expire(self) -> tuple[Output, ...]:
        """The round's timer expired: draw further leaders."""
        self._timer_runs = False
        if not self._round:
            return ()
        return self._next_round()

    def receive(self, node: NodeId, bit: int, group: NominateGroup) -> tuple[Output, ...]:
        """Process the newest nomination of another node."""
        tally = self.tally
        may_matter = tally.record(node, bit, group)
        # A leader's statement can win this node's vote, even if it completes no quorum.
        follows = not self.candidates and node in self.leaders
        if self._stopped or not (may_matter or follows):
            return ()
        # `watch` and `rest` only save time: they find out how many equal statements can be skipped.
        tally.watch()
        self._promote(group.meaning)
        # `_promote` may have confirmed the first candidate, which ends the voting for new values.
        if follows and not self.candidates:
            self._follow(group.meaning)
        self._settle()
        tally.rest(group)
        return self._outputs()

    def recall(self, statement: Nominate) -> tuple[Output, ...]:
        """Resume from this node's last nomination after a crash, and send it again.

        Raises:
            ProtocolError: This node has already gone on without it.
        """
        if self._own is not None:
            raise ProtocolError("expected Recall before this node's first statement in the slot")
        self._votes.update(statement.votes)
        self._accepted.update(statement.accepted)
        self._own = statement
        self._last_sent = statement
        self.tally.changed()
        self.tally.record(self._node, self._bit, self.tally.group(statement))
        return (Broadcast(statement),)

    def snapshot(self) -> Snapshot:
        """The state of the nomination."""
        return (
            frozenset(self.leaders),
            frozenset(self.candidates),
            tuple(self._justified),
            frozenset(self._votes),
            frozenset(self._accepted),
            (self._round, self._stopped, self._timer_runs),
            (self._own, self._last_sent),
            self.tally.snapshot(),
        )

    def restore(self, snapshot: Snapshot, bits: Mapping[NodeId, int]) -> None:
        """Return to the state of a snapshot; the nomination must be new, and of the same slot."""
        leaders, candidates, justified, votes, accepted, progress, own_statements, statements = (
            snapshot
        )
        self.leaders = set(leaders)
        self.candidates = set(candidates)
        self._justified = dict.fromkeys(justified)
        self._votes = set(votes)
        self._accepted = set(accepted)
        self._round, self._stopped, self._timer_runs = progress
        self._own, self._last_sent = own_statements
        self.tally.restore(statements, bits)

    def stop(self) -> tuple[Output, ...]:
        """Nominate no further: the slot is decided, or the next one opens."""
        self._stopped = True
        return self._cancel_timer()

    def _next_round(self) -> tuple[Output, ...]:
        # SCP paper, section 6.1: with a confirmed value, a node ceases to vote for new ones.
        if self.candidates or self._stopped:
            return ()
        self._draw_leaders()
        self._follow_leaders()
        # Draft, section 3.4: only a leader brings in a value, and only if it has voted for none.
        if self._node in self.leaders and not self._votes:
            first_justified = next(iter(self._justified))
            self._votes.add(first_justified)
        # The draft has no such rule: see the module docstring.
        if self._round >= LAST_RESORT_ROUND and self._absent in self._justified:
            self._votes.add(self._absent)
        self._settle()
        outputs = self._outputs()
        if self.candidates:
            return outputs  # no further round is needed, and so no timer
        self._timer_runs = True
        delay = self._timeouts.nomination_delay_us(self._round)
        return (*outputs, SetTimer(self._slot, NOMINATION_TIMER, delay))

    def _draw_leaders(self) -> None:
        """Add the next round's leader, and skip rounds that add none."""
        for _ in range(leaders.ROUNDS_MAX):
            self._round += 1
            if len(self.leaders) == len(self._electorate.weights):
                return  # every possible leader is one already
            before = len(self.leaders)
            self.leaders |= leaders.elect_leaders(
                self._electorate, self._slot, self._previous, self._round
            )
            if len(self.leaders) > before:
                return

    def _follow_leaders(self) -> None:
        if self._justified.keys() <= self._votes:
            return  # there is nothing more to vote for
        for leader in sorted(self.leaders):
            group = self.tally.latest.get(leader)
            if group is not None:
                self._follow(group.meaning)

    def _follow(self, leader: ParsedNomination) -> None:
        """Vote for one more value of a leader: the justified one with the highest draw.

        The leader's votes are considered only if none of its accepted values is justified.
        """
        valid = [value for value in leader.accepted if value in self._justified]
        if not valid:
            valid = [value for value in leader.votes if value in self._justified]
        new = [value for value in valid if value not in self._votes]
        if new:
            self._votes.add(max(new, key=self._value_priority))

    def _value_priority(self, value: Digest) -> tuple[int, Digest]:
        priority = leaders.draw(self._slot, self._previous, leaders.Tag.VALUE, self._round, value)
        return priority, value

    def _promote(self, parsed: ParsedNomination) -> None:
        """Accept and confirm the values that a new nomination may have given enough support."""
        self._accept(parsed.votes)
        # This node votes for all that it accepts, but a statement need not.
        if not parsed.accepted <= parsed.votes:
            self._accept(parsed.accepted)
        for value in self._accepted - self.candidates:
            if self._confirms(value):
                self.candidates.add(value)
                self.tally.changed()

    def _accept(self, values: Iterable[Digest]) -> None:
        """Accept the values that federated voting allows, whether or not they are justified."""
        for value in values:
            if value not in self._accepted and self._accepts(value):
                self._accepted.add(value)
                self._votes.add(value)
                self.tally.changed()

    def _accepts(self, value: Digest) -> bool:
        return self.tally.accepts(
            lambda parsed: value in parsed.votes, lambda parsed: value in parsed.accepted
        )

    def _confirms(self, value: Digest) -> bool:
        return self.tally.ratifies(lambda named: value in named.accepted)

    def _settle(self) -> None:
        """Renew this node's own statement and count it, until no further value is accepted.

        Its own vote may complete a quorum. Values are never removed, so sizes show any change.
        """
        while True:
            own = self._own
            if own is None:
                grew = bool(self._votes)
            else:
                grew = len(self._votes) > len(own.votes) or len(self._accepted) > len(own.accepted)
            if not grew:
                return
            votes = frozenset(self._votes)
            accepted = frozenset(self._accepted)
            self._own = build_nomination(self._slot, self._quorum_set, votes, accepted)
            group = self.tally.group(self._own)
            self.tally.record(self._node, self._bit, group)
            self._promote(group.meaning)

    def _outputs(self) -> tuple[Output, ...]:
        """Return any unsent nomination, and cancel the timer once a value is confirmed."""
        outputs: tuple[Output, ...] = ()
        if self._own is not self._last_sent and self._own is not None:
            self._last_sent = self._own
            outputs = (Record(self._own), Broadcast(self._own))
        if self.candidates:
            outputs += self._cancel_timer()
        return outputs

    def _cancel_timer(self) -> tuple[Output, ...]:
        if not self._timer_runs:
            return ()
        self._timer_runs = False
        return (CancelTimer(self._slot, NOMINATION_TIMER),)
