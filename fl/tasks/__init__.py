"""What is learned: the targets, the loss and the scores of each task.

Start with `base`, whose `Task` documents the methods that the others override. A "tally" is the few
numbers per row that a score needs, and "strata" are the groups by which a split is stratified.
Scores are integers in millionths. G is the shared validation set, on which hospitals score a model
to vote on it.

Importing this does not load torch, so that data can be checked without it.
"""

from collections.abc import Mapping
from contextlib import suppress
from types import MappingProxyType
from typing import Final

from ..errors import DataError
from .base import MILLION, Tallies, Targets, Task
from .classification import CLASSIFICATION
from .dosing import DOSING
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
"""The tasks that a scenario can name. `DOSING` comes with its data set instead."""


def is_built_in(task: Task) -> bool:
    """Whether a task is one of `TASKS`, with any settings, and not a custom class."""
    return any(type(task) is type(built_in) for built_in in TASKS.values())


def guess_task(targets: Targets | None) -> Task:
    """Return the most specific task that accepts these targets."""
    if targets is None:
        return CLASSIFICATION
    for name in ("multi-label", "survival") if targets.ndim == 2 else ():
        with suppress(DataError):
            TASKS[name].output_shape(targets)
            return TASKS[name]
    return TASKS["regression" if targets.ndim == 2 else "segmentation"]


__all__ = [
    "CLASSIFICATION",
    "DOSING",
    "MILLION",
    "TASKS",
    "Tallies",
    "Targets",
    "Task",
    "guess_task",
    "is_built_in",
]
