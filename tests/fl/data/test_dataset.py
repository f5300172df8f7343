"""The built-in WDBC data, samples and their digest."""

from typing import Any

import numpy as np
import numpy.typing as npt
import pytest

from tclearn.fl.data import Samples, breast_cancer, samples_digest
from tclearn.fl.errors import DataError


def test_wdbc_has_569_rows_of_30_features_and_class_1_is_malignant() -> None:
    dataset = breast_cancer()
    assert dataset.measurements.shape == (569, 30)
    assert dataset.class_names == ("benign", "malignant")
    assert int(dataset.labels.sum()) == 212
    malignant = dataset.labels == 1
    radius = dataset.measurements[:, dataset.feature_names.index("mean radius")]
    assert radius[malignant].mean() > radius[~malignant].mean()
    # As in every copy of the data: of `sklearn.datasets.load_breast_cancer`, for one.
    assert dataset.measurements.sum() == pytest.approx(1056474.4596, abs=1e-3)


FEATURES = np.zeros((3, 2), dtype=np.float32)
LABELS = np.zeros(3, dtype=np.int64)


@pytest.mark.parametrize(
    ("features", "labels", "problem"),
    [
        (FEATURES.astype(np.float64), LABELS, "not float64 and int64"),
        (FEATURES, LABELS.astype(np.int32), "not float32 and int32"),
        (FEATURES, LABELS[:2], r"not \[3, 2\] and \[2\]"),
        (FEATURES[0], LABELS[:2], r"not \[2\] and \[2\]"),
    ],
)
def test_samples_refuse_arrays_of_other_types_and_shapes(
    features: npt.NDArray[Any], labels: npt.NDArray[Any], problem: str
) -> None:
    with pytest.raises(DataError, match=problem):
        Samples(features, labels)


def test_samples_cannot_be_written_to_and_leave_the_callers_arrays_writable() -> None:
    features = np.zeros((3, 2), dtype=np.float32)
    samples = Samples(features, np.zeros(3, dtype=np.int64))
    with pytest.raises(ValueError, match="read-only"):
        samples.features[0, 0] = 1
    features[0, 0] = 1


def test_the_digest_of_samples_covers_values_order_and_shape() -> None:
    features = np.arange(12, dtype=np.float32).reshape(4, 3)
    labels = np.array([0, 1, 0, 1])
    base = samples_digest(Samples(features, labels))
    assert base == samples_digest(Samples(features.copy(), labels.copy()))
    assert base == samples_digest(Samples(np.asfortranarray(features), labels))
    others = [
        Samples(features + 1, labels),
        Samples(features, 1 - labels),
        Samples(features[::-1], labels[::-1]),
        Samples(features[:, :2], labels),
        Samples(features[:3], labels[:3]),
    ]
    assert len({base, *(samples_digest(other) for other in others)}) == 6
