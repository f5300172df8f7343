"""Finds contradictions between a verdict and the numbers that were signed with it.

The rules compare integers of one statement. They hold for a correct hospital whatever its model
computes, and say nothing about whether the numbers are true. Source: docs/spec/ledger-format.md,
evidence.
"""

from typing import Final

from ..format.block import Core
from ..format.body import candidate_digest
from ..format.candidate import ModelCandidate
from ..format.seal import VerdictSeal
from ..format.verdict_scores import THRESHOLDS, format_score

_SETS: Final = {"global": "G", "local": "L"}
"""The shared validation set G and the local validation set L, by the name of their score."""
_FIRST_FORMAT: Final = 4
"""The first ledger format for whose verdicts these rules are known to hold."""


def find_contradiction(verdict: VerdictSeal, core: Core) -> str | None:
    """Describe how a verdict contradicts its own scores and thresholds; None if it does not."""
    if core.format.number < _FIRST_FORMAT:
        return None
    scores = dict(verdict.scores)
    states_thresholds = core.format.verdicts_state_thresholds
    for name, set_name in _SETS.items():
        score = scores.get(name)
        threshold = scores.get(THRESHOLDS[name])
        if verdict.accept:
            # If thresholds are stated, an L may have no score, e.g. a survival set without events.
            is_required = name == "global" or not states_thresholds
            if score is None and is_required and _is_on_model(verdict, core):
                return f"accepts a model without a score on {set_name}"
            if score is not None and threshold is not None and score < threshold:
                below = f"below its threshold of {format_score(threshold)}"
                return f"accepts a score on {set_name} of {format_score(score)}, {below}"
        elif verdict.reason == f"{name}-score":
            if score is None or (threshold is None and states_thresholds):
                return f"rejects for a score on {set_name} without stating it and its threshold"
            if threshold is None and core.slot == 1:
                threshold = 0  # no model has been accepted that could set a threshold
            if threshold is not None and score >= threshold:
                needed = f"although it needs only {format_score(threshold)}"
                return f"rejects a score on {set_name} of {format_score(score)}, {needed}"
    return None


def _is_on_model(verdict: VerdictSeal, core: Core) -> bool:
    body = core.body
    return isinstance(body, ModelCandidate) and verdict.candidate == candidate_digest(body)
