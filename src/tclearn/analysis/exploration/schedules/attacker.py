"""Draws attacks at random, as a sequence of episodes.

Uniformly random deliveries almost never complete a quorum twice. An episode therefore isolates a
group that is a quorum together with the liars, drives it towards one value, and stops at a random
point, often when only a part of the group has advanced. Half of the episodes are focused:
nothing disturbs the group. The others draw their own tactics.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product
from random import Random
from typing import Final

from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.consensus.statements import values_of
from tclearn.crypto.digest import Digest

from ..system import value_digests
from .execution import Execution
from .schedule import ACCEPTS, LIAR, REJECTS, Action, Move, Setup

_EXCHANGES: Final = (1, 1, 2, 2, 3, 3, 4, 5, 6, 8, 12)
"""The lengths from which an attack episode's number of message exchanges is drawn."""
_EXCHANGES_MAX: Final = 16
_FINAL_KINDS: Final = {"confirm": 0.2, "externalize": 0.05}
"""Lower probabilities for these kinds of lie, since SCP ignores a sender's PREPARE after them."""
_STALE_TIMERS_MAX: Final = 4
"""The maximum number of timers fired in a row at a hospital that does not react."""


def draw_setup(hospital_count: int, faulty: int, rng: Random) -> Setup:
    """Draw the leader, the liars, and each honest hospital's first value or verdict."""
    leader = rng.randrange(hospital_count)
    letters = ACCEPTS * 2 + REJECTS if rng.random() < 0.3 else "AB"
    roles = rng.choices(letters, k=hospital_count)
    # Liars do most harm as the leaders of the first rounds.
    among = min(hospital_count, faulty + 2) if rng.random() < 0.5 else hospital_count
    for turn in rng.sample(range(among), faulty):
        roles[(leader + turn) % hospital_count] = LIAR
    return Setup(leader, "".join(roles))


@dataclass(frozen=True, slots=True)
class _Tactics:
    """The attacker's choices for one episode; the defaults leave the target group undisturbed."""

    targets: dict[int, Digest]
    """The hospitals of the group, each with the value towards which it is driven."""
    isolates: bool = True
    """Whether messages from outside the group are held back."""
    censors: bool = False
    """Whether messages for other values are held back."""
    late: bool = False
    """Whether messages of rounds that the receiver has left are delivered."""
    delivers_old_support: bool = False
    """Whether old messages for the target value alone are delivered, whoever sent them."""
    early: bool = False
    """Whether the liars are one round ahead of the receiver."""
    shuffles: bool = False
    """Whether messages overtake each other."""
    delay: float = 0
    """The probability that any other message is held back in an exchange."""
    echoes: bool = False
    """Whether the liars agree with whatever the receiver says."""
    equivocates: bool = False
    """Whether the liars tell a receiver the other value as well, after its own."""
    lying: float = 1
    """The probability of each kind of lie in a round."""
    noise: float = 0
    """The probability of an arbitrary move in an exchange."""


