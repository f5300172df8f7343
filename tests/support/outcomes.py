"""Small synthetic tables with survival and other outcomes, in the layouts that people have."""

import numpy as np
import pandas as pd

ROWS = 240


def patients(seed=0, rows=ROWS, sites=("north", "south", "west")):
    """Return a frame of features, each patient's days of follow-up, and who died."""
    rng = np.random.default_rng(seed)
    age = rng.normal(60, 10, rows).round()
    marker = rng.normal(5, 1, rows).round(2)
    death = rng.exponential(900 * np.exp(-0.06 * (age - 60) - 0.9 * (marker - 5)))
    end = rng.uniform(200, 2500, rows)
    frame = pd.DataFrame({"age": age.astype(int), "marker": marker})
    if sites:
        frame.insert(0, "site", np.resize(sites, rows))
    return frame, np.minimum(death, end).astype(int) + 1, death <= end


def earlier_endpoint(days):
    """Return the time and the event of an endpoint that a third reach before their last day."""
    reached = np.arange(len(days)) % 3 == 1
    return np.where(reached, days // 2, days), reached.astype(int)


def by_cause(dead, first, second, alive):
    """Return a status in which every fifth row has the second cause, if it is a death."""
    return np.where(dead, np.where(np.arange(len(dead)) % 5, first, second), alive)
