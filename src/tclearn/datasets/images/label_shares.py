"""Counts the pixels of each label at each site, and remarks on labels that may be misread."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

import numpy as np
import numpy.typing as npt

from tclearn.fl.data.dataset import Dataset
from tclearn.text import format_names

from .copies import name_image

IGNORED_NAME: Final = "ignore"

REMARKS_MAX: Final = 5
"""The most separate warnings about labels that some sites lack."""


@dataclass(frozen=True, slots=True, eq=False)
class LabelCounts:
    """The pixels of each label; the padding of volumes is not counted."""

    names: tuple[str, ...]
    """The label names, followed by `IGNORED_NAME` if some pixels are not annotated."""
    by_row: npt.NDArray[np.int64]
    """The pixel count of each label in each row, int64[rows, names]."""
    by_site: npt.NDArray[np.int64]
    """The pixel count of each label at each site, int64[sites, names]; one row if the data name no
    sites."""


def count_labels(dataset: Dataset) -> LabelCounts | None:
    """Count the pixels in the masks of a data set; None if it has none."""
    if dataset.targets is None or not dataset.has_masks:
        return None
    label_count = len(dataset.target_names)
    by_row = np.zeros((len(dataset), label_count + 1), np.int64)
    is_padded = dataset.measurements.dtype.kind == "f"
    for counts, mask, image in zip(by_row, dataset.targets, dataset.measurements, strict=True):
        labels = np.minimum(mask[mask > 0], label_count, dtype=np.intp)
        counts[:] = np.bincount(labels, minlength=len(counts))
        padding = np.count_nonzero(np.isnan(image[: mask.size])) if is_padded else 0
        counts[0] = max(0, mask.size - padding - len(labels))
    names = (*dataset.target_names, IGNORED_NAME)
    if not by_row[:, -1].any():
        names = names[:-1]
        by_row = by_row[:, :-1]
    by_site = np.zeros((max(1, len(dataset.site_names)), len(names)), np.int64)
    sites = np.zeros(len(dataset), np.int64) if dataset.sites is None else dataset.sites
    np.add.at(by_site, sites, by_row)
    return LabelCounts(names, by_row, by_site)


def remark_on_labels(dataset: Dataset) -> Iterator[str]:
    """Yield remarks on labels that cover most pixels, or that some sites do not use."""
    counts = count_labels(dataset)
    if counts is None:
        return
    label_count = len(dataset.target_names)
    by_site = counts.by_site[:, :label_count]
    yield from _remark_on_large_labels(dataset, by_site, counts.by_row[:, :label_count])
    yield from _remark_on_absent_labels(dataset, by_site)


def _remark_on_large_labels(
    dataset: Dataset, by_site: npt.NDArray[np.int64], by_row: npt.NDArray[np.int64]
) -> Iterator[str]:
    advice = "if it is the background, its Dice means nothing; save the background as 0"
    for label, name in enumerate(dataset.target_names[1:], 1):
        sites = np.flatnonzero(2 * by_site[:, label] > by_site.sum(axis=1))
        rows = np.flatnonzero(10 * by_row[:, label] > 9 * by_row.sum(axis=1))
        if len(sites):
            share = by_site[sites, label].sum() / by_site[sites].sum()
            where = ""
            if len(sites) < len(by_site):
                where = f" at {format_names([dataset.site_names[site] for site in sites])}"
            covers = f"covers most of the pixels{where} ({100 * share:.1f} %)"
            yield f"the label {name!r} {covers}: {advice}"
        elif len(rows):
            yield (
                f"the label {name!r} covers over 90 % of {len(rows)} of the masks, such as that of "
                f"{name_image(dataset, int(rows[0]))!r}: they may be inverted"
            )


def _remark_on_absent_labels(dataset: Dataset, by_site: npt.NDArray[np.int64]) -> Iterator[str]:
    names = dataset.target_names
    occurs = by_site > 0
    unused = [names[label] for label in range(1, len(names)) if not occurs[:, label].any()]
    if unused:
        yield f"no mask has the labels {format_names(unused)}, but the model has outputs for them"
    partial = [label for label in range(1, len(names)) if 0 < occurs[:, label].sum() < len(by_site)]
    for label in partial[:REMARKS_MAX]:
        sites = format_names([dataset.site_names[at] for at in np.flatnonzero(occurs[:, label])])
        yield (
            f"the label {names[label]!r} occurs only at {sites}: check that all sites number and "
            "annotate it alike"
        )
    if rest := [names[label] for label in partial[REMARKS_MAX:]]:
        yield f"the labels {format_names(rest)} also occur at some sites only"
