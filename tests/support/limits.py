"""What one hostile file may cost: a test that reads it ends at these limits, and fails."""

import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

CPU_SECONDS_MAX = 30
"""Of processor time."""
SECONDS_MAX = 300
"""Of a clock on the wall, for what waits and does nothing."""
MEMORY_MAX = 2**30
"""Bytes that this process may need more than ever before."""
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
