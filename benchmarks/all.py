"""The main speed figures as one table, next to those of an earlier checkout and of peers.

    git worktree add ../a3abdcc a3abdcc
    python -m benchmarks.all --quick --baseline ../a3abdcc [--byzfl FOLDER] [--flower FOLDER]

Both checkouts run each workload in turn, with this interpreter and its libraries. Times are CPU
times. `benchmarks.training` says how to install the peers.
"""

import argparse
import json
import re
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from .checkout import ROOT, existing_folder, megabytes, python, tclearn, write_scenario

PAGE: Final = ROOT / "docs" / "performance.md"
MASKED: Final = {
    "protocol": {"name": "scp"},
    "training": {"scheme": "fedavg"},
    "proof": {"norm_bound": 2.0},
    "protection": {"aggregation": "masking"},
}
STUDY: Final = {
    "study": "speed",
    "fidelity": "protocol",
    "scenario": {"rounds": 1, "time_limit": "1 min", "protocol": {"name": "scp"}},
    "sweep": {"hospitals": [4, 7]},
    "faulty": {"count": [1], "fault": {"kind": "equivocate"}},
    "question": {"kind": "mean", "of": "messages"},
    "replications": 200,
}

Figures = Iterator[tuple[str, float, str]]
"""What was measured, its value and its unit."""
Workload = Callable[[Path], Figures]


def command(words: str, repeats: int, checkout: Path) -> Figures:
    """The fastest of several calls, imports included."""
    yield f"`{words}`", min(tclearn(checkout, *words.split()).cpu_s for _ in range(repeats)), "s"


def study(checkout: Path) -> Figures:
    """A study of agreement with two workers."""
    with TemporaryDirectory() as folder:
        path = Path(folder, "study.yaml")
        path.write_text(json.dumps(STUDY))
        used = tclearn(checkout, "study", path, "--workers", "2", "--quiet")
    yield "study of SCP, 400 replications, 2 workers", used.cpu_s, "s"
    yield "its largest process", used.peak_mb, "MB"


def replication(fault: str, count: int, repeats: int, checkout: Path) -> Figures:
    """One slot of SCP with as many Byzantine hospitals as it tolerates."""
    words = f"-m benchmarks.study_speed --one replication scp {fault} {count} {repeats}"
    times = json.loads(python(checkout, *words.split()).output)
    yield f"replication of SCP, n = {count}, `{fault}`", times["median_ms"], "ms"


def full_round(repeats: int, checkout: Path) -> Figures:
    """One more round with training, signatures and ledger; a difference, and so noisy."""
    output = python(checkout, "-m", "benchmarks.round_speed", f"--repeat={repeats}").output
    yield "full round of 16 hospitals, SCP", float(re.findall(r"(\d+) ms", output)[0]), "ms"


def coalition(
    hospitals: int, rounds: int, variant: str, keys: Mapping[str, object], checkout: Path
) -> Figures:
    """A run, its audit and its files."""
    with TemporaryDirectory() as folder:
        sized = {"hospitals": hospitals, "rounds": rounds, **keys}
        scenario = write_scenario(Path(folder), sized, rows=max(600, 60 * hospitals))
        run = Path(folder, "run")
        used = tclearn(checkout, "run", scenario, "--out", run, "--quiet")
        yield f"`run`, {hospitals} hospitals, {rounds:,} rounds, {variant}", used.cpu_s, "s"
        yield "its memory", used.peak_mb, "MB"
        yield "its files", megabytes(run), "MB"
        yield "its `audit`", tclearn(checkout, "audit", run).cpu_s, "s"


def table_check(rows: int, checkout: Path) -> Figures:
    """Reading and checking a CSV file."""
    with TemporaryDirectory() as folder:
        scenario = write_scenario(Path(folder), {"hospitals": 5}, rows)
        used = tclearn(checkout, "data", "check", scenario)
    yield f"`data check`, {rows:,} rows, 30 features", used.cpu_s, "s"


