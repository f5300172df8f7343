"""Additions to the picture of a chain that come from the run's other files, not its ledger."""

from collections.abc import Mapping, Set
from dataclasses import dataclass, field
from typing import Final

from ..charts.chart import Band

UNAUDITED_SIGN: Final = "*"
"""Marks what the audit has not checked. One footnote in each section of a page explains it."""


@dataclass(frozen=True, slots=True)
class OpenSlot:
    """The slot after the last block of a ledger that did not reach its end."""

    height: int
    """The height that the slot's block would have had."""
    outcome: str
    """The outcome of the slot, such as "never decided"."""
    states: Mapping[str, str]
    """The last state of each hospital in a word, such as "down", as far as the trace tells."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Annotations:
    """The additions to the picture of a chain; a shared copy has none."""

    score_name: str = "score"
    """The metric of validation."""
    outages: tuple[Band, ...] = ()
    """The partitions and crashes, which are shaded."""
    attackers: frozenset[str] = frozenset()
    """The hospitals whose attacks took place, whether or not they are convicted."""
    left_out: Mapping[int, Set[str]] = field(default_factory=dict)
    """By height, the hospitals whose updates entered no model, whether or not a block says so."""
    open_slot: OpenSlot | None = None
    """The slot in which the ledger stopped, if it did."""


NO_ANNOTATIONS: Final = Annotations()
