"""Writes the caveats about which hospitals were faulty in a study.

The *placement* is the rule that chose them, such as the last ones of the list. Another choice may
do more harm, so the placement is named unless it is known to be the worst one.
"""

from typing import Final

from tclearn.formatting.humanize import abbreviate_names, join_names

from ..results_schema import CellResult, StudyFacts, ThresholdResult
from ..wording.captions import NAMED_MAX, name_cases, name_ties

_WORDS: Final = {
    "last": "the last {}s",
    "first": "the first {}s",
    "random": "random {}s",
    "leaders": "the leaders",
    "targeted": "the {}s that quorums need most",
    "largest": "the largest {}s",
}
"""The phrase for each placement; `{}` stands for `hospital` or `group`."""


def describe_placements(results: StudyFacts) -> str:
    """Return a caveat on how the faulty hospitals were chosen; empty if none is needed."""
    if results.thresholds:
        cases = [
            (threshold.axes, _name_of_threshold(threshold)) for threshold in results.thresholds
        ]
    else:
        cases = [(cells[0].setting, _name_of_family(cells)) for cells in results.families]
    clauses = name_cases(cases, results.unit)
    if not clauses:
        return ""
    return f"The faults are placed on {join_names(clauses)}; another choice may do more harm."


def describe_stranding(results: StudyFacts) -> str:
    """Warn that a tolerated set of silent hospitals leaves another without a quorum; or empty."""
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


def _name_of_threshold(threshold: ThresholdResult) -> str:
    if threshold.placement in ("targeted", "largest") and threshold.broken in (0, 1):
        return ""  # no others could be fewer
    follows_quorums = threshold.theory_interval is not None and not threshold.leaders_matter
    if threshold.placement == "targeted" and follows_quorums:
        return ""
    return _name_placement(threshold.placement, threshold.unit)


def _name_of_family(cells: list[CellResult]) -> str:
    placed = [cell for cell in cells if cell.placement and cell.placement_matters]
    if not placed:
        return ""
    is_partly_general = any(not cell.placement_matters for cell in cells)
    is_worst = all(cell.count_failures(cell.estimate.of) == cell.replications for cell in placed)
    if is_partly_general and is_worst:
        return ""  # wherever the choice matters, no other could make more runs fail
    return _name_placement(placed[0].placement, placed[0].unit)


def _name_placement(placement: str | list[str] | None, unit: str) -> str:
    if isinstance(placement, list):
        return f"{abbreviate_names(placement, NAMED_MAX)} first"
    return _WORDS.get(placement or "", "").format(unit)
