"""Finds the honest hospitals whose updates lost much of their length to clipping.

Loss-based filtering shortens long updates. A hospital with more data takes more training steps,
so its size alone can make its updates long.
"""

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from statistics import median, median_low
from typing import TYPE_CHECKING, Final

from tclearn.config.faults import hospital_of

from .part import Detail, Lines, StoppedRun
from .selection import NAMES_MAX

if TYPE_CHECKING:
    from ...coalition.learning.training.update_log import Origin, UpdateRow

_SHARE_MIN: Final = 0.6
"""An update that keeps less of its length counts as shortened a lot."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Shortening:
    """The honest updates that selection has shortened a lot."""

    percents: Mapping[str, int]
    """By hospital, the percentage of its length that an update kept in a typical round."""
    is_from_sizes: bool
    """Whether one of these hospitals takes many more training steps than the median one."""


def measure_shortening(run: StoppedRun) -> Shortening | None:
    """Find the hospitals whose honest updates were typically clipped a lot; None if none were."""
    scenario, coalition = run.scenario, run.coalition
    plan = coalition.plan
    rule = plan.selection
    if scenario.selection is None or rule is None:
        return None
    faulty_count = rule.distrusted_count(len(scenario.hospitals))
    shares = _find_typical_shares(run.outcome.updates, faulty_count)
    percents = {name: round(100 * share) for name, share in shares.items() if share < _SHARE_MIN}
    if not percents:
        return None
    pairs = zip(scenario.hospitals, coalition.cohort.shares, strict=True)
    steps = {str(hospital): plan.steps_of(len(share.train)) for hospital, share in pairs}
    usual_steps = median_low(steps.values())
    is_from_sizes = any(usual_steps < _SHARE_MIN * steps[name] for name in percents)
    return Shortening(percents=percents, is_from_sizes=is_from_sizes)


def _find_typical_shares(updates: Sequence["UpdateRow"], faulty_count: int) -> Mapping[str, float]:
    """By hospital, the median share of their length that its honest updates kept.

    It is an estimate from the ranked updates; those that `admission` refused also move the radius.
    """
    from tclearn.fl.defences.clipping import find_factors

    from ...coalition.learning.training.update_log import UpdateOutcome

    rounds = defaultdict(list)
    for row in updates:
        if row.fate != UpdateOutcome.LEFT_OUT:
            rounds[row.slot].append(row)
    shares = defaultdict(list)
    for rows in rounds.values():
        factors = find_factors([_norm_of_weights(row.origin) for row in rows], faulty_count)
        for row, factor in zip(rows, factors, strict=True):
            if not row.origin.poisoned:
                shares[hospital_of(row.instance)].append(factor)
    return {hospital: median(kept_shares) for hospital, kept_shares in shares.items()}


def _norm_of_weights(origin: "Origin") -> float:
    """The norm of an update as it was sent, without its running statistics."""
    if not origin.statistics_norm or not math.isfinite(origin.norm):
        return origin.sent_norm
    statistics_share = min(1.0, origin.statistics_norm / origin.norm)
    return origin.sent_norm * math.sqrt(1 - statistics_share**2)


def shortening_rows(shortening: Shortening) -> Lines:
    """Yield the line on shortened updates, with a remedy if there is one."""
    percents = shortening.percents
    shortest_first = sorted(percents, key=lambda hospital: (percents[hospital], hospital))
    parts = [f"{name} to about {percents[name]} %" for name in shortest_first[:NAMES_MAX]]
    if len(percents) > NAMES_MAX:
        parts.append(f"{len(percents) - NAMES_MAX} more")
    line = f"the honest updates of {', '.join(parts)}, which can slow the learning"
    if shortening.is_from_sizes:
        yield "clipped", f"{line}; larger hospitals take more steps, so set training.steps"
    else:
        yield Detail("clipped", line)
