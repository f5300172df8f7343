"""Says which hospitals a threshold is about, unless they are the most harmful ones."""

from typing import Final

from tclearn.formatting.humanize import abbreviate_names, join_names

from ..results_schema import StudyFacts, ThresholdResult
from .captions import NAMED_MAX, name_ties

_WORDS: Final = {
    "last": "the last {}s",
    "first": "the first {}s",
    "random": "random {}s",
    "leaders": "the leaders",
    "targeted": "the {}s that quorums need most",
    "largest": "the largest {}s",
}
"""The faulty hospitals or groups of each placement."""


def describe_placements(results: StudyFacts) -> str:
    """Name the placements that limit a study's thresholds; empty if none does."""
    by_placement: dict[str, list[ThresholdResult]] = {}
    for threshold in results.thresholds:
        if words := _name_placement(threshold):
            by_placement.setdefault(words, []).append(threshold)
    if not by_placement:
        return ""
    points = [threshold.axes for threshold in results.thresholds]
    clauses = []
    for words, thresholds in by_placement.items():
        where = name_ties([threshold.axes for threshold in thresholds], points)
        clauses.append(f"{words} for {where}" if where else words)
    return f"The placement takes {join_names(clauses)}; others may do more harm."


def describe_stranding(results: StudyFacts) -> str:
    """Name the fewest hospitals that cut one off below a threshold; empty if none do."""
    lowered = [threshold for threshold in results.thresholds if threshold.stranding]
    if not lowered:
        return ""
    silent = min((threshold.stranding for threshold in lowered), key=len)
    tied = [threshold.axes for threshold in lowered if threshold.stranding == silent]
    where = name_ties(tied, [threshold.axes for threshold in results.thresholds])
    subject = f"For {where}, the" if where else "The"
    return (
        f"{subject} silence of {abbreviate_names(silent, NAMED_MAX)} already leaves a hospital "
        "without a quorum, which 'tclearn threshold' counts as a halt."
    )


def _name_placement(threshold: ThresholdResult) -> str:
    if threshold.placement in ("targeted", "largest") and threshold.broken in (0, 1):
        return ""  # no others could be fewer
    if isinstance(threshold.placement, list):
        return f"{abbreviate_names(threshold.placement, NAMED_MAX)} first"
    follows_quorums = threshold.theory_interval is not None and not threshold.leaders_matter
    if threshold.placement == "targeted" and follows_quorums:
        return ""
    return _WORDS.get(threshold.placement or "", "").format(threshold.unit)
