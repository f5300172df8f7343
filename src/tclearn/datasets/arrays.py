"""Reading `.npz` files of arrays, images above all: sizes from headers first, and never a pickle.

Three forms are known. One has `features` and `labels`. That of MedMNIST (Yang et al., Scientific
Data 2023) has `train_images` and `train_labels`, and that of Keras `x_train` and `y_train`. These
two keep their sets: `val` is G, and `test` is seen by no hospital. Beside the labels there may be
`sites` and `patients`; or each site has a file of its own. `targets`, such as masks, may replace
the labels. Pixels keep their type, and large arrays are unpacked into temporary files.

G is the shared validation set, and T the test set.
"""

import math
import zipfile
import zlib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import IO, Any, Final, Literal, NamedTuple

import numpy as np
import numpy.typing as npt

from tclearn.fl.data.dataset import FOR_G, FOR_T, FREE, Dataset, Labels, PixelNames
from tclearn.fl.data.findings import Finding
from tclearn.fl.data.mapped import BLOCK_BYTES, gather, row_blocks
from tclearn.fl.errors import DataError
from tclearn.text import fold_text, format_names, normalise_text

from .cells.codes import sort_groups
from .cells.names import Names, concatenate_names, rename_names
from .cells.usual_markers import AMBIGUOUS_MARKERS, is_missing_marker
from .merged_sites import name_sites
from .semantics import CURRENT_SEMANTICS, Semantics
from .shared_ids import find_rounded_ids, find_shared_rows, report_shared_ids

SIZE_BYTES_MAX = 4 * 2**30
"""The largest total size of a file's arrays, unpacked."""
ROW_COUNT_MAX = 10_000_000
ROW_COUNT_MIN = 20
CLASS_COUNT_MAX = 256
CHANNELS_MAX: Final = 4
"""The most colour channels of an image; a longer axis holds the slices of a volume."""

_WRONG_LENGTH: Final = "does not have the length stated in its header; fetch the file again"

_Array = npt.NDArray[Any]
_HEADERS = {
    (1, 0): np.lib.format.read_array_header_1_0,
    (2, 0): np.lib.format.read_array_header_2_0,
}


class _SetNames(NamedTuple):
    """The names of the arrays of one set."""

    rows: str
    labels: str
    prefix: str
    """The prefix of the set's `targets`, `sites` and `patients` arrays."""
    reserved: int
    """The set for which the file reserves the rows: `FREE` (none), `FOR_G` or `FOR_T`."""

    def are_in(self, arrays: Mapping[str, _Array]) -> bool:
        return self.rows in arrays and (self.labels in arrays or f"{self.prefix}targets" in arrays)


_SETS: Final = (("train", FREE), ("val", FOR_G), ("test", FOR_T))
_LAYOUTS: Final = (
    [_SetNames("features", "labels", "", FREE)],
    [_SetNames(f"{word}_images", f"{word}_labels", f"{word}_", use) for word, use in _SETS],
    [_SetNames(f"x_{word}", f"y_{word}", f"{word}_", use) for word, use in _SETS],
)
"""The known forms, each with its training set first. A file has the first form that fits."""


class _MemberError(Exception):
    """A member of the archive is not a usable array; the message follows the member's name."""


class _Part(NamedTuple):
    """One set of one file."""

    path: Path
    name: str
    """The name of the array that holds the rows."""
    values: _Array
    """[n, …], channels before the sides of an image."""
    shape: tuple[int, ...]
    """The shape of one image; empty if the rows are not images."""
    labels: _Array
    """[n], numbers or text; all 0 if there are targets."""
    targets: _Array | None
    sites: _Array | None
    patients: _Array | None
    id_findings: tuple[Finding, ...]
    reserved: int
    """The set for which the file reserves these rows: `FREE`, `FOR_G` or `FOR_T`."""

    @property
    def pixel_max(self) -> int:
        """The number by which the values are divided: 255 for bytes of images, and otherwise 1."""
        return 255 if self.values.dtype == np.uint8 and self.name != "features" else 1


