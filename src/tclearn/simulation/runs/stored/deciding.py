"""The ways in which a setting can decide a result, by the names that a study's rows store.

Such a setting dominates the result, although the user may never have chosen it.
"""

from collections import Counter
from collections.abc import Iterable
from enum import StrEnum

from tclearn.config.scenario import Scenario
from tclearn.fl.aggregation.tolerance import uses_faulty


class Deciding(StrEnum):
    """A way in which a setting decides a result; `measurements.deciding_settings` finds them."""

    POISONERS = "poisoners"
    """A rule gets more poisoned updates than `combination.declared_faulty`."""
    WEIGHTS = "weights"
    """A defence gives equal weights to hospitals of very different sizes."""
    REJECTIONS = "rejections"
    """The checks of `validation` reject most models."""
    TOP_UP = "top-up"
    """Many hospitals of a `dirichlet` partition were filled up with patients of other hospitals."""


def count_excess_poisoners(scenario: Scenario, poisoned_slots: Iterable[int]) -> int:
    """The most poisoners of one round if they outnumber the f that a rule uses, and otherwise 0.

    Args:
        poisoned_slots: The slot of each poisoned update that reached the aggregation.
    """
    section = scenario.combination
    if section is None or not any(map(uses_faulty, section.rules)):
        return 0
    count = max(Counter(poisoned_slots).values(), default=0)
    return count if count > section.declared_faulty else 0
