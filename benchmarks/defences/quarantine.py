"""Counts the runs with a quarantine on the heart data, if all are honest and if one flips labels.

    python -m benchmarks.defences.quarantine FLAMBY [--seeds 10]

FLAMBY is a folder with FLamby's `heart.csv`. None of the seeds has tuned the margin for near
misses. Only the learning runs.
"""

import argparse
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from .step_limit import quarantines_faulty, run

_FIRST_SEED: Final = 88_001
_POOLED: Final = (
    "data={label: disease, patient: each-row, columns: {drop: [site]}, "
    "test: {fold: test}, prepare: {impute: mean}}"
)
CASES: Final = {
    "4 sites, 16 rounds": ("rounds=16",),
    "4 sites, 40 rounds": ("rounds=40",),
    "7 random shares, 28 rounds": ("hospitals=7", "rounds=28", _POOLED),
    "10 random shares, 40 rounds": ("hospitals=10", "rounds=40", _POOLED),
}


def count_quarantines(settings: Sequence[str], seeds: range) -> Iterator[int]:
    """The honest runs with a quarantine, and the runs in which flipped labels are caught."""
    by_seed = [[*settings, f"seed={seed}"] for seed in seeds]
    yield sum(bool(run("heart", "none", seeded).quarantined_honest) for seeded in by_seed)
    yield sum(quarantines_faulty(run("heart", "flipped labels", seeded)) for seeded in by_seed)


def main() -> None:
    """Print a Markdown table, each row when it is measured."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("flamby", type=Path)
    parser.add_argument("--seeds", type=int, default=10)
    options = parser.parse_args()
    source = f"data.source={options.flamby.resolve() / 'heart.csv'}"
    print("|hospitals|honest runs with a quarantine|flipped labels caught|\n|---|---|---|")
    for place, (name, settings) in enumerate(CASES.items()):
        first_seed = _FIRST_SEED + 1000 * place  # a longer run would repeat the shorter one
        seeds = range(first_seed, first_seed + options.seeds)
        counts = count_quarantines([*settings, source], seeds)
        print("", name, *(f"{count} / {len(seeds)}" for count in counts), "", sep="|", flush=True)


if __name__ == "__main__":
    main()
