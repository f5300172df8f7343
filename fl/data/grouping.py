"""Groups positions by a key in one pass; a mask for each of a thousand sites would be slow."""

import numpy as np

from .dataset import Labels, Rows


def group_positions(keys: Labels) -> dict[int, Rows]:
    """Map each distinct key to the positions at which it occurs; keys and positions ascend."""
    order = np.argsort(keys, kind="stable")
    distinct, starts = np.unique(keys[order], return_index=True)
    return dict(zip(distinct.tolist(), np.split(order, starts)[1:], strict=True))
