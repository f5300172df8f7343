"""What proofs and masks cost a large model, in score, CPU time and memory.

    python -m benchmarks.large_models [--baseline 2fae1ed4]

Every row is one round of four hospitals on the Wisconsin data, in a process of its own. The masked
runs of this checkout are audited, too. It takes about four CPU minutes and 3 GB.
"""

import argparse
import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from .checkout import ROOT, checked_out, tclearn

HIDDEN = {
    "0.1": (300, 300),
    "1.0": (1000, 1000),
    "4.1": (2048, 1950),
    "11.2": (4096, 2700),
}
"""The hidden layers, by millions of parameters."""

SETTINGS: dict[str, dict[str, object]] = {
    "none": {},
    "proofs, bound 10": {"proof": {"norm_bound": 10}},
    "masks, bound 1": {"proof": {"norm_bound": 1}, "protection": {"aggregation": "masking"}},
}


@dataclass(frozen=True, slots=True)
class Row:
    """One run."""

    checkout: Path
    millions: str
    protection: str


def rows(baseline: Path | None) -> Iterator[Row]:
    """Yield the runs; the baseline proves four million parameters at most."""
    yield Row(ROOT, "1.0", "none")
    yield Row(ROOT, "1.0", "proofs, bound 10")
    if baseline is not None:
        yield Row(baseline, "1.0", "proofs, bound 10")
        yield Row(baseline, "4.1", "masks, bound 1")
    yield from (Row(ROOT, millions, "masks, bound 1") for millions in ("0.1", "1.0", "11.2"))
    yield Row(ROOT, "11.2", "none")


def measure(row: Row) -> list[str]:
    """Run and audit; return the cells of the table."""
    keys = {
        "scenario": "large-model",
        "rounds": 1,
        "hospitals": 4,
        "model": {"kind": "mlp", "hidden": HIDDEN[row.millions]},
        "training": {"scheme": "fedavg", "epochs": 1, "batch_size": 32, "learning_rate": 0.01},
        **SETTINGS[row.protection],
    }
    with TemporaryDirectory() as folder:
        scenario, run = Path(folder, "large-model.yaml"), Path(folder, "run")
        scenario.write_text(json.dumps(keys))
        used = tclearn(row.checkout, "run", scenario, "--out", run, "--quiet")
        summary = json.loads((run / "run.json").read_text())
        audited = row.checkout == ROOT and "protection" in keys
        audit = tclearn(ROOT, "audit", run, "--json").output if audited else None
    error = (summary.get("proofs") or {}).get("rounding_error")
    return [
        "this" if row.checkout == ROOT else row.checkout.name,
        row.millions,
        row.protection,
        f"{summary['test_score']['coalition'] / 1e4:.1f}",
        "" if error is None else f"{100 * error:.0f}",
        f"{used.cpu_s:.1f}",
        f"{used.peak_mb:,.0f}",
        "" if audit is None else json.loads(audit)["verdict"],
    ]


def main() -> None:
    """Print a Markdown table."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--baseline", default="2fae1ed4", help="a revision, a folder, or none")
    with checked_out(parser.parse_args().baseline) as baseline:
        print("| version | million parameters | protection | T, % | rounding error, % ", end="")
        print("| CPU seconds | MB | audit |\n" + "|---" * 8 + "|")
        for row in rows(baseline):
            print("|", " | ".join(measure(row)), "|", flush=True)


if __name__ == "__main__":
    main()
