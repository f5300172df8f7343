"""Decodes one file: a picture with Pillow, or a volume (NIfTI) with nibabel.

Headers are read first, so that an oversized file is refused before it is unpacked.
"""

import logging
import math
import warnings
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from tclearn.fl.errors import DataError
from tclearn.installing import pip_install

from ..files.suffixes import is_volume

if TYPE_CHECKING:
    from PIL.Image import Image

VALUE_COUNT_MAX: Final = 2**28
"""The most values in one image, over all its channels."""

COLOUR: Final = 2**24
"""Added to the RGB code of a colour in a mask, to tell it from a grey level."""

TRANSPARENT: Final = -1
"""The value that stands for a transparent pixel of a mask."""

LOSES_DEPTH: Final = (
    "are colour pictures of 16 bits, of which only the upper 8 are read; save them in grey or with "
    "8 bits"
)

_UNSUPPORTED_VALUES: Final = (
    "expected pixels that are integers from 0 to 65,535; save it with 16 bits, or as NIfTI"
)

_MASK_VALUES_MAX: Final = 16
"""The most distinct values of an image that looks like a mask."""
_FILES_INSPECTED: Final = 3
"""The number of files that are sampled to tell whether many files are masks."""
_GREY_MODES: Final = ("1", "L", "LA")
_DEEP_MODES: Final = ("I", "I;16", "I;16B", "I;16L")
"""Pillow's modes of 16-bit grey."""
_PNG_DEPTH_OFFSET: Final = 24
"""The byte offset of the bit depth in a PNG file (ISO/IEC 15948, 11.2.2); Pillow hides it."""
_PICTURE_FORMATS: Final = ("PNG", "JPEG", "TIFF", "BMP")
_TIFF_BITS_PER_SAMPLE: Final = 258
_TIFF_PHOTOMETRIC: Final = 262
"""The tag that says how values are shown; 0 is WhiteIsZero."""
_EXIF_ORIENTATION: Final = 0x0112
_QUARTER_TURNS: Final = (5, 6, 7, 8)
"""The EXIF orientations that exchange height and width."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Header:
    """What a file says about its image, after it is turned upright."""

    channels: int
    size: tuple[int, ...]
    """Height and width of a picture; the voxels along the axes R, A and S of a volume."""
    dtype: type[np.number[Any]]
    """uint8 or uint16 for a picture, float32 for a volume."""
    spacing: tuple[float, ...] = ()
    """The edge lengths of a voxel; empty for a picture."""
    affine: npt.NDArray[np.float64] | None = None
    """For a volume, float64[4, 4]: maps a voxel's index along R, A and S to its position."""
    qform: npt.NDArray[np.float64] | None = None
    """The affine according to the file's quaternion, which is less precise; None if it has none."""
    loses_depth: bool = False
    """Whether the image is a 16-bit colour picture, of which Pillow reads only the upper 8 bits."""
    is_white_zero: bool = False
    """Whether it is a 16-bit TIFF in which white is zero, which Pillow does not invert."""

    @property
    def stored_bits(self) -> int:
        """The depth in which a picture is saved."""
        return 16 if self.loses_depth or self.dtype is np.uint16 else 8


class Mask(NamedTuple):
    """A mask as it is stored, and as a viewer shows it."""

    codes: npt.NDArray[Any]
    """The stored number of each pixel."""
    palette: Sequence[int] | None = None
    """The value that each code shows, if it is an index; otherwise the codes are the values."""
    is_translucent: bool = False
    """Whether its visible pixels differ in their opacity."""


def read_header(path: Path) -> Header:
    """Describe an image without decoding it.

    Raises:
        DataError: The image cannot be read or is too large, or the library for it is not installed.
    """
    with _decoding(path):
        header = _volume_header(path) if is_volume(path) else _picture_header(path)
    if not 0 < header.channels * math.prod(header.size) <= VALUE_COUNT_MAX:
        raise DataError(
            f"{path}: expected 1 to {VALUE_COUNT_MAX:,} values, found an image of "
            f"{format_size(header.size)}; cut it into tiles or scale it down"
        )
    return header


