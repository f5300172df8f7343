"""Judges drawn tables: `python -m tests.support.drawn_tables FIRST_SEED COUNT`."""

import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

from .drawing import draw_table
from .judging import judge


def main(first_seed: int, count: int) -> None:
    """Print a line for each table, and how many have each verdict."""
    verdicts: Counter[str] = Counter()
    for seed in range(first_seed, first_seed + count):
        table = draw_table(seed)
        with TemporaryDirectory() as folder:
            verdict, figures = judge(table, Path(folder))
        verdicts[verdict] += 1
        size = "{} x {:<3} G {:>4}".format(*table.rows.shape, table.settings[3].partition("=")[2])
        sys.stdout.write(f"{seed:6} {verdict:6} {table.task:10} {size} {figures}\n")
        sys.stdout.flush()
    totals = (f"{number} {verdict}" for verdict, number in verdicts.most_common())
    sys.stdout.write(f"{', '.join(totals)}\n")


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]))
