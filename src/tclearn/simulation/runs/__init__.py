"""Writes the files of a run, and reads and analyses them later.

`writing` runs a scenario and stores its results. `reading` opens a stored run, and never imports
`writing`. Both use `summary`, which lists the `summary_parts` and their long `measurements`, and
`stored`, which knows the other files. Start with `writing/running.py`.

Terms: a *replica* is one hospital's copy of the ledger. G is the shared validation set, L a
hospital's own validation set, and T the test set. Variables named `facts` hold a run's `Summary`.
"""

from pathlib import Path
from typing import Final

__all__ = ["RUNS_FOLDER"]

RUNS_FOLDER: Final = Path("runs")
"""The default folder of runs."""
