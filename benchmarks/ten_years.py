"""Runs the scenario `ten-years`, audits it, and prints CPU time and memory.

    python -m benchmarks.ten_years --out decade
    python -m benchmarks.ten_years --out decade --rounds 200
    python -m benchmarks.ten_years --out decade --killed     once more, interrupted twice

The interrupted run gets SIGINT after a third of the rounds and SIGKILL after two thirds. It must
end with the same chain. Memory at each barrier is read from /proc, where that exists.
"""

import argparse
import json
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from tclearn.simulation.engine.resume_point import BARRIER_FILE


def measured(
    name: str, words: Sequence[str | Path], run: Path, stop: tuple[int, int] | None = None
) -> int:
    """Run a command of tclearn and return its status; `stop` is a height and a signal."""
    command = [sys.executable, "-m", "tclearn", *map(str, words)]
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
    memory: dict[int, int] = {}
    first = barrier_height(run)
    while not (ended := os.wait4(process.pid, os.WNOHANG))[0]:
        height = barrier_height(run)
        if height > first:
            memory.setdefault(height, resident_mib(process.pid))
        time.sleep(0.5)  # before the signal, so that there is work to lose
        if stop is not None and height >= stop[0]:
            os.kill(process.pid, stop[1])
            stop = None
    _, status, used = ended
    process.returncode = os.waitstatus_to_exitcode(status)
    took = f"{used.ru_utime + used.ru_stime:7.1f} CPU-s  {used.ru_maxrss / 1024:6.0f} MiB"
    print(f"{name:12} {took}  status {process.returncode}", flush=True)
    if any(memory.values()):
        print(f"{'':12} MiB by height: {memory}", flush=True)
    return process.returncode


def barrier_height(run: Path) -> int:
    """The height of a run's last barrier; 0 if it has none."""
    with suppress(FileNotFoundError):
        return int(json.loads((run / BARRIER_FILE).read_bytes())["height"])
    return 0


def resident_mib(pid: int) -> int:
    """The resident memory of a process; 0 if the system does not tell."""
    with suppress(OSError):
        if match := re.search(r"VmRSS:\s+(\d+)", Path(f"/proc/{pid}/status").read_text("utf-8")):
            return int(match[1]) // 1024
    return 0


def head_of(run: Path) -> str:
    """The core hash of the last record of a run."""
    return str(json.loads((run / "run.json").read_bytes())["chain_head"])


def main() -> int:
    """Run the decade and audit it; 0 if all came out well."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=Path, required=True, help="a folder that does not exist")
    parser.add_argument("--rounds", type=int, default=1000)
    parser.add_argument("--killed", action="store_true", help="run it again, interrupted twice")
    options = parser.parse_args()
    options.out.mkdir(parents=True)
    run, again, third = options.out / "run", options.out / "killed", options.rounds // 3
    start = ["run", "ten-years", "--set", f"rounds={options.rounds}", "--quiet", "--out"]
    statuses = [measured("run", [*start, run], run), measured("audit", ["audit", run], run)]
    if options.killed:
        resume = ["run", again, "--resume", "--quiet"]
        measured("interrupted", [*start, again], again, (third, signal.SIGINT))
        measured("killed", resume, again, (2 * third, signal.SIGKILL))
        statuses.append(measured("resumed", resume, again))
        same = head_of(again) == head_of(run)
        statuses.append(int(not same))
        print(f"interrupted twice, it ends with {'the same' if same else 'ANOTHER'} chain")
    return int(any(statuses))


if __name__ == "__main__":
    sys.exit(main())
