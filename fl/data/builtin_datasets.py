"""Known data sets: the Wisconsin diagnostic data, and heart disease at four hospitals.

WDBC: Street, Wolberg and Mangasarian, "Nuclear feature extraction for breast tumor diagnosis",
1993. Heart disease: Janosi, Steinbrunn, Pfisterer and Detrano, UCI Machine Learning Repository,
1988; its `processed.*.data` are read as they are, and are not part of this program.
"""

from functools import cache
from pathlib import Path
from typing import Final

import numpy as np
from numpy.typing import NDArray

from .dataset import Dataset
from .spec import TableSpec

_WDBC: Final = Path(__file__).parents[1] / "examples" / "breast-cancer.csv"

HEART_COLUMNS: Final = (
    *("age", "sex", "cp", "trestbps", "chol", "fbs", "restecg", "thalach", "exang", "oldpeak"),
    *("slope", "ca", "thal", "num"),
)
"""The columns of `processed.*.data`, which have no header."""

HEART: Final = TableSpec(
    label="num",
    positive=("1", "2", "3", "4"),
    missing=("?",),
    missing_where={"chol": ("0",), "trestbps": ("0",)},  # of a living patient neither is 0
    categories=("cp", "restecg", "slope", "thal"),
)
"""The column rules of the heart disease files; the classes are any degree of disease, and none."""

OASIS: Final = TableSpec(
    label="Group",
    positive=("Demented", "Converted"),
    patient="Subject ID",
    missing=("",),
    drop=("MRI ID", "Visit", "MR Delay", "Hand", "CDR"),  # the rating is the diagnosis itself
    categories=("M/F",),
)
"""The longitudinal table of OASIS-2, as `oasis_longitudinal.csv` has it."""


def breast_cancer() -> Dataset:
    """Return WDBC, 569 rows of 30 features, with 1 = malignant (`fl/examples/README.md`)."""
    names, rows = _read_wdbc()
    labels = rows[:, -1].astype(np.int64)
    return Dataset("breast-cancer", rows[:, :-1].copy(), labels, names, ("benign", "malignant"))


@cache
def _read_wdbc() -> tuple[tuple[str, ...], NDArray[np.float64]]:
    """The names of the features, and the rows; every replication of a study asks for them."""
    with _WDBC.open(encoding="utf-8") as table:
        names = tuple(table.readline().rstrip("\n").split(",")[:-1])
        return names, np.loadtxt(table, delimiter=",")
