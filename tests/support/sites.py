"""A table of made-up patients at four sites."""

import numpy as np
import pandas as pd

SITES = ("east", "north", "south", "west")


def make_sites(rows_per_site=300):
    """At each site, another measurement decides the outcome."""
    sites = np.repeat(np.arange(4), rows_per_site)
    features = np.random.default_rng(1).normal(size=(len(sites), 4)).round(3)
    outcomes = features[np.arange(len(sites)), sites] > 0
    frame = pd.DataFrame(features, columns=["x0", "x1", "x2", "x3"])
    return frame.assign(site=np.array(SITES)[sites], outcome=outcomes.astype(int))
