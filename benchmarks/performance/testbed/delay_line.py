"""The distance between the hospitals: a process that delays every packet, and may lose it.

It stands in for `tc netem`, which not every kernel has.
"""

import multiprocessing
import os
import random
import select
import time
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final

_PACKET_BYTES_MAX: Final = 65_536
_IDLE_S: Final = 0.5
"""How often an idle process checks that its parent is still there."""


@contextmanager
def delaying(device: int, delay_s: float, loss: float) -> Iterator[int]:
    """Return the packets of a TUN device after a delay; yield the id of the process that does."""
    arguments = device, delay_s, loss, os.getpid()
    process = multiprocessing.get_context("fork").Process(target=_relay, args=arguments)
    process.start()
    try:
        assert process.pid is not None
        yield process.pid
    finally:
        process.kill()
        process.join()


def _relay(device: int, delay_s: float, loss: float, parent: int) -> None:
    rng = random.Random(0)  # noqa: S311 (no secret)
    packets: deque[tuple[float, bytes]] = deque()
    with suppress(KeyboardInterrupt):
        while os.getppid() == parent:
            wait_s = max(0, packets[0][0] - time.monotonic()) if packets else _IDLE_S
            select.select([device], [], [], wait_s)
            with suppress(BlockingIOError):
                while packet := os.read(device, _PACKET_BYTES_MAX):
                    if rng.random() >= loss:
                        packets.append((time.monotonic() + delay_s, packet))
            while packets and packets[0][0] <= time.monotonic():
                os.write(device, packets.popleft()[1])
