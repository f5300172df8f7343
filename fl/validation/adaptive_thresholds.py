"""Thresholds learned from recent candidates: their usual loss and step length.

A *loss* here is the drop in score from the current model to a candidate, not a training loss.
Rejecting a loss above all of the last m gives one false positive in m + 1, for any distribution of
exchangeable losses (conformal prediction: Vovk, Gammerman and Shafer, "Algorithmic learning in a
random world", 2005).

The history includes rejected candidates. Otherwise the tolerance could only shrink, and an honest
hospital with unusual data would be rejected at every turn.

L is a hospital's local validation set.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import median_low

from ..errors import SpecError

_MILLION = 1_000_000


@dataclass(frozen=True, slots=True)
class MeasuredChange:
    """The change from the current model to a candidate, as one hospital measured it."""

    global_loss_ppm: int
    """The loss of score on the shared validation set G, in millionths."""
    local_loss_ppm: int
    """The loss of score on the hospital's own L, in millionths."""
    length: int
    """The norm of the difference between the models, in millionths."""


@dataclass(frozen=True, slots=True)
class ConformalCheck:
    """Rejects a drop in score that exceeds all recent ones."""

    history: int
    """m: the number of losses compared; nothing is rejected until there are that many."""
    least_ppm: int
    """A loss of score that is always accepted, in millionths."""

    def __post_init__(self) -> None:
        if self.history < 1:
            raise SpecError(f"history is at least 1, not {self.history}")
        if not 0 <= self.least_ppm <= _MILLION:
            raise SpecError(f"least_ppm is 0 to {_MILLION}, not {self.least_ppm}")

    def tolerated(self, losses: Sequence[int]) -> int | None:
        """Return the largest accepted drop in score; None if the history is too short."""
        if len(losses) < self.history:
            return None
        return max(self.least_ppm, *losses[-self.history :])

    def chance(self, losses: Sequence[int], loss: int) -> int | None:
        """Return the p-value of a loss among the recent ones, in millionths."""
        if len(losses) < self.history:
            return None
        as_large_count = sum(earlier >= loss for earlier in losses[-self.history :])
        return (1 + as_large_count) * _MILLION // (1 + self.history)


@dataclass(frozen=True, slots=True)
class StepLengthCheck:
    """Rejects a model that is unusually far from the previous one."""

    history: int
    """The number of recent steps whose median length is taken; fewer while the history is
    shorter."""
    times_median: float
    """The accepted multiple of the median."""

    def __post_init__(self) -> None:
        if self.history < 1:
            raise SpecError(f"history is at least 1, not {self.history}")
        if not self.times_median >= 1:
            raise SpecError(f"times_median is at least 1, not {self.times_median}")

    def longest(self, lengths: Sequence[int]) -> int | None:
        """Return the largest length that is accepted, in millionths; None without earlier ones."""
        if not lengths:
            return None
        return int(self.times_median * median_low(lengths[-self.history :]))
