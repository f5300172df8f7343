"""Timeouts that leave a round the simulated time for training, ranking, validation and proofs."""

from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.fl.backdoor_detection import SCAN_TRIGGERS_MAX
from tclearn.ledger.format.data_blocks import rounded_count

from .bootstrap import Coalition
from .learning.building import building_us

UNEXTENDED_MAX: Final = 2**22
"""The most proven parameters for which proofs extend no timeout."""

_DEFAULT_LIMIT_US: Final = 3_600_000_000


def extend_timeouts(scenario: Scenario, coalition: Coalition) -> Scenario:
    """Add the extra time of a round to the timeouts, twice: a leader waits only half of one.

    A time limit other than the default is a deadline that the user chose, and stays.
    """
    extra_us = 2 * sum(
        part(scenario, coalition) for part in (_learning_us, _ranking_us, _proofs_us)
    )
    if not extra_us:
        return scenario
    protocol, limit_us = scenario.protocol, scenario.time_limit_us
    longer = {
        "proposal_timeout_us": protocol.proposal_timeout_us + extra_us,
        "vote_timeout_us": protocol.vote_timeout_us + extra_us,
    }
    if protocol.read_only_after_us is not None:
        longer["read_only_after_us"] = protocol.read_only_after_us + extra_us
    if limit_us == _DEFAULT_LIMIT_US:
        limit_us += 2 * extra_us * (scenario.rounds + len(scenario.notices) + 1)
    changes = {"protocol": protocol.model_copy(update=longer), "time_limit_us": limit_us}
    return scenario.model_copy(update=changes)


def _learning_us(scenario: Scenario, coalition: Coalition) -> int:
    """What the size of the model adds to a round of the largest hospital."""
    costs, operations = coalition.costs, coalition.operations
    train, local, shared = _largest_sets(coalition)
    trained = coalition.plan.training.sample_count(train)
    validated = shared + local
    if (recall := scenario.recall) is not None:
        triggers = len(coalition.reported) + SCAN_TRIGGERS_MAX * ("backdoor" in recall.watch)
        model_count = min(max(recall.depth, recall.every), scenario.rounds) + 1
        validated += model_count * ((2 + triggers) * shared + local)
    training_ns = trained * costs.extra_ns(operations.training)
    return (training_ns + validated * costs.extra_ns(operations.forward)) // 1000


def _ranking_us(scenario: Scenario, coalition: Coalition) -> int:
    """The time to filter and rank the updates of all hospitals on the largest G."""
    _, _, global_count = _largest_sets(coalition)
    return building_us(coalition.plan, coalition.costs, len(scenario.hospitals), global_count)


def _largest_sets(coalition: Coalition) -> list[int]:
    """The rows of the largest training set, L and G, rounded: the ledger shows timeouts."""
    if coalition.data is None:
        shares, shared = coalition.cohort.shares, coalition.cohort.global_set
        sets = [each.train for each in shares], [each.local for each in shares], [shared]
    else:
        timeline = coalition.data.timeline
        train, local = ([e.samples for e in each] for each in (timeline.train, timeline.local))
        sets = train, local, [timeline.global_set.samples]
    return [rounded_count(max(map(len, each))) for each in sets]


def _proofs_us(scenario: Scenario, coalition: Coalition) -> int:
    norm, costs, count = coalition.plan.norm, coalition.costs, len(scenario.hospitals)
    if norm is None or norm.rule.length <= UNEXTENDED_MAX:
        return 0
    length = norm.rule.length
    return costs.prove_us(length) + costs.mask_us(length, count) + count * costs.check_us(length)
