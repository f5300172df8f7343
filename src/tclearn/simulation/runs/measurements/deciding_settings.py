"""Finds settings, often defaults, that dominate a run's result without the user noticing.

Runs print each finding with its figures, except for rejections, which their summary counts anyway.
Studies store its key with each replication, and print one line for all the cells that it concerns.
"""

from collections import Counter
from statistics import fmean, harmonic_mean
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.fl.aggregation.tolerance import uses_faulty
from tclearn.fl.data import Cohort
from tclearn.fl.data.partition import SAMPLES_MIN
from tclearn.fl.privacy.dp import number_patients
from tclearn.fl.validation.validate import Reason
from tclearn.formatting.humanize import plural
from tclearn.ledger.format.data_blocks import disclosed_row_count

from ...coalition.learning.training.update_log import UpdateOutcome
from ...coalition.outcome import Outcome
from ..stored.deciding import Deciding
from .rejected_rounds import count_candidates, is_voted_down

_EFFECTIVE_SHARE_MIN: Final = 0.5
"""Hospitals differ much in size if equal weights make use of less than this share of their rows."""
_TOPPED_UP_SHARE_MAX: Final = 0.25
"""The share of topped-up hospitals above which a partition is much less skewed than its alpha."""


def find_deciding_settings(scenario: Scenario, cohort: Cohort, outcome: Outcome) -> list[Deciding]:
    """Return the ways in which settings, such as equal weights, dominated this run's result."""
    rejections = [Deciding.REJECTIONS] if _rejects_most_models(scenario, outcome) else []
    return [*describe_deciding_settings(scenario, cohort, outcome), *rejections]


def describe_deciding_settings(
    scenario: Scenario, cohort: Cohort, outcome: Outcome
) -> dict[Deciding, str]:
    """Return a warning, with figures, for each setting that dominated a run's result.

    Rejections by validation are left out, because the summary counts them anyway.
    """
    messages = {
        Deciding.POISONERS: _describe_poisoners(scenario, outcome),
        Deciding.WEIGHTS: describe_equal_weights(scenario, cohort),
        Deciding.TOP_UP: _describe_top_up(scenario, cohort),
        Deciding.NOT_FINITE: _describe_not_finite(scenario, outcome),
    }
    return {finding: message for finding, message in messages.items() if message}


def _describe_poisoners(scenario: Scenario, outcome: Outcome) -> str:
    """Say if a rule got more poisoned updates in one round than it was told to expect."""
    section = scenario.combination
    if section is None or not any(map(uses_faulty, section.rules)):
        return ""
    combined = [row for row in outcome.updates if row.fate is not UpdateOutcome.LEFT_OUT]
    update_counts = Counter(row.slot for row in combined)
    for slot, count in Counter(row.slot for row in combined if row.origin.poisoned).most_common():
        # All hospitals count as members, so this is never below the f that the round used.
        faulty = section.count_faulty(len(scenario.hospitals), update_counts[slot])
        if count > (faulty := max(faulty, scenario.faulty_min)):
            poisoners = plural(count, "hospital")
            return f"{poisoners} sent poison, but combination.declared_faulty allows {faulty}"
    return ""


def describe_equal_weights(scenario: Scenario, cohort: Cohort) -> str:
    """Say if a defence gives equal weights to hospitals of very different sizes; else empty."""
    if scenario.training.scheme != "fedavg" or scenario.equalising_section is None:
        return ""
    if scenario.has_custom_rule:
        return ""  # a custom rule may weight the updates by `round.row_counts`
    # An equally weighted mean is as noisy as if every hospital had the harmonic mean of the sizes.
    sizes = [len(share.train) for share in cohort.shares]
    if harmonic_mean(sizes) >= _EFFECTIVE_SHARE_MIN * fmean(sizes):
        return ""
    sizes = [disclosed_row_count(size, scenario) for size in sizes]
    rows = f"{min(sizes):,} to {max(sizes):,} rows"
    return f"'{scenario.equalising_section}' gives equal weights to hospitals of {rows}"


def _describe_not_finite(scenario: Scenario, outcome: Outcome) -> str:
    """Say how many rounds were lost because a custom aggregation rule returned NaN or infinity."""
    if scenario.combination is None or not (count := _count_not_finite(scenario, outcome)):
        return ""
    rules = scenario.combination.name_custom_rules()
    return f"the rule {rules} returned NaN or infinity, which lost {plural(count, 'round')}"


def _count_not_finite(scenario: Scenario, outcome: Outcome) -> int:
    if not scenario.has_custom_rule:
        return 0
    rejected = filter(is_voted_down, outcome.rounds)
    return sum(Reason.NOT_FINITE in row.reject_reasons for row in rejected)


def _describe_top_up(scenario: Scenario, cohort: Cohort) -> str:
    """Say if `dirichlet` left many hospitals at the minimum size, to which it fills them up."""
    if scenario.data.partition != "dirichlet" or scenario.keeps_blocks:
        return ""  # if records arrive or are withdrawn, exact sizes must not be disclosed
    sizes = [
        sum(len(set(number_patients(part).tolist())) for part in (share.train, share.local))
        for share in cohort.shares
    ]
    count = sizes.count(SAMPLES_MIN)
    if count <= _TOPPED_UP_SHARE_MAX * len(sizes):
        return ""
    return (
        f"{count} of {len(sizes)} hospitals have only {SAMPLES_MIN} patients; 'dirichlet' tops a "
        "hospital up to that minimum with random patients of the largest, which reduces the skew"
    )


def _rejects_most_models(scenario: Scenario, outcome: Outcome) -> bool:
    """Whether the checks of `validation` rejected most candidates, whether poisoned or not."""
    if not scenario.validation.checks or any(fault.byzantine for fault in scenario.faults):
        return False  # malformed models and lying voters cause rejections with any setting
    count = sum(map(is_voted_down, outcome.rounds)) - _count_not_finite(scenario, outcome)
    return 2 * count > count_candidates(outcome)
