"""What a model keeps of its training images' files, which its array of pixels no longer shows."""

from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageProfile:
    """A field is empty where it does not apply, or where an earlier release did not store it."""

    spacing_min: Sequence[float] = ()
    """The shortest edge of any volume's voxels, along the axes R, A and S."""
    spacing_max: Sequence[float] = ()
    """Likewise the longest."""
    size_max: Sequence[int] = ()
    """The most voxels that any volume has along each axis, before it is cropped."""
    stored_bits: Sequence[int] = ()
    """The depths in which the pictures are saved: 8, 16 or both."""
    used_bits: Sequence[int] = ()
    """Of pictures that are read with 16 bits, the bits that their brightest pixels need."""
    mask_values: Sequence[Sequence[str]] = ()
    """For each label, the numbers or colours that stand for it in the files of the masks."""