def workloads(*, quick: bool) -> Mapping[str, Workload]:
    """The workloads, by their names in ``--only``."""
    wide = (20, 5) if quick else (100, 10)
    repeats = 1 if quick else 3
    return {
        "list": partial(command, "list", repeats),
        "show": partial(command, "show quickstart", repeats),
        "schema": partial(command, "schema", repeats),
        "doctor": partial(command, "doctor", repeats),
        "quickstart": partial(command, "run quickstart", repeats),
        "study": study,
        "scp-16": partial(replication, "split", 16, 30 * repeats),
        "scp-64": partial(replication, "equivocate", 64, 2 * repeats),
        "round": partial(full_round, 4 * repeats - 1),
        "wide": partial(coalition, *wide, "majority", {}),
        "ed25519": partial(coalition, *wide, "majority, Ed25519", {"signature": "Ed25519"}),
        "long": partial(coalition, 5, 50 if quick else 1_000, "majority", {}),
        "masked": partial(coalition, *((8, 2) if quick else (20, 5)), "SCP, masked", MASKED),
        "table": partial(table_check, 30_000 if quick else 600_000),
    }


def rows_of(workload: Workload, baseline: Path | None) -> Iterator[str]:
    """Measure a workload in this checkout and in the baseline."""
    before = {name: value for name, value, _ in workload(baseline)} if baseline else {}
    for name, value, unit in workload(ROOT):
        row = f"| {name} | {_rounded(value)} {unit} |"
        if baseline:
            row += f" {_rounded(before[name])} {unit} | {value / before[name]:.2f} |"
        yield row


def tables(options: argparse.Namespace) -> Iterator[tuple[str, str]]:
    """Yield lines of Markdown as they are measured, each with the name of its table."""
    baseline = options.baseline
    for checkout in filter(None, (ROOT, baseline)):
        packages = (
            checkout / name for name in ("consensus", "crypto", "fl", "ledger", "scenarios")
        )
        python(checkout, "-m", "compileall", "-q", *packages)
    columns = ["work", "this version", *([baseline.name, "ratio"] if baseline else [])]
    yield "workloads", f"| {' | '.join(columns)} |\n|{'---|' * len(columns)}"
    for name, workload in workloads(quick=options.quick).items():
        if not options.only or name in options.only:
            yield from (("workloads", row) for row in rows_of(workload, baseline))
    peers = [f"--{name}={path}" for name in ("byzfl", "flower") if (path := vars(options)[name])]
    if options.byzfl:
        words = "-m", "benchmarks.learning_speed", "--only=aggregation", peers[0]
        yield "rules", "\n" + python(ROOT, *words).output
    if peers:
        yield "training", "\n" + python(ROOT, "-m", "benchmarks.training", *peers).output


def with_table(page: str, name: str, table: str) -> str:
    """Replace the table that follows the comment with this name."""
    mark = f"<!-- benchmarks.all: {name} -->\n"
    before, after = page.split(mark)
    return f"{before}{mark}{table.strip()}\n" + re.sub(r"\A(\|.*\n)*", "", after)


def _rounded(value: float) -> str:
    return f"{value:,.{0 if value >= 20 else 1 if value >= 1 else 2}f}"


def main() -> None:
    """Print the tables."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--quick", action="store_true", help="smaller runs, each measured once")
    parser.add_argument("--baseline", type=existing_folder, help="a checkout of a3abdcc or later")
    parser.add_argument("--byzfl", type=existing_folder, help="where ByzFL is installed")
    parser.add_argument("--flower", type=existing_folder, help="where Flower is installed")
    parser.add_argument("--only", nargs="+", choices=workloads(quick=True), help="these workloads")
    parser.add_argument("--write", action="store_true", help="update docs/performance.md")
    options = parser.parse_args()
    if options.write and options.only:
        parser.error("--write replaces the whole table; leave out --only")
    measured: dict[str, list[str]] = {}
    for name, line in tables(options):
        print(line, flush=True)
        measured.setdefault(name, []).append(line)
    if options.write:
        for name, lines in measured.items():
            PAGE.write_text(with_table(PAGE.read_text("utf-8"), name, "\n".join(lines)), "utf-8")


if __name__ == "__main__":
    main()
