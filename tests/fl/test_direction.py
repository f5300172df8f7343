"""A direction proof lets an update go uphill by its tolerance at most, however it is rounded."""

from dataclasses import replace

import numpy as np
import pytest

from tclearn.fl.direction import round_direction, truncate_direction
from tclearn.ledger.format.norm import NormRule, half_spaces
from tclearn.ledger.format.update_rules import SearchRule

BOUND = 2**14


def rule_of(length, tolerance_ppm):
    return NormRule(length, BOUND, "test", 5, search=SearchRule(1, 1, tolerance_ppm))


def gradient(length):
    """Heavy-tailed, like that of a network: a few entries are large, most are tiny."""
    return np.random.default_rng(length).standard_t(2.5, length)


def steepest_climb(rule, descent, direction):
    """The most that a real vector in the ball and the half-space goes uphill, over the bound."""
    space = half_spaces(rule, direction.tobytes())[-1]
    length = np.linalg.norm(space.normal)
    cosine = space.normal @ descent / (length * np.linalg.norm(descent))
    against = space.offset / (length * BOUND)
    return against * cosine + np.sqrt((1 - against**2) * (1 - cosine**2))


@pytest.mark.parametrize("length", [530, 108_996, 1_067_268])
def test_an_update_goes_uphill_by_the_tolerance_at_most(length):
    rule, descent = rule_of(length, 20_000), gradient(length)
    direction = round_direction(descent, rule.direction_norm)
    assert 0.019 < steepest_climb(rule, descent, direction) <= 0.02


@pytest.mark.parametrize(("tolerance_ppm", "climb_max"), [(20_000, 0.02), (0, 1 / 1024)])
def test_so_it_does_where_every_entry_is_rounded_by_a_half(tolerance_ppm, climb_max):
    rule = rule_of(10_000, tolerance_ppm)
    descent = np.full(rule.length, 0.499)
    descent[0] = rule.direction_norm
    climb = steepest_climb(rule, descent, round_direction(descent, rule.direction_norm))
    assert 0.99 * climb_max < climb <= climb_max


def test_ledgers_up_to_format_5_keep_their_direction_and_its_offset():
    rule = replace(rule_of(4, 20_000), edition=2)
    direction = truncate_direction(np.array([8.0, -6.0, 0.06, 0.0]), rule.direction_norm)
    space = half_spaces(rule, direction.tobytes())[-1]
    assert (space.normal.tolist(), space.offset) == ([127, -95, 0, 0], 158 * BOUND // 50)
    assert space.params.margins == (2048 * BOUND + 2048 * BOUND // 50,)


def test_a_gradient_of_zero_forbids_nothing():
    rule = rule_of(4, 0)
    space = half_spaces(rule, round_direction(np.zeros(4), rule.direction_norm).tobytes())[-1]
    assert space.margin(np.array([-BOUND, 0, 0, 0])) == 0
