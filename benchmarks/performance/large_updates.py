"""The simulator's own cost of a round with large updates, next to the work that no run can avoid.

    python -m benchmarks.performance.large_updates [--parameters 11000000] [--only plain]

The model has batch normalisation and almost no arithmetic, so a round is nearly all overhead. Its
CPU time is the difference between a long run and a run of one round. The bound is one SHA-256 and
one write for each of the ten updates, and their mean; it is measured before each pair of runs.
"""

import argparse
import hashlib
import json
import statistics
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time
from typing import Any, Final

import torch

from benchmarks.checkout import ROOT, Usage, existing_folder, tclearn

HOSPITAL_COUNT: Final = 10
MODEL: Final = """
import torch
from torch import nn

class Model(nn.Module):
    def __init__(self, classes, input_shape, size):
        super().__init__()
        self.norm = nn.BatchNorm1d(input_shape[0])
        self.head = nn.Linear(input_shape[0], classes)
        self.ballast = nn.ParameterList(torch.randn(size // 40) for _ in range(40))

    def forward(self, x):
        return self.head(self.norm(x) + 1e-4 * sum(part.sum() for part in self.ballast))
"""
CASES: Final[dict[str, dict[str, Any]]] = {
    "plain": {},
    "trimmed-mean": {"combination": {"rules": ["trimmed-mean"]}},
    "selection": {"selection": {}},
}


def measure_bound(parameter_count: int, round_count: int) -> float:
    """The median CPU seconds of a round that only hashes, writes and averages its updates."""
    updates = [torch.randn(parameter_count) for _ in range(HOSPITAL_COUNT)]
    rounds_s = []
    with TemporaryDirectory() as folder:
        for number in range(round_count):
            start_s = process_time()
            mean = torch.zeros(parameter_count)
            for author, update in enumerate(updates):
                hashlib.sha256(update.numpy().data).digest()
                Path(folder, f"{number}-{author}").write_bytes(update.numpy().data)
                mean.add_(update, alpha=1 / HOSPITAL_COUNT)
            rounds_s.append(process_time() - start_s)
    return statistics.median(rounds_s)


def measure_run(checkout: Path, keys: dict[str, Any], size: int, round_count: int) -> Usage:
    """Run ten hospitals with a model of `size` parameters."""
    scenario = {
        "scenario": "large-updates",
        "hospitals": HOSPITAL_COUNT,
        "rounds": round_count,
        "model": {"kind": "module", "file": "model.py", "arguments": {"size": size}},
        "training": {"scheme": "fedavg", "steps": 1, "batch_size": 32, "baselines": "none"},
        "expect": {"learning": "any"},
        **keys,
    }
    with TemporaryDirectory() as folder:
        Path(folder, "model.py").write_text(MODEL)
        path = Path(folder, "run.yaml")
        path.write_text(json.dumps(scenario))
        return tclearn(checkout, "run", path, "--allow-code", "--workers", "1", "--quiet")


def main() -> None:
    """Measure, and print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--parameters", type=int, default=11_000_000)
    parser.add_argument("--rounds", type=int, default=6, help="of the long run; at least 2")
    parser.add_argument("--only", nargs="+", choices=CASES, default=list(CASES))
    parser.add_argument("--checkout", type=existing_folder, default=ROOT, help="whose tclearn")
    options = parser.parse_args()
    if options.rounds < 2:
        parser.error("--rounds is at least 2")
    torch.set_num_threads(1)

    print("| run | bound | round | ratio | peak memory |")
    print("|---|---|---|---|---|")
    for name in options.only:
        bound_s = measure_bound(options.parameters, options.rounds - 1)
        short, long = (
            measure_run(options.checkout, CASES[name], options.parameters, round_count)
            for round_count in (1, options.rounds)
        )
        round_s = (long.cpu_s - short.cpu_s) / (options.rounds - 1)
        cells = f"{bound_s:.2f} s | {round_s:.2f} s | {round_s / bound_s:.1f}"
        print(f"| {name} | {cells} | {long.peak_mb / 1000:.1f} GB |", flush=True)


if __name__ == "__main__":
    main()
