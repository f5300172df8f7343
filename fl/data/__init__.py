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
    "ageing",
    "arrays",
    "arrivals",
    "breast_cancer",
    "builtin_datasets",
    "check_apart",
    "check_rows",
    "cohort_of",
    "column_inference",
    "column_warnings",
    "columns",
    "dataset",
    "dictionary",
    "divide",
    "expert_sets",
    "fitted_on",
    "hospital_count",
    "joined",
    "patient_groups",
    "patient_ids",
    "quality",
    "review_sums",
    "samples_digest",
    "scanners",
    "sources",
    "spec",
    "split",
    "summary",
    "timeline",
    "zkfl_pq",
]
