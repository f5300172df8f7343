"""Properties of the training image files that are lost when they become one array of pixels."""

from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageProfile:
    """Properties of the training images; a field is empty if unknown or not applicable."""

    spacing_min: Sequence[float] = ()
    """The shortest edge of any volume's voxels, along the axes R, A and S."""
    spacing_max: Sequence[float] = ()
    """The longest edge of any volume's voxels, along the axes R, A and S."""
    size_max: Sequence[int] = ()
    """The most voxels that any volume has along each axis, before it is cropped."""
    stored_bits: Sequence[int] = ()
    """The depths in which the pictures are saved: 8, 16 or both."""
    used_bits: Sequence[int] = ()
    """For 16-bit pictures, the distinct numbers of bits that their brightest pixels need."""
    inverts_white_zero: bool = False
    """Whether the run read 16-bit pictures, and inverted those in which white is zero. Up to
    release 0.15 they were read as negatives, and the models of those runs go on doing so."""
    mask_values: Sequence[Sequence[str]] = ()
    """For each label, the numbers or colours that stand for it in the files of the masks."""
