"""Runs a user's adversary: the class `Adversary` in a Python file.

    class Adversary:
        def __init__(self, coalition: Coalition): ...
        def step(self, event): ...      # an event of `tclearn.adversaries`; returns moves

The adversary is stateful. It sees what its corrupted hospitals receive, and controls what they
send, to whom and when. It may change these hospitals during the run, within its budget. Their nodes
keep running, so a released hospital follows the protocol again.
"""

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from random import Random
from typing import Any, Final, Never, Protocol

from tclearn.config.faults import LIARS, Fault, PluginLie, hospital_of
from tclearn.config.rng import stream_seed
from tclearn.config.user_code.plugins import STEP_SECONDS_MAX, Plugin, load_plugin
from tclearn.consensus.messages import Input, Receive
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.statement import check_recordable

from .adversary_api import (
    CoalitionView,
    Corrupt,
    Corrupted,
    Event,
    Heard,
    Release,
    Send,
    Speaks,
    Start,
    Wake,
    Woken,
)
from .clock import Scheduler

MOVES_MAX: Final = 100_000
"""The limit on moves at one simulated instant; it stops an adversary that answers itself for ever.
"""


class Corruptible(Protocol):
    """An instance that an adversary can corrupt."""

    instance: str

    def hold(self, by: "AdversaryPlugin | None") -> int:
        """Hand the instance to an adversary, or release it; return the first affected slot."""

    def dictate(self, statement: Statement, receivers: Iterable[str] | None) -> None:
        """Sign and send a statement to some instances, or to all if `receivers` is None."""


Changed = Callable[[NodeId, int, bool], None]
"""Called with a hospital, the first affected slot, and whether the hospital is corrupted."""


def find_adversary(faults: Sequence[Fault]) -> tuple[Plugin, tuple[PluginLie, ...]] | None:
    """The user's stateful adversary and the faults that name it; None if there is none.

    Raises:
        PluginError: A file may not run, cannot be run, or has neither an adversary nor a lie.
    """
    plugins = (
        (load_plugin(fault.file, *LIARS), fault) for fault in faults if isinstance(fault, PluginLie)
    )
    stateful = [(plugin, fault) for plugin, fault in plugins if isinstance(plugin.made, type)]
    return (stateful[0][0], tuple(fault for _, fault in stateful)) if stateful else None


class AdversaryPlugin:
    """Reports events to a user's adversary, and carries out its moves."""

    def __init__(
        self,
        adversary: Plugin,
        named: Sequence[NodeId],
        trust: CompiledQuorumSets,
        seed: int,
        clock: Scheduler,
        changed: Changed,
    ) -> None:
        """Start with no hospital corrupted. The adversary's budget is the size of `named`."""
        self.ever_corrupted: set[NodeId] = set()
        """The hospitals that the adversary has corrupted at any time."""
        self._plugin = adversary
        self._clock = clock
        self._changed = changed
        self._budget = len(named)
        self._corrupted: set[NodeId] = set()
        """The hospitals that the adversary controls now; never more than `_budget`."""
        self._hosts: dict[NodeId, list[Corruptible]] = {}
        """The instances of each hospital. The first sends for the adversary."""
        self._events: deque[Event] = deque()
        """The events that the adversary has yet to see, oldest first."""
        self._busy = False
        """Whether `_report` is running, so that a nested call only queues its event."""
        hospitals = tuple(sorted(trust.nodes, key=natural_sort_key))
        rng = Random(stream_seed(seed, "own-adversary"))  # noqa: S311 (must be reproducible)
        coalition = CoalitionView(hospitals, tuple(named), trust, rng)
        self._adversary = adversary.calling(
            lambda: adversary.made(coalition), "during construction", STEP_SECONDS_MAX
        )

    def join(self, host: Corruptible) -> None:
        """Register an instance before the run begins."""
        self._hosts.setdefault(NodeId(hospital_of(host.instance)), []).append(host)

    def start(self) -> None:
        """Send the adversary its first event."""
        self._report(Start(self._clock.now_us))

    def heard(self, instance: str, event: Input) -> None:
        """Report an input of a corrupted hospital's node."""
        if isinstance(event, Receive):
            hospital = NodeId(hospital_of(instance))
            self._report(Heard(self._clock.now_us, hospital, event.sender, event.statement))

    def speaks(self, instance: str, statement: Statement, values: Sequence[Digest]) -> None:
        """Report a statement that a corrupted hospital's node wants to broadcast."""
        hospital = NodeId(hospital_of(instance))
        self._report(Speaks(self._clock.now_us, hospital, statement, tuple(values)))

    def _report(self, event: Event) -> None:
        """Give the adversary an event; events that its moves cause come after all these moves."""
        self._events.append(event)
        if self._busy:
            return
        self._busy, count = True, 0
        try:
            while self._events:
                next_event = self._events.popleft()
                where = f"given {type(next_event).__name__}"
                for move in self._collect_moves(next_event, where):
                    count += 1
                    if count > MOVES_MAX:
                        self._plugin.refuse(f"at most {MOVES_MAX} moves at once", "more")
                    self._carry_out(move, where)
        finally:
            self._busy = False

    def _collect_moves(self, event: Event, where: str) -> Sequence[Any]:
        adversary = self._adversary
        moves: list[Any] = self._plugin.calling(
            lambda: list(adversary.step(event) or ()), where, STEP_SECONDS_MAX
        )
        return moves

    def _carry_out(self, move: Any, where: str) -> None:
        def refuse(message: str) -> Never:
            self._plugin.fail(f"{message}, {where}", getattr(move, "line", None))

        match move:
            case Corrupt(hospital=hospital):
                if hospital not in self._hosts:
                    refuse(f"expected to corrupt a hospital of the run, found {hospital!r:.60}")
                if hospital in self._corrupted:
                    return
                if len(self._corrupted) >= self._budget:
                    refuse(f"may hold {self._budget} at once, and wants {hospital} as well")
                self._set_corrupted(hospital, held=True)
            case Release(hospital=hospital) if hospital in self._corrupted:
                self._set_corrupted(hospital, held=False)
            case Send(hospital=hospital, statement=statement, to=to) if hospital in self._corrupted:
                try:
                    check_recordable(statement)
                except (Violation, KeyError) as error:
                    refuse(f"expected to send a statement, found {error}")
                if not set(to) <= self._hosts.keys():
                    refuse(f"expected receivers of the run, found {to!r:.60}")
                receivers = [host.instance for name in to for host in self._hosts[name]]
                for host in self._hosts[hospital][:1]:
                    host.dictate(statement, receivers if to else None)
            case Wake(name=name, delay_us=delay_us) if type(delay_us) is int and delay_us > 0:
                self._clock.call(delay_us, self._wake, name)
            case Release(hospital=hospital) | Send(hospital=hospital):
                refuse(f"does not hold {hospital!r:.60}")
            case _:
                refuse(f"expected moves of 'tclearn.adversaries', found {move!r:.100}")

    def _set_corrupted(self, hospital: NodeId, *, held: bool) -> None:
        slot = 0
        for host in self._hosts[hospital]:
            slot = max(slot, host.hold(self if held else None))
        if held:
            self._corrupted.add(hospital)
            self.ever_corrupted.add(hospital)
            self._events.append(Corrupted(self._clock.now_us, hospital, slot))
        else:
            self._corrupted.remove(hospital)
        self._changed(hospital, slot, held)

    def _wake(self, name: str) -> None:
        self._report(Woken(self._clock.now_us, name))