class Episode:
    """One phase of a random attack, which drives a group of hospitals towards chosen values."""

    def __init__(self, run: Execution, rng: Random) -> None:
        self._run = run
        self._rng = rng
        self._focused = self._flip_coin(0.5)
        self._tactics = self._draw_tactics()
        self._lies_sent: set[Move] = set()
        self._signed_count_at_timeout: dict[int, int] = {}
        """How many statements each hospital had signed when a timeout only set a new timer."""
        self._lies: dict[tuple[int, Digest], list[int]] = {}

    def play(self) -> None:
        """Play the episode."""
        run, group = self._run, list(self._tactics.targets)
        self._prepare(group)
        stops_at_decision = not run.decisions
        # A decision may be several rounds away, above all a second one.
        persists = self._focused and self._flip_coin(0.3 if stops_at_decision else 0.7)
        for exchanges_left in reversed(
            range(_EXCHANGES_MAX if persists else self._rng.choice(_EXCHANGES))
        ):
            self._rng.shuffle(group)
            reached = group if exchanges_left else group[: self._rng.randint(1, len(group))]
            reacted = False
            for move in [move for receiver in reached for move in self._exchange(receiver)]:
                if run.apply(move):
                    reacted = True
                    if stops_at_decision and run.replicas[move.receiver].decided:
                        return
            if run.over or all(run.replicas[index].decided for index in group):
                return
            if not reacted:
                if not persists and self._flip_coin(0.2):
                    return
                self._lies.clear()
                self._time_out(group)

    def _flip_coin(self, probability: float) -> bool:
        return self._rng.random() < probability

    def _draw_tactics(self) -> _Tactics:
        targets, rng = self._draw_targets(), self._rng
        if self._focused:
            late, delivers_old_support, echoes = map(self._flip_coin, (0.3, 0.3, 0.7))
            return _Tactics(
                targets, late=late, delivers_old_support=delivers_old_support, echoes=echoes
            )
        return _Tactics(
            targets=targets,
            isolates=self._flip_coin(0.5),
            censors=self._flip_coin(0.4),
            late=self._flip_coin(0.4),
            early=self._flip_coin(0.2),
            shuffles=self._flip_coin(0.5),
            delay=rng.choice((0, 0, 0.3)),
            echoes=self._flip_coin(0.5),
            equivocates=self._flip_coin(0.3),
            lying=rng.choice((0, 0.5, 1, 1)),
            noise=rng.choice((0, 0.5)),
        )

    def _draw_targets(self) -> dict[int, Digest]:
        """Draw the group to attack, and the value towards which each member is driven."""
        run, rng = self._run, self._rng
        order = rng.sample(list(run.replicas), len(run.replicas))
        if self._flip_coin(0.15):
            order.sort(key=lambda index: len(run.replicas[index].signed))
        if self._focused or self._flip_coin(0.6):
            order.sort(key=lambda index: run.replicas[index].decided is not None)
        names = [run.replicas[index].hospital for index in order]
        quorum = max(1, run.liars.quorum_with(names, names[0]))
        size = rng.choice((quorum, len(order), rng.randint(1, len(order))))
        if self._focused:  # a protocol's fast path needs all hospitals
            size = len(order) if not run.decisions and self._flip_coin(0.3) else quorum
        *usual, unjustified = value_digests()
        values = [value for value in usual if value not in run.decisions[:1]]
        if self._flip_coin(0.85 if size <= quorum or self._focused else 0.5):
            values = [unjustified if self._flip_coin(0.05) else rng.choice(values)]
        return {index: rng.choice(values) for index in order[:size]}

    def _prepare(self, group: list[int]) -> None:
        """Optionally begin the episode with a restart, newly justified values or timeouts."""
        run, opening = self._run, not self._run.moves
        # A custom protocol need not handle `Recall`.
        if self._flip_coin(0.03) and not is_plugin(run.testbed.system.protocol):
            run.apply(Move(group[0], Action.RESTART))
        if self._focused or self._flip_coin(0.6):
            for index in group:
                for number in self._rng.sample((0, 1), 2):
                    run.apply(Move(index, Action.JUSTIFY, number=number))
        if self._flip_coin(0.1 if opening else 0.5):
            self._time_out(group if self._flip_coin(0.7) else list(run.replicas))

    def _time_out(self, group: list[int]) -> None:
        """Fire the timers of the whole group, or usually only of members in an earlier round."""
        replicas = self._run.replicas
        top = max(replicas[index].round for index in group)
        behind = [i for i in group if replicas[i].round < top and replicas[i].timers]
        for index in behind if behind and self._flip_coin(0.8) else group:
            for _ in range(_STALE_TIMERS_MAX):
                running = len(replicas[index].timers)
                if self._run.apply(Move(index, Action.TIMEOUT)):
                    break
                if len(replicas[index].timers) >= running > 0:
                    self._signed_count_at_timeout[index] = len(replicas[index].signed)
                    break

    def _exchange(self, receiver: int) -> list[Move]:
        """Draw one batch of moves for a hospital: new lies, pending messages, and perhaps noise."""
        lies = [each for each in self._lies_to(receiver) if each not in self._lies_sent]
        self._lies_sent.update(lies)
        moves = [*lies, *self._draw_deliveries(receiver)]
        if self._flip_coin(self._tactics.noise):
            moves += self._draw_noise(receiver)
        if self._tactics.shuffles:
            self._rng.shuffle(moves)
        return moves

    def _draw_deliveries(self, receiver: int) -> Iterator[Move]:
        tactics = self._tactics
        target = tactics.targets[receiver]
        current = self._run.replicas[receiver].round
        oldest = 0 if tactics.late else current
        for move, features in self._run.pending[receiver].items():
            withheld = (
                move.round < oldest
                or (tactics.isolates and move.sender not in tactics.targets)
                or (tactics.censors and features.values and target not in features.values)
                or self._flip_coin(tactics.delay)
            )
            recalled = (
                tactics.delivers_old_support
                and move.round < current
                and features.values == {target}
            )
            if recalled or not withheld:
                yield move

    def _lies_to(self, receiver: int) -> Iterator[Move]:
        """Yield the lies that push a hospital towards its target value."""
        run, tactics = self._run, self._tactics
        if not run.liars.names:
            return
        replica, target_value = run.replicas[receiver], tactics.targets[receiver]
        highest_round = max(run.replicas[index].round for index in tactics.targets)
        # A waiting hospital may have entered the next round without signing anything.
        if tactics.early or self._signed_count_at_timeout.get(receiver) == len(replica.signed):
            highest_round = max(highest_round, replica.round + 1)
        if self._focused and not run.decisions:
            target_value = self._find_supported_value(highest_round) or target_value
        rounds = sorted({0 if tactics.late else highest_round, replica.round, highest_round})
        values = (
            dict.fromkeys((target_value, *value_digests()[:2]))
            if tactics.equivocates
            else (target_value,)
        )
        for round_number, target in product(rounds, values):
            if (round_number, target) not in self._lies:
                self._lies[round_number, target] = list(self._draw_lies(round_number, target))
            for number in self._lies[round_number, target]:
                if tactics.early or run.can_back(run.lies.of_round(round_number)[number], receiver):
                    yield Move(receiver, Action.LIE, 0, round_number, number)
        if tactics.echoes:
            for features, number, *_ in replica.sent[-2:]:
                yield Move(receiver, Action.ECHO, receiver, features.round, number)

    def _find_supported_value(self, current: int) -> Digest | None:
        """The value that the group already supports in a round, if it is only one."""
        latest = (
            features
            for index in self._tactics.targets
            for features in self._run.replicas[index].signed[-1:]
        )
        values = {value for each in latest if each.round == current for value in each.values}
        return values.pop() if len(values) == 1 and values <= set(value_digests()) else None

    def _draw_lies(self, current: int, target: Digest) -> Iterator[int]:
        """Draw the numbers of lies that support `target` in a round, at most one of each kind."""
        lies = self._run.lies
        for kind, numbers in lies.supporting(current, target).items():
            if self._flip_coin(self._tactics.lying * _FINAL_KINDS.get(kind, 1)):
                number = numbers[0] if self._flip_coin(0.35) else self._rng.choice(numbers)
                abstains = not values_of(lies.of_round(current)[number].statement)
                yield numbers[0] if abstains and self._focused else number

    def _draw_noise(self, receiver: int) -> Iterator[Move]:
        """Draw a random lie of any nearby round, and a duplicate or copy of a random message."""
        run, rng = self._run, self._rng
        current = rng.randint(0, run.replicas[receiver].round + 2)
        if lies := run.lies.of_round(current):
            yield Move(receiver, Action.LIE, 0, current, rng.randrange(len(lies)))
        sender = rng.choice(list(run.replicas))
        if sender != receiver and run.replicas[sender].sent:
            features, number, *_ = rng.choice(run.replicas[sender].sent)
            action = rng.choice((Action.HEAR, Action.ECHO, Action.FLIP))
            yield Move(receiver, action, sender, features.round, number)
