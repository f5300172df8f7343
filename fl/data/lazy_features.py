"""Features that are computed on access, so that memory use depends only on the batch size."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, ClassVar, Protocol

import numpy as np
import numpy.typing as npt


class FeatureSource(Protocol):
    """A data set with its preprocessing."""

    def features(self, rows: npt.NDArray[np.int64]) -> npt.NDArray[np.float32]:
        """Return the features of some rows; a row's features do not depend on the other rows."""

    def restricted_to(self, rows: npt.NDArray[np.int64]) -> "FeatureSource":
        """Return a source that holds only these rows, numbered from 0."""


@dataclass(frozen=True, slots=True, eq=False)
class LazyFeatures:
    """Some rows of a data set, which read like an array float32[n, d].

    An index converts the chosen rows; `numpy.asarray` converts all of them.
    """

    _source: FeatureSource
    """The whole data set, which also has the rows of other hospitals."""
    rows: npt.NDArray[np.int64]
    """The numbers of these rows in the data set."""
    width: int

    dtype: ClassVar = np.dtype(np.float32)
    ndim: ClassVar = 2

    @property
    def shape(self) -> tuple[int, int]:
        """Rows and features."""
        return len(self.rows), self.width

    def __reduce__(self) -> tuple[type["LazyFeatures"], tuple[Any, ...]]:
        """Pickle only these rows, so that a worker process gets none of other hospitals."""
        restricted_source = self._source.restricted_to(self.rows)
        return LazyFeatures, (restricted_source, np.arange(len(self.rows)), self.width)

    def __len__(self) -> int:
        return len(self.rows)

    def __getitem__(self, index: int | slice | npt.NDArray[Any]) -> npt.NDArray[np.float32]:
        rows = self.rows[index]
        return self._source.features(np.ravel(rows)).reshape(*np.shape(rows), self.width)

    def __array__(
        self, dtype: npt.DTypeLike | None = None, copy: bool | None = None
    ) -> npt.NDArray[Any]:
        return np.asarray(self[:], dtype)


AnyFeatures = npt.NDArray[np.float32] | LazyFeatures


def take_features(features: AnyFeatures, rows: npt.NDArray[Any]) -> AnyFeatures:
    """Return some rows; lazy ones stay lazy."""
    if isinstance(features, LazyFeatures):
        return replace(features, rows=features.rows[rows])
    selected: npt.NDArray[np.float32] = features[rows]
    return selected


def concatenate_features(parts: Sequence[AnyFeatures]) -> AnyFeatures:
    """Return the rows of all parts; lazy ones of one data set stay lazy."""
    lazy = [part for part in parts if isinstance(part, LazyFeatures)]
    if len(lazy) == len(parts) and len({part._source for part in lazy}) == 1:
        return replace(lazy[0], rows=np.concatenate([part.rows for part in lazy]))
    return np.concatenate([np.asarray(part) for part in parts])
