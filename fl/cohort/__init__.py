"""Hospital data: read, split into sets without leakage, and preprocessed.

Nothing here needs torch.
"""

from .cohort import Cohort, Share, cohort_of, fitted_on, split
from .dataset import Dataset, Samples, joined, samples_digest
from .division import (
    Division,
    Fractions,
    check_apart,
    check_rows,
    divide,
    hospital_count,
)
from .partition import BySite, Dirichlet, Iid, Partition, Quantity
from .preparation import DEVIATIONS_MAX, Fitted, Preparation
from .recipes import breast_cancer
from .zkfl_pq import zkfl_pq

__all__ = [
    "DEVIATIONS_MAX",
    "BySite",
    "Cohort",
    "Dataset",
    "Dirichlet",
    "Division",
    "Fitted",
    "Fractions",
    "Iid",
    "Partition",
    "Preparation",
    "Quantity",
    "Samples",
    "Share",
    "ageing",
    "arrays",
    "arrivals",
    "breast_cancer",
    "check_apart",
    "check_rows",
    "cohort_of",
    "columns",
    "dataset",
    "dictionary",
    "divide",
    "expert_sets",
    "fitted_on",
    "hospital_count",
    "joined",
    "oddities",
    "patient_ids",
    "proposal",
    "quality",
    "recipes",
    "review_sums",
    "samples_digest",
    "scanners",
    "sources",
    "spec",
    "split",
    "summary",
    "timeline",
    "units",
    "zkfl_pq",
]