def read_npz(
    files: Mapping[str, Path],
    name: str,
    merge: Mapping[str, Sequence[str]] | None = None,
    *,
    time_series: bool = False,
    semantics: Semantics = CURRENT_SEMANTICS,
) -> Dataset:
    """Read an `.npz` file, or one of each site.

    Args:
        files: By site; the key is ignored if there is only one.
        name: The name of the data set.
        merge: Sites that are one, by the name that they get.
        time_series: Whether three axes are [n, steps, channels], and not grey images.

    Raises:
        DataError: Names the file, the member and the remedy.
    """
    parts: list[_Part] = []
    site_arrays: list[_Array] = []
    remarks = []
    for site, path in files.items():
        arrays = read_arrays(path)
        file_parts = _take_parts(path, arrays, time_series)
        if arrays:
            remarks.append(
                f"{path.name}: the arrays {format_names(sorted(arrays))} are not used; sites and "
                f"patients come from arrays named like the labels ('sites', 'train_patients')"
            )
        parts += file_parts
        if len(files) > 1:
            site_arrays += [np.full(len(part.labels), site) for part in file_parts]
        elif file_parts[0].sites is not None or _all_have_array(file_parts, "sites"):
            site_arrays += [part.sites for part in file_parts if part.sites is not None]
    sites = _read_sites(parts[0].path, site_arrays, merge or {}, semantics) if site_arrays else None
    if sites is not None and len(files) == 1:
        sites = _add_held_out_sites(sites, parts)
    return replace(_join_parts(name, parts, sites, semantics), remarks=tuple(remarks))


def resolve_axes(dataset: Dataset, size: tuple[int, ...] | None) -> Dataset:
    """Use `data.image_size` to decide whether an array's axis holds channels or volume slices.

    If the size is not given and the shape is ambiguous, add a remark.

    Raises:
        DataError: The arrays do not have that size.
    """
    shape = dataset.image_shape
    is_ambiguous = len(shape) == 4 and shape[0] == 1 and not dataset.has_masks
    if is_ambiguous and size == shape[2:]:
        return replace(dataset, image_shape=shape[1:])
    if size not in (None, shape[1:]):
        raise DataError(
            f"data.image_size: arrays are not resized, and those of {dataset.name} have the sides "
            f"{list(shape[1:])}; correct it, or remove it"
        )
    if size or not is_ambiguous or shape[1] == shape[2]:
        return dataset
    remark = (
        f"the arrays are read as volumes of {shape[1]} slices: if those are channels, set "
        f"data.image_size: {list(shape[2:])}, and otherwise {list(shape[1:])}"
    )
    return replace(dataset, remarks=(*dataset.remarks, remark))


def _read_sites(
    path: Path,
    site_arrays: Sequence[_Array],
    merge: Mapping[str, Sequence[str]],
    semantics: Semantics,
) -> Names:
    sites = _read_names(path, "sites", site_arrays)
    if not semantics.checks_merges_of_arrays:
        merge = {new: [old for old in olds if old in sites.texts] for new, olds in merge.items()}
    return name_sites(sites, merge, semantics, of_table=False)


def _add_held_out_sites(sites: Names, parts: Sequence[_Part]) -> Names:
    """Give the validation or test rows a site named after their array, if they have no sites."""
    codes, texts = sites.codes, sites.texts
    start = 0
    for part in parts:
        if part.sites is None:
            codes = np.insert(codes, start, np.full(len(part.labels), len(texts)))
            texts += (part.name,)
        start += len(part.labels)
    return replace(sites, codes=codes, texts=texts)


def _all_have_array(parts: Sequence[_Part], what: Literal["sites", "patients", "targets"]) -> bool:
    """Whether all sets (training, validation, test) have this optional array.

    Raises:
        DataError: Only some have it.
    """
    lacking = [part for part in parts if getattr(part, what) is None]
    if 0 < len(lacking) < len(parts):
        where = f"{lacking[0].path}: {lacking[0].name}"
        raise DataError(f"{where} has no array of {what}, but other sets have one; add it")
    return not lacking


def read_arrays(path: Path) -> dict[str, _Array]:
    """Return the arrays of an `.npz` file by name.

    Raises:
        DataError: The file cannot be read, or an array is damaged or holds Python objects.
    """
    try:
        with zipfile.ZipFile(path) as archive:
            return _read_members(path, archive)
    except zipfile.BadZipFile as error:
        raise DataError(f"{path}: not an .npz file ({error}); save it with numpy.savez") from None
    except OSError as error:
        reason = (error.strerror or str(error)).lower()
        raise DataError(f"{path}: cannot be read ({reason}); name a readable data file") from None


def _read_members(path: Path, archive: zipfile.ZipFile) -> dict[str, _Array]:
    """Read every array of an `.npz` archive, after checking their total unpacked size."""
    members = [member for member in archive.infolist() if member.filename.endswith(".npy")]
    size_bytes = sum(member.file_size for member in members)
    if size_bytes > SIZE_BYTES_MAX:
        raise DataError(
            f"{path}: {size_bytes} bytes unpacked, over the limit of {SIZE_BYTES_MAX}; use fewer "
            "rows"
        )
    arrays = {}
    for member in members:
        name = member.filename.removesuffix(".npy")
        try:
            with archive.open(member) as file:
                arrays[name] = _read_array(file, member.file_size)
        except (zipfile.BadZipFile, zlib.error, EOFError) as error:
            reason = "bad CRC" if "CRC" in str(error) else str(error).lower()
            raise DataError(
                f"{path}: member {name!r} is damaged ({reason}); fetch the file again"
            ) from None
        except _MemberError as error:
            raise DataError(f"{path}: member {name!r} {error}") from None
    return arrays


