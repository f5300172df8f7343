"""A data set as it was measured, the samples that models receive, and their digest.

Nothing here reads, splits or scales data: `tclearn.datasets` reads, `splits` divides, and
`preprocessing` scales. G is the shared validation set, and T the test set. Source: Macq 2021
(learning sets are blocks of data, committed to before use).
"""

import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, Literal, overload

import numpy as np
import numpy.typing as npt

from tclearn.crypto.digest import Digest, digest, sha256

from ..columns.rules import ColumnRule
from ..errors import DataError
from ..row_counts import RowCounts
from ..tasks import CLASSIFICATION, Targets, Task
from .file_masks import FileMask
from .findings import Finding
from .image_profile import ImageProfile
from .lazy_features import AnyFeatures, concatenate_features, take_features
from .mapped import row_blocks

Features = npt.NDArray[np.float32]
Measurements = npt.NDArray[np.float64]
Labels = npt.NDArray[np.int64]
Rows = npt.NDArray[np.int64]
"""Row indices, from 0."""
Normalisation = Literal["image", "channel", "bit-depth", "ct"]
"""Where the mean and standard deviation that standardise a channel come from: each image itself
(`image`), all fitted rows (`channel`), the same once each fills the range of its file
(`bit-depth`), or their labelled pixels (`ct`)."""

EAGER_BYTES_MAX: Final = 2**26
"""The largest total size of a data set's float32 image features that is kept in memory."""


@dataclass(frozen=True, slots=True, eq=False, weakref_slot=True)
class Samples:
    """Preprocessed rows of features, each with a class. Features and labels are read-only views."""

    features: AnyFeatures
    """float32[n, d]; for a large set of images, they are computed when they are read."""
    labels: Labels
    """int64[n], a class index from 0."""
    patients: Labels | None = None
    """int64[n], the number of each row's patient; None where the data identify no patients."""
    gaps: Measurements | None = None
    """float64[n], the share of each row that was missing before imputation; None for no gaps."""
    targets: Targets | None = None
    """[n, ...], what a task other than classification predicts; `labels` are then its strata."""
    source_rows: Rows | None = None
    """int64[n], the number of each row in its data set, if it comes from one."""
    file_masks: Sequence[FileMask] = ()
    """The masks on which a test set is scored, if its `targets` were resized or cropped."""

    def __post_init__(self) -> None:
        features, labels = self.features, self.labels.view()
        if isinstance(features, np.ndarray):
            features = features.view()
            features.setflags(write=False)
        if features.dtype != np.float32 or labels.dtype != np.int64:
            raise DataError(
                f"samples are float32 features and int64 labels, "
                f"not {features.dtype} and {labels.dtype}"
            )
        if features.ndim != 2 or labels.shape != features.shape[:1]:
            raise DataError(
                f"samples are features [n, d] and labels [n], "
                f"not {list(features.shape)} and {list(labels.shape)}"
            )
        if self.targets is not None and len(self.targets) != len(labels):
            raise DataError(f"{len(labels)} samples have {len(self.targets)} targets")
        labels.setflags(write=False)
        object.__setattr__(self, "features", features)
        object.__setattr__(self, "labels", labels)

    def __len__(self) -> int:
        return len(self.labels)

    @property
    def truth(self) -> Targets:
        """What a model should predict: the targets, or else the labels."""
        return self.labels if self.targets is None else self.targets

    def take(self, rows: Rows) -> "Samples":
        """Return some of the rows, with their patients."""
        patients = None if self.patients is None else self.patients[rows]
        gaps = None if self.gaps is None else self.gaps[rows]
        targets = None if self.targets is None else self.targets[rows]
        source = None if self.source_rows is None else self.source_rows[rows]
        features = take_features(self.features, rows)
        masks = [self.file_masks[row] for row in rows] if self.file_masks else ()
        return Samples(features, self.labels[rows], patients, gaps, targets, source, masks)


def concatenate_samples(sets: Sequence[Samples]) -> Samples:
    """Return the rows of several sets, one after the other."""
    features = concatenate_features([subset.features for subset in sets])
    labels = np.concatenate([subset.labels for subset in sets])
    targets = [subset.targets for subset in sets if subset.targets is not None]
    return Samples(features, labels, targets=np.concatenate(targets) if targets else None)


@dataclass(frozen=True, slots=True)
class PixelNames(Sequence[str]):
    """The names `x0`, `x1` … of the values of an image, made on demand: a volume has millions."""

    length: int

    def __len__(self) -> int:
        return self.length

    @overload
    def __getitem__(self, index: int) -> str: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[str]: ...
    def __getitem__(self, index: int | slice) -> str | Sequence[str]:
        numbers = range(self.length)[index]
        return f"x{numbers}" if isinstance(numbers, int) else [f"x{number}" for number in numbers]


