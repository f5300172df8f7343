"""Groups the heights of a long run, so that its charts stay small and readable."""

from collections.abc import Sequence
from typing import Final

PLACES_MAX: Final = 60
"""The maximum number of columns in a chart with one column per block; more blocks are grouped."""
POINTS_MAX: Final = 120
"""The most points of one kind in a chart."""


def split_into_groups[Item](items: Sequence[Item], most: int) -> list[Sequence[Item]]:
    """Cut items into at most `most` consecutive groups of equal length; the last may be shorter."""
    length = max(1, -(-len(items) // most))
    return [items[start : start + length] for start in range(0, len(items), length)]


def label_heights(group: Sequence[int]) -> str:
    """Name a group of heights."""
    return f"block {group[0]}" if len(group) == 1 else f"blocks {group[0]} to {group[-1]}"
