"""What a second worker saves a study of one cell, next to another revision.

    python -m benchmarks.performance.study_workers [--baseline REVISION] [--workers 1 2]

The cell has ten trainings, of about two seconds each on an Intel Xeon at 2 GHz. The times are those
of the whole command. Wall times need two idle cores.
"""

import argparse
import json
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.checkout import ROOT, checked_out, tclearn


def write_study(folder: Path, steps: int) -> Path:
    """Write a study of one cell, whose hospitals train some steps in each round."""
    training = {"scheme": "fedavg", "steps": steps, "baselines": "none"}
    study = {
        "study": "one-cell",
        "fidelity": "learning",
        "scenario": {"hospitals": 4, "rounds": 10, "model": {"kind": "mlp"}, "training": training},
        "question": {"kind": "mean", "of": "test_score"},
        "replications": 10,
    }
    path = folder / "one-cell.yaml"
    path.write_text(json.dumps(study))
    return path


def main() -> None:
    """Print a Markdown table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--baseline", default="none", help="a revision, or a checkout's folder")
    parser.add_argument("--workers", nargs="+", default=["1", "2"])
    parser.add_argument("--steps", type=int, default=350)
    options = parser.parse_args()
    with TemporaryDirectory() as folder, checked_out(options.baseline) as baseline:
        study = write_study(Path(folder), options.steps)
        for checkout in filter(None, (ROOT, baseline)):  # this compiles the bytecode
            tclearn(checkout, "study", study, "--quiet", "--workers=1", "--set=replications=1")

        print("| workers | wall s | CPU s | wall / baseline | CPU / baseline |")
        print("|---" * 5 + "|")
        for count in options.workers:
            words = "study", str(study), "--quiet", "--workers", count
            now = tclearn(ROOT, *words)
            ratios = "- | -"
            if baseline is not None:
                before = tclearn(baseline, *words)
                ratios = f"{now.wall_s / before.wall_s:.2f} | {now.cpu_s / before.cpu_s:.2f}"
            print(f"| {count} | {now.wall_s:.1f} | {now.cpu_s:.1f} | {ratios} |", flush=True)


if __name__ == "__main__":
    main()
