"""The interface of a task, with the defaults that follow from its loss alone.

G is the shared validation set.
"""

import math
from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ..errors import DataError

if TYPE_CHECKING:
    from torch import Tensor

MILLION: Final = 1_000_000
_LOSS_MIN: Final = -20.0
"""The lowest loss whose likelihood in millionths is still exact in the floats of JSON."""

Targets: TypeAlias = NDArray[Any]
"""[n, ...]: what a model should predict for each row."""

Tallies: TypeAlias = NDArray[np.float64]
"""[n, k]: the few numbers of each row that a score needs."""

Output: TypeAlias = NDArray[np.float64]
"""What a model returns for one row."""

Counts: TypeAlias = NDArray[np.intp]
"""[resamples, n]: how often each row occurs in each resample."""

Restore: TypeAlias = Callable[[NDArray[Any]], NDArray[Any]]
"""Resizes the last axes of an array from the model's image size to that of the original file."""


def clip_for_vote(score_ppm: int) -> int:
    """Return a score as hospitals sign and compare it: the ledger holds only 0 to 1,000,000."""
    return min(max(0, score_ppm), MILLION)


class Task(ABC):
    """A kind of prediction.

    Scoring has two steps, so that outputs need not be kept and rows can be resampled: `tally`
    reduces a batch to a few numbers per row, and `score` reduces any selection of these rows.
    """

    name: str
    scores: tuple[str, ...] = ("likelihood",)
    """The names of its scores; hospitals vote on the first by default."""
    reported: str = "likelihood"
    """The score that results report on the test set T."""
    stratum_names: tuple[str, ...] = ()
    """The name of each group of `strata`; by default they are numbered."""
    has_classes: bool = False
    """Whether each row has a class instead of targets, and a model has a logit for each class."""
    takes_logits: bool = False
    """Whether the task applies a softmax or a sigmoid to a model's outputs."""
    is_policy: bool = False
    """Whether a model chooses actions and learns from their outcome, instead of predicting."""

    @property
    def meaning(self) -> str:
        """What the outputs of a model are, as a phrase."""
        return f"the outputs of the task {self.name}"

    @abstractmethod
    def output_shape(self, targets: Targets) -> tuple[int, ...]:
        """Return the shape of a model's output for one row.

        Raises:
            DataError: The targets are not those of this task.
        """

    @abstractmethod
    def loss(self, outputs: "Tensor", targets: "Tensor") -> "Tensor":
        """Return the mean loss of a batch; equal arguments give equal results."""

    def unseeded_loss(self, outputs: "Tensor", targets: "Tensor") -> "Tensor":
        """Return the mean loss of a batch, without fixing the seed as `loss` does.

        The two differ only for a custom loss that draws random numbers. Here it draws new ones in
        each call, so the caller must seed the global generators.
        """
        return self.loss(outputs, targets)

    def fit(self, targets: Targets) -> "Task":
        """Return the task with its constants, such as means, fitted to the targets of G."""
        return self

    def strata(self, targets: Targets) -> NDArray[np.int64]:
        """Return the group of each row, int64[n]; every set gets its share of each group."""
        return np.zeros(len(targets), np.int64)

    def predict(self, outputs: "Tensor") -> "Tensor":
        """Convert outputs into what a user reads, such as probabilities."""
        return outputs

    def to_target_unit(self, outputs: "Tensor") -> "Tensor":
        """Convert outputs into the unit of the targets, if the task scales those."""
        return outputs

    def standardise(self, targets: "Tensor") -> "Tensor":
        """Convert values in the unit of the targets into that of the outputs."""
        return targets

    def constant_output(self, targets: Targets, output_shape: tuple[int, ...]) -> Output:
        """Return the best output for these targets without any feature; by default zeros."""
        return np.zeros(output_shape)

    def tally(self, name: str, outputs: "Tensor", targets: "Tensor") -> Tallies:
        """Return the per-row values that the score `name` needs; by default the loss."""
        rows = zip(outputs[:, None], targets[:, None], strict=True)
        return np.array([[float(self.unseeded_loss(*row))] for row in rows])

    def tally_restored(
        self, name: str, output: "Tensor", restore: Restore, mask: Targets
    ) -> Tallies:
        """Resize one row's output to its original mask, and `tally` it against that mask."""
        restored = output.new_tensor(restore(output.numpy()).copy())
        return self.tally(name, restored[None], output.byte().new_tensor(mask)[None])

    def score(self, name: str, tallies: Tallies) -> int | None:
        """Return a score in millionths; higher is better. Here it is exp(-loss).

        It is None if these rows cannot rank models, which must depend on their targets alone.
        Otherwise, outputs that are not finite get the lowest score. An R² can be negative, and a
        negative loss gives over 1,000,000, so a vote passes its scores through `clip_for_vote`.
        """
        if not np.isfinite(tallies).all():
            return 0
        return int(math.exp(-max(_LOSS_MIN, float(tallies.mean()))) * MILLION)

    def score_without_each(
        self, name: str, tallies: Tallies, groups: NDArray[np.intp]
    ) -> list[int | None]:
        """Return the jackknife scores: `score` with each group of rows left out in turn.

        An override only does this faster.
        """
        # On narrow rows, `compress` is several times faster than a mask as an index.
        subsets = (tallies.compress(groups != group, axis=0) for group in range(groups.max() + 1))
        return [self.score(name, subset) for subset in subsets]

    def score_resamples(self, name: str, tallies: Tallies, counts: Counts) -> NDArray[np.float64]:
        """Return `score` for each resample, NaN for none. An override only does this faster."""
        scores = (
            self.score(name, tallies.repeat(count, axis=0)) if count.any() else None
            for count in counts
        )
        return np.array([math.nan if score is None else score for score in scores], np.float64)

    def corrupt(
        self,
        targets: Targets,
        rows: NDArray[np.int64],
        output_shape: tuple[int, ...],
        rng: np.random.Generator,
    ) -> Targets:
        """Return wrong targets for `label-flip`; by default those of other rows."""
        return targets[rng.integers(len(targets), size=len(rows))]


def as_array(tensor: "Tensor") -> NDArray[np.float64]:
    """Convert a tensor [n, ...] to float64[n, k]."""
    return tensor.detach().double().reshape(len(tensor), -1).numpy()


def log_counts(counts: NDArray[Any]) -> NDArray[np.float64]:
    """Convert counts of outcomes to logits; adding half a count keeps them finite."""
    return np.log(counts.astype(np.float64) + 0.5)


def check_columns(task: str, targets: Targets) -> None:
    """Raise `DataError` unless the targets are finite numbers [n, k]."""
    if targets.ndim != 2:
        raise DataError(
            f"{task} needs one or more numbers per row, found targets {list(targets.shape)}"
        )
    check_values(task, "finite targets", targets, np.isfinite(targets))


def check_values(task: str, expected: str, values: Targets, valid: NDArray[np.bool_]) -> None:
    """Raise `DataError` at the first row with a value that is not valid."""
    if not valid.all():
        first = np.unravel_index(valid.argmin(), valid.shape)
        raise DataError(
            f"{task} needs {expected}, found {values[first]:g} in data row {first[0] + 1}"
        )


def opposite_rows(values: Targets) -> NDArray[np.intp]:
    """For each of values [n], return the row of the mirrored rank: the largest for the smallest."""
    order = np.argsort(values, kind="stable")
    opposite = np.empty_like(order)
    opposite[order] = order[::-1]
    return opposite
