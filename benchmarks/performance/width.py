"""The CPU time of common uses, on a small and a ten times larger input, next to a plain bound.

    python -m benchmarks.performance.width [--only PATTERN] [--scales 1 10] [--baseline REVISION]

At scale 1, a run has 8 hospitals, PBFT, proofs, 6 rounds and 4,000 rows of a synthetic table, and
`predict` and `data check` read 40,000 rows. A bound is a plain program that does the core of the
same work, or the commands whose work a use has to repeat. It guarantees much less, so the ratio
shows where to look and is not a goal. Times include the imports, except those of `predict`.
Thresholds, consensus and quorum analysis have benchmarks of their own.
"""

import argparse
import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache, partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from benchmarks.checkout import ROOT, checked_out, python, tclearn

from .threshold_speed import write_sites

HOSPITAL_COUNT: Final = 8

TRAIN: Final = """
import pandas, torch
from sklearn.linear_model import LogisticRegressionCV

frame = pandas.read_csv({table!r}).drop(columns="site")
y = torch.tensor(frame.pop("outcome").to_numpy())
x = torch.tensor(((frame - frame.mean()) / frame.std()).to_numpy())
for seed in range({seeds}):
    shared, *shares = torch.randperm(len(y)).chunk(9)
    weights = torch.zeros(x.shape[1], 2, dtype=x.dtype)
    for _ in range({rounds}):
        trained = [weights.clone().requires_grad_() for _ in shares]
        for own, rows in zip(trained, shares):
            for batch in rows[torch.randint(len(rows), (10, 64))]:
                loss = torch.nn.functional.cross_entropy(x[batch] @ own, y[batch])
                own.data -= 0.1 * torch.autograd.grad(loss, own)[0]
        weights = torch.stack(trained).mean(0).detach()
    with_shared = [torch.cat([shared, rows]) for rows in shares[:4]]
    for rows in (shared, torch.cat(shares), *shares, *with_shared):
        LogisticRegressionCV(alphas=4).fit(x[rows], y[rows])
"""
"""Federated averaging in PyTorch, and the 14 baselines in scikit-learn."""
HASH: Final = """
import hashlib, pathlib
files = {{file.stat().st_ino: file for file in pathlib.Path({run!r}).rglob("*") if file.is_file()}}
digests = [hashlib.sha256(file.read_bytes()) for file in files.values()]
"""
PACK: Final = """
import tarfile
with tarfile.open("run.tar.zst", "w:zst") as archive:
    archive.add({run!r})
"""
TIME_CALL: Final = """
import time, pandas, tclearn
model = tclearn.load_run({run!r}).model()
start_s = time.process_time()
{function}({table!r})
print(time.process_time() - start_s)
"""

Measure = Callable[[], float]


@dataclass(frozen=True, slots=True)
class Use:
    """Something that users do, and the least that it could cost."""

    name: str
    """The command or the function."""
    measure: Measure
    """Returns its CPU seconds."""
    bound_name: str
    """What it is compared with."""
    bounds: tuple[Measure, ...]
    """The parts of the bound."""


def write_yaml(file: Path, **keys: object) -> Path:
    """Write a scenario or a study."""
    file.write_text(json.dumps(keys), "utf-8")
    return file