def _read_array(file: IO[bytes], size_bytes: int) -> _Array:
    """Read one `.npy` member, refusing Python objects and a length that contradicts its header."""
    try:
        read = _HEADERS[np.lib.format.read_magic(file)]
        shape, is_fortran_order, dtype = read(file)
    except KeyError, ValueError:
        raise _MemberError("is not an array; save it again") from None
    if dtype.hasobject:
        raise _MemberError("contains Python objects, which are never loaded; save it as numbers")
    data_bytes = size_bytes - file.tell()
    if math.prod(shape) * dtype.itemsize != data_bytes:
        raise _MemberError(_WRONG_LENGTH)
    flat = gather(_read_blocks(file, data_bytes), (data_bytes,), np.uint8).view(dtype)
    return flat.reshape(shape, order="F" if is_fortran_order else "C")


def _read_blocks(file: IO[bytes], left: int) -> Iterator[_Array]:
    while left:
        if not (block := file.read(min(left, BLOCK_BYTES))):
            raise _MemberError(_WRONG_LENGTH)
        left -= len(block)
        yield np.frombuffer(block, np.uint8)


def _take_parts(path: Path, arrays: dict[str, _Array], time_series: bool) -> list[_Part]:
    """Remove a file's training, validation and test arrays from `arrays`, and return them."""
    form = next((form for form in _LAYOUTS if form[0].are_in(arrays)), None)
    if form is None:
        expected = ", or ".join(f"{first.rows} and {first.labels}" for first, *_ in _LAYOUTS)
        found = ", ".join(sorted(arrays)) or "nothing"
        raise DataError(f"{path}: expected {expected}; found {found}")
    parts = []
    for name, labels, prefix, reserved in [names for names in form if names.are_in(arrays)]:
        targets = None
        if labels not in arrays:
            targets = arrays.pop(f"{prefix}targets")
        elif _are_targets(arrays[labels]):
            targets = arrays.pop(labels)
        if time_series:
            values, shape = _read_series(path, name, arrays.pop(name))
        else:
            values, shape = _read_rows(path, name, arrays.pop(name), targets)
        columns = {"labels": labels, "sites": f"{prefix}sites", "patients": f"{prefix}patients"}
        id_findings = tuple(
            find_rounded_ids("patients", arrays.get(columns["patients"], np.ones(0)))
        )
        per_row = {
            role: _read_column(path, member, arrays.pop(member), len(values))
            for role, member in columns.items()
            if member in arrays
        }
        parts.append(
            _Part(
                path=path,
                name=name,
                values=values,
                shape=shape,
                labels=per_row.get("labels", np.zeros(len(values), np.int64)),
                targets=None if targets is None else _read_targets(path, targets, len(values)),
                sites=per_row.get("sites"),
                patients=per_row.get("patients"),
                id_findings=id_findings,
                reserved=reserved,
            )
        )
    return parts


def _are_targets(labels: _Array) -> bool:
    """Whether labels are masks, several findings per row, or measurements, rather than classes."""
    if labels.dtype.kind not in "iubf" or not labels.ndim or not labels.size:
        return False
    if labels.size == len(labels):
        return labels.dtype.kind == "f" and bool(np.isfinite(labels).all() and (labels % 1).any())
    return labels.ndim > 2 or bool((labels.sum(axis=1) != 1).any())  # one-hot rows are classes


def _read_column(path: Path, name: str, values: _Array, count: int) -> _Array:
    """Check and return an array with one integer or text per row: labels, sites or patients."""
    if values.ndim == 2 and values.shape[1] == 1:  # as MedMNIST has them
        values = values[:, 0]
    if values.ndim != 1 or len(values) != count:
        raise DataError(
            f"{path}: {name} has the shape {list(values.shape)} for {count} rows; give one value "
            "for each row"
        )
    if values.dtype.kind == "f" and (np.isfinite(values) & (values == np.floor(values))).all():
        values = values.astype(np.int64)
    if values.dtype.kind == "S":
        values = np.char.decode(values, "utf-8", "replace")
    if values.dtype.kind not in "iubU":
        raise DataError(f"{path}: {name} are {values.dtype}; save them as integers or text")
    return values.astype(np.int64) if values.dtype.kind == "b" else values


