"""The CPU time and disk space of a round with a voting committee, next to one in which all vote.

    python -m benchmarks.performance.voters [--hospitals 100] [--voters 10] [--rounds 3]
    python -m benchmarks.performance.voters --whole-run --hospitals 1000 --rounds 2

The scenario is `quickstart` with a logistic model on the scanners, four witnesses, and no
checkpoint before the end. Its `fedavg` form has no proofs. The cost of a round is the difference
between the first and the last of some further blocks, divided by their number, so that neither the
genesis nor the end counts. It takes about two CPU minutes, and 1 GB of disk.

`--whole-run` instead measures one run with a committee on a synthetic table, with its genesis.
"""

import argparse
import time
import warnings
from pathlib import Path
from tempfile import TemporaryDirectory

import tclearn
from benchmarks.checkout import ROOT, megabytes, write_scenario
from benchmarks.checkout import tclearn as run_command
from tclearn.osutil.gc_tuning import collect_rarely

COMMON = {
    "data": "scanners",
    "model": "logistic",
    "faults": [],
    "training.baselines": "none",
    "ledger.witnesses": 4,
    "ledger.checkpoint_every": 1000,
}
SCHEMES = {"sequential": {}, "fedavg": {"training.scheme": "fedavg", "proof": "none"}}


def measure_round(settings: dict[str, object], round_count: int) -> tuple[float, float]:
    """Return the CPU seconds and the megabytes of one round, as the mean of `round_count`."""
    marks: list[tuple[float, float]] = []
    counting_s = 0.0
    with TemporaryDirectory() as folder:

        def mark(_: object) -> None:
            nonlocal counting_s
            began_s = time.process_time()
            marks.append((began_s - counting_s, megabytes(Path(folder))))
            counting_s += time.process_time() - began_s

        settings = COMMON | settings | {"rounds": round_count + 1}
        tclearn.run("quickstart", Path(folder, "run"), settings=settings, workers=1, on_result=mark)
    (first_s, first_mb), (last_s, last_mb) = marks[0], marks[round_count]
    return (last_s - first_s) / round_count, (last_mb - first_mb) / round_count


def print_whole_run(hospital_count: int, voter_count: int, round_count: int) -> None:
    """Print the cost of a run with four witnesses and without proofs."""
    keys = {
        "hospitals": hospital_count,
        "rounds": round_count,
        "protocol": {"voters": voter_count},
        "training": {"baselines": "none"},
        "ledger": {"witnesses": 4},
    }
    with TemporaryDirectory() as name:
        run, scenario = Path(name, "run"), write_scenario(Path(name), keys, 30 * hospital_count)
        used = run_command(ROOT, "run", scenario, "--out", run, "--quiet", "--workers", "1")
        print(
            f"{used.cpu_s:.0f} s, {used.peak_mb:.0f} MB of memory, {megabytes(run):.0f} MB of files"
        )


def main() -> None:
    """Print a Markdown table."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--hospitals", type=int, default=100)
    parser.add_argument("--voters", type=int, default=10)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--whole-run", action="store_true")
    options = parser.parse_args()
    if options.whole_run:
        print_whole_run(options.hospitals, options.voters, options.rounds)
        return
    warnings.simplefilter("ignore")
    collect_rarely()  # as the command does
    print("| scheme | s, all vote | s, committee | MB, all vote | MB, committee | time | disk |")
    print("|---" * 7 + "|")
    for name, scheme in SCHEMES.items():
        settings = {**scheme, "hospitals": options.hospitals}
        all_s, all_mb = measure_round(settings, options.rounds)
        few_s, few_mb = measure_round(
            settings | {"protocol.voters": options.voters}, options.rounds
        )
        costs = f"{all_s:.2f} | {few_s:.2f} | {all_mb:.1f} | {few_mb:.1f}"
        print(f"| {name} | {costs} | 1/{all_s / few_s:.1f} | 1/{all_mb / few_mb:.1f} |", flush=True)


if __name__ == "__main__":
    main()
