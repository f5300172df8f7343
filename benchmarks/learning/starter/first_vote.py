"""How often the first vote rejects the candidate of a starter on a small, wide table.

    python -m benchmarks.learning.starter.first_vote [--data DATA] [--seeds 40]

An honest coalition repeats a rejected candidate, and so ends with its first model. Each seed
also runs with the ten local steps that other tables get.
"""

import argparse
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from .running import learn_starter, write_starter
from .tables import REAL_TABLES, GeneratedTable

_FIRST_SEED: Final = 68_001
"""No setting of the starter was chosen on these seeds."""
_LONG_ROUNDS: Final = ("training.steps=10", "training.momentum=0.8")
_ROWS: Final = 150
_KINDS: Final = {
    "correlated": GeneratedTable(
        columns=150, informative_columns=150, correlation=0.5, log_odds=-1
    ),
    "sparse": GeneratedTable(columns=120, informative_columns=5, correlation=0.2, log_odds=0),
    "number": GeneratedTable(columns=100, informative_columns=5, correlation=0.3),
}


def _count_rejected(starter: Path, seed_count: int, *settings: str) -> int:
    seeds = range(_FIRST_SEED, _FIRST_SEED + seed_count)
    runs = (learn_starter(starter, seed, settings=["rounds=1", *settings]) for seed in seeds)
    return sum(outcome.rejected_count for outcome, _ in runs)


def main() -> None:
    """Print a line for each table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=Path, help="the folder with tables/, to add `voices`")
    parser.add_argument("--seeds", type=int, default=40)
    options = parser.parse_args()

    for name in (*_KINDS, *(["voices"] if options.data else [])):
        with TemporaryDirectory() as folder:
            if real := REAL_TABLES.get(name):
                table = real.read(options.data)
                starter = write_starter(
                    table, real.outcomes, real.site, Path(folder), *real.settings
                )
            else:
                table = _KINDS[name].draw(_ROWS, _FIRST_SEED)
                starter = write_starter(table, ["outcome"], "site", Path(folder))
            own_count = _count_rejected(starter, options.seeds)
            long_count = _count_rejected(starter, options.seeds, *_LONG_ROUNDS)
        print(f"{name}: {own_count} of {options.seeds} rejected, {long_count} with ten steps")


if __name__ == "__main__":
    main()
