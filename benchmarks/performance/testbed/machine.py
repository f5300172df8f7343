"""What the testbed needs of its machine, and how it notices that the machine is busy."""

import os
import shutil
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path


def find_missing_requirement() -> str | None:
    """Return what the testbed needs and this machine lacks."""
    if sys.platform != "linux" or not Path("/proc/self/ns/net").exists():
        return "Linux"
    if os.geteuid():
        return "root, to create network namespaces"
    if not (shutil.which("ip") and shutil.which("tc")):
        return "the programs ip and tc of iproute2"
    return None


@contextmanager
def real_time_priority() -> Iterator[None]:
    """Let this thread and its children run before ordinary processes, if the system allows it."""
    policy, parameters = os.sched_getscheduler(0), os.sched_getparam(0)
    with suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    try:
        yield
    finally:
        os.sched_setscheduler(0, policy, parameters)


def read_waited_s(pids: Iterable[int]) -> float:
    """The time that processes have spent in the run queue, and that was stolen from the cores."""
    queued_ns = sum(int(Path(f"/proc/{pid}/schedstat").read_bytes().split()[1]) for pid in pids)
    stolen_ticks = int(Path("/proc/stat").read_bytes().split()[8])
    return queued_ns / 1e9 + stolen_ticks / os.sysconf("SC_CLK_TCK")
