"""Draws the moves with which liars hold off a decision, without knowledge of the protocol.

The known livelocks share a pattern. Just before a deadline, the liars help a few hospitals some
steps forward, for example to a lock. Just after it, they help the others to start the next round
without hearing of that. The *opening*, before the network is timely, sets up the first such lock.
"""

from collections.abc import Callable, Sequence
from itertools import product
from random import Random
from typing import Final, NamedTuple

from .attacker import Episode
from .schedule import Action, Move, Schedule, Setup
from .timely import TimelyRun

_OPENING_ROUND_MAX: Final = 3
"""The last round in which the network becomes timely."""
_TIMERS_PER_ROUND_MAX: Final = 3
"""Timers that may expire at a hospital to bring it into the next round."""
_EXCHANGES: Final = (0, 0, None, None, 1, 1, 1, 2, 2, 2, 3)
"""The choices for each half of a `Tactic`."""
_REPEATS: Final = 0.7
"""The chance to repeat an earlier opening, or a tactic with which the run has survived."""
_SECOND_EPISODE: Final = 0.25
"""The chance that an opening gets one more episode."""


class Tactic(NamedTuple):
    """For how many exchanges the liars agree with a group; None for an `Episode` instead."""

    before: int | None
    """Just before the timers of an instant expire."""
    after: int | None
    """Just after that."""


class Openings:
    """Draws the part of a run before the network is timely."""

    def __init__(self, draw_setup: Callable[[Random], Setup], rng: Random) -> None:
        self._draw_setup = draw_setup
        self._rng = rng
        self._played: dict[tuple[int, ...], list[Schedule]] = {}
        """Undecided attacks, by the sorted numbers of milestones that the hospitals reached."""

    def choose(self) -> Schedule:
        """A new setup, or an earlier attack that left some hospitals ahead of most others."""
        rng = self._rng
        if not self._played or rng.random() >= _REPEATS:
            return Schedule(self._draw_setup(rng))
        rivals = rng.choices(list(self._played), k=3)
        progress = max(rivals, key=lambda each: each[-1] - each[len(each) // 2])
        return rng.choice(self._played[progress])

    def play(self, run: TimelyRun, start: Schedule) -> None:
        """Play from a chosen start until the network is timely, or give up before that."""
        rng = self._rng
        run.play(start)
        if run.blocked:
            return
        if not start.moves:
            self._attack(run)
        if rng.random() < _SECOND_EPISODE:
            _interfere(run, None, rng)
        top = max(each.round for each in run.replicas.values()) + rng.choice((0, 1, 1))
        restarted = any(each.action is Action.RESTART for each in run.moves)
        if top > _OPENING_ROUND_MAX or run.decisions or restarted:
            return
        # Many protocols leave it to a pacemaker to bring all hospitals into the same round.
        for index, replica in run.replicas.items():
            for _ in range(_TIMERS_PER_ROUND_MAX * top):
                if replica.round < top:
                    run.apply(Move(index, Action.TIMEOUT))
        _interfere(run, rng.choice((0, 1, 1, 2)), rng)
        run.wait()

    def _attack(self, run: TimelyRun) -> None:
        for index, number in product(run.replicas, (0, 1)):
            run.apply(Move(index, Action.JUSTIFY, number=number))
        _interfere(run, self._rng.choice((None, None, 2, 3, 4)), self._rng)
        replicas = run.replicas.values()
        if run.decisions or max(each.round for each in replicas) > 1:
            return
        reached = ({stage for e in each.signed for stage in e.milestones} for each in replicas)
        progress = tuple(sorted(map(len, reached)))
        self._played.setdefault(progress, []).append(run.schedule())


def play_instant(run: TimelyRun, earlier: Sequence[Tactic], rng: Random) -> Tactic:
    """Play up to the next deadline, mostly with one of the `earlier` tactics; return the tactic."""
    tactic = Tactic(rng.choice(_EXCHANGES), rng.choice(_EXCHANGES))
    if earlier and rng.random() < _REPEATS:
        tactic = rng.choice(earlier)
    _interfere(run, tactic.before, rng)
    for index in run.due():
        run.apply(Move(index, Action.TIMEOUT))
    _interfere(run, tactic.after, rng)
    run.wait()
    return tactic


def _interfere(run: TimelyRun, exchanges: int | None, rng: Random) -> None:
    """Agree with a group that is a quorum with the liars; the last exchange reaches only a part."""
    if run.decisions:
        return
    if exchanges is None:
        Episode(run, rng).play()
        return
    order = rng.sample(list(run.replicas), len(run.replicas))
    names = [run.replicas[index].hospital for index in order]
    group = order[: max(1, run.liars.quorum_with(names, names[0]))]
    for left in reversed(range(exchanges)):
        for index in group if left else group[: rng.randint(1, len(group))]:
            for features, number, *_ in run.replicas[index].sent[-1:]:
                run.apply(Move(index, Action.ECHO, index, features.round, number))
            for move in [each for each in run.pending[index] if each.sender in group]:
                run.apply(move)
