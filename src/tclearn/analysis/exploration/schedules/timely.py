"""Plays a run in which messages stop being delayed, while Byzantine hospitals keep attacking.

From the first `Action.WAIT` on, messages take no time and timers take what they were set to. Time
then passes in *instants*, from one deadline to the next. Within an instant, the attacker orders its
lies, the messages and the timers that are due. Whatever it leaves out happens at the end of the
instant, so no list of moves can make a message late.
"""

from collections.abc import Mapping
from copy import copy
from dataclasses import dataclass, replace
from itertools import product
from typing import Any, Final

from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.config.user_code.plugins import PluginError
from tclearn.consensus.messages import Receive
from tclearn.consensus.statements import Message
from tclearn.crypto.digest import Digest
from tclearn.simulation.consensus_only.properties import Property, Violation

from ..system import value_digests
from .execution import Execution, Observer, Testbed
from .replica import Replica
from .schedule import LIES, Action, Move, Schedule, Setup

ROUNDS_PER_HOSPITAL: Final = 6
"""A run is livelocked after this many undecided rounds per hospital, so each could have led
often."""
_LIE_ROUNDS_FACTOR: Final = 4
"""Lies are generated for this multiple of a livelock's rounds, since hospitals may skip rounds."""

_Votes = Mapping[tuple[str, int], Digest | None]
"""The value that the liars have signed in each phase and round."""


def count_livelock_rounds(testbed: Testbed) -> int:
    """The rounds of a timely network within which some honest hospital must decide."""
    return ROUNDS_PER_HOSPITAL * len(testbed.hospitals)


@dataclass(frozen=True, slots=True)
class _State:
    """A snapshot of the honest hospitals between two timer deadlines."""

    snapshots: tuple[Any, ...]
    replicas: Mapping[int, Replica]
    survived: int
    lowest_round: int
    votes: _Votes


@dataclass(frozen=True, slots=True)
class SavedRun:
    """A run that was saved between two timer deadlines, so that it can be continued."""

    schedule: Schedule
    state: _State | None = None
    """A snapshot that avoids replaying the schedule; None if the nodes cannot be saved."""


