"""How far level L5 under other kernels is from the stored models of honest and of cheating runs.

    python -m benchmarks.checks.retraining_distance [--seeds 2 3] [--only MODEL ...]

The runs use float32 and pinned kernels. A second process audits them with the plainest kernels of
torch, MKL and oneDNN, which stands in for another processor. A run's distance is the largest of its
rounds, because that decides its verdict. The table has the largest among honest runs, and the
smallest among those of each cheat: a tolerance between them separates the two.
"""

import argparse
import json
import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

OTHER_KERNELS = {
    "ATEN_CPU_CAPABILITY": "default",
    "MKL_CBWR": "COMPATIBLE",
    "ONEDNN_MAX_CPU_ISA": "SSE41",
}
COMMON = (
    "rounds=3",
    "hospitals=4",
    "signature=Ed25519",
    "training.baselines=none",
    "training.precision=float32",
)
IN_BLOCKS = "data.arrivals={first: 90 %}"
"""With data in blocks, L5 trains honestly instead of repeating the declared attacks."""
IMAGES = ("data={source: scanners}", "hospitals=by-site", "validation.score=balanced-accuracy")
ADAM = ("model={kind: mlp, hidden: [128, 128]}", "training.optimizer=adam")
MODELS = {
    "logistic": ("model={kind: logistic}",),
    "mlp": ("model={kind: mlp}",),
    "mlp-proofs": ("model={kind: mlp}", "proof.norm_bound=1.0", "rounds=2"),
    "cnn": (*IMAGES, "model={kind: cnn}", "rounds=2"),
    "adam": (*ADAM, "training.learning_rate=0.01", "training.epochs=20"),
    "adam-unstable": (*ADAM, "training.learning_rate=0.1", "training.epochs=20"),
}
"""Settings of the scenario `fedavg`."""
CHEATS = {
    "honest": (),
    "one label in 20": (
        "faults=[{kind: poison, hospital: last, attack: label-flip, fraction: 5 %}]",
    ),
    "update times 1.1": ("faults=[{kind: poison, hospital: last, attack: scaling, factor: 1.1}]",),
}
WIDE_TOLERANCE_PPM = 999_999
"""Excuses every distance of an honest run, so that only what no tolerance excuses remains."""


def audit(runs: Sequence[Path]) -> None:
    """Print, for each run, its distance and what remains open under any tolerance."""
    from tclearn.analysis.replay.audit import audit_by_replay

    for run in runs:
        report = audit_by_replay(run, "L5", tolerance_ppm=WIDE_TOLERANCE_PPM)
        distance = max((each.share for each in report.distances), default=0.0)
        left = [*report.unchecked, *map(str, report.findings)]
        print(json.dumps([distance, left]))


def measure(model: str, seeds: Sequence[int], folder: Path) -> str:
    """The row of one model."""
    from tclearn.loading.scenario import load
    from tclearn.simulation.runs.writing.running import run

    cases = [(cheat, seed) for cheat in CHEATS for seed in seeds]
    paths = [folder / f"{model}-{number}" for number in range(len(cases))]
    for (cheat, seed), path in zip(cases, paths, strict=True):
        # The blocks come after the settings of the model, which may replace all of `data`.
        settings = [*COMMON, *MODELS[model], IN_BLOCKS, *CHEATS[cheat], f"seed={seed}"]
        run(load("fedavg", settings), path)
    command = [sys.executable, "-m", __spec__.name, "--audit", *map(str, paths)]
    printed = subprocess.check_output(command, env={**os.environ, **OTHER_KERNELS}, text=True)
    distances: dict[str, list[float]] = {cheat: [] for cheat in CHEATS}
    for (cheat, seed), line in zip(cases, printed.splitlines(), strict=True):
        distance, left = json.loads(line)
        distances[cheat].append(distance)
        for sentence in left if cheat == "honest" else ():
            print(f"{model}, seed {seed}: {sentence}", file=sys.stderr)
    honest, *cheats = distances.values()
    cells = [f"{100 * share:.2g} %" for share in (max(honest), *map(min, cheats))]
    return f"| {model} | {' | '.join(cells)} |"


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, nargs="+", default=[2, 3])
    parser.add_argument("--only", nargs="+", choices=MODELS, default=list(MODELS))
    parser.add_argument("--audit", type=Path, nargs="+", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.audit:
        audit(options.audit)
        return
    print(f"| model | {' | '.join(CHEATS)} |")
    with TemporaryDirectory() as folder:
        for model in options.only:
            print(measure(model, options.seeds, Path(folder)), flush=True)


if __name__ == "__main__":
    main()
