"""The Wisconsin diagnostic breast cancer data (WDBC), which come with the program.

Source: Street, Wolberg and Mangasarian, "Nuclear feature extraction for breast tumor diagnosis",
1993.
"""

from functools import cache
from importlib.resources import files
from typing import Final

import numpy as np
from numpy.typing import NDArray

from .dataset import Dataset

_WDBC: Final = files("tclearn.fl") / "examples" / "breast-cancer.csv"


def breast_cancer() -> Dataset:
    """Return WDBC, 569 rows of 30 features, with 1 = malignant (`fl/examples/README.md`)."""
    names, rows = _read_wdbc()
    labels = rows[:, -1].astype(np.int64)
    return Dataset("breast-cancer", rows[:, :-1].copy(), labels, names, ("benign", "malignant"))


@cache
def _read_wdbc() -> tuple[tuple[str, ...], NDArray[np.float64]]:
    """Read and cache the feature names and the rows, which every replication of a study needs."""
    with _WDBC.open(encoding="utf-8") as table:
        names = tuple(table.readline().rstrip("\n").split(",")[:-1])
        return names, np.loadtxt(table, delimiter=",")
