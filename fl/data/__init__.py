"""Hospital data: split into sets without leakage, and preprocessed.

Start with `dataset`, the rows as they were measured. `splits` divides them, and `preprocessing`
makes the features of a `cohort`. The built-in and synthetic data sets are here too, whereas
`tclearn.datasets` reads users' files. Nothing here needs torch.

The sets are the shared validation set G, the test set T, the public root set, and each hospital's
training set and local validation set L. A `Division` says which rows are in which set. A row is
"reserved" if the source assigns it to G or T, and otherwise `FREE`. A "site" is where a row was
measured, a "gap" is a missing value, and a "remark" is a warning about the data.
"""

from .builtin_datasets import breast_cancer
from .cohort import Cohort, Share, build_cohort, fit_on_division
from .dataset import Dataset, Samples, concatenate_samples, samples_digest
from .partition import ByLabel, BySite, Dirichlet, Iid, Partition, Quantity
from .preprocessing import FittedPreprocessing, Preparation
from .splits import Division, Fractions, check_disjoint, check_rows, divide
from .zkfl_pq import zkfl_pq

__all__ = [
    "ByLabel",
    "BySite",
    "Cohort",
    "Dataset",
    "Dirichlet",
    "Division",
    "FittedPreprocessing",
    "Fractions",
    "Iid",
    "Partition",
    "Preparation",
    "Quantity",
    "Samples",
    "Share",
    "breast_cancer",
    "build_cohort",
    "check_disjoint",
    "check_rows",
    "concatenate_samples",
    "divide",
    "fit_on_division",
    "samples_digest",
    "zkfl_pq",
]
