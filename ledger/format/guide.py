"""Guided steps, in which updates are scaled to the length of a trusted reference update.

The *guide* is a reference update trained on public rows. Hospitals send only directions as their
updates, and the leader scales these to a multiple of the guide's length.

Source: docs/spec/guide.md.
"""

from dataclasses import dataclass
from typing import Annotated, Final

from tclearn.crypto.digest import Digest

from .scalars import Positive
from .selection import count_tolerated

FACTOR_COUNT_MAX: Final = 16
STEP_SHARE_MIN: Final = 0.01
"""When a tolerance is computed, a step counts as at least this fraction of the model's norm.
Rounding errors do not shrink with the step, and a network's input statistics do not move at all."""


@dataclass(frozen=True, slots=True)
class GuideRule:
    """The genesis parameters of guided steps, in which hospitals send only directions."""

    root_set: Annotated[Digest, "root"]
    """Digest of the public rows on which the guide is trained."""
    factors_ppm: Annotated[tuple[Positive, ...], "factors", range(1, FACTOR_COUNT_MAX + 1)]
    """The lengths that a direction may get, in millionths of the guide's length, ascending."""
    weight: int
    """The weight of the guide in a step, as a number of updates for each tolerated attacker."""
    loss_tolerance_ppm: Annotated[int, "loss_tolerance"]
    """How far the loss with the leader's factor may exceed that with the best one, in
    millionths."""
    step_tolerance_ppm: Annotated[int, "step_tolerance"]
    """How far a candidate may be from a recomputed one, in millionths of the step."""

    def authors_min(self, contributor_count: int) -> int:
        """The minimum number of updates in a step, so that a leader cannot pick a majority."""
        # A quorum would not do: with nested sets, the attackers can be half of one.
        return contributor_count - count_tolerated(contributor_count)

    def share(self, author_count: int, contributor_count: int) -> float:
        """The multiple of the reference update added to a step; it makes up for missing ones."""
        own_weight = self.weight * count_tolerated(contributor_count)
        return 1 - author_count / (contributor_count + own_weight)


@dataclass(frozen=True, slots=True)
class GuidedStep:
    """The length to which a leader has scaled the updates: the guide's length times a factor."""

    guide_length_ppm: Annotated[int, "length"]
    """The Euclidean length of the guide, in millionths."""
    factor_ppm: Annotated[Positive, "factor"]
    """The factor that the leader chose from `GuideRule.factors_ppm`, in millionths."""
