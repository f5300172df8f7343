"""What is learned: the targets, the loss and the scores of each task.

Importing this does not load torch, so that data can be checked without it.
"""

from collections.abc import Mapping
from types import MappingProxyType
from typing import Final

from .base import MILLION, Tallies, Targets, Task
from .classification import CLASSIFICATION
from .multi_label import MultiLabel
from .regression import Regression
from .segmentation import Segmentation
from .survival import Survival

TASKS: Final[Mapping[str, Task]] = MappingProxyType(
    {
        each.name: each
        for each in (CLASSIFICATION, Survival(), Segmentation(), Regression(), MultiLabel())
    }
)

__all__ = ["CLASSIFICATION", "MILLION", "TASKS", "Tallies", "Targets", "Task"]
