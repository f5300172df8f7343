"""The meaning of a ballot statement, as the four predicates of federated voting.

    statement      votes prepare   accepts prepared   votes commit   accepts commit
    PREPARE        b               p, p'              nC .. nH       -
    CONFIRM        (inf, x)        (nP, x)            nC .. inf      nC .. nH
    EXTERNALIZE    (inf, x)        (inf, x)           c.n .. inf     c.n .. inf

The letters are those of the fields in `consensus.statements`. A ballot is (n, x), a counter and a
value, and inf is `COUNTER_MAX`.

Source: draft-mazieres-dinrg-scp-05, sections 3.5 to 3.8; stellar-core ``BallotProtocol.cpp``.
"""

from collections.abc import Hashable, Sequence, Set
from dataclasses import dataclass, field
from functools import lru_cache

from tclearn.crypto.digest import Digest

from ...statements import COUNTER_MAX, Ballot, BallotStatement, Confirm, Externalized, Prepare

NO_BALLOT = Ballot(0, Digest(b""))
"""A node's b before its first ballot: below all ballots, and compatible with none."""

_READ_MAX = 4096
"""The size of the cache of parsed statements: all nodes of a run receive the same ones."""


def is_compatible(first: Ballot, second: Ballot) -> bool:
    """Whether two ballots have the same value."""
    return first.value == second.value


def covers(high: Ballot, low: Ballot) -> bool:
    """Whether preparing ``high`` also prepares ``low``, which is compatible and no higher."""
    return low.value == high.value and low.counter <= high.counter


def aborts(high: Ballot | None, low: Ballot) -> bool:
    """Whether preparing ``high`` aborts ``low``: it is lower and incompatible."""
    return high is not None and low.value != high.value and low < high


@dataclass(frozen=True, slots=True, eq=False)
class Pledge:
    """A parsed ballot statement: what its sender votes for and accepts.

    A range of counters is (lowest, highest), both included.
    """

    value: Digest
    """The value of the ballots whose commit the statement concerns."""
    counter: int
    """The counter of the sender's current ballot; `COUNTER_MAX` for EXTERNALIZE."""
    votes_prepare: Ballot
    """Votes to prepare this ballot and, with it, each lower compatible one."""
    accepts_prepared: tuple[Ballot, ...]
    """Accepts these ballots as prepared and, with each, each lower compatible one."""
    votes_commit: tuple[int, int] | None
    """Votes to commit these counters with ``value``."""
    accepts_commit: tuple[int, int] | None
    """Accepts the commit of these counters with ``value``."""
    ballots: tuple[Ballot, ...]
    """The ballots that the sender votes to prepare or accepts as prepared, unique and highest
    first."""
    boundaries: tuple[int, ...]
    """The ballot counters at which the set of nodes that support a commit may change."""
    terms: Set[Hashable] = field(init=False)
    """The subjects of the quorum queries that this statement can cause: each of ``ballots``, and
    each (value, boundary)."""

    def __post_init__(self) -> None:
        commits = ((self.value, counter) for counter in self.boundaries)
        object.__setattr__(self, "terms", frozenset((*self.ballots, *commits)))

    def prepares(self, ballot: Ballot) -> bool:
        """Whether the statement votes to prepare ``ballot``."""
        vote = self.votes_prepare
        return ballot.value == vote.value and ballot.counter <= vote.counter

    def prepared(self, ballot: Ballot) -> bool:
        """Whether the statement accepts ``ballot`` as prepared."""
        for accepted in self.accepts_prepared:
            if ballot.value == accepted.value and ballot.counter <= accepted.counter:
                return True
        return False

    def commits(self, value: Digest, low: int, high: int) -> bool:
        """Whether the statement votes to commit the counters ``low`` to ``high`` with ``value``."""
        votes = self.votes_commit
        if votes is None or self.value != value:
            return False
        return votes[0] <= low and high <= votes[1]

    def committed(self, value: Digest, low: int, high: int) -> bool:
        """Whether the statement accepts the commit of ``low`` to ``high`` with ``value``."""
        accepts = self.accepts_commit
        if accepts is None or self.value != value:
            return False
        return accepts[0] <= low and high <= accepts[1]

    def candidates(self, top: Ballot) -> Sequence[Ballot]:
        """The ballots up to ``top``, compatible with it, that this statement may help prepare."""
        value = top.value
        counter = top.counter
        compatible = [
            ballot for ballot in self.ballots if ballot.value == value and ballot.counter <= counter
        ]
        if self.accepts_commit is not None and self.value == value:
            compatible.append(top)  # CONFIRM and EXTERNALIZE vote for whatever is compatible
        return compatible


def read(statement: BallotStatement) -> Pledge:
    """Parse a statement."""
    return parse_cached(statement)


@lru_cache(_READ_MAX)
def parse_cached(statement: BallotStatement) -> Pledge:
    """Parse a ballot statement, and cache the result."""
    match statement:
        case Prepare():
            return _read_prepare(statement)
        case Confirm():
            return _read_confirm(statement)
        case Externalized():
            return _read_externalized(statement)


def _read_prepare(statement: Prepare) -> Pledge:
    ballot = statement.ballot
    low = statement.commit_counter  # 0 without a vote to commit
    high = statement.high_counter
    both = (statement.prepared, statement.prepared_prime)
    accepted = tuple(prepared for prepared in both if prepared is not None)
    # A node's own statement has `NO_BALLOT` until its first ballot, and nobody prepares that.
    named = {ballot, *accepted} - {NO_BALLOT}
    votes_commit = None
    boundaries: tuple[int, ...] = ()
    if low:
        votes_commit = (low, high)
        boundaries = (low, high)
    return Pledge(
        value=ballot.value,
        counter=ballot.counter,
        votes_prepare=ballot,
        accepts_prepared=accepted,
        votes_commit=votes_commit,
        accepts_commit=None,
        ballots=tuple(sorted(named, reverse=True)),
        boundaries=boundaries,
    )


def _read_confirm(statement: Confirm) -> Pledge:
    value = statement.ballot.value
    low = statement.commit_counter
    high = statement.high_counter
    infinite = Ballot(COUNTER_MAX, value)
    prepared = Ballot(statement.prepared_counter, value)
    return Pledge(
        value=value,
        counter=statement.ballot.counter,
        votes_prepare=infinite,
        accepts_prepared=(prepared,),
        votes_commit=(low, COUNTER_MAX),
        accepts_commit=(low, high),
        ballots=(infinite, prepared) if prepared < infinite else (infinite,),
        boundaries=(low, high),
    )


def _read_externalized(statement: Externalized) -> Pledge:
    value = statement.commit.value
    low = statement.commit.counter
    infinite = Ballot(COUNTER_MAX, value)
    return Pledge(
        value=value,
        counter=COUNTER_MAX,
        votes_prepare=infinite,
        accepts_prepared=(infinite,),
        votes_commit=(low, COUNTER_MAX),
        accepts_commit=(low, COUNTER_MAX),
        ballots=(infinite,),
        boundaries=(low, statement.high_counter, COUNTER_MAX),
    )