class TimelyRun(Execution):
    """An `Execution` that also supports `Action.WAIT`, which makes the network timely."""

    def __init__(self, testbed: Testbed, setup: Setup, observer: Observer | None = None) -> None:
        super().__init__(testbed, setup, observer)
        self.timely = False
        """Whether messages now arrive without delay, and timers expire on time."""
        self.survived = 0
        """The number of rounds that all honest hospitals have completed on the timely network."""
        self.livelock: Violation | None = None
        """The livelock that `finish` found; also the violation, unless the protocol allows it."""
        self.forbids_double_votes = False
        """Whether a lie is left out if the liars have signed another value in its phase."""
        self._votes: _Votes = {}
        self._attacker_moves: list[Move] = []
        """The attacker's moves, without those that the network makes by itself."""
        self._gossiped = 0
        """How many of the attacker's moves have been gossiped to all hospitals."""
        self._lowest_round = 0
        self._heals = False

    @property
    def round(self) -> int:
        """The highest round of an honest hospital."""
        return max(replica.round for replica in self._honest)

    @property
    def is_livelocked(self) -> bool:
        """Whether the run has been undecided for enough rounds to count as a livelock."""
        return self.survived >= count_livelock_rounds(self.testbed) and self._is_stalled()

    @property
    def is_deadlocked(self) -> bool:
        """Whether the run is undecided, and nothing will happen unless a liar sends a message."""
        busy = any(replica.timers for replica in self._honest) or any(self.pending.values())
        return not busy and self._is_stalled()

    def apply(self, move: Move) -> bool:
        """Play an attacker's move, unless it is impossible once messages arrive without delay."""
        if self.violation is not None or (self.timely and not self._is_timely(move)):
            return False
        if self.forbids_double_votes and move.action in LIES and not self._note_votes(move):
            return False
        # The move is noted first, so that an error in a custom protocol can be replayed.
        self._attacker_moves.append(move)
        if move.action is Action.WAIT:
            self._end_instant()
            self._advance_clocks()
            return False
        return self._play(move)

    def wait(self) -> None:
        """Deliver all pending messages, fire due timers, and advance to the next deadline."""
        self.apply(Move(next(iter(self.replicas)), Action.WAIT))

    def finish(self, *, heals: bool) -> None:
        """Check termination now or, if `heals` is set, after the liars have fallen silent."""
        self._heals = heals
        if heals:
            self.heal()
        elif self.is_livelocked:
            reason = (
                f"attackers kept every honest hospital from deciding for {self.survived} rounds "
                "of a timely network"
            )
            self.livelock = Violation(Property.TERMINATION, reason)
            if self.testbed.terminates_under_attack:
                self.violation = self.livelock

    def schedule(self) -> Schedule:
        """Return the schedule that reproduces this run so far."""
        return Schedule(self.setup, tuple(self._attacker_moves), self._heals)

    def due(self) -> list[int]:
        """Return the positions of the hospitals with a timer that expires now."""
        return [i for i, each in self.replicas.items() if each.timers and each.timers[0][0] == 0]

    def save(self) -> SavedRun:
        """Save the run directly after a wait."""
        if self.setup.judged or any(self.pending.values()):
            return SavedRun(self.schedule())
        try:
            snapshots = tuple(agreement.snapshot() for agreement in self._agreements.values())
        except PluginError:  # a user's object need not be one that can be pickled
            return SavedRun(self.schedule())
        replicas = {index: copy(each) for index, each in self.replicas.items()}
        state = _State(snapshots, replicas, self.survived, self._lowest_round, self._votes)
        return SavedRun(self.schedule(), state)

    def restore(self, saved: SavedRun) -> None:
        """Bring a new run of the same setup to where a saved one was."""
        state = saved.state
        if state is None:
            self.play(saved.schedule)
            return
        for agreement, snapshot in zip(self._agreements.values(), state.snapshots, strict=True):
            agreement.restore(snapshot)
        for index, replica in state.replicas.items():
            self.replicas[index] = replace(replica, node=self.replicas[index].node)
        self._honest = tuple(self.replicas.values())
        self._justified = set(value_digests()[:2])
        self._attacker_moves = list(saved.schedule.moves)
        self._gossiped = len(self._attacker_moves)
        self.survived = state.survived
        self._lowest_round = state.lowest_round
        self._votes = state.votes
        self._become_timely()

    def _is_timely(self, move: Move) -> bool:
        if move.action is Action.TIMEOUT:
            return move.receiver in self.due()
        return move.action not in (Action.JUSTIFY, Action.RESTART)

    def _note_votes(self, lie: Move) -> bool:
        """Record the liars' votes in a move; return False if one contradicts an earlier vote."""
        votes = dict(self._votes)
        for event in self._inputs(lie):
            match event:
                case Receive(sender, Message() as vote) if sender in self.liars.names:
                    if votes.setdefault((vote.phase, vote.round), vote.value) != vote.value:
                        return False
        self._votes = votes
        return True

    def _become_timely(self) -> None:
        self.timely = True
        round_max = _LIE_ROUNDS_FACTOR * count_livelock_rounds(self.testbed)
        self.lies = self.testbed.lies(self.begin.slot, round_max)

    def _end_instant(self) -> None:
        if not self.timely:
            self._become_timely()
            self._lowest_round = min(replica.round for replica in self._honest)
            # A value that is justified for one hospital becomes justified for all.
            for index, number in product(self.replicas, (0, 1)):
                self._play(Move(index, Action.JUSTIFY, number=number))
        self._gossip()
        self._deliver_all()
        while self.violation is None and (due := self.due()):
            self._play(Move(due[0], Action.TIMEOUT))
            self._deliver_all()
        lowest_round = min(replica.round for replica in self._honest)
        if lowest_round > self._lowest_round:
            self.survived += 1
        self._lowest_round = lowest_round

    def _gossip(self) -> None:
        """Forward new lies to all: a custom protocol may rely on gossip, as Tendermint does."""
        if is_plugin(self.testbed.system.protocol):
            told = [move for move in self._attacker_moves[self._gossiped :] if move.action in LIES]
            copies = (lie._replace(receiver=index) for lie in told for index in self.replicas)
            for move in dict.fromkeys(copies):
                self._play(move)
        self._gossiped = len(self._attacker_moves)

    def _advance_clocks(self) -> None:
        passed_us = min(
            (replica.timers[0][0] for replica in self._honest if replica.timers), default=0
        )
        for replica in self._honest:
            replica.timers = tuple((left_us - passed_us, name) for left_us, name in replica.timers)


def replay(testbed: Testbed, schedule: Schedule) -> TimelyRun:
    """Play any schedule from the start of the slot, and check its properties."""
    run = TimelyRun(testbed, schedule.setup)
    run.play(replace(schedule, heals=False))
    run.finish(heals=schedule.heals)
    return run


def resume(testbed: Testbed, saved: SavedRun) -> TimelyRun:
    """A new run that continues a saved one."""
    run = TimelyRun(testbed, saved.schedule.setup)
    run.restore(saved)
    return run
