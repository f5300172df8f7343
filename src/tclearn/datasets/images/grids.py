"""Compares the grids of image files, and checks that one size suits them all."""

import math
from collections.abc import Sequence
from itertools import product
from pathlib import Path
from typing import Final

import numpy as np

from tclearn.fl.data.resizing import Size
from tclearn.fl.errors import DataError

from .formats import Header, format_size

OFFSET_VOXELS_MAX: Final = 0.1
"""The largest offset between two grids that count as the same; programs round affines
differently."""

PADDING_FACTORS_MAX: Final = {0.9: 3, 0.5: 16}
"""For quantiles of the volume sizes, the largest factor by which padding may enlarge them."""


def check_same_grid(
    path: Path, header: Header, expected: Header, whose: str, *, only_size: bool = False
) -> None:
    """Check that two image files have the same size and voxel grid, in any axis order.

    Args:
        whose: Names the other file in a message.

    Raises:
        DataError: The file has another size, or its voxels lie at other places.
    """
    if header.size != expected.size:
        raise DataError(
            f"{path}: expected the size of {whose}, {format_size(expected.size)}, found "
            f"{format_size(header.size)}; save both on one grid"
        )
    if only_size or header.affine is None or expected.affine is None:
        return
    if _share_qform(header, expected):
        return
    # An affine moves no voxel further than it moves a corner.
    corners = np.array([*product(*((0, side - 1) for side in header.size), [1])]).T
    moved = np.linalg.solve(expected.affine, header.affine @ corners)
    if not (offset := np.abs(moved - corners).max()) <= OFFSET_VOXELS_MAX:
        is_shift = np.ptp(moved - corners, axis=1).max() <= OFFSET_VOXELS_MAX
        cause = "another origin" if is_shift else "another voxel size or direction"
        raise DataError(
            f"{path}: by its affine it lies up to {offset:.3g} voxels off the grid of {whose}, "
            f"with {cause}; resample it to that grid, or copy that affine if only its own is wrong"
        )


def _share_qform(one: Header, other: Header) -> bool:
    """Whether two NIfTI files have the same qform, and at least one's affine agrees with it."""
    if one.qform is None or other.qform is None or not np.allclose(one.qform, other.qform):
        return False
    affines = (header.affine for header in (one, other) if header.affine is not None)
    return any(np.allclose(affine, one.qform) for affine in affines)


def check_padding(paths: Sequence[Path], sizes: Sequence[Size]) -> None:
    """Check that a few large volumes do not make all the others mostly padding.

    Raises:
        DataError: Some volumes are too large; the message names the largest, and a size that holds
            the usual ones.
    """
    sides = np.array(sizes, np.float64)
    for share, factor_max in PADDING_FACTORS_MAX.items():
        usual = np.quantile(sides, share, axis=0, method="lower")
        factor = math.prod(sides.max(axis=0) / usual)
        if factor <= factor_max:
            continue
        growth = np.maximum(sides / usual, 1).prod(axis=1)
        worst = int(growth.argmax())
        is_odd = growth >= min(2, growth[worst])
        others = f" and {is_odd.sum() - 1} more are" if is_odd.sum() > 1 else " is"
        enough = [int(side) for side in np.vstack([usual, sides[~is_odd]]).max(axis=0)]
        raise DataError(
            f"{paths[worst]} ({format_size(sizes[worst])}){others} far larger than the other "
            f"volumes, and padding would make those {factor:,.0f} times as large; crop or remove "
            f"such files, or crop all around their centre with data.image_size: {enough}"
        )
