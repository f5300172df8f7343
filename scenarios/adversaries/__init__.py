"""Byzantine behaviour as data, applied between an unmodified node and its peers."""

from .conduct import lying_hospitals, stopping_hospitals
from .expansion import SplitPlan, expanded, plan_split
from .interposer import Interposer, interposer_of

__all__ = [
    "Interposer",
    "SplitPlan",
    "conduct",
    "expanded",
    "expansion",
    "interposer",
    "interposer_of",
    "lying_hospitals",
    "plan_split",
    "splitting",
    "stopping_hospitals",
]
