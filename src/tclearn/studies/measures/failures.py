"""Decides whether a run failed, for rates, thresholds, theory and expectations alike.

A proven stall violates termination, and the time limit leaves it `undecided`. Both count as a halt.
"""

from collections.abc import Mapping
from typing import Final

from .rows import Row
from .table import SAFETY

VOTE_FAILURES: Final = ("accept", "reject")
"""The failures in which the named verdict wins, although all honest hospitals give the opposite
one."""

FAILURES: Final[Mapping[str, str]] = {
    "fork": "agreement",
    "halt": "termination",
    **dict.fromkeys(VOTE_FAILURES, "judgement"),
}
"""The failures that a study may name instead of a metric, each with the property that fails."""

MODEL_FAILURE: Final = "model"
"""The failure in which the mean of `MODEL_SCORE` drops by more than a margin. It is a property of a
mean, not of a single run."""
MODEL_SCORE: Final = "test_score"
MODEL_MARGIN_PPM: Final = 30_000
"""The default margin of `MODEL_FAILURE`."""


def is_failure(of: str, status: str) -> bool:
    """Whether a run failed: safety only by a violation, and any other property unless it held."""
    return status == "violated" if of in SAFETY else status != "held"


def counts_as(of: str, status: str, asked: str) -> bool:
    """Whether a run's `status` counts as the `asked` one; any failure counts as `violated`."""
    return is_failure(of, status) if asked == "violated" else status == asked


def has_timed_out(of: str, row: Row) -> bool:
    """Whether a run failed only by reaching the time limit, so that it might have decided later."""
    if row.get("agreement") == "undecided":
        return False  # no hospital is correct, so more time would not help
    return row[of] == row.get("termination") == "undecided" and is_failure(of, "undecided")
