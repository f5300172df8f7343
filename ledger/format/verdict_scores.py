"""Compares the scores of a verdict with its thresholds, and formats them for messages.

Source: docs/spec/ledger-format.md, seal.
"""

from collections.abc import Iterable, Mapping
from typing import Final

GLOBAL_MIN: Final = "global-min"
"""The name of the lowest score on the shared validation set G that a verdict's signer accepts."""
LOCAL_MIN: Final = "local-min"
"""The name of the lowest score on its local validation set L that a verdict's signer accepts."""
THRESHOLDS: Final[Mapping[str, str]] = {"global": GLOBAL_MIN, "local": LOCAL_MIN}
"""The name of the threshold of each score."""
_LABELS: Final[Mapping[str, str]] = {
    "global": "score on G",
    GLOBAL_MIN: "needed on G",
    "local": "score on L",
    LOCAL_MIN: "needed on L",
}


def measure_shortfall(scores: Iterable[tuple[str, int]]) -> int:
    """The most by which a verdict's score misses its threshold, in millionths; 0 if none does."""
    by_name = dict(scores)
    gaps = (
        by_name.get(threshold_name, 0) - by_name.get(name, 0)
        for name, threshold_name in THRESHOLDS.items()
    )
    return max(0, *gaps)


def format_score(score_ppm: int) -> str:
    """A percentage with all digits, because a score may miss its threshold by a millionth."""
    return f"{score_ppm / 10_000:g} %"


def format_scores(scores: Iterable[tuple[str, int]]) -> str:
    """List scores, each after a comma. Unknown names are quoted: a signer may choose any."""
    return "".join(
        f", {_LABELS.get(name, repr(name))} {_format_value(name, score)}" for name, score in scores
    )


def _format_value(name: str, score: int) -> str:
    """Format a validation score or its threshold as a percentage, and others as plain numbers."""
    if name.partition("-")[0] in THRESHOLDS:
        return format_score(score)
    return str(score)
