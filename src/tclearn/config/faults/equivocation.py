"""Rewrites a statement for the second half of an equivocating node's peers.

One value is replaced by another of the slot throughout the statement. Its fields are then sorted
again, so that a receiver cannot tell the copy from an original.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Final

from tclearn.consensus.statements import (
    REASON_SOUND,
    Ballot,
    Confirm,
    Externalized,
    Growing,
    Message,
    NewView,
    Nominate,
    Prepare,
    PrePrepare,
    Proposal,
    Statement,
    Verdict,
    ViewChange,
    ViewCommit,
    ViewPrepare,
    Vote,
)
from tclearn.crypto.digest import Digest, digest

_CACHE_SIZE: Final = 64
"""The number of rewritten statements that are cached; each is needed once for every receiver."""

ValueSwap = Mapping[Digest, Digest]
"""Maps a consensus value to its replacement; values that it lacks stay unchanged."""


@lru_cache(_CACHE_SIZE)
def equivocate_statement(statement: Statement, values: tuple[Digest, ...]) -> Statement:
    """Return the contradicting statement that an equivocator sends to its second half of peers.

    The result is cached, so all those peers get the same object.
    """
    return swap_values(statement, make_value_swap(values))


def make_value_swap(values: Sequence[Digest]) -> ValueSwap:
    """Swap the first two values of a slot, and map every further one to the first."""
    if len(values) < 2:
        return {}
    first, second, *others = values
    return {first: second, second: first} | dict.fromkeys(others, first)


def swap_values(statement: Statement, exchange: ValueSwap) -> Statement:
    """Return the statement with its values swapped as `exchange` says; a verdict is inverted."""

    def other(value: Digest) -> Digest:
        return exchange.get(value, value)

    match statement:
        case Verdict(accept=accept):
            return replace(statement, accept=not accept, reason=false_reason(accept=not accept))
        case Proposal(slot=slot, candidate=candidate, accepted=accepted, rejected=rejected):
            # Change the candidate too: otherwise both halves would validate the same one together.
            second = digest("tclearn/second-face/v1", [candidate])
            return Proposal(slot, second, other(accepted), other(rejected))
        case Nominate(votes=votes, accepted=named):
            return replace(statement, votes=_sorted(votes, other), accepted=_sorted(named, other))
        case Prepare():
            return _swap_prepare(statement, exchange)
        case Confirm(ballot=ballot):
            return replace(statement, ballot=_swap_ballot(ballot, exchange))
        case Externalized(commit=commit):
            return replace(statement, commit=_swap_ballot(commit, exchange))
        case Message(value=value, more=more) | Growing(value=value, more=more):
            # A digest in a custom message's extra fields, such as a block's parent, is swapped too.
            rest = tuple(other(Digest(x)) if isinstance(x, bytes) else x for x in more)
            return replace(statement, value=None if value is None else other(value), more=rest)
        case ViewChange(prepared_value=value):
            return replace(statement, prepared_value=None if value is None else other(value))
        case Vote() | PrePrepare() | ViewPrepare() | ViewCommit() | NewView():
            return replace(statement, value=other(statement.value))


def false_reason(*, accept: bool) -> str:
    """Return the reason that an equivocator gives for a false verdict.

    A false rejection cites the score on its local data, which no other hospital can check.
    """
    return REASON_SOUND if accept else "local-score"


def _sorted(values: Sequence[Digest], other: Callable[[Digest], Digest]) -> tuple[Digest, ...]:
    return tuple(sorted({other(value) for value in values}))


def _swap_ballot(ballot: Ballot, exchange: ValueSwap) -> Ballot:
    return Ballot(ballot.counter, exchange.get(ballot.value, ballot.value))


def _swap_prepare(statement: Prepare, exchange: ValueSwap) -> Prepare:
    prepared, prime = (
        None if ballot is None else _swap_ballot(ballot, exchange)
        for ballot in (statement.prepared, statement.prepared_prime)
    )
    # p' stays below p and incompatible with it: ballots of one counter are ordered by value.
    if prepared is not None and prime is not None and prime >= prepared:
        prime = None
    ballot = _swap_ballot(statement.ballot, exchange)
    return replace(statement, ballot=ballot, prepared=prepared, prepared_prime=prime)
