"""Defines, for each built-in protocol, the lockstep runs that the systematic search covers.

A run is a fixed sequence of steps. In a delivery step, each honest hospital receives at most one of
the step's lies, and then the step's message from any subset of the other honest hospitals. In a
timeout step, the next timer of every hospital expires. docs/spec/exploration.md defines the class.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from tclearn.consensus.protocols.scp import BALLOT_TIMER
from tclearn.consensus.statements import (
    Ballot,
    BallotStatement,
    Confirm,
    NewView,
    Nominate,
    Prepare,
    PrePrepare,
    Statement,
    ViewChange,
    ViewCommit,
    ViewPrepare,
    Vote,
)

from .features import Features
from .replica import Replica, Sent

_NOMINATION_STEPS: Final = 4
"""The number of SCP nomination steps: two votes, accept and confirm.

That is enough for two hospitals to confirm different values.
"""


@dataclass(frozen=True, slots=True)
class ProtocolStep:
    """One step of all hospitals."""

    round: int
    """The view or ballot counter of the lies told in this step."""
    summary: Callable[[Replica], Hashable]
    """Reduces a hospital's state to what still matters after the step; equal summaries are
    merged."""
    delivers: Callable[[Features], bool] | None = None
    """Selects the messages to deliver: each sender's latest match. None in a timeout step."""
    tells: Callable[[Statement], bool] = lambda _: False
    """Selects the step's lies among those of the round."""
    chooses: int | None = None
    """PBFT: the first view whose primary has yet to choose a value after the step."""

    def message(self, sender: Replica) -> Sequence[Sent]:
        """The broadcasts that a hospital receives if it hears this sender."""
        latest = [
            broadcast
            for broadcast in sender.sent
            if self.delivers and self.delivers(broadcast.features)
        ][-1:]
        if not latest or not isinstance(latest[0].features.statement, ViewChange | NewView):
            return latest
        # Their evidence omits the sender's own statements, which the receiver may have missed.
        return [
            broadcast
            for broadcast in sender.sent[: sender.sent.index(latest[0]) + 1]
            if broadcast.features.round == self.round
            or isinstance(broadcast.features.statement, PrePrepare | NewView | ViewPrepare)
        ]


def _phase(
    kind: type[Statement],
    number: int,
    summary: Callable[[Replica], Hashable],
    chooses: int | None = None,
) -> ProtocolStep:
    return ProtocolStep(
        number,
        summary,
        lambda sent: sent.round == number and isinstance(sent.statement, kind),
        lambda lie: isinstance(lie, kind),
        chooses,
    )


def _votes(views: int) -> Iterator[ProtocolStep]:
    """Yield the steps of a plain vote. It has no views, so the votes are offered `views` times."""
    for _ in range(views):
        yield _phase(Vote, 0, lambda replica: replica.signed)


def _pbft(views: int) -> Iterator[ProtocolStep]:
    """Yield the steps of PBFT.

    Commits arrive last, because they decide in any view and an early decision only stops a timer.
    """
    for view in range(views):
        last = view == views - 1
        if view:
            yield ProtocolStep(view, partial(_pbft_summary, 0), chooses=view)
            yield _phase(ViewChange, view, partial(_pbft_summary, 0), chooses=view + 1)
        proposal = NewView if view else PrePrepare
        yield _phase(proposal, view, partial(_pbft_summary, view * last), chooses=view + 1)
        yield _phase(ViewPrepare, view, partial(_pbft_summary, views * last), chooses=view + 1)
    for view in range(views):
        yield _phase(ViewCommit, view, partial(_commits_after, view))


def _pbft_summary(first: int, replica: Replica) -> Hashable:
    """Return what still matters of a PBFT node's state, so that equal states can be merged.

    That is every commit, and its other statements from view `first` on, which a later step may
    deliver.
    """
    return frozenset(
        features
        if isinstance(features.statement, ViewChange)
        else (features.round, features.milestones)
        for features in replica.signed
        if features.round >= first or isinstance(features.statement, ViewCommit)
    )


def _commits_after(view: int, replica: Replica) -> Hashable:
    return tuple(
        features
        for features in replica.signed
        if features.round > view and isinstance(features.statement, ViewCommit)
    )


def _scp(ballots: int) -> Iterator[ProtocolStep]:
    for _ in range(_NOMINATION_STEPS - 1):
        yield _phase(Nominate, 0, lambda each: (_latest_nomination(each), _latest_ballot(each)))
    yield _phase(Nominate, 0, _scp_summary)
    for counter in range(1, ballots + 1):
        summary = _scp_summary if counter < ballots else _latest_ballot
        if counter > 1:
            yield ProtocolStep(counter, summary)
        for stage in range(4):
            final = (counter, stage) == (ballots, 3)
            tells = partial(_is_at_stage, stage)
            yield ProtocolStep(counter, (lambda _: None) if final else summary, _is_ballot, tells)


def _is_at_stage(stage: int, lie: Statement) -> bool:
    """Whether a lie votes to prepare (0), accepts that (1), votes to commit (2) or accepts (3)."""
    if isinstance(lie, Confirm):
        return stage == 3 and lie.commit_counter == 1
    if not isinstance(lie, Prepare) or lie.prepared_prime is not None or stage == 3:
        return False
    stages: tuple[tuple[Ballot | None, int], ...] = ((None, 0), (lie.ballot, 0), (lie.ballot, 1))
    return (lie.prepared, lie.commit_counter) == stages[stage]


def _is_ballot(features: Features) -> bool:
    return isinstance(features.statement, BallotStatement)


def _scp_summary(replica: Replica) -> Hashable:
    return _latest_ballot(replica), any(name == BALLOT_TIMER for _, name in replica.timers)


def _latest_ballot(replica: Replica) -> Features | None:
    return next(filter(_is_ballot, reversed(replica.signed)), None)


def _latest_nomination(replica: Replica) -> Features | None:
    return next(
        (features for features in reversed(replica.signed) if not _is_ballot(features)), None
    )


STEPS: Final[dict[str, Callable[[int], Iterator[ProtocolStep]]]] = {
    "majority": _votes,
    "authority": _votes,
    "pbft": _pbft,
    "scp": _scp,
}
"""By protocol, the function that yields its steps for a given number of views or ballots."""
