"""Hospital data: read, split into sets without leakage, and preprocessed.

Nothing here needs torch.
"""

from .builtin_datasets import breast_cancer
from .cohort import Cohort, Share, cohort_of, fitted_on, split
from .dataset import Dataset, Samples, joined, samples_digest
from .partition import BySite, Dirichlet, Iid, Partition, Quantity
from .preprocessing import DEVIATIONS_MAX, Fitted, Preparation
from .splits import Division, Fractions, check_apart, check_rows, divide, hospital_count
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
    "breast_cancer",
    "check_apart",
    "check_rows",
    "cohort_of",
    "divide",
    "fitted_on",
    "hospital_count",
    "joined",
    "samples_digest",
    "split",
    "zkfl_pq",
]
