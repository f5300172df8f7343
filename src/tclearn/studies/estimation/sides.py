"""Decides whether a mean is above a reference value, below it, or too uncertain to tell.

Studies and `threshold` call it for margins, ranks, expectations, defences and aimed harms. The
caller chooses the interval and its confidence; docs/spec/intervals.md lists those choices.
"""

from typing import Final, Literal, TypeAlias

Side: TypeAlias = Literal["above", "below", "undecided"]
"""The position of a mean relative to a reference. `below` includes equality, because a drop in
score that exactly equals the tolerated margin is still tolerated."""

IDENTICAL_SEEDS_MIN: Final = 10
"""The number of seeds that must all give the same value for it to count as exact."""


def compare(
    value: float | None,
    low: float | None,
    high: float | None,
    reference: float,
    *,
    identical_seeds: int = 0,
) -> Side:
    """Tell on which side of a reference a mean lies, by its confidence interval.

    Identical values have no interval, and decide once enough seeds gave them. They never do if
    they equal the reference, because the rarest other value would then tip the mean. Any other
    mean without an interval is undecided.

    Args:
        value: The estimated mean.
        low: The lower end of its interval; None if it is unknown.
        high: The upper end of its interval; None if it is unknown.
        reference: The number to compare with, in the unit of the mean.
        identical_seeds: The number of seeds if all gave the same value, and otherwise 0.
    """
    is_exact = low is None and high is None and identical_seeds >= IDENTICAL_SEEDS_MIN
    if is_exact and value != reference:
        low = high = value
    if low is not None and low > reference:
        return "above"
    if high is not None and high <= reference:
        return "below"
    return "undecided"
