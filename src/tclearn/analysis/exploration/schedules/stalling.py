"""Draws the moves with which liars hold off a decision, without knowledge of the protocol.

The known livelocks share a pattern. Just before a deadline, the liars help a few hospitals some
steps forward, for example to a lock. Just after it, they help the others to start the next round
without hearing of that. The *opening*, before the network is timely, sets up the first such lock.
"""

from collections.abc import Collection, Mapping, Sequence
from itertools import product
from random import Random
from typing import Final, NamedTuple

from .attacker import Episode
from .leading import announce_late, propose_stale
from .replica import Replica
from .schedule import LIAR, Action, Move, Schedule, Setup
from .timely import TimelyRun

_OPENING_ROUND_MAX: Final = 3
"""The latest round in which messages may begin to arrive without delay."""
_TIMERS_PER_ROUND_MAX: Final = 3
"""The most timers fired at a hospital, per round, to bring it into a later round."""
_EXCHANGES: Final = (0, 0, None, None, 1, 1, 1, 2, 2, 2, 3)
"""The values from which `Tactic.before` and `Tactic.after` are drawn."""
_OPENING_EXCHANGES: Final = (None, None, 2, 3, 3, 4, 5)
"""The choices for the number of message exchanges in a run's first attack.

That attack must get far enough for a hospital to lock a value.
"""
_RANKED_GROUP_SHARE: Final = 0.7
"""The probability that the liars choose their group by its progress, and not at random."""
_REPEAT_SHARE: Final = 0.7
"""The probability of repeating an earlier opening, or a tactic with which the run has survived."""
_RIVAL_VALUES_SHARE: Final = 0.5
"""The probability that the first leader prefers one value, and all other hospitals the other."""
_SECOND_EPISODE_SHARE: Final = 0.25
"""The probability of one more random attack episode before the network becomes timely."""
_LEADING_SHARE: Final = 0.5
"""The probability that a new tactic has `Tactic.leads` set."""


class Tactic(NamedTuple):
    """How the Byzantine hospitals act just before and after honest hospitals' timers expire.

    `before` and `after` count the message exchanges in which they agree with a group of honest
    hospitals. None means that they play a random `Episode` instead.
    """

    before: int | None
    """The exchanges just before the timers expire."""
    after: int | None
    """The exchanges just after the timers expire."""
    leads: bool
    """Whether the Byzantine hospitals also send a leader's messages.

    Honest hospitals ignore such messages in a round that another hospital leads.
    """


