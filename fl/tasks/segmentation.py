"""A label for each pixel or voxel, learned with the cross-entropy plus the soft Dice loss.

Source: Isensee et al., "nnU-Net", 2021 (the loss, and the scoring of regions).
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ..errors import DataError
from .base import MILLION, Counts, Output, Restore, Tallies, Targets, Task, log_counts
from .ranking import in_millionths

if TYPE_CHECKING:
    from torch import Tensor

LABEL_MAX: Final = 255


class Region(NamedTuple):
    """Labels that are scored as one structure, such as the parts of a tumour."""

    name: str
    labels: tuple[int, ...]


@dataclass(frozen=True)
class Segmentation(Task):
    """The targets are masks of integers [n, *spatial], in two or three dimensions; 0 is background.

    Hospitals vote on the likelihood, because Dice stays at 0 while a young network predicts only
    background. Dice is the mean over images and the labels that each truly has; `dice 2` is
    that of label 2 alone. If there are regions, they take the place of the labels in Dice.
    """

    ignored: int | None = None
    """The value of pixels that nobody annotated; they are neither learned nor scored."""
    regions: tuple[Region, ...] = ()

    name = "segmentation"
    scores = ("likelihood", "dice")
    reported = "dice"
    takes_logits = True
    stratum_names = ("empty", "labelled")
    meaning = "a logit for each label at each pixel or voxel; label 0 is the background"

    def output_shape(self, targets: Targets) -> tuple[int, ...]:
        if targets.ndim not in (3, 4) or targets.dtype.kind not in "iub":
            raise DataError(
                f"segmentation needs a mask of integers for each image, in 2 or 3 dimensions, "
                f"found targets {targets.dtype}{list(targets.shape)}"
            )
        low = int(targets.min())
        high = int(targets.max())
        if high == self.ignored:
            high = max(int(self._without_ignored(mask).max()) for mask in targets)
        if low < 0 or not 1 <= high <= LABEL_MAX:
            raise DataError(
                f"segmentation needs masks with 0 for the background and labels from 1 to "
                f"{LABEL_MAX}, found {low} to {high}"
            )
        return (high + 1, *targets.shape[1:])

    def strata(self, targets: Targets) -> NDArray[np.int64]:
        return np.array([self._without_ignored(mask).any() for mask in targets], np.int64)

    def _without_ignored(self, mask: Targets) -> Targets:
        return mask if self.ignored is None else np.where(mask == self.ignored, 0, mask)

    def loss(self, outputs: "Tensor", targets: "Tensor") -> "Tensor":
        logs = outputs.flatten(2).log_softmax(dim=1)
        labels = targets.long().flatten(1)[:, None]
        probabilities = logs.exp()
        pixel_count: int | Tensor = targets.numel()
        if self.ignored is None:
            truth = logs.new_zeros(logs.shape).scatter_(1, labels, 1.0)
        else:
            annotated = labels != self.ignored
            truth = logs.new_zeros(logs.shape).scatter_(1, labels * annotated, 1.0) * annotated
            probabilities = probabilities * annotated
            pixel_count = annotated.sum().clamp(min=1)
        sizes = probabilities.sum((0, 2)) + truth.sum((0, 2))
        dice = 2 * (probabilities * truth).sum((0, 2)) / (sizes + 1e-6)
        return 1 - dice[1:].mean() - (logs * truth).sum() / pixel_count

    def predict(self, outputs: "Tensor") -> "Tensor":
        return outputs.max(dim=1).indices

    def constant_output(self, targets: Targets, output_shape: tuple[int, ...]) -> Output:
        """Give every pixel the frequencies of the labels."""
        label_count, *sides = output_shape
        counts = self.count_pixels(targets, label_count)
        return np.multiply.outer(log_counts(counts), np.ones(sides))

    def count_pixels(self, masks: Iterable[Targets], label_count: int) -> NDArray[np.int64]:
        """Return the number of annotated pixels with each label."""
        counts = np.zeros(label_count, np.int64)
        for mask in masks:
            annotated = mask.ravel() if self.ignored is None else mask[mask != self.ignored]
            counts += np.bincount(annotated.astype(np.int64), minlength=label_count)
        return counts

    def tally(self, name: str, outputs: "Tensor", targets: "Tensor") -> Tallies:
        """Return per-row values; for Dice, its sum over the image's labels, and their count."""
        if not name.startswith("dice"):
            return super().tally(name, outputs, targets)
        rows = zip(outputs, self.predict(outputs).numpy(), targets.numpy(), strict=True)
        return np.array([self._tally_dice(name, *row) for row in rows], np.float64)

    def tally_restored(
        self, name: str, output: "Tensor", restore: Restore, mask: Targets
    ) -> Tallies:
        """Tally one row against its original mask; for Dice, resize only the predicted labels.

        They take far less memory than the logits.
        """
        if not name.startswith("dice"):
            return super().tally_restored(name, output, restore, mask)
        predicted = restore(self.predict(output[None])[0].byte().numpy())
        return np.array([self._tally_dice(name, output, predicted, mask)], np.float64)

    def _tally_dice(
        self, name: str, output: "Tensor", predicted: Targets, mask: Targets
    ) -> tuple[float, int]:
        count = len(output)
        members = self._members(count)
        if structure_number := name.partition(" ")[2]:
            members = members[int(structure_number) - 1 : int(structure_number)]
        counted = (mask > 0) | (predicted > 0)  # Dice does not depend on the rest
        if self.ignored is not None:
            counted &= mask != self.ignored
        cells = count * mask[counted].astype(np.int64) + predicted[counted]
        confusion = np.bincount(cells, minlength=count * count).reshape(count, count)
        present = members[members @ confusion.sum(axis=1) > 0]
        overlaps = (present @ confusion * present).sum(axis=1)
        sizes = present @ (confusion.sum(axis=0) + confusion.sum(axis=1))
        total = math.fsum(2 * overlaps / sizes)
        return total if output.isfinite().all() else math.nan, len(present)

    def _members(self, label_count: int) -> NDArray[np.int64]:
        """Return a 0/1 matrix of the labels in each scored structure, int64[structures, labels]."""
        if not self.regions:
            return np.eye(label_count, dtype=np.int64)[1:]
        labels = np.arange(label_count)
        return np.array([np.isin(labels, region.labels) for region in self.regions], np.int64)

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
        totals, label_counts = ((counts * column).sum(axis=1) for column in tallies.T)
        return in_millionths(totals, label_counts)

    def corrupt(
        self,
        targets: Targets,
        rows: NDArray[np.int64],
        output_shape: tuple[int, ...],
        rng: np.random.Generator,
    ) -> Targets:
        """Give every pixel the next label, and those of the last label the background."""
        next_labels = np.arange(LABEL_MAX + 1, dtype=np.uint8)  # ignored pixels stay ignored
        next_labels[: output_shape[0]] = np.roll(next_labels[: output_shape[0]], -1)
        return next_labels[targets[rows].astype(np.uint8)]
