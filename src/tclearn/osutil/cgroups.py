"""The limits that a container or a batch scheduler sets through Linux's control groups.

A limit may stand in this process's group or in any above it, as under Slurm. Both versions of the
interface are read: see cgroups(7). Where its files are missing, there is no limit.
"""

from collections.abc import Iterator
from contextlib import suppress
from math import inf
from pathlib import Path, PurePosixPath
from typing import Final

_ROOT: Final = Path("/")


def read_cpu_quota() -> float:
    """How many processors' worth of time this process may use; infinite without a quota."""
    quotas = [inf]
    for group in _iter_groups("cpu"):
        for files in (["cpu.max"], ["cpu.cfs_quota_us", "cpu.cfs_period_us"]):
            numbers = [number for name in files for number in _read_numbers(group / name)]
            if len(numbers) == 2:
                quota_us, period_us = numbers
                quotas.append(quota_us / period_us)
    return min(quotas)


def read_memory_limit() -> float:
    """The bytes that this process and its children may use; infinite without a limit."""
    names = ("memory.max", "memory.high", "memory.limit_in_bytes")
    files = (group / name for group in _iter_groups("memory") for name in names)
    return min((limit for file in files for limit in _read_numbers(file)), default=inf)


def _iter_groups(controller: str) -> Iterator[Path]:
    """Yield the folders of this process's group and of all above it."""
    for line in _read_text(_ROOT / "proc/self/cgroup").splitlines():
        _, controllers, path = line.split(":", 2)
        mount = _ROOT / "sys/fs/cgroup"
        if controller in controllers.split(","):
            mount /= controller  # version 1 has a tree for each controller
        elif controllers:
            continue
        group = PurePosixPath(path.lstrip("/"))
        yield from (mount / ancestor for ancestor in (group, *group.parents))


def _read_numbers(file: Path) -> list[int]:
    """The numbers in a file, without the `max` or -1 that stands for no limit."""
    return [int(word) for word in _read_text(file).split() if word.isdecimal()]


def _read_text(file: Path) -> str:
    with suppress(OSError):
        return file.read_text(encoding="utf-8", errors="surrogateescape")
    return ""
