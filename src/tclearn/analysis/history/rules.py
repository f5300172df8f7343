"""The rules of SCP and PBFT by which a quorum or a blocking set causes a step.

They are used only to explain a history: `reasons` checks which of them the received statements
satisfy. A *blocking set* intersects every slice of a hospital. A `Pledge` is what an SCP ballot
statement votes for and accepts.

Sources: Mazières, The Stellar Consensus Protocol (2015), sections 5 and 6; Castro and Liskov,
Practical Byzantine Fault Tolerance (OSDI 1999), section 4.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from operator import eq

from tclearn.consensus.protocols.scp.predicates import Pledge, read
from tclearn.consensus.statements import (
    Ballot,
    BallotStatement,
    Confirm,
    Externalized,
    NewView,
    Nominate,
    Prepare,
    PrePrepare,
    Statement,
    ViewChange,
    ViewCommit,
    ViewPrepare,
)
from tclearn.crypto.digest import Digest

from .wording import Namer, format_ballot

_Test = Callable[[Statement], bool]


@dataclass(frozen=True, slots=True)
class Rule:
    """One way in which the statements of others cause a step."""

    effect: str
    """What the hospital does, such as "commits A"."""
    cause: str
    """What the quorum or blocking set has done, such as "has prepared it"."""
    counts: _Test
    """Tests whether a statement puts its signer into the quorum or blocking set."""
    is_blocking: bool = False
    """Whether a blocking set suffices; otherwise the rule needs a quorum."""


def list_signing_rules(
    statement: Statement, earlier: Sequence[Statement], name: Namer
) -> Iterator[Rule]:
    """Yield the rules that may lead to a statement from the hospital's `earlier` ones."""
    match statement:
        case Nominate(accepted=accepted):
            for value in accepted:
                if not any(map(_accepts_nominated(value), earlier)):
                    effect = f"accepts {name(value)} as nominated"
                    yield from _accept(effect, _nominates(value), _accepts_nominated(value))
        case Prepare() | Confirm():
            ballots = (
                message for message in reversed(earlier) if isinstance(message, Prepare | Confirm)
            )
            yield from _list_ballot_rules(statement, next(ballots, None), name)
        case Externalized():
            yield from list_deciding_rules(statement.commit.value, [statement], name)
        case ViewCommit(view=view, value=value):
            cause = f"has prepared it in view {view}"
            yield Rule(f"commits {name(value)}", cause, partial(_prepares_in, view, value))
        case ViewChange(view=view):
            yield Rule(
                f"asks for view {view}",
                "has left the earlier views",
                lambda message: isinstance(message, ViewChange) and message.view >= view,
                is_blocking=True,
            )
        case NewView(view=view):
            yield Rule(
                f"opens view {view}",
                "has asked for it",
                lambda message: isinstance(message, ViewChange) and message.view == view,
            )
        case _:
            pass  # it follows from a validation, a leader's statement or a timer


def list_deciding_rules(value: Digest, known: Iterable[Statement], name: Namer) -> Iterator[Rule]:
    """Yield a rule for each view or ballot in which the `known` statements commit a value."""
    effect = f"decides {name(value)}"
    for message in known:
        if isinstance(message, ViewCommit) and message.value == value:
            yield Rule(effect, f"has committed it in view {message.view}", partial(eq, message))
        elif isinstance(message, Externalized) and message.commit.value == value:
            yield Rule(effect, "has accepted its commit", _accepts_commit(message.commit))


def _list_ballot_rules(
    new: Prepare | Confirm, old: Prepare | Confirm | None, name: Namer
) -> Iterator[Rule]:
    """Yield the rules that explain the most advanced change between two SCP ballot statements."""
    value, counter = new.ballot.value, new.ballot.counter
    high = Ballot(new.high_counter, value)
    is_high_new = old is None or type(old) is not type(new) or old.high_counter != high.counter
    prepared = [
        ballot for ballot in read(new).accepts_prepared if not (old and read(old).prepared(ballot))
    ]
    if is_high_new and isinstance(new, Confirm):
        votes = _pledges(lambda pledge: pledge.commits(value, high.counter, high.counter))
        effect = f"accepts the commit of {format_ballot(high, name)}"
        yield from _accept(effect, votes, _accepts_commit(high))
    elif is_high_new and high.counter:
        verb = "votes to commit" if new.commit_counter else "confirms"
        effect = f"{verb} {format_ballot(high, name)}"
        yield Rule(effect, "has accepted it as prepared", _accepts_prepared(high))
    elif prepared:
        votes = _pledges(lambda pledge: pledge.prepares(prepared[0]))
        effect = f"accepts {format_ballot(prepared[0], name)} as prepared"
        yield from _accept(effect, votes, _accepts_prepared(prepared[0]))
    elif old is None:
        effect = f"opens a ballot for {name(value)}"
        yield Rule(effect, "has accepted it as nominated", _accepts_nominated(value))
    elif counter > old.ballot.counter:
        is_there = _pledges(lambda pledge: pledge.counter >= counter)
        yield Rule(f"goes to ballot {counter}", "has reached it", is_there, is_blocking=True)


def _accept(effect: str, votes: _Test, accepts: _Test) -> Iterator[Rule]:
    """The two ways to accept in federated voting."""
    # The blocking set is first: a hospital that follows one may thereby complete a quorum.
    yield Rule(effect, "has accepted that", accepts, is_blocking=True)
    yield Rule(
        effect, "has voted for or accepted that", lambda message: votes(message) or accepts(message)
    )


def _nominates(value: Digest) -> _Test:
    return lambda message: isinstance(message, Nominate) and value in message.votes


def _accepts_nominated(value: Digest) -> _Test:
    return lambda message: isinstance(message, Nominate) and value in message.accepted


def _accepts_prepared(ballot: Ballot) -> _Test:
    return _pledges(lambda pledge: pledge.prepared(ballot))


def _accepts_commit(ballot: Ballot) -> _Test:
    return _pledges(lambda pledge: pledge.committed(ballot.value, ballot.counter, ballot.counter))


def _pledges(test: Callable[[Pledge], bool]) -> _Test:
    return lambda message: isinstance(message, BallotStatement) and test(read(message))


def _prepares_in(view: int, value: Digest, message: Statement) -> bool:
    # PBFT 4.2: a primary's proposal is its prepare.
    if not isinstance(message, PrePrepare | NewView | ViewPrepare):
        return False
    return (message.view, message.value) == (view, value)