def list_uses(checkout: Path, folder: Path, scale: int) -> Iterator[Use]:
    """Write the inputs, and yield the uses. Each measurement is made once, when it is needed."""
    small, large, run = (str(folder / name) for name in ("small.csv", "large.csv", "run"))
    write_sites(Path(small), HOSPITAL_COUNT, 4_000)
    write_sites(Path(large), HOSPITAL_COUNT, 40_000 * scale)
    learning = {
        "hospitals": HOSPITAL_COUNT,
        "protocol": "pbft",
        "rounds": 6,
        "model": "logistic",
        "data": {
            "source": small,
            "label": "outcome",
            "patient": "each-row",
            "columns": {"drop": ["site"]},
        },
        "training": {"scheme": "fedavg", "steps": 10, "batch_size": 64},
        "proof": {"norm_bound": 10},
        "validation": {"score": "likelihood"},
    }
    scenario = write_yaml(folder / "run.yaml", scenario="s", **learning | {"rounds": 6 * scale})

    def command(*words: str | Path) -> Measure:
        return cache(lambda: tclearn(checkout, *words).cpu_s)

    def program(code: str) -> Measure:
        return cache(lambda: python(checkout, "-W", "ignore", "-c", code).cpu_s)

    def call(function: str) -> Measure:
        code = TIME_CALL.format(run=run, function=function, table=large)
        return lambda: float(python(checkout, "-c", code).output)

    def study(fidelity: str, seeds: int) -> Measure:
        settings = {"fidelity": fidelity, "question": {"kind": "mean", "of": "test_score"}}
        file = folder / f"{fidelity}.yaml"
        write_yaml(file, study="s", scenario=learning, replications=seeds, **settings)
        return command("study", file, "--workers=1")

    running = command("run", scenario, "--workers=1", "--out", run)

    def after_run(measure: Measure) -> Measure:
        def measure_later() -> float:
            running()
            return measure()

        return measure_later

    def on_run(*words: str) -> Measure:
        return after_run(command(*words, run))

    train = partial(TRAIN.format, table=small, rounds=6)
    training = program(train(seeds=1, rounds=6 * scale))
    hashing, audit = after_run(program(HASH.format(run=run))), on_run("audit")
    yield Use("run", running, "PyTorch and scikit-learn", (training,))
    yield Use("audit", audit, "SHA-256 of the files", (hashing,))
    yield Use("audit L5", on_run("audit", "--level=L5"), "run and audit", (running, audit))
    yield Use("replay", on_run("replay"), "run and audit", (running, audit))
    yield Use("report", on_run("report", "--out=run.html"), "audit", (audit,))
    yield Use("share", on_run("share", "--out=shared"), "audit", (audit,))
    packing = after_run(program(PACK.format(run=run)))
    yield Use("pack", on_run("pack", "--out=run.tar.zst"), "tarfile with zstd", (packing,))
    exporting = on_run("export-model", "--out=model.safetensors")
    yield Use("export-model", exporting, "import torch", (program("import torch"),))
    starting = program("import typer, pydantic, numpy"), hashing
    yield Use("ledger log", on_run("ledger", "log"), "imports and SHA-256", starting)
    loading = after_run(program(f"import tclearn; tclearn.load_run({run!r}).rounds"))
    yield Use("load_run", loading, "import pandas", (program("import pandas"),))

    reading = after_run(call("pandas.read_csv"))
    yield Use("predict", after_run(call("model.predict")), "pandas.read_csv", (reading,))
    checking = command(
        "data",
        "check",
        large,
        "--set=data.label=outcome",
        "--set=data.site=site",
        "--set=data.patient=each-row",
    )
    describing = program(f"import pandas; pandas.read_csv({large!r}).describe(include='all')")
    yield Use("data check", checking, "read_csv and describe", (describing,))

    for fidelity, seeds in (("learning", 5 * scale), ("full", 2 * scale)):
        plain = program(train(seeds=seeds))
        yield Use(f"study {fidelity}", study(fidelity, seeds), "PyTorch and scikit-learn", (plain,))


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="a regular expression for the names of uses")
    parser.add_argument("--scales", nargs="+", type=int, default=[1, 10])
    parser.add_argument("--baseline", default="none", help="a revision or a checkout")
    options = parser.parse_args()
    with checked_out(options.baseline) as baseline:
        for scale in options.scales:
            with TemporaryDirectory() as ours, TemporaryDirectory() as theirs:
                earlier = list_uses(baseline or ROOT, Path(theirs), scale)
                for use, old in zip(list_uses(ROOT, Path(ours), scale), earlier, strict=True):
                    if re.search(options.only, use.name):
                        print(
                            f"scale {scale}, {describe(use, old if baseline else None)}", flush=True
                        )


def describe(use: Use, old: Use | None) -> str:
    """Measure a use, its bound and perhaps the same use in another revision."""
    cpu_s = use.measure()
    ratio = cpu_s / sum(bound() for bound in use.bounds)
    text = f"{use.name}: {cpu_s:.2f} s, {ratio:.1f} times {use.bound_name}"
    return text if old is None else f"{text}, {cpu_s / old.measure():.2f} times the baseline"


if __name__ == "__main__":
    main()
