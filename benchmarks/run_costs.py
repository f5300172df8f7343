"""What some kinds of run cost against an earlier version, what workers save, and the estimate.

    python -m benchmarks.run_costs savings [--baseline 76695823] [--only NAME ...]
    python -m benchmarks.run_costs workers [--baseline 76695823] [--only NAME ...]
    python -m benchmarks.run_costs estimates [--only NAME ...]

`savings` pairs whole processes, and takes about three CPU minutes and 3.5 GB. Chain heads can be
equal only if the baseline has the same ledger format and `data.semantics`.

`workers` runs each case in the baseline, with one worker and with two. It needs two idle cores. The
share in workers is the part of one worker's CPU time that leaves the main thread with two, so the
start of the workers does not count as their work.

`estimates` compares the first estimate of a run with the time that then passed. It counts both in
CPU time, so that other work on the machine matters little, and takes about a minute.
"""

import argparse
import json
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any
from unittest.mock import patch

import numpy as np

from .checkout import ROOT, checked_out, python, tclearn

if TYPE_CHECKING:
    from tclearn.simulation.runs.writing.time_left import TimeLeft

Keys = Mapping[str, Any]

FEDAVG = {"scheme": "fedavg", "epochs": 1, "batch_size": 32, "learning_rate": 0.01}
MASKS = {"proof": {"norm_bound": 1}, "protection": {"aggregation": "masking"}}
SURVIVAL = {
    "rounds": 3,
    "hospitals": 5,
    "task": "survival",
    "data": {"source": "registry.csv", "targets": ["T", "E"]},
    "model": {"kind": "logistic"},
    "training": FEDAVG | {"batch_size": 256, "learning_rate": 0.05},
}
UNET = {
    "task": "segmentation",
    "hospitals": "by-site",
    "data": {"source": "lesion-masks"},
    "model": {"kind": "unet", "channels": [8, 16]},
}
ADAM = FEDAVG | {"optimizer": "adam", "batch_size": 8}
SAVINGS: Mapping[str, Keys] = {
    "adam": {"model": {"kind": "mlp", "hidden": [16]}, "training": FEDAVG | {"optimizer": "adam"}},
    "survival-auto": SURVIVAL,
    "survival-fixed": SURVIVAL | {"validation": {"epsilon_global": "3 %", "epsilon_local": "20 %"}},
    "masks-11-million": {"model": {"kind": "mlp", "hidden": [4096, 2700]}, **MASKS},
}
LARGE_UNET = UNET | {
    "model": {"kind": "unet", "channels": [32, 64, 128]},
    "training": ADAM | {"epochs": 40, "baselines": "none"},
}
WORKERS: Mapping[str, Keys] = {
    "unet-round": LARGE_UNET,
    "unet-3-rounds": LARGE_UNET | {"rounds": 3},
    "masked-rounds": {
        "rounds": 4,
        "model": {"kind": "mlp", "hidden": [1024, 1024]},
        "training": FEDAVG | {"baselines": "none"},
        **MASKS,
    },
}
PRINTING_MAIN_THREAD = """
import atexit, time, tclearn
atexit.register(lambda: print(time.thread_time()))
tclearn.main()
"""
"""The command, which then prints the CPU seconds of its main thread."""
ESTIMATES: Mapping[str, Keys] = {
    "mlp": {
        "rounds": 4,
        "model": {"kind": "mlp", "hidden": [500, 500]},
        "training": FEDAVG | {"epochs": 20},
    },
    "cnn": {"rounds": 3, "data": {"source": "images.npz"}, "model": {"kind": "cnn"}},
    "unet": UNET | {"rounds": 3, "training": ADAM | {"epochs": 4}},
    "masks": {"rounds": 4, "model": {"kind": "mlp", "hidden": [300, 300]}, **MASKS},
}


def write_data(folder: Path) -> None:
    """Write a survival table of 20,000 rows, and 1,500 images of 48 x 48 pixels."""
    rng = np.random.default_rng(0)
    features = rng.normal(size=(20_000, 5))
    event = rng.exponential(np.exp(-features[:, 0])) * 1000
    censoring = rng.exponential(1500, len(features))
    table = np.c_[features, np.ceil(np.minimum(event, censoring)), event < censoring]
    formats = ["%.2f"] * 5 + ["%d"] * 2
    np.savetxt(folder / "registry.csv", table, formats, ",", header="a,b,c,d,e,T,E", comments="")
    arrays: dict[str, Any] = {}
    for name, count in {"train": 1000, "val": 250, "test": 250}.items():
        labels = np.arange(count) % 2
        pixels = rng.integers(0, 200, (count, 48, 48)) + 40 * labels[:, None, None]
        arrays[f"{name}_labels"] = labels
        arrays[f"{name}_images"] = pixels.astype(np.uint8)
    np.savez(folder / "images.npz", **arrays)