def _read_targets(path: Path, values: _Array, count: int) -> _Array:
    """Return the targets of each row: masks as uint8[n, *sides], others as float32[n, k]."""
    if values.dtype.kind not in "iubf" or values.shape[:1] != (count,):
        raise DataError(
            f"{path}: targets are {values.dtype}{list(values.shape)} for {count} rows; give "
            "numbers for each row"
        )
    if values.ndim <= 2:
        if not np.isfinite(values).all():
            raise DataError(f"{path}: some targets are not finite; leave such rows out")
        return values.reshape(count, -1).astype(np.float32)
    masks = values[:, 0] if values.ndim > 3 and values.shape[1] == 1 else values
    if not all(np.isin(block, range(CLASS_COUNT_MAX)).all() for block in _blocks(masks)):
        raise DataError(f"{path}: expected masks of the labels 0 to {CLASS_COUNT_MAX - 1}")
    return gather(_blocks(masks), masks.shape, np.uint8)


def _read_rows(
    path: Path, name: str, values: _Array, targets: _Array | None
) -> tuple[_Array, tuple[int, ...]]:
    """Return rows with channels before the sides, and the shape if they are images or volumes."""
    if values.dtype.kind not in "iubf" or not 2 <= values.ndim <= 5:
        raise DataError(f"{path}: {name} are not rows of numbers; save them as an array")
    if values.ndim == 2:
        return values, ()
    has_flat_masks = targets is not None and targets.shape[1:] in (
        values.shape[2:],
        (1, *values.shape[2:]),
    )
    first, last = values.shape[1] <= CHANNELS_MAX, values.shape[-1] <= CHANNELS_MAX
    is_like_mask = targets is not None and targets.shape == values.shape and values.shape[1] > 1
    if values.ndim == 3 or (
        values.ndim == 4 and (is_like_mask or not (first or last or has_flat_masks))
    ):
        values = values[:, None]
    elif last and not (first and name == "features"):
        values = np.moveaxis(values, -1, 1)
    return values, values.shape[1:]


def _read_series(path: Path, name: str, values: _Array) -> tuple[_Array, tuple[int, ...]]:
    """Return time series as [n, channels, steps], the order of `nn.Conv1d`, and their shape."""
    if values.dtype.kind not in "iubf" or values.ndim != 3 or not values.size:
        raise DataError(
            f"{path}: {name} are {values.dtype}{list(values.shape)}; data.time_series needs "
            "numbers [n, steps, channels]"
        )
    values = np.moveaxis(values, -1, 1)
    return values, values.shape[1:]


def _blocks(values: _Array) -> Iterator[_Array]:
    return (values[rows] for rows in row_blocks(len(values), values[:1].nbytes))


def _concatenate(arrays: Sequence[_Array], row_shape: tuple[int, ...]) -> _Array:
    """Return the rows of several arrays in one, without a copy of all in memory."""
    shape = (sum(map(len, arrays)), *row_shape)
    if len(arrays) == 1 and arrays[0].flags.c_contiguous:
        return arrays[0].reshape(shape)
    blocks = (block for array in arrays for block in _blocks(array))
    return gather(blocks, shape, np.result_type(*arrays))


def _join_parts(
    name: str, parts: list[_Part], sites: Names | None, semantics: Semantics
) -> Dataset:
    """Concatenate all sets into one `Dataset`, recording the set for which each row is reserved."""
    path, first = parts[0].path, parts[0]
    for part in parts:
        if part.values.shape[1:] != first.values.shape[1:] or part.shape != first.shape:
            raise DataError(
                f"{part.path}: the images of its sets have different sizes; resize them"
            )
        if part.pixel_max != first.pixel_max:
            raise DataError(f"{part.path}: {part.name} are bytes in some sets and not in others")
        if part.values.dtype.kind == "f":
            _check_finite(part)
    count = sum(len(part.labels) for part in parts)
    if not ROW_COUNT_MIN <= count <= ROW_COUNT_MAX:
        raise DataError(f"{path}: {count} rows; give {ROW_COUNT_MIN} to {ROW_COUNT_MAX}")
    labels = _read_names(path, "labels", [part.labels for part in parts])
    classes = sort_groups(f"{path}, labels", labels, as_numbers=not semantics.prefers_exact_names)
    targets = _join_targets(parts)
    if targets is None and not 2 <= len(classes.texts) <= CLASS_COUNT_MAX:
        raise DataError(f"{path}: {len(classes.texts)} classes; give 2 to {CLASS_COUNT_MAX}")
    reserved = np.repeat(
        np.array([part.reserved for part in parts], np.int8), [len(part.labels) for part in parts]
    )
    width, has_masks = math.prod(first.values.shape[1:]), targets is not None and targets.ndim > 2
    patients, findings = _number_patients(parts, None if sites is None else sites.codes)
    return Dataset(
        name=name,
        measurements=_concatenate([part.values for part in parts], (width,)),
        labels=classes.codes,
        feature_names=PixelNames(width) if first.shape else tuple(PixelNames(width)),
        class_names=classes.texts,
        sites=None if sites is None else sites.codes,
        site_names=() if sites is None else sites.texts,
        patients=patients,
        findings=findings,
        has_doubtful_ids=bool(findings),
        reserved=reserved if reserved.any() else None,
        image_shape=first.shape,
        pixel_max=first.pixel_max,
        normalisation="channel" if has_masks or len(first.shape) not in (0, 3) else None,
        targets=targets,
        target_names=() if targets is None else _name_targets(targets),
    )


