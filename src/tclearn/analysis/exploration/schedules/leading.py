"""Draws the moves with which a Byzantine leader sustains a livelock in a custom protocol.

A silent leader gives the others a whole round to learn of the highest lock. To prevent that, the
leader proposes a stale value, and completes a quorum for it just before the deadline. The phases in
which only a leader speaks are inferred from the run: they have one signer in each round.
"""

from collections import Counter
from collections.abc import Callable, Iterable
from random import Random
from typing import Final

from tclearn.consensus.statements import OwnStatement

from .schedule import Action, Move
from .timely import TimelyRun

_RECENT_ROUNDS: Final = 3
"""The number of earlier rounds whose honest messages a Byzantine leader imitates."""


def propose_stale(run: TimelyRun, rng: Random) -> None:
    """Make a Byzantine leader propose to all hospitals what an honest one signed recently."""
    phases = _find_leader_phases(run)[:1]
    claims = {(each.value, each.more) for signed in _list_recent(run) for each in signed}
    _deliver_matching_lie(
        run, run.replicas, lambda e: e.phase in phases and (e.value, e.more) in claims, rng
    )


def announce_late(run: TimelyRun, rng: Random) -> None:
    """Send one hospital a leader's message of a later phase, for a value now being voted on."""
    phases = _find_leader_phases(run)[1:]
    values = {
        value
        for replica in run.replicas.values()
        for features in replica.signed[-1:]
        for value in features.values
    }
    receiver = rng.choice(list(run.replicas))
    _deliver_matching_lie(
        run, [receiver], lambda each: each.phase in phases and each.value in values, rng
    )


def _deliver_matching_lie(
    run: TimelyRun, receivers: Iterable[int], fits: Callable[[OwnStatement], bool], rng: Random
) -> None:
    """Deliver a random lie of the current round that satisfies `fits`, if there is one."""
    if run.decisions or not run.plugins:
        return
    numbers = [
        number
        for number, lie in enumerate(run.lies.of_round(run.round))
        if isinstance(lie.statement, OwnStatement) and fits(lie.statement)
    ]
    if numbers:
        number = rng.choice(numbers)
        for index in receivers:
            run.apply(Move(index, Action.LIE, 0, run.round, number))


def _find_leader_phases(run: TimelyRun) -> list[str]:
    """Return the phases in which only a leader signs, in order.

    The list is empty if an honest hospital leads the current round.
    """
    signers: Counter[tuple[str, int]] = Counter()
    positions: dict[str, int] = {}
    for signed in _list_recent(run):
        earlier: Counter[int] = Counter()
        for each in signed:
            signers[each.phase, each.round] += 1
            positions[each.phase] = max(positions.get(each.phase, 0), earlier[each.round])
            earlier[each.round] += 1
    common = {phase for (phase, _), count in signers.items() if count > 1}
    phases = sorted((each for each in positions if each not in common), key=positions.__getitem__)
    return [] if any((phase, run.round) in signers for phase in phases[:1]) else phases


def _list_recent(run: TimelyRun) -> list[list[OwnStatement]]:
    """For each honest hospital, what it has signed in this round and in the recent ones."""
    first = run.round - _RECENT_ROUNDS
    return [
        [
            features.statement
            for features in replica.signed
            if features.round >= first and isinstance(features.statement, OwnStatement)
        ]
        for replica in run.replicas.values()
    ]
