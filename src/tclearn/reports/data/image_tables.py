"""The tables that `tclearn data check` adds for images: their labels, intensities and channels."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

import numpy as np

from tclearn.datasets.images.intensities import measure_intensities
from tclearn.datasets.images.label_shares import LabelCounts, count_labels
from tclearn.fl.data import Dataset, Preparation
from tclearn.fl.data.grouping import group_positions
from tclearn.fl.data.normalisation import Method, choose_methods
from tclearn.fl.tasks.segmentation import Segmentation

SITES_MAX: Final = 8
"""The most sites that are printed side by side."""

_ALL: Final = "all"
_STATISTICS: Final = ("lowest", "mean", "highest", "deviation")
_METHODS: Final[Mapping[Method, str]] = {
    "image": "by its mean and deviation in each image",
    "channel": "by its mean and deviation in all images",
    "bit-depth": "by its mean and deviation in all images, once they are stretched to 16 bits",
    "ct": "as CT, by the values of the labelled pixels",
    "none": "not at all",
}

_Grid = tuple[Sequence[str], Sequence[Sequence[str]]]


def image_grids(dataset: Dataset, preparation: Preparation) -> Iterator[_Grid]:
    """Yield the header and rows of each table on the labels, intensities and channels of images."""
    if (counts := count_labels(dataset)) is not None:
        shares = _shares_by_site(dataset, counts)
        if len(shares) > SITES_MAX + 1:
            shares = {_ALL: shares[_ALL]}
        rows = [
            (name, *(_format_share(values[name]) for values in shares.values()))
            for name in counts.names
        ]
        yield ("share of the pixels", *shares), rows
    if regions := _regions(dataset):
        yield (
            ("region", "its labels"),
            [(name, ", ".join(values)) for name, values in regions.items()],
        )
    if intensities := _intensities_by_site(dataset):
        yield (
            ("intensities", *_STATISTICS),
            [
                (site, *(f"{value:.5g}" for value in values.values()))
                for site, values in intensities.items()
            ],
        )
    if channels := _channels(dataset, preparation):
        yield ("channel", "scaled"), [(name, _METHODS[method]) for name, method in channels]


def image_figures(dataset: Dataset, preparation: Preparation) -> dict[str, Any]:
    """Return the figures of `image_grids` as keys of a JSON object."""
    figures: dict[str, Any] = {}
    if (counts := count_labels(dataset)) is not None:
        figures["label_shares"] = _shares_by_site(dataset, counts)
    if regions := _regions(dataset):
        figures["regions"] = regions
    if intensities := _intensities_by_site(dataset):
        figures["intensities"] = intensities
    if channels := _channels(dataset, preparation):
        figures["channels"] = [{"name": name, "scaled": method} for name, method in channels]
    return figures


def _shares_by_site(dataset: Dataset, counts: LabelCounts) -> dict[str, dict[str, float]]:
    pixels = dict(zip(dataset.site_names, counts.by_site, strict=False))
    pixels[_ALL] = counts.by_site.sum(axis=0)
    return {
        site: dict(
            zip(counts.names, (site_pixels / max(1, site_pixels.sum())).tolist(), strict=True)
        )
        for site, site_pixels in pixels.items()
    }


def _intensities_by_site(dataset: Dataset) -> dict[str, dict[str, float]]:
    """Return intensity statistics of sample images by site, scaled to the highest bit depth."""
    if len(dataset.image_shape) < 3 or dataset.sites is None:
        return {}
    sample, by_site = measure_intensities(dataset), {}
    for site, rows in group_positions(sample.sites).items():
        lowest, highest = sample.extremes[rows].T
        mean, deviation = sample.moments[rows].mean(axis=(0, 2))
        values = dataset.pixel_max * np.array([lowest.min(), mean, highest.max(), deviation])
        by_site[dataset.site_names[site]] = dict(zip(_STATISTICS, values.tolist(), strict=True))
    return by_site


def _format_share(share: float) -> str:
    """Format a share of pixels as a percentage, so that a tiny one does not look like zero."""
    if share == 0:
        return "-"
    return "< 0.01 %" if share < 0.0001 else f"{100 * share:.2f} %"


def _regions(dataset: Dataset) -> dict[str, list[str]]:
    regions = dataset.task.regions if isinstance(dataset.task, Segmentation) else ()
    return {name: [dataset.target_names[label] for label in labels] for name, labels in regions}


def _channels(dataset: Dataset, preparation: Preparation) -> list[tuple[str, Method]]:
    if not dataset.channel_names:
        return []
    methods = choose_methods(dataset, preparation.normalise, preparation.scale)
    return list(zip(dataset.channel_names, methods, strict=True))
