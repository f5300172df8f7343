"""The ways in which a setting can decide a result, by the names that a study's rows store.

Such a setting dominates the result, although the user may never have chosen it.
"""

from enum import StrEnum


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
    NOT_FINITE = "not-finite"
    """A custom rule returns NaN or infinity, which loses the round."""