def format_size(size: tuple[int, ...]) -> str:
    """Write a size as `28 x 28`."""
    return " x ".join(map(str, size))


def format_spacing(spacing: Sequence[float]) -> str:
    """Write the edges of a voxel as `0.8 x 0.8 x 2.5`."""
    return " x ".join(f"{edge:.3g}" for edge in spacing)


def read_picture(path: Path, wanted: Header, *, inverts: bool) -> npt.NDArray[Any]:
    """Return a picture with the wanted channels, size and type, as [channels, height, width].

    Args:
        inverts: Whether to invert a 16-bit picture in which white is zero, as viewers do.
    """
    from PIL.Image import Resampling, fromarray

    with _decoding(path), _open_picture(path) as file:
        picture = _decode_picture(file, path)
        if inverts and _is_white_zero(file):
            picture = fromarray(~np.asarray(picture).astype(np.uint16))
        is_deep = picture.mode in _DEEP_MODES
        mode = "F" if is_deep else "L" if picture.mode in _GREY_MODES else "RGB"
        height, width = wanted.size
        pixels = np.asarray(picture.convert(mode).resize((width, height), Resampling.BILINEAR))
    if is_deep:
        pixels = pixels.round().astype(np.uint16)
    elif wanted.dtype is np.uint16:
        pixels = pixels.astype(np.uint16) * 257  # white stays white
    return np.broadcast_to(
        np.moveaxis(np.atleast_3d(pixels), -1, 0), (wanted.channels, *wanted.size)
    )


def read_volume(path: Path) -> npt.NDArray[np.float32]:
    """Return a volume in the orientation RAS, as [channels, x, y, z]; NaN where not finite."""
    from nibabel.orientations import apply_orientation, io_orientation

    with _decoding(path):
        volume = _open_volume(path)
        voxels = np.asarray(volume.dataobj).astype(np.float32).reshape(*_sides(volume), -1)
        voxels = apply_orientation(voxels, io_orientation(volume.affine))  # type: ignore[no-untyped-call]  # nibabel
    return np.moveaxis(np.where(np.isfinite(voxels), voxels, np.float32("nan")), -1, 0)


def restore_orientation(voxels: npt.NDArray[Any], path: Path) -> npt.NDArray[Any]:
    """Return voxels [x, y, z] in RAS with the axes that a file has; it undoes `read_volume`."""
    from nibabel.orientations import apply_orientation, io_orientation, ornt_transform

    with _decoding(path):
        volume = _open_volume(path)
        turn = ornt_transform(io_orientation(np.eye(4)), io_orientation(volume.affine))  # type: ignore[no-untyped-call]  # nibabel
        stored = apply_orientation(voxels, turn)  # type: ignore[no-untyped-call]  # nibabel
    return np.array(stored, order="C").reshape(volume.shape[:3])


def read_mask(path: Path, *, with_transparency: bool) -> Mask:
    """Decode a mask. Its values are numbers, `COLOUR` plus an RGB code, or `TRANSPARENT`.

    Raises:
        DataError: The file cannot be read, or holds something else than labels.
    """
    if is_volume(path):
        return Mask(_read_volume_mask(path))
    with _decoding(path), _open_picture(path) as file:
        if file.format in ("JPEG", "MPO") or "jpeg" in str(file.info.get("compression")):
            raise DataError(f"{path}: JPEG blurs the labels of a mask; save it as PNG")
        picture = _decode_picture(file, path)
        if picture.mode == "P":
            codes = np.asarray(picture)
            every_index = picture.crop((0, 0, 256, 1))  # keeps the palette and its transparency
            every_index.putdata(range(256))
            return Mask(codes, _read_palette(np.asarray(every_index.convert("RGBA"))[0], codes))
        has_alpha = with_transparency and picture.has_transparency_data
        if picture.mode in _DEEP_MODES or (picture.mode == "L" and not has_alpha):
            return Mask(np.asarray(picture))
        pixels = np.asarray(picture.convert("RGBA"))
    values = _colour_values(pixels)
    if not has_alpha:
        return Mask(values)
    alpha = pixels[..., 3]
    is_translucent = bool(((alpha > 0) & (alpha < alpha.max())).any())
    return Mask(
        np.where(_is_visible(alpha, alpha.max()), values, TRANSPARENT), None, is_translucent
    )


