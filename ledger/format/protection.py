"""The genesis parameters for keeping updates and files secret.

    epochs     {rounds, masks}      omitted if the members need only signing keys

Source: docs/spec/secure-aggregation.md; docs/spec/ledger-format.md.
"""

from dataclasses import dataclass
from typing import Annotated

from .scalars import Positive

MEMBERS_MIN = 4
"""The fewest members for masking: among three, two could subtract their updates from the sum."""
MEMBERS_MAX = 64
"""The maximum number of members that can share keys in an epoch."""


@dataclass(frozen=True, slots=True)
class EpochRule:
    """The lifetime of the keys that the members share."""

    round_count: Annotated[Positive, "rounds"]
    """The maximum number of training rounds before the keys are replaced."""
    masks: bool
    """Whether updates are masked; otherwise the keys only encrypt files."""
