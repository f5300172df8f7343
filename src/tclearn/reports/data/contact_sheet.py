"""The HTML output of ``tclearn data check --html``: sample images of each site and class.

It shows patients, so only that command writes it: it is never part of a run or of a report.
"""

import io
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from importlib.util import find_spec
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from tclearn.datasets.images.copies import name_image
from tclearn.datasets.images.label_shares import IGNORED_NAME, LabelCounts, count_labels
from tclearn.fl.data import Dataset, FittedPreprocessing
from tclearn.fl.data.dataset import Rows
from tclearn.fl.data.preprocessing import fit_preprocessing
from tclearn.fl.errors import DataError
from tclearn.formatting.humanize import plural, printable
from tclearn.formatting.parts import Table
from tclearn.installing import pip_install
from tclearn.loading.data_check import DataCheck

from ..page.document import render
from ..page.gallery import Gallery, Tile
from ..page.parts import Page, PageSection, Verdict
from .dictionary import collect_remarks, describe_dataset
from .image_tables import image_grids

IMAGES_PER_CLASS: Final = 4
"""The number of images shown of each class at each site."""
SITES_MAX: Final = 24
CLASSES_MAX: Final = 12
CHANNELS_MAX: Final = 4
SIDE_PX_MAX: Final = 256
FITTED_ROWS_MAX: Final = 64
"""The most images on which the sheet's scaling is fitted; a run fits it on the shared validation
set G."""

_WINDOW_PERCENTILES: Final = (0.5, 99.5)
_OPACITY: Final = 0.45
_COLOURS: Final = (
    *("#e69f00", "#56b4e9", "#009e73", "#f0e442", "#cc79a7", "#d55e00", "#0072b2"),
    *("#b2df8a", "#ff2d55", "#00e5e5", "#8c564b", "#ff00ff"),
)
"""The colours of the labels of masks, used in turn; the first seven are from Okabe and Ito."""
_IGNORED_COLOUR: Final = "#6a3df0"


@dataclass(frozen=True, slots=True, eq=False)
class _View:
    """One plane of an image, as the model gets it."""

    caption: str
    pixels: npt.NDArray[np.float32]
    """The scaled pixel values, float32[channels, height, width]."""
    mask: npt.NDArray[np.uint8] | None


def render_contact_sheet(check: DataCheck) -> str:
    """Return the contact sheet of a checked data set as an HTML page.

    Raises:
        DataError: The data have no images, or Pillow is not installed.
    """
    dataset = check.dataset
    if len(dataset.image_shape) < 3:
        raise DataError(f"--html shows images, and {dataset.name} has none; omit it")
    if find_spec("PIL") is None:
        raise DataError(f"--html needs another package: {pip_install('pillow')}")

    page = Page(
        kicker="Contact sheet",
        title=printable(dataset.name),
        description=printable(describe_dataset(dataset).removeprefix(f"{dataset.name}: ")),
        verdict=Verdict(
            "warning",
            "This page shows patients",
            "It is for the owner of the data. Keep it as safe as the images themselves, and do "
            "not add it to a run or a report.",
        ),
        sections=(_describe_reading(check), *_show_sites(check)),
    )
    return render(page)


def _describe_reading(check: DataCheck) -> PageSection:
    dataset = check.dataset
    words = [
        "The images are sized and scaled as the model gets them.",
        "All share one range of brightness, so that differences between the sites show.",
    ]
    if len(dataset.image_shape) > 3:
        words.append(
            "Of a volume, one axial slice is shown, with anterior at the top and the patient's "
            "right on the right if the file has an affine: the slice with the most labelled "
            "voxels, or else the middle one."
        )
    for what, count, most in (
        ("sites", len(dataset.site_names), SITES_MAX),
        ("classes", len(dataset.class_names), CLASSES_MAX),
        ("channels", dataset.image_shape[0], CHANNELS_MAX),
    ):
        if count > most:
            words.append(f"Only the first {most} of {count} {what} are shown.")

    tables = [Table(*grid) for grid in image_grids(dataset, check.preparation)]
    if remarks := collect_remarks(check):
        tables.insert(0, Table(("remark",), [(remark,) for remark in remarks], title="Remarks"))
    return PageSection("reading", "What was read", " ".join(words), tuple(tables))


def _show_sites(check: DataCheck) -> Iterator[PageSection]:
    """Yield a section for each site, with a gallery for each class."""
    dataset = check.dataset
    fit_rows = _spread(np.arange(len(dataset)), FITTED_ROWS_MAX)
    fitted = fit_preprocessing(dataset, [fit_rows], check.preparation)
    counts = count_labels(dataset)

    sites = np.zeros(len(dataset), np.int64) if dataset.sites is None else dataset.sites
    site_names = dataset.site_names[:SITES_MAX] or ("All images",)
    groups = {
        (site, label): rows
        for site in range(len(site_names))
        for label in np.unique(dataset.labels)[:CLASSES_MAX].tolist()
        if len(rows := np.flatnonzero((sites == site) & (dataset.labels == label)))
    }
    views = {
        key: [_view_row(fitted, row) for row in _choose_rows(rows, counts)]
        for key, rows in groups.items()
    }

    window = _find_window(dataset, [view for group_views in views.values() for view in group_views])
    for site, name in enumerate(site_names):
        galleries = tuple(
            Gallery(
                _title_group(dataset, label, len(group_views), len(groups[site, label])),
                tuple(_draw_view(dataset, view, window) for view in group_views),
                _list_colours(dataset, group_views),
            )
            for (where, label), group_views in views.items()
            if where == site
        )
        count = plural(int((sites == site).sum()), "image")
        yield PageSection(f"site-{site + 1}", printable(name), count, galleries)


