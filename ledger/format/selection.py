"""The rules for comparing updates: how many a round needs, and which of them are left out.

*Selection* is loss-based filtering: each update has a cost on the shared validation set, and the
costliest are left out. `ledger.selection` applies these rules. Source: docs/spec/ledger-format.md,
selection.
"""

from dataclasses import dataclass
from typing import Annotated, Final

from .scalars import Positive

MILLION: Final = 1_000_000


@dataclass(frozen=True, slots=True)
class ComparisonRule:
    """The genesis parameters that apply if updates are filtered, ranked or robustly aggregated."""

    authors_min: Annotated[Positive, "authors"]
    """The fewest updates with which the scenario's rules withstand the attackers they expect."""
    fraction_ppm: Annotated[int, "fraction", range(1, MILLION + 1)] = MILLION
    """The share of the contributors that is drawn to train in a round, in millionths."""


@dataclass(frozen=True, slots=True)
class SelectionRule:
    """The genesis parameters of loss-based filtering."""

    leave_out: Positive | None
    """f: the maximum number of updates that are left out; None for `count_tolerated`."""
    decay_ppm: Annotated[int, "decay"]
    """The weight of the penalty on the model's squared norm in a cost, in millionths."""
    tolerance: int
    """How far a stated cost may be from a recomputed one: machines differ in the last digits."""
    fraction_ppm: Annotated[int, "fraction", range(1, MILLION + 1)] = MILLION
    """The share of the contributors that is drawn to train in a round, in millionths."""
    clips: bool = False
    """Whether updates are clipped before the ranking. A cost is then relative to that of a zero
    update, and only an update of positive cost is left out."""

    def faulty_count(self, contributor_count: int) -> int:
        """The number f of malicious authors that the rule is made for."""
        return count_faulty(self.leave_out, contributor_count)

    def distrusted_count(self, contributor_count: int) -> int:
        """How many updates may be malicious, and so must not determine the clipping radius.

        This is at least the number of tolerated attackers, even if fewer are left out.
        """
        return max(self.faulty_count(contributor_count), count_tolerated(contributor_count))


def count_tolerated(contributor_count: int) -> int:
    """The number of tolerated attackers: the largest that is below a third of the contributors."""
    return (contributor_count - 1) // 3


def count_faulty(leave_out: int | None, contributor_count: int) -> int:
    """The number f of expected attackers: `leave_out` if it is given, else `count_tolerated`."""
    return leave_out or count_tolerated(contributor_count)
