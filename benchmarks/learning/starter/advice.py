"""Whether the advice of the warning "pooling does better" closes the gap.

    python -m benchmarks.learning.starter.advice [--data DATA] [--only NAME ...] [--seeds 4]

Each starter that warns runs again with the settings that its warning prints: first with those that
keep selection, and then with all. Gaps are the points below the pooled model, in the mean of the
runs that got settings. Without DATA, only the generated table `ages` runs.
"""

import argparse
import re
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from statistics import fmean
from tempfile import TemporaryDirectory
from typing import Final

from .running import POINT_PPM, learn_starter, run_starter, write_starter
from .tables import REAL_TABLES, draw_ages

_FIRST_SEED: Final = 66_001
"""The advice was chosen on other seeds, of ages, fcon, opt-preterm, opt-depth and indo."""
_REAL_NAMES: Final = ("fcon", "opt-preterm", "glow", "glow-risk", "tcga-brca")
_HEADINGS: Final = ("table", "warns / advises", "gap", "advised", "also without selection")


def read_settings(warning: str) -> list[str]:
    """Return the overrides that a reader would copy from a warning."""
    return re.findall(r"--set ([\w.]+=\w+)", warning)


def _follow_advice(starter: Path, seeds: range) -> Iterator[list[float]]:
    """Yield the three gaps of each run that warns; they are empty if it advises no settings."""
    for seed in seeds:
        run = run_starter(starter, seed)
        for warning in run.warn_of_pooling():
            settings = tuple(read_settings(warning))
            defended = tuple(setting for setting in settings if setting != "selection=none")
            scores: dict[Sequence[str], int] = {(): run.on_test.coalition}
            for tried in (defended, settings):
                if tried not in scores:
                    scores[tried] = learn_starter(starter, seed, settings=tried)[1]
            pooled = run.on_test.without["pooled"]
            gaps = [(pooled - scores[tried]) / POINT_PPM for tried in ((), defended, settings)]
            print(f"seed {seed}: {warning}: gaps {gaps}", file=sys.stderr)
            yield gaps if settings else []


def main() -> None:
    """Print a row for each table, and each warning to standard error."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=Path, help="the folder with tables/ and flamby/")
    parser.add_argument("--only", nargs="+", choices=["ages", *REAL_TABLES])
    parser.add_argument("--seeds", type=int, default=4)
    options = parser.parse_args()
    names = options.only or ["ages", *(_REAL_NAMES if options.data else ())]
    if options.data is None and REAL_TABLES.keys() & names:
        parser.error("real tables need --data")

    print(f"|{'|'.join(_HEADINGS)}|\n{'|---' * len(_HEADINGS)}|")
    for name in names:
        with TemporaryDirectory() as folder:
            if real := REAL_TABLES.get(name):
                table = real.read(options.data)
                starter = write_starter(table, real.outcomes, real.site, Path(folder))
            else:
                starter = write_starter(draw_ages(2000), ["outcome"], "site", Path(folder))
            warned = list(_follow_advice(starter, range(_FIRST_SEED, _FIRST_SEED + options.seeds)))
        advised = [gaps for gaps in warned if gaps]
        means = [f"{fmean(gaps):z.1f}" for gaps in zip(*advised, strict=True)] or [""] * 3
        print(f"|{name}|{len(warned)} / {len(advised)}|{'|'.join(means)}|", flush=True)


if __name__ == "__main__":
    main()
