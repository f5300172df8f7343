"""The CPU time of a run's rounds, divided by the time of the work that no simulator could avoid.

    python -m benchmarks.performance.lower_bound [--hospitals 5 20 50] [--rounds 10]

The runs are `quickstart`; from six hospitals on, it trains a logistic model on `scanners`. A
sampling profiler assigns the time of the event loop to the parts in `UNAVOIDABLE`, whose sum is the
lower bound, or to the simulator's overhead. Imports, setup and baselines are not counted.
The bound leaves out deliveries, whose number grows with the square of the hospitals, so the table
also gives the overhead per delivered message.
"""

import argparse
import csv
import signal
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time
from traceback import walk_stack
from types import FrameType
from warnings import catch_warnings

import tclearn
from benchmarks.checkout import megabytes

UNAVOIDABLE = {
    "signatures": ("tclearn.crypto.keys.signature", "tclearn.crypto.keys.providers"),
    "proofs": ("tclearn.crypto.norm_proof",),
    "learning": ("tclearn.fl.",),
    "files": ("tclearn.ledger.storage",),
}
"""The packages whose time counts towards the lower bound, including all that they call."""
OVERHEAD = "overhead"
INTERVAL_S = 0.002


def classify(frame: FrameType | None) -> str | None:
    """Return the part of the work that a stack belongs to; None outside the event loop."""
    modules = [caller.f_globals.get("__name__", "") for caller, _ in walk_stack(frame)]
    if "simpy.core" not in modules or "importlib._bootstrap" in modules:
        return None
    for module in modules:  # innermost first: storing a vote also signs it
        for part, packages in UNAVOIDABLE.items():
            if module.startswith(packages):
                return part
    return OVERHEAD


@contextmanager
def sampling() -> Iterator[Counter[str | None]]:
    """Collect the CPU microseconds of each part."""
    spent_us: Counter[str | None] = Counter()
    last_s = process_time()

    def sample(_: int, frame: FrameType | None) -> None:
        nonlocal last_s
        # A long call into C delays the signal, so a sample weighs the time since the last one.
        elapsed_us = round((process_time() - last_s) * 1e6)
        spent_us[classify(frame)] += elapsed_us
        last_s = process_time()

    previous = signal.signal(signal.SIGPROF, sample)
    signal.setitimer(signal.ITIMER_PROF, INTERVAL_S, INTERVAL_S)
    try:
        yield spent_us
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        signal.signal(signal.SIGPROF, previous)


def measure(hospital_count: int, round_count: int) -> list[str]:
    """Return the cells of one row of the table."""
    settings: dict[str, object] = {"hospitals": hospital_count, "rounds": round_count}
    if hospital_count > 5:
        settings |= {"data": "scanners", "model": "logistic"}
    with TemporaryDirectory() as folder:
        run = Path(folder, "run")
        with sampling() as spent_us, catch_warnings(action="ignore"):
            tclearn.run("quickstart", run, settings=settings, workers=1)
        size_mb = megabytes(run)
        with (run / "metrics" / "messages.csv").open(encoding="utf-8") as file:
            message_count = sum(int(pair["message_count"]) for pair in csv.DictReader(file))
    parts_s = [spent_us[part] / 1e6 for part in UNAVOIDABLE]
    total_s = sum(parts_s) + spent_us[OVERHEAD] / 1e6
    times = [f"{seconds:.2f}" for seconds in (*parts_s, total_s)]
    ratio = f"{total_s / sum(parts_s):.1f}"
    per_message = [f"{message_count:,}", f"{spent_us[OVERHEAD] / message_count:.0f}"]
    return [str(hospital_count), *times, ratio, *per_message, f"{size_mb:.0f}"]


def main() -> None:
    """Print a Markdown table, with times in CPU seconds."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--hospitals", type=int, nargs="+", default=[5, 20, 50])
    parser.add_argument("--rounds", type=int, default=10)
    options = parser.parse_args()
    per_message = ["messages", "overhead per message, µs"]
    headings = ["hospitals", *UNAVOIDABLE, "all rounds", "ratio", *per_message, "disk, MB"]
    print(f"| {' | '.join(headings)} |\n{'|---' * len(headings)}|")
    for count in options.hospitals:
        print(f"| {' | '.join(measure(count, options.rounds))} |", flush=True)


if __name__ == "__main__":
    main()
