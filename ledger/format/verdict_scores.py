"""The scores of a verdict: its thresholds, and words. Source: docs/spec/ledger-format.md, seal."""

from collections.abc import Iterable, Mapping
from typing import Final

GLOBAL_MIN: Final = "global-min"
"""The least score on G that the signer accepts."""
LOCAL_MIN: Final = "local-min"
"""The least score on its L that the signer accepts."""
THRESHOLDS: Final[Mapping[str, str]] = {"global": GLOBAL_MIN, "local": LOCAL_MIN}
"""The name of the threshold of each score."""


def measure_shortfall(scores: Iterable[tuple[str, int]]) -> int:
    """How far a verdict's score is below its threshold, in millionths; 0 if none is."""
    stated = dict(scores)
    gaps = (stated.get(least, 0) - stated.get(name, 0) for name, least in THRESHOLDS.items())
    return max(0, *gaps)


def format_score(score_ppm: int) -> str:
    """A percentage with all digits, because a score may miss its threshold by a millionth."""
    return f"{score_ppm / 10_000:g} %"


def format_scores(scores: Iterable[tuple[str, int]]) -> str:
    """List scores, each after a comma. Names are quoted, because a signer may choose any."""
    return "".join(
        f", {name!r} {format_score(score) if name.partition('-')[0] in THRESHOLDS else score}"
        for name, score in scores
    )
