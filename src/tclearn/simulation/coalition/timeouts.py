"""Timeouts that leave the proofs of a large model their simulated time."""

from typing import Final

from tclearn.config.scenario import Scenario

from .bootstrap import Coalition

UNEXTENDED_MAX: Final = 2**22
"""The most proven parameters for which timeouts are exactly those of the scenario."""


def extend_timeouts(scenario: Scenario, coalition: Coalition) -> Scenario:
    """Add the time of a round's proofs to both timeouts, twice: a leader waits only half of one."""
    norm, costs, count = coalition.plan.norm, coalition.costs, len(scenario.hospitals)
    if norm is None or norm.rule.length <= UNEXTENDED_MAX:
        return scenario
    length, protocol = norm.rule.length, scenario.protocol
    work_us = costs.prove_us(length) + costs.mask_us(length, count) + count * costs.check_us(length)
    longer = {
        "proposal_timeout_us": protocol.proposal_timeout_us + 2 * work_us,
        "vote_timeout_us": protocol.vote_timeout_us + 2 * work_us,
    }
    return scenario.model_copy(update={"protocol": protocol.model_copy(update=longer)})