class Openings:
    """Draws the first phase of a livelock attack, in which messages can still be delayed."""

    def __init__(self, hospital_count: int, liars: int | Collection[int], rng: Random) -> None:
        self._count = hospital_count
        self._liars = liars
        self._rng = rng
        self._played: dict[tuple[int, ...], list[Schedule]] = {}
        """Earlier attacks that left all undecided, by the sorted counts of stages reached."""

    def choose(self) -> Schedule:
        """Return a fresh setup, or an earlier attack that left some hospitals ahead of most."""
        rng = self._rng
        if not self._played or rng.random() >= _REPEAT_SHARE:
            return Schedule(self._draw_setup())
        rivals = rng.choices(list(self._played), k=3)
        progress = max(rivals, key=lambda each: each[-1] - each[len(each) // 2])
        return rng.choice(self._played[progress])

    def play(self, run: TimelyRun, start: Schedule) -> None:
        """Play the first phase from `start`, and then make the network timely.

        It gives up before that if a stall is no longer a possible finding, or the round is too
        late.
        """
        rng = self._rng
        run.play(start)
        if run.blocked:
            return
        if not start.moves:
            self._attack(run)
        if rng.random() < _SECOND_EPISODE_SHARE:
            _play_episode(run, rng)
        top = run.round + rng.choice((0, 1, 1))
        restarted = any(move.action is Action.RESTART for move in run.moves)
        if top > _OPENING_ROUND_MAX or run.decisions or restarted:
            return
        # Many protocols leave it to a pacemaker to bring all hospitals into the same round.
        for index, replica in run.replicas.items():
            for _ in range(_TIMERS_PER_ROUND_MAX * top):
                if replica.round < top:
                    run.apply(Move(index, Action.TIMEOUT))
        _interfere(run, rng.choice((0, 1, 1, 2)), _rank_laggards(run), rng)
        run.wait()

    def _draw_setup(self) -> Setup:
        rng, count, liars = self._rng, self._count, self._liars
        if isinstance(liars, int):
            liars = rng.sample(range(count), min(liars, count - 1))
        leader = rng.randrange(count)
        values = rng.choices("AB", k=count)
        # A lock hinders only a later leader who proposes another value.
        if rng.random() < _RIVAL_VALUES_SHARE:
            values = ["A" if index == leader else "B" for index in range(count)]
        roles = (LIAR if index in liars else value for index, value in enumerate(values))
        return Setup(leader, "".join(roles))

    def _attack(self, run: TimelyRun) -> None:
        for index, number in product(run.replicas, (0, 1)):
            run.apply(Move(index, Action.JUSTIFY, number=number))
        leader_first = {index: index != run.setup.leader for index in run.replicas}
        _interfere(run, self._rng.choice(_OPENING_EXCHANGES), leader_first, self._rng)
        replicas = run.replicas.values()
        if run.decisions or run.round > 1:
            return
        reached = (
            {stage for features in replica.signed for stage in features.milestones}
            for replica in replicas
        )
        progress = tuple(sorted(map(len, reached)))
        self._played.setdefault(progress, []).append(run.schedule())


def play_instant(run: TimelyRun, earlier: Sequence[Tactic], rng: Random) -> Tactic:
    """Play the attack around one timer deadline, and return the tactic that was used.

    That is usually one of the `earlier` tactics.
    """
    tactic = Tactic(rng.choice(_EXCHANGES), rng.choice(_EXCHANGES), rng.random() < _LEADING_SHARE)
    if earlier and rng.random() < _REPEAT_SHARE:
        tactic = rng.choice(earlier)
    _interfere(run, tactic.before, _rank_frontrunners(run), rng)
    if tactic.leads:
        announce_late(run, rng)
    for index in run.due():
        run.apply(Move(index, Action.TIMEOUT))
    _interfere(run, tactic.after, _rank_laggards(run), rng)
    if tactic.leads:
        propose_stale(run, rng)
    run.wait()
    return tactic


def _rank_frontrunners(run: TimelyRun) -> dict[int, int]:
    """Rank first the hospitals that signed most in this round, as they are nearest to a lock."""
    return {index: -_count_signed(each, run.round) for index, each in run.replicas.items()}


def _rank_laggards(run: TimelyRun) -> dict[int, int]:
    """Rank first the hospitals that signed least in the last round, as they know of no lock."""
    return {index: _count_signed(each, run.round - 1) for index, each in run.replicas.items()}


def _count_signed(replica: Replica, number: int) -> int:
    return sum(features.round == number for features in replica.signed)


def _play_episode(run: TimelyRun, rng: Random) -> None:
    if not run.decisions:
        Episode(run, rng).play()


def _interfere(
    run: TimelyRun, exchanges: int | None, ranks: Mapping[int, int], rng: Random
) -> None:
    """Let the liars echo the statements of a group that is a quorum together with them.

    The last exchange reaches only a part of the group, which leaves some hospitals ahead.

    The group mostly consists of the hospitals with the lowest `ranks`.
    """
    if exchanges is None:
        _play_episode(run, rng)
        return
    if run.decisions:
        return
    order = rng.sample(list(run.replicas), len(run.replicas))
    if rng.random() < _RANKED_GROUP_SHARE:
        order.sort(key=ranks.__getitem__)
    names = [run.replicas[index].hospital for index in order]
    group = order[: max(1, run.liars.quorum_with(names, names[0]))]
    for exchanges_left in reversed(range(exchanges)):
        reached = group if exchanges_left else group[: rng.choice((1, rng.randint(1, len(group))))]
        for index in reached:
            for features, number, *_ in run.replicas[index].sent[-1:]:
                run.apply(Move(index, Action.ECHO, index, features.round, number))
            for move in [each for each in run.pending[index] if each.sender in group]:
                run.apply(move)
