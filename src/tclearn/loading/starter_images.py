"""Chooses image scaling and training settings for the scenario that `data check` proposes.

The length of a round is a number of steps, because an epoch of a small site has only a few.
"""

from math import prod
from typing import Any, Final

from tclearn.config.schema.data_section import PrepareSection
from tclearn.datasets.images.intensities import choose_normalisation
from tclearn.fl.data import Dataset

_MASK_STEPS_MIN: Final = 20
_CLASS_STEPS_MIN: Final = 40
"""A class says less than a mask about where to look, so a classifier takes longer to find it."""
_STEPS_MAX: Final = 200
_IMAGES_PER_STEP: Final = 40
"""A large data set gets one step per round for this many images, which is about an epoch."""
_SMALL_VOLUME_VALUES_MAX: Final = 32**3


def propose_scaling(dataset: Dataset, prepare: PrepareSection) -> dict[str, Any]:
    """Propose `data.prepare.normalise` for images; empty if it is already set or not needed."""
    if prepare.normalise or dataset.channel_names or dataset.is_time_series:
        return {}
    method = choose_normalisation(dataset)
    return {"normalise": method} if method else {}


def choose_image_training(dataset: Dataset) -> tuple[int, int, float]:
    """Return the steps of a round, the batch size and the learning rate of Adam."""
    is_volume = len(dataset.image_shape) > 3
    steps = min(len(dataset) // _IMAGES_PER_STEP, _STEPS_MAX)
    if dataset.has_masks:
        return max(steps, _MASK_STEPS_MIN), 2 if is_volume else 8, 0.01
    is_large = is_volume and prod(dataset.image_shape) > _SMALL_VOLUME_VALUES_MAX
    return max(steps, _CLASS_STEPS_MIN), 4 if is_large else 16, 0.005
