"""Whether short rounds help on drawn tables whose sites are made to differ.

`python -m tests.support.drawn_tables.short_rounds FIRST_SEED COUNT` prints for each table the share
of the measurements' variance that lies between its sites, and the points that short rounds gain.
"""

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import pandas as pd

from tclearn.loading.data_check import inspect_data_file
from tclearn.loading.scenario import parse

from .drawing import Table, draw_table
from .judging import learn

SHORT_ROUNDS = ["training.steps=2", "rounds=50"]


def shift_sites(table: Table, seed: int) -> Table:
    """Give each site its own offset in each measurement, as different instruments would."""
    rng = np.random.default_rng([seed, 1])
    labs, sites = table.rows.filter(regex="^lab"), sorted(table.fresh["site"].unique())
    offsets = pd.DataFrame(rng.normal(0, 0.5, (len(sites), labs.shape[1])), sites, labs.columns)
    offsets *= labs.std()

    def shift(rows: pd.DataFrame) -> pd.DataFrame:
        shifted = rows[labs.columns] + offsets.loc[rows["site"]].to_numpy()
        return rows.assign(**shifted.round(7))

    return table._replace(rows=shift(table.rows), fresh=shift(table.fresh))


def measure_site_share(rows: pd.DataFrame) -> float:
    """Return the mean share of a measurement's variance that the sites explain."""
    labs = rows.filter(regex="^lab")
    return float((labs.groupby(rows["site"]).transform("mean").var() / labs.var()).mean())


def main(first_seed: int, count: int) -> None:
    """Print a line for each table."""
    for seed in range(first_seed, first_seed + count):
        table = shift_sites(draw_table(seed), seed)
        with TemporaryDirectory() as folder:
            file = Path(folder, "table.csv")
            table.rows.to_csv(file, index=False)
            check = inspect_data_file(str(file), table.settings)
            if not (starter := check.first_scenario):
                sys.stdout.write(f"{seed:6} {check.obstacle}\n")
                continue
            usual, _ = learn(table, parse(starter, "starter"))
            short, _ = learn(table, parse(starter, "starter", overrides=SHORT_ROUNDS))
        size = "{} x {:<3}".format(*table.rows.shape)
        share = measure_site_share(table.rows)
        sys.stdout.write(f"{seed:6} {table.task:10} {size} {share:4.0%} {short - usual:+5.1f}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]))
