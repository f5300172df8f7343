"""The limit on how far a candidate model may be from the current one.

Source: docs/spec/ledger-format.md.
"""

from dataclasses import dataclass

from .scalars import Positive


@dataclass(frozen=True, slots=True)
class StepLimit:
    """The longest step that validators accept in the first round, and how that limit decays."""

    weights: Positive
    """The limit on the Euclidean length of the change to the trained weights, in millionths."""
    statistics: Positive
    """The limit for the running statistics, which can change much more than the weights."""
    falls_over: Positive | None = None
    """The number of rounds over which both limits decay linearly; None if they are constant."""

    def in_round(self, number: int) -> tuple[int, int]:
        """The limits for weights and for statistics, in millionths, in round `number` (from 1)."""
        round_count = self.falls_over or 1  # a fall over one round keeps the full lengths
        rounds_left = max(1, round_count + 1 - number)
        return (
            self.weights * rounds_left // round_count,
            self.statistics * rounds_left // round_count,
        )
