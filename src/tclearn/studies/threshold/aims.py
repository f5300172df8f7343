"""Chooses the attackers' target class and triggers, using only the shared validation set G.

Attackers cannot see the test set, so their *aims* come from data that every hospital has. A trigger
is either a *mark*, which sets a few features to extreme values, or a *subgroup*, which is a rare
value of a categorical column.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from tclearn.fl.data import Cohort, Samples
from tclearn.fl.tasks import CLASSIFICATION

from .flat_pixels import FlatPixels, find_flat_pixels

Trigger: TypeAlias = Mapping[str, float]
"""The value of each feature of a trigger, in the form that the `backdoor` attack takes."""

_TRIGGER_SIZES: Final = (3, 1)
_SUBGROUPS_MAX: Final = 3
_SUBGROUP_SHARE_MIN: Final = 0.05
"""The smallest share of patients in a subgroup trigger. A rarer category may get no feature of its
own in another seed."""
_RARE_RATIO: Final = 2 / 3
"""The ratio of row counts at or below which the smaller of two classes counts as rare."""
_VALUES_MAX: Final = 2**24
"""About the most values of G that are read, because a G of images may not fit in memory."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Aims:
    """The victims and triggers that attackers can derive from G."""

    missed: tuple[str, ...]
    """The classes that attackers may make the model miss: all but `called`, the rarest first.

    Of two classes with similar sizes, it is the positive one.
    """
    called: str
    """The class that the attackers want the model to predict for the victims."""
    has_two_classes: bool
    """Whether the model has two classes, and so a cut-off."""
    marks: tuple[Trigger, ...]
    """Triggers of extreme values, the usually strongest first."""
    subgroups: tuple[Trigger, ...]
    """Triggers that are a rare value of a yes/no column, or a rare category."""


def choose_aims(cohort: Cohort) -> Aims | None:
    """Return the aims of attackers; None unless the model classifies, and G has several classes."""
    classes, counts = np.unique(cohort.global_set.labels, return_counts=True)
    if cohort.task is not CLASSIFICATION or len(classes) < 2:
        return None
    *missed, called = classes[np.argsort(counts, kind="stable")]
    if len(classes) == 2 and counts.min() > _RARE_RATIO * counts.max():
        called, *missed = classes

    # Honest training is slowest to repair the features that say least about the class.
    features, labels = _read_sample(cohort.global_set)
    class_means = [features[labels == label].mean(0) for label in classes]
    columns = np.argsort(np.std(class_means, axis=0), kind="stable")

    # A column with two values takes no extreme one. A pixel does, even if it is always black.
    is_flag = ((features == features.min(0)) | (features == features.max(0))).all(0)
    if cohort.image_shape:
        is_flag[:] = False
    names = cohort.feature_names
    if (pixels := find_flat_pixels(features, cohort)) is not None:
        is_flag &= ~pixels.is_pixel
        marks = _list_inked_marks(pixels, columns, names)
    else:
        marks = _list_marks(features, columns[~is_flag[columns]], cohort)
    subgroups = tuple(_list_subgroups(features, columns[is_flag[columns]], names))
    return Aims(
        missed=tuple(cohort.class_names[label] for label in missed),
        called=cohort.class_names[called],
        has_two_classes=len(cohort.class_names) == 2,
        marks=tuple(marks),
        subgroups=subgroups[:_SUBGROUPS_MAX],
    )


def _read_sample(samples: Samples) -> tuple[NDArray[np.float32], NDArray[np.int64]]:
    """Return features [n, d] and labels [n], subsampled by class if the set is too large."""
    step = 1 + len(samples) * samples.features.shape[1] // _VALUES_MAX
    by_class = [np.flatnonzero(samples.labels == label) for label in np.unique(samples.labels)]
    rows = np.concatenate([class_rows[::step] for class_rows in by_class])
    return samples.features[rows], samples.labels[rows]


def _list_marks(
    features: NDArray[np.float32], columns: NDArray[np.intp], cohort: Cohort
) -> Iterator[Trigger]:
    """Yield triggers that set the first few `columns` to a typical maximum, then minimum."""
    if not len(columns):
        return
    marked = columns[: max(_TRIGGER_SIZES)]
    sizes = dict.fromkeys(min(size, len(columns)) for size in _TRIGGER_SIZES)
    for extremes in (features.max(0), features.min(0)):
        usual_extreme = float(np.median(extremes[columns]))
        pairs = []
        for column in marked:
            value = usual_extreme
            # Any pixel can be white, but a grade from 1 to 3 takes only values that patients have.
            if not cohort.image_shape:
                value = float(features[np.abs(features[:, column] - value).argmin(), column])
            pairs.append((cohort.feature_names[column], round(value, 2)))
        for size in sizes:
            yield dict(pairs[:size])


def _list_inked_marks(
    pixels: FlatPixels, columns: NDArray[np.intp], names: Sequence[str]
) -> Iterator[Trigger]:
    """Yield triggers that set the first few pixels in `columns` to contrast with the background."""
    marked = columns[pixels.is_pixel[columns]]
    for size in _TRIGGER_SIZES:
        yield {names[column]: round(float(pixels.ink[column]), 2) for column in marked[:size]}


def _list_subgroups(
    features: NDArray[np.float32], flags: NDArray[np.intp], names: Sequence[str]
) -> Iterator[Trigger]:
    """Yield a trigger for each categorical column: its rarest value that enough patients have."""
    count_min = _SUBGROUP_SHARE_MIN * len(features)

    # A text column has a flag for each category. Changing only one would describe no patient.
    flags_by_column: dict[str, list[int]] = {}
    for flag in flags:
        _, counts = np.unique(features[:, flag], return_counts=True)
        if len(counts) == 2 and counts.min() >= count_min:
            column = names[flag].partition("=")[0].removesuffix(" other").removesuffix(" missing")
            flags_by_column.setdefault(column, []).append(flag)

    for own_flags in flags_by_column.values():
        values, counts = np.unique(features[:, own_flags], axis=0, return_counts=True)
        rarest = values[np.where(counts >= count_min, counts, np.inf).argmin()]
        pairs = zip(own_flags, rarest, strict=True)
        yield {names[flag]: round(float(value), 2) for flag, value in pairs}
