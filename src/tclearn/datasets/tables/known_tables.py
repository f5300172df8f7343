"""The column rules of published tables that a user may have: heart disease, and OASIS-2.

Heart disease: Janosi, Steinbrunn, Pfisterer and Detrano, UCI Machine Learning Repository, 1988; its
`processed.*.data` are read as they are, and are not part of this program.
"""

from typing import Final

from .spec import TableSpec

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