def write_case(folder: Path, name: str, keys: Keys) -> Path:
    """Write a scenario; by default four hospitals train for one round."""
    path = folder / f"{name}.yaml"
    defaults = {"scenario": name, "rounds": 1, "hospitals": 4, "training": FEDAVG}
    path.write_text(json.dumps({**defaults, **keys}))
    return path


def print_savings(folder: Path, names: Sequence[str], baseline: Path) -> None:
    """Print the CPU time and the memory of each case in both versions."""
    print("| run | CPU seconds before | now | ratio | MB before | now | chain heads |")
    print("|---" * 7 + "|")
    for name in names:
        scenario = write_case(folder, name, SAVINGS[name])
        outs = [folder / f"{name}-{when}" for when in ("before", "now")]
        before = tclearn(baseline, "run", scenario, "--out", outs[0], "--quiet")
        now = tclearn(ROOT, "run", scenario, "--out", outs[1], "--quiet", "--workers", "1")
        print(
            f"| {name} | {before.cpu_s:.1f} | {now.cpu_s:.1f} | {now.cpu_s / before.cpu_s:.2f} "
            f"| {before.peak_mb:,.0f} | {now.peak_mb:,.0f} "
            f"| {compare_heads(outs)} |",
            flush=True,
        )


def print_workers(folder: Path, names: Sequence[str], baseline: Path) -> None:
    """Print the wall time of each case in the baseline, with one worker and with two."""
    print("| run | seconds before | one worker | two | ratio | CPU in workers | chain heads |")
    print("|---" * 7 + "|")
    for name in names:
        scenario = write_case(folder, name, WORKERS[name])
        before = tclearn(baseline, "run", scenario, "--quiet")
        outs = [folder / f"{name}-{count}" for count in (1, 2)]
        running = "-c", PRINTING_MAIN_THREAD, "run", scenario, "--quiet"
        one = python(ROOT, *running, "--out", outs[0], "--workers", "1")
        two = python(ROOT, *running, "--out", outs[1], "--workers", "2")
        in_workers = 1 - float(two.output) / one.cpu_s
        print(
            f"| {name} | {before.wall_s:.1f} | {one.wall_s:.1f} | {two.wall_s:.1f} "
            f"| {two.wall_s / before.wall_s:.2f} | {100 * in_workers:.0f} % "
            f"| {compare_heads(outs)} |",
            flush=True,
        )


def compare_heads(runs: Sequence[Path]) -> str:
    """Whether some runs have one chain head, as a word."""
    heads = {json.loads((each / "run.json").read_text())["chain_head"] for each in runs}
    return "equal" if len(heads) == 1 else "different"


def measure_estimate(scenario: Path) -> tuple[float, float]:
    """Run a scenario; return its first estimate, and the CPU seconds that followed it."""
    from tclearn.loading.scenario import load
    from tclearn.osutil.engines.choice import EngineChoice
    from tclearn.simulation.runs.writing.running import run

    estimates = []

    def foresee(left: "TimeLeft") -> None:
        estimates.append((left.total_s, time.process_time()))

    with (
        patch("tclearn.fl.training.stopwatch.monotonic", time.process_time),
        patch("tclearn.simulation.runs.writing.time_left.monotonic", time.process_time),
        patch(
            "tclearn.simulation.runs.writing.time_left.MEASURED_MIN_S", 0
        ),  # after the first round
    ):
        one_process = EngineChoice(workers=1)  # the CPU time of workers would not be counted
        run(load(str(scenario)), scenario.with_suffix(""), foresee=foresee, engine=one_process)
    estimated_s, then_s = estimates[0]
    return estimated_s, time.process_time() - then_s


def print_estimates(folder: Path, names: Sequence[str]) -> None:
    """Print the estimate of each case after its first round, and the time that it then took."""
    print("| run | estimated seconds | taken | ratio |\n" + "|---" * 4 + "|")
    for name in names:
        estimated_s, taken_s = measure_estimate(write_case(folder, name, ESTIMATES[name]))
        ratio = estimated_s / taken_s
        print(f"| {name} | {estimated_s:.1f} | {taken_s:.1f} | {ratio:.2f} |", flush=True)


def main() -> None:
    """Print a Markdown table."""
    tables = {"savings": SAVINGS, "workers": WORKERS, "estimates": ESTIMATES}
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("table", choices=tables)
    parser.add_argument("--baseline", default="76695823", help="a revision or a folder")
    parser.add_argument(
        "--only", nargs="+", choices=[*SAVINGS, *WORKERS, *ESTIMATES], metavar="NAME"
    )
    options = parser.parse_args()
    cases = tables[options.table]
    names = [name for name in cases if name in (options.only or cases)]
    with TemporaryDirectory() as folder:
        write_data(Path(folder))
        if options.table == "estimates":
            print_estimates(Path(folder), names)
            return
        with checked_out(options.baseline) as baseline:
            if baseline is None:
                parser.error(f"{options.table} need a baseline")
            print_table = print_savings if options.table == "savings" else print_workers
            print_table(Path(folder), names, baseline)


if __name__ == "__main__":
    main()
