"""Byzantine behaviour as data, applied between an unmodified node and its peers."""

from .expansion import SplitPlan, expand_faults, plan_split
from .fault_model import lying_hospitals, stopping_hospitals
from .interposer import Interposer, build_interposer

__all__ = [
    "Interposer",
    "SplitPlan",
    "build_interposer",
    "expand_faults",
    "lying_hospitals",
    "plan_split",
    "stopping_hospitals",
]
