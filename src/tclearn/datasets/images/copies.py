"""Finds images that occur more than once, and says where.

Equal rows of a table may be two patients of whom little was measured. Equal images are copies,
however many there are.
"""

import zlib
from collections.abc import Iterator
from typing import Any

import numpy as np
import numpy.typing as npt

from tclearn.fl.data.dataset import Dataset, Rows


def find_originals(images: npt.NDArray[Any]) -> Rows:
    """Return, for each of the images [n, d], the index of the first one with the same pixels.

    A blank image is its own original: many scans have empty slices.
    """
    originals = np.arange(len(images), dtype=np.int64)
    by_checksum: dict[int, list[int]] = {}
    for row, image in enumerate(map(np.ascontiguousarray, images)):
        earlier = by_checksum.setdefault(zlib.crc32(image.data), [])
        equal = next(
            (previous for previous in earlier if images[previous].tobytes() == image.tobytes()),
            None,
        )
        if equal is None:
            earlier.append(row)
        elif np.fmin.reduce(image) < np.fmax.reduce(image):  # these skip the padding
            originals[row] = equal
    return originals


def remark_on_copies(dataset: Dataset) -> Iterator[str]:
    """Warn about duplicate images that differ in their set, site, patient or class."""
    originals = dataset.originals
    if originals is None:
        return
    differences = (
        (
            dataset.reserved,
            "that is reserved for another set",
            "all copies go to T, or else to G, so that none is trained on",
        ),
        (
            dataset.sites,
            "at another site",
            "all copies go to one set of one hospital, or to G or T",
        ),
        (dataset.patients, "of another patient", "these patients stay in one set"),
        (dataset.labels, "of another class", "check their labels"),
    )
    for values, difference, consequence in differences:
        if values is not None and len(rows := np.flatnonzero(values != values[originals])):
            count = "1 image is a copy" if len(rows) == 1 else f"{len(rows)} images are copies"
            copy = name_image(dataset, int(rows[0]))
            original = name_image(dataset, int(originals[rows[0]]))
            yield f"{count} of one {difference}, such as {copy!r} of {original!r}; {consequence}"


def name_image(dataset: Dataset, row: int) -> str:
    """Return the file of an image, or its number."""
    return dataset.image_names[row] if dataset.image_names else f"row {row + 1}"
