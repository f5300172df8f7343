"""Real medical tasks through SCP, ML-DSA and norm proofs, each run audited at L5.

    python -m benchmarks.defences.real_tasks DATA [--tasks …] [--cases …] [--defences …] [--seeds …]

DATA holds flamby/heart.csv, flamby/tcga-brca.csv and hippocampus/. The scenarios of these names in
`examples/` say where to get them. A task runs honestly, and with one hospital that flips the sign
of its updates; the tables do so with selection and with the mean. Choose settings by the score on
G, never by that on T.
"""

import argparse
import sys
from collections.abc import Mapping
from itertools import product
from pathlib import Path
from typing import Final

from benchmarks.checkout import existing_folder
from tclearn import Error

from . import hippocampus, tabular
from .cases import CASES, DEFAULT_CASES, DEFENCES

PLACES: Final[Mapping[str, Path]] = {
    **{task: Path("flamby", table.file) for task, table in tabular.TABLES.items()},
    "hippocampus": Path("hippocampus"),
}
"""The data of each task, within DATA."""


def main() -> None:
    """Print each result as it comes, and then the tables."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("data", type=existing_folder)
    parser.add_argument("--tasks", nargs="+", choices=PLACES, default=[*PLACES])
    parser.add_argument("--cases", nargs="+", choices=CASES, default=DEFAULT_CASES)
    parser.add_argument("--defences", nargs="+", choices=DEFENCES, default=[*DEFENCES])
    parser.add_argument("--seeds", nargs="+", type=int, help="by default 1 to 5; for images 1 to 3")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE")
    parser.add_argument("--no-audit", action="store_true", help="halves the time")
    options = parser.parse_args()
    audit = not options.no_audit
    paths = {task: options.data / PLACES[task] for task in options.tasks}
    if missing := [task for task, path in paths.items() if not path.exists()]:
        parser.error(f"{paths[missing[0]]} is missing; see examples/{missing[0]}.yaml")
    tables, images = list[tabular.Result](), list[hippocampus.Result]()
    tasks = [task for task in paths if task in tabular.TABLES]
    seeds = options.seeds or range(1, 6)
    for seed, task, defence, case in product(seeds, tasks, options.defences, options.cases):
        folder = paths[task].parent
        run = folder, task, case, seed, options.set
        tables.append(tabular.measure(*run, defence=defence, audit=audit))
        print(tables[-1], flush=True)
    if "hippocampus" in paths:
        for seed, case in product(options.seeds or range(1, 4), ("plain", *options.cases)):
            folder = paths["hippocampus"]
            images.append(hippocampus.measure(folder, case, seed, options.set, audit=audit))
            print(images[-1], flush=True)
    if tables:
        print("", *tabular.format_results(tables), sep="\n")
    if images:
        print("", *hippocampus.format_results(images), sep="\n")
    if audit and any(each.judgement != "VALID" for each in tables):
        sys.exit("not every run is VALID")


if __name__ == "__main__":
    try:
        main()
    except Error as error:
        sys.exit(str(error))
