"""The genesis parameters for keeping updates and files secret.

    epochs     {rounds, masks}      left out where nobody needs keys beside those that sign

Source: docs/secure-aggregation.md; docs/ledger-format.md.
"""

from dataclasses import dataclass
from typing import Annotated

from .scalars import Positive

MEMBERS_MIN = 4
"""The fewest members for masking: among three, two could subtract their updates from the sum."""
MEMBERS_MAX = 64
"""Members that have keys of an epoch together."""


@dataclass(frozen=True, slots=True)
class EpochRule:
    """The lifetime of the keys that the members share."""

    round_count: Annotated[Positive, "rounds"]
    """Rounds of learning before others take their place, at the latest."""
    masks: bool
    """Whether updates are masked; else the keys seal files alone."""
