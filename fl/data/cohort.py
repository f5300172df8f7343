"""A data set divided over hospitals and ready to learn from."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from ..row_counts import RowCounts
from ..tasks import CLASSIFICATION, Task
from .dataset import FOR_G, FOR_T, Dataset, Labels, Rows, Samples
from .model_inputs import FEATURES_MAX, ModelInputs, describe_inputs
from .partition import Partition
from .preprocessing import DEFAULT_PREPARATION, FittedPreprocessing, Preparation, fit_preprocessing
from .splits import Division, Fractions, divide


@dataclass(frozen=True, slots=True, eq=False)
class Share:
    """The private data of one hospital."""

    train: Samples
    """The samples it learns from."""
    local: Samples
    """L: the samples it judges candidates on, never trained on."""


@dataclass(frozen=True, slots=True, eq=False)
class Cohort:
    """A data set after its division, made ready by what is known of G."""

    dataset: str
    """The name of the data set."""
    class_names: tuple[str, ...]
    """One name per class index."""
    feature_names: Sequence[str]
    """One name per column of the features as they are learned from."""
    global_set: Samples
    """G: shared by all hospitals, and never trained on."""
    shares: tuple[Share, ...]
    """One per hospital."""
    test_set: Samples
    """T: what results are reported on; it enters no message, no ledger and no decision."""
    root_set: Samples
    """A few samples that every hospital may train on; usually none."""
    image_shape: tuple[int, ...] = ()
    """Channels, height and width of a sample that is an image; empty where it is none."""
    expert_sets: tuple[Samples, ...] = ()
    """By hospital, the patients on whom only its experts rate models; as a rule none."""
    task: Task = CLASSIFICATION
    """What is learned, with its constants from G."""
    output_shape: tuple[int, ...] = ()
    """The shape of a model's output for one row."""
    target_names: tuple[str, ...] = ()
    """The names of the target columns, or of the labels in a mask."""
    row_counts: RowCounts | None = None
    """What became of the rows of the data set."""
    sites: Labels | None = None
    """The site of each row of the data set, an index into `site_names`; None without sites."""
    site_names: tuple[str, ...] = ()
    given_sets: tuple[str, ...] = ()
    """Those of "G" and "T" whose rows the data set names, so that no seed changes them."""
    pooled_columns: tuple[str, ...] = ()
    """The columns whose rare categories share one feature."""
    preprocessing: FittedPreprocessing | None = None
    """How the features were made, without any row."""
    marker_remarks: tuple[str, ...] = ()
    """The data set's remarks on missing values."""

    def describe_inputs(self) -> ModelInputs | None:
        """Return how a new patient gets these features; None for very many single pixels."""
        fitted = self.preprocessing
        if fitted is None:
            return None
        has_single_pixels = bool(self.image_shape) and fitted.images is None
        if has_single_pixels and len(fitted.names) > FEATURES_MAX:
            return None
        return describe_inputs(fitted, self.task, self.output_shape)


def split(
    dataset: Dataset,
    hospital_count: int,
    partition: Partition,
    *,
    global_ppm: int,
    local_ppm: int,
    seed: int,
    test_ppm: int = 0,
    preparation: Preparation = DEFAULT_PREPARATION,
) -> Cohort:
    """Divide a data set over hospitals and prepare it: `divide`, then `build_cohort`."""
    fractions = Fractions(global_ppm, local_ppm, test_ppm)
    division = divide(dataset, hospital_count, partition, fractions, seed)
    return build_cohort(dataset, division, preparation)


def fit_on_division(
    dataset: Dataset, division: Division, preparation: Preparation = DEFAULT_PREPARATION
) -> FittedPreprocessing:
    """Return how the features of a divided data set are made ready.

    Raises:
        DataError: A column has no value where the preparation looks.
    """
    trains = [each.train for each in division.hospitals]
    fit_rows = [division.global_rows] if preparation.fit == "global" else trains
    # G is small, so by its patients alone many ordinary categories would seem rare.
    counted_rows = [division.global_rows, *trains] if preparation.counts_training_sets else []
    return fit_preprocessing(dataset, fit_rows, preparation, counted_rows)


def build_cohort(
    dataset: Dataset, division: Division, preparation: Preparation = DEFAULT_PREPARATION
) -> Cohort:
    """Make the features of a divided data set ready to learn from.

    Raises:
        DataError: A column has no value where the preparation looks.
    """
    ready = fit_on_division(dataset, division, preparation)
    has_series_gaps = dataset.is_time_series and dataset.gaps(slice(None)).any()
    is_imputed = ready.columns is not None or has_series_gaps
    missing = np.isnan(dataset.measurements).mean(axis=1) if is_imputed else None

    def take(rows: Rows) -> Samples:
        gaps = None if missing is None else missing[rows]
        return dataset.samples(rows, ready.lazy_features(rows), gaps)

    reserved = () if dataset.reserved is None else dataset.reserved
    global_set = take(division.global_rows)
    return Cohort(
        dataset.name,
        dataset.class_names,
        ready.names,
        global_set,
        tuple(Share(take(train), take(local)) for train, local in division.hospitals),
        take(division.test_rows),
        take(division.root_rows),
        dataset.image_shape,
        task=dataset.task.fit(global_set.truth),
        output_shape=dataset.output_shape,
        target_names=dataset.target_names,
        row_counts=dataset.row_counts,
        sites=dataset.sites,
        site_names=dataset.site_names,
        given_sets=tuple(name for name, mark in (("G", FOR_G), ("T", FOR_T)) if mark in reserved),
        pooled_columns=ready.pooled,
        marker_remarks=dataset.marker_remarks,
        preprocessing=ready.without_rows(),
    )
