"""A label for each pixel or voxel, learned with the cross-entropy plus the soft Dice loss.

Source: Isensee et al., "nnU-Net", 2021 (the loss).
"""

import math
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import numpy as np
from numpy.typing import NDArray

from ..errors import DataError
from .base import MILLION, Counts, Tallies, Targets, Task
from .ranking import in_millionths

if TYPE_CHECKING:
    from torch import Tensor

LABEL_MAX: Final = 255


@dataclass(frozen=True)
class Segmentation(Task):
    """The targets are masks of integers [n, *spatial], in two or three dimensions; 0 is background.

    Hospitals vote on the likelihood, because Dice stays at 0 while a young network predicts only
    background. Dice is the mean over images and the labels that each truly has; `dice 2` is
    that of label 2 alone.
    """

    name = "segmentation"
    scores = ("likelihood", "dice")
    reported = "dice"
    stratum_names = ("empty", "labelled")
    meaning = "a logit for each label at each pixel or voxel; label 0 is the background"

    def output_shape(self, targets: Targets) -> tuple[int, ...]:
        if targets.ndim not in (3, 4) or targets.dtype.kind not in "iub":
            raise DataError(
                f"segmentation needs a mask of integers for each image, in 2 or 3 dimensions, "
                f"found targets {targets.dtype}{list(targets.shape)}"
            )
        low, high = int(targets.min()), int(targets.max())
        if low < 0 or not 1 <= high <= LABEL_MAX:
            raise DataError(
                f"segmentation needs masks with 0 for the background and labels from 1 to "
                f"{LABEL_MAX}, found {low} to {high}"
            )
        return (high + 1, *targets.shape[1:])

    def strata(self, targets: Targets) -> NDArray[np.int64]:
        return np.array([mask.any() for mask in targets], np.int64)

    def loss(self, outputs: "Tensor", targets: "Tensor") -> "Tensor":
        logs = outputs.flatten(2).log_softmax(dim=1)
        truth = logs.new_zeros(logs.shape).scatter_(1, targets.long().flatten(1)[:, None], 1.0)
        probabilities = logs.exp()
        sizes = probabilities.sum((0, 2)) + truth.sum((0, 2))
        dice = 2 * (probabilities * truth).sum((0, 2)) / (sizes + 1e-6)
        return 1 - dice[1:].mean() - (logs * truth).sum() / targets.numel()

    def predict(self, outputs: "Tensor") -> "Tensor":
        return outputs.max(dim=1).indices

    def tally(self, name: str, outputs: "Tensor", targets: "Tensor") -> Tallies:
        """For Dice: its sum over the labels that an image has, and their number."""
        kind, _, only = name.partition(" ")
        if kind != "dice":
            return super().tally(name, outputs, targets)
        count, tallies = outputs.shape[1], []
        for output, predicted, mask in zip(outputs, self.predict(outputs), targets, strict=True):
            cells = (count * mask.long() + predicted).flatten().bincount(minlength=count * count)
            confusion = cells.view(count, count).numpy()
            labels = np.flatnonzero(confusion[1:].any(axis=1)) + 1
            labels = labels[labels == int(only)] if only else labels
            sizes = confusion.sum(axis=0) + confusion.sum(axis=1)
            total = math.fsum(2 * confusion[labels, labels] / sizes[labels])
            tallies.append((total if output.isfinite().all() else math.nan, len(labels)))
        return np.array(tallies, np.float64)

    def score(self, name: str, tallies: Tallies) -> int | None:
        if not name.startswith("dice"):
            return super().score(name, tallies)
        total, count = map(math.fsum, tallies.T)
        if not count:
            return None
        return int(total * MILLION / count) if math.isfinite(total) else 0

    def score_resamples(self, name: str, tallies: Tallies, counts: Counts) -> NDArray[np.float64]:
        if not name.startswith("dice") or not np.isfinite(tallies).all():
            return super().score_resamples(name, tallies, counts)
        totals, label_counts = ((counts * each).sum(axis=1) for each in tallies.T)
        return in_millionths(totals, label_counts)

    def corrupt(
        self,
        targets: Targets,
        rows: NDArray[np.int64],
        output_shape: tuple[int, ...],
        rng: np.random.Generator,
    ) -> Targets:
        """Give every pixel the next label, and those of the last label the background."""
        return np.roll(np.arange(output_shape[0], dtype=np.uint8), -1)[
            targets[rows].astype(np.uint8)
        ]
