"""Time and memory limits that fail a test if reading a hostile file exceeds them."""

import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

CPU_SECONDS_MAX = 30
"""The limit on processor time."""
SECONDS_MAX = 300
"""The limit on wall-clock time, which catches code that blocks."""
MEMORY_MAX = 2**30
"""The limit on the growth of this process's peak memory, in bytes."""
_RSS_UNIT_BYTES = 1 if sys.platform == "darwin" else 1024


@contextmanager
def limited(cpu_seconds_max: int = CPU_SECONDS_MAX) -> Iterator[None]:
    """Fail where something hangs, works for too long or needs too much memory."""
    if sys.platform == "win32":  # it has no such timers
        yield
        return
    from resource import RUSAGE_SELF, getrusage

    def stop(number: int, _: object) -> None:
        pytest.fail(f"stopped by {signal.Signals(number).name} at the limit of its time")

    timers = (signal.ITIMER_PROF, cpu_seconds_max), (signal.ITIMER_REAL, SECONDS_MAX)
    kept = {each: signal.signal(each, stop) for each in (signal.SIGPROF, signal.SIGALRM)}
    before = getrusage(RUSAGE_SELF).ru_maxrss
    for timer, seconds in timers:
        signal.setitimer(timer, seconds)
    try:
        yield
    finally:
        for timer, _ in timers:
            signal.setitimer(timer, 0)
        for number, handler in kept.items():
            signal.signal(number, handler)
    assert (getrusage(RUSAGE_SELF).ru_maxrss - before) * _RSS_UNIT_BYTES < MEMORY_MAX