def _title_group(dataset: Dataset, label: int, shown: int, count: int) -> str:
    name = printable(dataset.class_names[label])
    return f"{name}: {shown} of {count}" if name else f"{shown} of {count}"


def _spread(rows: Rows, count: int) -> Rows:
    """Return at most `count` rows, evenly spaced from the first to the last."""
    return rows[np.linspace(0, len(rows) - 1, min(count, len(rows))).astype(np.int64)]


def _choose_rows(rows: Rows, counts: LabelCounts | None) -> list[int]:
    """Choose a few rows, and add one for each label that would not be seen otherwise."""
    chosen: list[int] = _spread(rows, IMAGES_PER_CLASS).tolist()
    for pixels in () if counts is None else counts.by_row.T[1 : 1 + CLASSES_MAX]:
        if pixels[rows].any() and not pixels[chosen].any():
            chosen.append(int(rows[pixels[rows].argmax()]))
    return chosen


def _view_row(fitted: FittedPreprocessing, row: int) -> _View:
    dataset = fitted.dataset
    pixels = fitted.features(np.array([row])).reshape(dataset.image_shape)[:CHANNELS_MAX]
    caption = printable(name_image(dataset, row))
    mask = None
    if dataset.targets is not None and dataset.has_masks:
        mask = dataset.targets[row]
    elif dataset.targets is not None:
        values = zip(dataset.target_names[:CLASSES_MAX], dataset.targets[row], strict=False)
        caption += "".join(f", {printable(name)} {value:g}" for name, value in values)
    if pixels.ndim == 3:
        return _View(caption, pixels, mask)
    depth = pixels.shape[-1] // 2
    if mask is not None:
        labelled = ((mask > 0) & (mask < len(dataset.target_names))).sum(axis=(0, 1))
        depth = int(labelled.argmax()) if labelled.any() else depth
        mask = np.rot90(mask[..., depth])
    return _View(f"{caption}, slice {depth + 1}", np.rot90(pixels[..., depth], axes=(1, 2)), mask)


def _is_colour(dataset: Dataset) -> bool:
    """Whether the channels are red, green and blue, rather than three kinds of image."""
    names = [name.lower() for name in dataset.channel_names]
    are_colours = len(set(names)) <= 1 or [name[:1] for name in names] == ["r", "g", "b"]
    return len(dataset.image_shape) == 3 and dataset.image_shape[0] == 3 and are_colours


def _find_window(dataset: Dataset, views: Sequence[_View]) -> npt.NDArray[np.float64]:
    """Return the values that are drawn black and white, float64[2, channels, 1, 1]."""
    step = 1 + max(views[0].pixels.shape[1:]) // SIDE_PX_MAX
    pixels = np.stack([view.pixels[:, ::step, ::step] for view in views])
    axes = (0, 1, 2, 3) if _is_colour(dataset) else (0, 2, 3)
    window = np.percentile(pixels, _WINDOW_PERCENTILES, axis=axes, keepdims=True)
    return np.asarray(window[:, 0], np.float64)


def _draw_view(dataset: Dataset, view: _View, window: npt.NDArray[np.float64]) -> Tile:
    """Draw an image in colour or channel by channel, and once more with its mask laid over it."""
    black, white = window
    levels = np.clip((view.pixels - black) / np.where(white > black, white - black, 1), 0, 1)
    if _is_colour(dataset):
        pictures = [("image", np.moveaxis(levels, 0, -1))]
    else:
        names = dataset.channel_names or [f"channel {at + 1}" for at in range(len(levels))]
        pictures = [
            (name, np.dstack([level] * 3)) for name, level in zip(names, levels, strict=False)
        ]
    if view.mask is not None:
        overlaid = pictures[0][1].copy()
        for label in np.unique(view.mask[view.mask > 0]).tolist():
            colour = np.frombuffer(bytes.fromhex(_colour(dataset, label)[1:]), np.uint8) / 255
            inside = view.mask == label
            overlaid[inside] = (1 - _OPACITY) * overlaid[inside] + _OPACITY * colour
        pictures.append(("mask", overlaid))
    return Tile(view.caption, tuple((name, _encode(picture)) for name, picture in pictures))


def _colour(dataset: Dataset, label: int) -> str:
    if label >= len(dataset.target_names):
        return _IGNORED_COLOUR
    return _COLOURS[(label - 1) % len(_COLOURS)]


def _list_colours(dataset: Dataset, views: Sequence[_View]) -> tuple[tuple[str, str], ...]:
    """Return the name and the colour of each label that some views show."""
    masks = [view.mask for view in views if view.mask is not None]
    labels = sorted({label for mask in masks for label in np.unique(mask).tolist()} - {0})
    names = dict(enumerate(dataset.target_names))
    return tuple(
        (printable(names.get(label, IGNORED_NAME)), _colour(dataset, label)) for label in labels
    )


def _encode(levels: npt.NDArray[Any]) -> bytes:
    """Return colours [height, width, 3] from 0 to 1 as a PNG file."""
    from PIL import Image

    picture = Image.fromarray((255 * levels).round().astype(np.uint8))
    picture.thumbnail((SIDE_PX_MAX, SIDE_PX_MAX))
    file = io.BytesIO()
    picture.save(file, "PNG")
    return file.getvalue()
