"""Byzantine behaviour as data, applied between an unmodified node and its peers."""

from .expansion import SplitPlan, expanded, plan_split
from .fault_model import lying_hospitals, stopping_hospitals
from .interposer import Interposer, interposer_of

__all__ = [
    "Interposer",
    "SplitPlan",
    "expanded",
    "interposer_of",
    "lying_hospitals",
    "plan_split",
    "stopping_hospitals",
]
