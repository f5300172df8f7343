"""Warns where the floor or the step limit has held a run back, or may have hidden bad data.

The *floor* is the score on the shared validation set G that the first accepted model must reach.
"""

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from statistics import fmean, median
from typing import Final

import numpy as np

from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.fl.readers.text import format_names
from tclearn.fl.tasks import CLASSIFICATION
from tclearn.fl.validation.validate import Reason
from tclearn.formatting.humanize import abbreviate_names, percent, plural
from tclearn.ledger.format.block import RecordType

from ...coalition.bootstrap import Coalition
from ...coalition.learning.setup.step_trial import asks_for_step_limit
from ...coalition.learning.training.update_log import UpdateOutcome, UpdateRow
from ...coalition.learning.validation.first_model import find_floor, is_reference
from ...coalition.outcome import Outcome
from .rejected_rounds import advise_on_noise, list_honest_rounds

_NAMES_MAX: Final = 12
_REPEATED: Final = 2
"""The fewest bad updates or lost first rounds that are worth a warning; one may be chance."""
_HARMFUL_SHARE: Final = 1 / 4
"""The least share of a hospital's updates that must be harmful for it to be named."""
_LATE_SHARE: Final = 1 / 3
"""The share of the rounds that count as the end of a run."""
_SHORTENED: Final = 0.8
"""The late updates were held back if they kept less than this share of their length."""
_RISE_PPM: Final = 50_000
"""A model whose score on G rose this much in the late rounds was still learning."""
_MIN_KEPT_SHARE: Final = 0.1
"""The limit is far too tight if most updates kept less than this share of their length."""
_SCARCE_CLASS_RATIO: Final = 0.2
"""G hardly has a class if its share there is below this fraction of that in the training sets."""
_REMEDY: Final = "set validation.checks to [global, local], which gives up the limit's protection"


def warn_of_held_back(scenario: Scenario, coalition: Coalition, outcome: Outcome) -> Iterator[str]:
    """Yield a warning for each side effect of the floor and the step limit, with its remedy."""
    yield from _warn_of_floor(scenario, coalition, outcome)
    if coalition.plan.step_limit is None:
        if asks_for_step_limit(scenario):
            yield (
                "the run had no step limit, because its calibration run on G diverged or did not "
                "change the model; check training.learning_rate"
            )
        return
    yield from _warn_of_harmful_updates(outcome.counted_updates)
    honest = [row for row in outcome.updates if not row.origin.poisoned]
    used = [row for row in honest if row.fate is UpdateOutcome.ACCEPTED]
    if any(row.origin.kept_share < 1 for row in used):
        # The first of these that applies also explains those after it.
        warning = (
            _describe_scarce_classes(coalition)
            or _describe_tight_limit(used)
            or _describe_late_rise(scenario, outcome, used)
        )
        if warning:
            yield warning


def _warn_of_floor(scenario: Scenario, coalition: Coalition, outcome: Outcome) -> Iterator[str]:
    """Yield a warning if the first vote refused honest candidates repeatedly, or all of them."""
    accepted = (row.height for row in outcome.rounds if row.type is RecordType.ACCEPTED)
    first_accepted = min(accepted, default=math.inf)
    scores = [
        row.global_score or 0
        for row in list_honest_rounds(outcome)
        if row.height < first_accepted
        and Reason.GLOBAL_SCORE in row.reject_reasons
        and not row.accept_count
    ]
    count_min = _REPEATED if outcome.accepted_count else 1
    if len(scores) < count_min:
        return
    first = coalition.first_model.file
    # The plan has the G of the last round, but the first vote had that of the first.
    plan = replace(coalition.plan, global_set=coalition.first_cohort.global_set)
    if is_reference(plan, first):
        return
    floor_ppm = find_floor(plan, first)
    points = math.ceil((floor_ppm - scores[0]) / 10_000)
    if points > 0:
        remedy = advise_on_noise(scenario) or "change training.learning_rate"
        yield (
            f"the first vote rejected {plural(len(scores), 'honest candidate')} below its floor of "
            f"{percent(floor_ppm)} on G; {remedy} or, if the model only "
            f"starts slowly, set validation.epsilon_global to {points} %"
        )


def _warn_of_harmful_updates(updates: Sequence[UpdateRow]) -> Iterator[str]:
    """Name the hospitals whose whole updates often fail on G; shortened ones may have passed."""
    made = Counter(row.instance for row in updates)
    harmful = Counter(row.instance for row in updates if row.origin.is_whole_harmful)
    # Two mild losses also happen to honest hospitals, unlike one that keeps an update whole.
    severe = {
        row.instance
        for row in updates
        if row.origin.is_whole_harmful and row.origin.kept_share == 1
    }
    named = [
        f"{name} ({harmful[name]} of {made[name]})"
        for name in sorted(harmful, key=natural_sort_key)
        if harmful[name] >= max(_REPEATED, _HARMFUL_SHARE * made[name])
        and (name in severe or harmful[name] > _REPEATED)
    ]
    if named:
        yield (
            f"updates of {abbreviate_names(named, _NAMES_MAX)} had large norms, and without "
            "clipping they lowered the score on G by more than the tolerance; check the units and "
            "labels there, unless G is small or has other kinds of patients"
        )


def _describe_scarce_classes(coalition: Coalition) -> str | None:
    cohort = coalition.first_cohort
    if coalition.plan.model.task is not CLASSIFICATION:
        return None
    trained = np.concatenate([share.train.labels for share in cohort.shares])
    in_g = cohort.global_set.labels
    scarce = [
        name
        for label, name in enumerate(cohort.class_names)
        if np.mean(in_g == label) < _SCARCE_CLASS_RATIO * np.mean(trained == label)
    ]
    if not scarce:
        return None
    return (
        "updates were clipped to a step limit that may be too tight, because G has far fewer "
        f"patients of {format_names(scarce)} than the hospitals; add some to G, or {_REMEDY}"
    )


def _describe_tight_limit(used: Sequence[UpdateRow]) -> str | None:
    kept = median(row.origin.kept_share for row in used)
    if kept >= _MIN_KEPT_SHARE:
        return None
    return (
        f"the step limit clipped the median honest update to {100 * kept:.2g} % of its norm, "
        f"because training on G takes much shorter steps; if the model is too weak, {_REMEDY}"
    )


def _describe_late_rise(
    scenario: Scenario, outcome: Outcome, used: Sequence[UpdateRow]
) -> str | None:
    late_count = math.ceil(_LATE_SHARE * scenario.rounds)
    early = [row for row in outcome.rounds if row.round_count <= scenario.rounds - late_count]
    late_from = max((row.height for row in early), default=0) + 1
    shares = [row.origin.kept_share for row in used if row.slot >= late_from]
    scores = [row.global_score or 0 for row in early if row.type is RecordType.ACCEPTED]
    before_ppm = max(scores, default=outcome.first_score)
    if not shares or fmean(shares) >= _SHORTENED or outcome.final_score - before_ppm < _RISE_PPM:
        return None
    return (
        f"the step limit clipped honest updates to {100 * fmean(shares):.0f} % of their norm in "
        f"the last {plural(late_count, 'round')}, while the score on G still rose from "
        f"{percent(before_ppm)} to {percent(outcome.final_score)}; raise rounds, or {_REMEDY}"
    )
