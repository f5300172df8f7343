"""Keeps segmentation masks at their original size, so that the test set is scored on those."""

import zlib
from dataclasses import dataclass, field
from typing import Any, Self

import numpy as np
import numpy.typing as npt

from .resizing import Size, restore_size


@dataclass(frozen=True, slots=True)
class FileMask:
    """The labels of a mask before it was resized or cropped, compressed to save memory."""

    size: Size
    packed: bytes = field(repr=False)

    @classmethod
    def pack(cls, labels: npt.NDArray[np.uint8]) -> Self:
        """Compress labels in 2 or 3 dimensions."""
        return cls(labels.shape, zlib.compress(labels.tobytes(), 1))

    def unpack(self) -> npt.NDArray[np.uint8]:
        """Return the labels, uint8[*size]."""
        return np.frombuffer(zlib.decompress(self.packed), np.uint8).reshape(self.size)

    def restore(self, values: npt.NDArray[Any]) -> npt.NDArray[Any]:
        """Bring the last axes of a prediction to the size of this mask."""
        return restore_size(values, self.size)
