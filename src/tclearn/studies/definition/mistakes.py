"""Collects the validation errors of an invalid study from its cells, without duplicates."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice
from typing import Final

from tclearn.config.mistakes import Mistake
from tclearn.config.parsing.document import ERRORS_MAX

from .axes import Point, name_cell
from .grid import AxisCombination
from .source import StudyFile

_TRIED_MAX: Final = 30
"""The maximum number of further axis combinations to check for errors."""


def list_cell_mistakes(file: StudyFile, first: AxisCombination) -> list[Mistake]:
    """Return the errors of the `first` combination, and of those that differ on one axis."""
    # A full message has no room for the mistakes of other cells.
    count = _TRIED_MAX if len(first.mistakes) < ERRORS_MAX else 1
    others = [
        AxisCombination(file, points, None) for points in islice(_vary(file, first.points), count)
    ]
    for combination in others:
        combination.family(0)

    distinct: dict[Mistake, Mistake] = {}
    for combination in (first, *others):
        for mistake in combination.mistakes:
            is_everywhere = all(mistake in other.mistakes for other in (first, *others))
            cell = "" if is_everywhere else f" (with {name_cell(combination.labels)})"
            in_cell = replace(mistake, sentence=mistake.sentence + cell)
            distinct.setdefault(_identify(mistake), in_cell)
    return list(distinct.values())


def _vary(file: StudyFile, points: Sequence[Point]) -> Iterator[tuple[Point, ...]]:
    for index, axis in enumerate(file.axes):
        for point in axis.points:
            if point is not points[index]:
                yield (*points[:index], point, *points[index + 1 :])


def _identify(mistake: Mistake) -> Mistake:
    """Return a key for deduplicating a mistake, which ignores the axis value that it comes from."""
    is_on_axis = mistake.place is not None and mistake.place.setting
    return replace(mistake, place=None) if is_on_axis else mistake