def look_like_masks(paths: Sequence[Path]) -> bool:
    """Whether a sample of some images has as few different values as masks have.

    Raises:
        DataError: A sampled image cannot be read.
    """
    return all(map(_has_few_values, paths[:: 1 + len(paths) // _FILES_INSPECTED]))


def _has_few_values(path: Path) -> bool:
    read_header(path)  # refuses a file that is too large to decode
    if is_volume(path):
        return len(np.unique(read_volume(path))) <= _MASK_VALUES_MAX
    with _decoding(path), _open_picture(path) as file:
        picture = file.convert("I") if file.mode in _DEEP_MODES else file
        return picture.getcolors(_MASK_VALUES_MAX) is not None


def _read_volume_mask(path: Path) -> npt.NDArray[np.int32]:
    voxels = read_volume(path)
    labels = voxels.round()
    # A writer may stretch the labels over the range of an integer type, in steps of `slope`.
    with _decoding(path):
        slope = abs(float(_open_volume(path).dataobj.slope))
    tolerance = 0.01 + (slope / 2 if slope < 1 else 0)
    is_label = (np.abs(voxels - labels) < tolerance) & (labels >= 0) & (labels < COLOUR)
    if len(voxels) > 1 or not is_label.all():
        actual = f"{len(voxels)} channels" if len(voxels) > 1 else f"{voxels[~is_label][0]:g}"
        raise DataError(
            f"{path}: expected one label (0, 1, 2 …) for each voxel, found {actual}; "
            "save the mask as whole numbers"
        )
    whole: npt.NDArray[np.int32] = labels[0].astype(np.int32)
    return whole


def _read_palette(entries: npt.NDArray[np.uint8], codes: npt.NDArray[np.uint8]) -> list[int]:
    """Return the value of each of the RGBA entries of a palette."""
    alpha = entries[:, 3]
    is_used = np.bincount(codes.ravel(), minlength=len(entries)) > 0
    values = _colour_values(entries)
    values[~_is_visible(alpha, int(alpha[is_used].max()))] = TRANSPARENT
    return [int(value) for value in values]


def _is_visible(alpha: npt.NDArray[np.uint8], most: int) -> npt.NDArray[np.bool_]:
    """Which pixels have more than half the greatest opacity, `most`.

    The threshold is relative because an overlay may be translucent all over.
    """
    return alpha > most // 2


def _colour_values(pixels: npt.NDArray[np.uint8]) -> npt.NDArray[np.int32]:
    """Return the grey level of each of the pixels [..., 4], or `COLOUR` plus its RGB code."""
    red, green, blue = np.moveaxis(pixels[..., :3].astype(np.int32), -1, 0)
    code = COLOUR + (red << 16 | green << 8 | blue)
    return np.asarray(np.where((red == green) & (red == blue), red, code), np.int32)


def _picture_header(path: Path) -> Header:
    with _open_picture(path) as picture:
        if picture.format == "TIFF" and getattr(picture, "is_animated", False):
            raise DataError(
                f"{path}: expected one picture, found a TIFF with several pages; save a stack of "
                "slices as NIfTI, or each picture in a file of its own"
            )
        if picture.mode == "F":
            raise DataError(f"{path}: {_UNSUPPORTED_VALUES}")
        turned = _orientation(picture) in _QUARTER_TURNS
        return Header(
            channels=1 if picture.mode in (*_GREY_MODES, *_DEEP_MODES) else 3,
            size=picture.size if turned else picture.size[::-1],
            dtype=np.uint16 if picture.mode in _DEEP_MODES else np.uint8,
            loses_depth="RGB" in picture.mode and _depth(picture, path) == 16,
            is_white_zero=_is_white_zero(picture),
        )


def _is_white_zero(picture: "Image") -> bool:
    is_deep_tiff = picture.format == "TIFF" and picture.mode in _DEEP_MODES
    return is_deep_tiff and picture.getexif().get(_TIFF_PHOTOMETRIC) == 0


def _depth(picture: "Image", path: Path) -> int:
    """The bits of each colour in the file."""
    if picture.format == "TIFF":
        return int(np.max(picture.getexif().get(_TIFF_BITS_PER_SAMPLE, 8)))
    if picture.format != "PNG":
        return 8
    with path.open("rb") as file:
        return file.read(_PNG_DEPTH_OFFSET + 1)[-1]


def _open_picture(path: Path) -> "Image":
    from PIL import Image

    try:
        picture = Image.open(path, formats=_PICTURE_FORMATS)
    except Image.DecompressionBombError:
        raise DataError(f"{path}: too many pixels; cut it into tiles or scale it down") from None
    picture.filename = ""  # Pillow would map the file into memory, which garbles a turned TIFF
    return picture


def _orientation(picture: "Image") -> int:
    """The EXIF orientation in the header; 1 is upright."""
    return picture.getexif().get(_EXIF_ORIENTATION, 1) if "exif" in picture.info else 1


def _decode_picture(picture: "Image", path: Path) -> "Image":
    """Return the picture upright. Pillow itself turns a TIFF."""
    from PIL.ImageOps import exif_transpose

    if picture.mode == "I" and (np.asarray(picture) >> 16).any():  # signed, or of 32 bits
        raise DataError(f"{path}: {_UNSUPPORTED_VALUES}")
    return picture if _orientation(picture) == 1 else exif_transpose(picture)


def _volume_header(path: Path) -> Header:
    from nibabel.affines import voxel_sizes
    from nibabel.orientations import inv_ornt_aff, io_orientation
    from nibabel.spatialimages import HeaderDataError

    volume = _open_volume(path)
    if volume.get_data_dtype().kind not in "iuf":
        raise DataError(f"{path}: the voxels are not real numbers; save one number per channel")
    orientation = io_orientation(volume.affine)  # type: ignore[no-untyped-call]  # nibabel
    if np.isnan(orientation).any():
        raise DataError(f"{path}: its affine gives the voxels no extent; save it with a valid one")
    order = np.argsort(orientation[:, 0])
    spacing = voxel_sizes(volume.affine)  # type: ignore[no-untyped-call]  # nibabel
    to_stored = inv_ornt_aff(orientation, _sides(volume))  # type: ignore[no-untyped-call]  # nibabel
    qform = None
    with suppress(ValueError, HeaderDataError):  # beside an sform, a broken one does no harm
        qform, _ = volume.get_qform(coded=True)
    return Header(
        channels=math.prod(volume.shape[3:]),
        size=tuple(_sides(volume)[axis] for axis in order),
        dtype=np.float32,
        spacing=tuple(spacing[order].tolist()),
        affine=volume.affine @ to_stored,
        qform=None if qform is None else qform @ to_stored,
    )


def _open_volume(path: Path) -> Any:
    from nibabel.loadsave import load

    return load(path, mmap=False)


def _sides(volume: Any) -> tuple[int, ...]:
    """The three spatial sizes; a single slice has a depth of 1."""
    return (*volume.shape, 1, 1)[:3]


@contextmanager
def _decoding(path: Path) -> Iterator[None]:
    """Silence the libraries, and turn whatever they raise for a damaged file into a `DataError`."""
    module, package = ("nibabel", "nibabel") if is_volume(path) else ("PIL", "pillow")
    kind = "NIfTI" if is_volume(path) else "picture"
    if find_spec(module) is None:
        raise DataError(f"{path}: {kind} files need another package: {pip_install(package)}")
    disabled = logging.root.manager.disable
    logging.disable(logging.CRITICAL)
    try:
        with warnings.catch_warnings(action="ignore"):
            yield
    except DataError, MemoryError:
        raise
    except Exception as error:
        reason = getattr(error, "strerror", None) or str(error).partition("\n")[0]
        reason = reason.replace(f" {str(path)!r}", "").replace(f" {path}", "")
        raise DataError(
            f"{path}: not a readable {kind} file ({reason}); replace or remove it"
        ) from None
    finally:
        logging.disable(disabled)
