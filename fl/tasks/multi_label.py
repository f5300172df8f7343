"""Several findings per row, each present or absent, learned with the binary cross-entropy."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from .base import (
    Counts,
    Output,
    Tallies,
    Targets,
    Task,
    as_array,
    check_columns,
    check_values,
    log_counts,
)
from .ranking import mean_auroc, resampled_auroc

if TYPE_CHECKING:
    from torch import Tensor


@dataclass(frozen=True)
class MultiLabel(Task):
    """The targets are 0 or 1, [n, k]. `auroc` is the mean over the labels with both outcomes."""

    name = "multi-label"
    scores = ("likelihood", "auroc")
    reported = "auroc"
    takes_logits = True
    stratum_names = ("no label", "some label")
    meaning = "a logit for each label: its sigmoid is the probability"

    def output_shape(self, targets: Targets) -> tuple[int, ...]:
        check_columns(self.name, targets)
        check_values(self.name, "targets of 0 or 1", targets, np.isin(targets, (0, 1)))
        return (targets.shape[1],)

    def strata(self, targets: Targets) -> NDArray[np.int64]:
        return np.asarray(targets.any(axis=1), np.int64)

    def loss(self, outputs: "Tensor", targets: "Tensor") -> "Tensor":
        from torch.nn.functional import binary_cross_entropy_with_logits

        return binary_cross_entropy_with_logits(outputs, targets.to(outputs.dtype))

    def predict(self, outputs: "Tensor") -> "Tensor":
        return outputs.sigmoid()

    def constant_output(self, targets: Targets, output_shape: tuple[int, ...]) -> Output:
        present = targets.sum(axis=0)
        return log_counts(present) - log_counts(len(targets) - present)

    def tally(self, name: str, outputs: "Tensor", targets: "Tensor") -> Tallies:
        logits, truth = as_array(outputs), as_array(targets)
        if name == "auroc":
            return np.hstack((logits, truth))
        with np.errstate(invalid="ignore"):  # NaN scores 0
            losses: Tallies = np.logaddexp(0, logits) - truth * logits
        return np.asarray(losses.mean(axis=1, keepdims=True))

    def score(self, name: str, tallies: Tallies) -> int | None:
        if name != "auroc":
            return super().score(name, tallies)
        logits, truth = np.hsplit(tallies, 2)
        return mean_auroc(logits, truth > 0)

    def score_resamples(self, name: str, tallies: Tallies, counts: Counts) -> NDArray[np.float64]:
        if name != "auroc" or not np.isfinite(tallies).all():
            return super().score_resamples(name, tallies, counts)
        logits, truth = np.hsplit(tallies, 2)
        return resampled_auroc(logits, truth > 0, counts)

    def corrupt(
        self,
        targets: Targets,
        rows: NDArray[np.int64],
        output_shape: tuple[int, ...],
        rng: np.random.Generator,
    ) -> Targets:
        """Invert every label."""
        return np.asarray(targets[rows] == 0, targets.dtype)