@dataclass(frozen=True, slots=True, eq=False)
class Dataset:
    """Rows as they were measured, in the order of the source, with names of columns and classes."""

    name: str
    """The name of the built-in data set or of the file."""
    measurements: npt.NDArray[Any]
    """The unscaled values, [n, d]. A table gives float64, because a column with a large mean would
    lose digits in a smaller type. A missing value is NaN, and a category is its index. Arrays keep
    their type, so pixels are bytes."""
    labels: Labels
    """int64[n], a class index from 0."""
    feature_names: Sequence[str]
    """One name per feature column."""
    class_names: tuple[str, ...]
    """One name per class index."""
    categories: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    """The names of the categories, by the number of their column."""
    sites: Labels | None = None
    """int64[n], the site of each row as an index into `site_names`; None if the data have no
    sites."""
    site_names: tuple[str, ...] = ()
    """One name per site."""
    patients: Labels | None = None
    """int64[n], the patient of each row; None without patient ids, when each row counts as a
    patient."""
    reserved: npt.NDArray[np.int8] | None = None
    """int8[n], the set for which the file reserves each row, or `FREE`; None if it reserves
    none."""

    image_shape: tuple[int, ...] = ()
    """The channels and the two or three spatial sizes of an image; empty if the rows are not
    images."""
    pixel_max: int = 1
    """The divisor of the measurements: 255 for bytes of images."""
    remarks: tuple[str, ...] = ()
    """Warnings about input that was skipped in the files."""
    findings: tuple[Finding, ...] = field(default=(), kw_only=True)
    """What was noticed while the files were read, and may stop `data check` or a run."""
    marker_remarks: tuple[str, ...] = field(default=(), kw_only=True)
    """The remarks on missing values. They quote no patient's cell, so results can store them."""
    rules: Mapping[int, ColumnRule] = field(default_factory=dict)
    """How the features of a table were read, by the number of the column."""
    days: Measurements | None = None
    """float64[n], the day on which each row arrived; None without a column for it."""
    targets: Targets | None = None
    """[n, ...], what a task other than classification predicts; `labels` are then its strata."""
    file_masks: Sequence[FileMask] = field(default=(), kw_only=True)
    """The mask of each row in the size of its file; empty if `targets` have that size."""
    target_names: tuple[str, ...] = ()
    """The names of the target columns, or of the labels in a mask."""
    task: Task = CLASSIFICATION
    """The learning task."""
    dropped_rows: int = 0
    """How many rows of the files were left out because they lack a required value."""
    normalisation: Normalisation | None = None
    """How images are standardised by default; None to standardise each column or pixel
    separately."""
    channel_names: tuple[str, ...] = ()
    """The name of each channel of an image, if the files give them; some say how it is scaled."""
    image_names: Sequence[str] = ()
    """The file of each row's image, if it has one."""
    image_profile: ImageProfile = field(default_factory=ImageProfile)
    """The resolution, bit depth and mask values of the original image files."""
    originals: Rows | None = None
    """int64[n], for each row the first row with an identical image; None if the images were not
    compared."""
    has_doubtful_ids: bool = False
    """Whether there is a warning about the patient ids, for example because some rows have none."""
    has_public_source: bool = False
    """Whether only the rows reserved for G may be public, so that the root set is drawn from them
    too."""
    stratifies_by_rarest: bool = True
    """Whether a stratified split assigns a patient with rows of several classes to the rarest of
    them, if the classes are in merely alphabetical order. Otherwise it uses the last class."""
    has_alphabetical_classes: bool = False
    """Whether the classes are words from a table's label column, in merely alphabetical order."""
    has_declared_positive: bool = False
    """Whether the user has said that the second of its two classes is the positive one."""
    counts_g_outside_t: bool = True
    """Whether the check of a split computes the size of G from the patients who are not reserved
    for T, as the split itself does. Otherwise it uses all patients."""
    file_options: Mapping[str, str] = field(default_factory=dict)
    """How its tables were read; see `ModelInputs.file_options`."""

    def __len__(self) -> int:
        return len(self.labels)

    @property
    def output_shape(self) -> tuple[int, ...]:
        """The shape of a model's output for one row."""
        if self.targets is None:
            return (len(self.class_names),)
        return self.task.output_shape(self.targets)

    def with_task(self, task: Task) -> "Dataset":
        """Return the data set for a task; the task's strata replace the class labels.

        Raises:
            DataError: The targets do not fit the task.
        """
        if task is CLASSIFICATION and self.targets is None:
            return self  # with its own task, which may be `DOSING`
        if task is CLASSIFICATION:
            raise DataError(f"{self.name} has targets instead of classes; name their task")
        if self.targets is None:
            raise DataError(
                f"{task.name} needs targets, and {self.name} has classes; give a table with "
                "data.targets, or an .npz file with `targets`"
            )
        if task.name == self.task.name:
            task = self.task  # it has the constants that the files declare
        task.output_shape(self.targets)
        strata = task.strata(self.targets)
        names = task.stratum_names or tuple(
            f"stratum {number}" for number in range(strata.max() + 1)
        )
        return replace(self, labels=strata, class_names=names, task=task)

    def samples(self, rows: Rows, features: AnyFeatures, gaps: Measurements | None) -> Samples:
        """Return some rows as samples, given their preprocessed features."""
        patients = None if self.patients is None else self.patients[rows]
        targets = None if self.targets is None else self.targets[rows]
        return Samples(features, self.labels[rows], patients, gaps, targets, rows)

    def as_test_set(self, samples: Samples) -> Samples:
        """Attach the full-size masks from the files to some samples, for scoring the test set."""
        if not self.file_masks or samples.source_rows is None:
            return samples
        return replace(samples, file_masks=[self.file_masks[row] for row in samples.source_rows])

    @property
    def row_counts(self) -> RowCounts:
        """The row counts of a run without arrivals or withdrawals."""
        dropped = self.dropped_rows
        return RowCounts(read=len(self) + dropped, dropped=dropped, used=len(self))

    @property
    def hospital_sites(self) -> tuple[str, ...]:
        """The names of the sites that can be hospitals: all with a row outside G and T."""
        if self.sites is None or self.reserved is None:
            return self.site_names
        private_sites = np.unique(self.sites[self.reserved == FREE])
        return tuple(self.site_names[site] for site in private_sites)

    @property
    def has_masks(self) -> bool:
        """Whether the targets have a label for each pixel."""
        return self.targets is not None and self.targets.ndim > 2

    @property
    def is_time_series(self) -> bool:
        """Whether `image_shape` is that of channels and steps."""
        return len(self.image_shape) == 2

    @property
    def has_given_g(self) -> bool:
        """Whether the data name the rows of the shared validation set G, so that none is drawn."""
        return self.reserved is not None and FOR_G in self.reserved

    @property
    def is_many_images(self) -> bool:
        """Whether the rows are images whose features are too large to be kept in memory."""
        return bool(self.image_shape) and 4 * self.measurements.size > EAGER_BYTES_MAX

    def gaps(self, rows: Rows | slice) -> npt.NDArray[np.bool_]:
        """Return which values of some rows are missing, bool[k, d]; images have none."""
        if self.image_shape and not self.is_time_series:
            return np.broadcast_to(False, (len(self.labels[rows]), self.measurements.shape[1]))
        missing: npt.NDArray[np.bool_] = np.isnan(self.measurements[rows])
        return missing

    def measured(self, rows: Rows | slice) -> Measurements:
        """Return the measurements of some rows, float64[k, d]."""
        values = self.measurements[rows]
        return np.asarray(values / self.pixel_max if self.pixel_max > 1 else values, np.float64)


FREE, FOR_G, FOR_T = 0, 1, 2
"""The set for which a file reserves a row: none, the validation set G, or the test set T."""


def samples_digest(samples: Samples) -> Digest:
    """Return the commitment to samples: types, shapes and little-endian bytes, in row order."""
    features, state = samples.features, hashlib.sha256()
    for rows in row_blocks(len(features), 4 * features.shape[1]):
        state.update(np.ascontiguousarray(features[rows], dtype="<f4").data)
    labels = np.ascontiguousarray(samples.labels, dtype="<i8")
    fields = {
        "features": ["F32", list(features.shape), state.digest()],
        "labels": ["I64", list(labels.shape), sha256(labels.data)],
    }
    if samples.targets is not None:
        targets = little_endian(samples.targets)
        fields["targets"] = [targets.dtype.name, list(targets.shape), sha256(targets.data)]
    return digest("tclearn/samples/v1", fields)


def little_endian(values: Targets) -> Targets:
    """Return an array as contiguous little-endian values, the layout that is hashed."""
    return np.ascontiguousarray(values, dtype=values.dtype.newbyteorder("<"))
