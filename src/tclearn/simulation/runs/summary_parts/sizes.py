"""The parts of a run's summary on the sizes of its data and its model."""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from tclearn.fl.row_counts import RowCounts
from tclearn.ledger.format.data_blocks import rounded_count

from .part import Detail, Lines, StoppedRun


@dataclass(frozen=True, slots=True, kw_only=True)
class Dimensions:
    """The sizes of the data and of the model."""

    input_shape: tuple[int, ...]
    """The features of a row after preprocessing, or the channels and extents of an image."""
    output_count: int
    """The number of classes, of regression targets, or of labels in a segmentation mask."""
    parameter_count: int
    row_counts: Mapping[str, int] | None
    """The rows in `training`, `L`, `G` and `T`; None with arrivals or withdrawals, which they would
    reveal."""


def measure_dimensions(run: StoppedRun) -> Dimensions:
    """Return the sizes of a run's data and model."""
    from tclearn.fl.models.model import parameter_count

    spec, cohort = run.coalition.plan.model, run.coalition.cohort
    row_counts = {
        "training": sum(len(share.train) for share in cohort.shares),
        "L": sum(len(share.local) for share in cohort.shares),
        "G": len(cohort.global_set),
        "T": len(cohort.test_set),
    }
    return Dimensions(
        input_shape=cohort.image_shape or (spec.input_count,),
        output_count=spec.class_count,
        parameter_count=parameter_count(spec),
        row_counts=None if run.scenario.keeps_blocks else row_counts,
    )


def measure_row_counts(run: StoppedRun) -> RowCounts | None:
    """Return the counts of data rows, with withdrawals rounded so that no single one shows."""
    rows = run.coalition.cohort.row_counts
    if run.is_interrupted or rows is None or not (run.scenario.data.files or rows.never_arrived):
        return None
    arrived = rows.withdrawn + rows.used
    withdrawn = min(rounded_count(rows.withdrawn), arrived)
    return replace(rows, withdrawn=withdrawn, used=arrived - withdrawn)


def row_count_rows(counts: RowCounts) -> Lines:
    """Yield the line on how many rows of the data were used, and why the others were not."""
    line = "rows", counts.describe(rounded=True)
    yield line if counts.used < counts.read else Detail(*line)
