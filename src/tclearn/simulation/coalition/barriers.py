"""Resume points (*barriers*): the heights from which a killed run resumes with the same result.

At a fixed interval of blocks, a hospital stops. Soon after the first correct one has, all discard
their memory and restart over a freshly seeded network; whoever lags behind catches up afterwards.
Everything after a barrier thus depends only on files and a time, whether or not the program was
killed. Only the state of each chain stays in memory: it follows from the files, and reading them
again would cost more at every barrier. Open requests and evidence are written to files first
(`state.kept_requests`).
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from heapq import heappop, heappush
from itertools import islice
from typing import Any

from tclearn.config.rng import stream_seed
from tclearn.consensus.statements import Verdict
from tclearn.ledger import chain
from tclearn.ledger.format.block import core_hash
from tclearn.ledger.seal_verification import build_seal_context, sealed_statements

from ..engine.clock import Target
from ..engine.host import Host
from ..engine.network import Links
from ..engine.resume_point import Barrier
from ..engine.simpy_clock import SimpyClock
from .hospital.hospital import Hospital
from .learning.round_numbers import RoundNumbers
from .monitor.run_monitor import RunMonitor
from .wire.restarts import Restarts

Hosts = Sequence[tuple[Host, Hospital]]


class BarrierWatch:
    """Wraps the clock to track messages in flight, and decides when the run passes a barrier.

    After the first hospital has stopped, the others may finish the slot and cosign its checkpoints.
    The barrier waits for these messages and computations, but never for a timer or a recovery.
    """

    def __init__(self, clock: SimpyClock, patience_us: int) -> None:
        """`patience_us` is the longest wait, after which a slow hospital is left to catch up."""
        self._clock = clock
        self._patience_us = patience_us
        self._deadline_us: int | None = None
        self._arrivals_us: list[int] = []
        """A heap of the times at which the messages in flight arrive."""

    def is_due(self, next_us: int, hosts: Hosts) -> bool:
        """Whether to pass the barrier before the next event, which is at `next_us`.

        Call this only after a hospital has reached the barrier's height.
        """
        if self._deadline_us is None:
            self._deadline_us = self.now_us + self._patience_us
        self._drop_arrivals(before_us=next_us)
        work_us = (*self._arrivals_us[:1], *(host.processor.free_us for host, _ in hosts))
        return not any(next_us <= end_us <= self._deadline_us for end_us in work_us)

    def passed(self) -> None:
        """Forget the messages that the barrier has dropped."""
        self._deadline_us = None
        self._arrivals_us.clear()

    def _drop_arrivals(self, before_us: int) -> None:
        while self._arrivals_us and self._arrivals_us[0] < before_us:
            heappop(self._arrivals_us)

    # As the `Courier` of the network

    @property
    def now_us(self) -> int:
        """The simulated time."""
        return self._clock.now_us

    def call(
        self, delay_us: int, act: Callable[..., None], *values: Any, owner: Any = None
    ) -> None:
        """Deliver a message later."""
        self._drop_arrivals(before_us=self.now_us)
        heappush(self._arrivals_us, self.now_us + delay_us)
        self._clock.call(delay_us, act, *values, owner=owner)

    def cancel(self, owner: object) -> None:
        """Cancel the pending calls of an owner."""
        self._clock.cancel(owner)

    def post(
        self, sender: str, message: Any, targets: Iterable[Target], delays_us: Iterable[int]
    ) -> None:
        """Deliver a message to each target after its delay."""
        for target, delay_us in zip(targets, delays_us, strict=False):
            self.call(delay_us, target, sender, message)


def reseed_links(links: Links, barrier: Barrier | None) -> Links:
    """The network after a barrier: the same links, with new random streams."""
    if barrier is None:
        return links
    return replace(links, seed=stream_seed(links.seed, "barrier", barrier.height))


def replay_to_monitors(
    hosts: Hosts, monitor: RunMonitor, rounds: RoundNumbers, restarts: Restarts
) -> None:
    """Pass the ledgers of a resumed run to its monitors and to `restarts`, block by block.

    Events that no ledger holds are lost: unrecorded violations and verdicts, and traffic.
    """
    checker, recorder = monitor.checker, monitor.recorder
    replicas = [(host.instance, member.node, member.replica.blocks()) for host, member in hosts]
    states = {}
    for instance, _, blocks in replicas:
        genesis = next(iter(blocks))
        states[instance] = chain.start(genesis, core_hash(genesis.core))
    highest = max(member.replica.state.height for _, member in hosts)
    for _ in range(highest):
        next_blocks = [(*entry[:2], block) for entry in replicas for block in islice(entry[2], 1)]
        before = dict(states)
        for instance, node, block in next_blocks:
            value, state = core_hash(block.core), states[instance]
            rounds.opened(state.height + 1, state.round_count + 1)
            for signed in sealed_statements(block, value, build_seal_context(state, node)):
                checker.note_statement(signed.node, signed.statement)
                if signed.node == instance and isinstance(signed.statement, Verdict):
                    recorder.note_statement(instance, signed.statement, block.core.time_us)
            states[instance] = chain.extend(state, block, value)
        for instance, _, block in next_blocks:
            restarts.remember(block)
            monitor.recorded(
                instance, block, before[instance], states[instance], block.core.time_us
            )
    recorder.chain.flush()  # as the barrier did