def _check_finite(part: _Part) -> None:
    where = f"{part.path}: some {part.name}"
    is_series = len(part.shape) == 2
    for block in _blocks(part.values):
        if not is_series and not np.isfinite(block).all():
            advice = "only tables and data.time_series can have missing values"
            raise DataError(f"{where} are not finite; {advice}")
        if is_series and np.isinf(block).any():
            raise DataError(f"{where} are infinite; save NaN for a missing value")


def _join_targets(parts: Sequence[_Part]) -> _Array | None:
    """Return the targets of all sets; None if they have labels."""
    if not _all_have_array(parts, "targets"):
        return None
    targets = [part.targets for part in parts if part.targets is not None]
    for part, part_targets in zip(parts, targets, strict=True):
        expected = part.shape[1:] if part_targets.ndim > 2 else targets[0].shape[1:]
        if part_targets.shape[1:] != expected:
            raise DataError(
                f"{part.path}: expected targets of the shape {list(expected)} for each row of "
                f"{part.name}, found {list(part_targets.shape[1:])}"
            )
    return _concatenate(targets, targets[0].shape[1:])


def _name_targets(targets: _Array) -> tuple[str, ...]:
    """Name the labels of masks, or the columns of other targets."""
    if targets.ndim > 2:
        return ("background", *map(str, range(1, int(targets.max()) + 1)))
    return tuple(f"y{column}" for column in range(targets.shape[1]))


def _read_names(path: Path, what: str, values: Sequence[_Array]) -> Names:
    """Return the names in arrays of numbers or text.

    Raises:
        DataError: A name is missing.
    """
    words, codes = np.unique(
        np.concatenate([value.astype(np.str_) for value in values]), return_inverse=True
    )
    texts = tuple(map(normalise_text, words.tolist()))
    for text in texts:
        if is_missing_marker(text, lettered=False) and fold_text(text) not in AMBIGUOUS_MARKERS:
            raise DataError(f"{path}: some {what} are missing ({text!r}); leave such rows out")
    return rename_names(Names(codes.astype(np.int64), texts, ()), {})


def _number_patients(
    parts: Sequence[_Part], sites: Labels | None
) -> tuple[Labels | None, tuple[Finding, ...]]:
    """Return the patient number of each row; ids of different files or sites are different."""
    if not _all_have_array(parts, "patients"):
        return None, ()
    paths = [*dict.fromkeys(part.path for part in parts)]
    arrays = [(part.path, part.patients) for part in parts if part.patients is not None]
    per_file = [
        _read_names(path, "patients", [array for owner, array in arrays if owner == path])
        for path in paths
    ]
    ids, codes = concatenate_names(per_file), np.concatenate([names.codes for names in per_file])
    sizes, remedy = [len(part.labels) for part in parts], "move all rows of a patient into one file"
    scopes = np.repeat([paths.index(part.path) for part in parts], sizes)
    if len(paths) == 1 and sites is not None and len(rows := find_shared_rows(ids.codes, sites)):
        if any(part.sites is None for part in parts):  # such a set is no site with its own ids
            raise DataError(
                f"{paths[0]}: the patient of row {rows[0] + 1} is also at another site or in "
                "another set; keep each patient in one, or give every set an array of sites"
            )
        scopes, remedy = sites, "give each patient one site, or join those sites under data.merge"
    shared = [ids.texts[code] for code in ids.codes[find_shared_rows(ids.codes, scopes)]]
    patients = np.unique(scopes * len(ids.texts) + codes, return_inverse=True)[1]
    rounded = [stop for part in parts for stop in part.id_findings]
    return patients, (*rounded[:1], *report_shared_ids(shared, remedy))
