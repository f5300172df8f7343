"""Colluders: a peer's values, limits that are touched, and what the attacker who read the rule
does."""

import json

import pytest
import torch

from tclearn.fl.attacks.attack import Attack, collude
from tclearn.fl.attacks.collusion import (
    STEPS,
    AttackerKnowledge,
    adaptive_attack,
    inner_product,
)
from tclearn.fl.attacks.shifts import alie_attack, min_max
from tests.support.learning import BYZFL
from tests.support.places import needs


@needs(BYZFL)
def test_colluders_do_what_a_peers_do() -> None:
    for case in json.loads(BYZFL.read_text("utf-8"))["cases"]:
        others = torch.tensor(case["updates"])[: case["n"] - case["f"]]
        found = inner_product(others, 2)
        assert torch.allclose(found, torch.tensor(case["attacks"]["IPM tau=2"]), atol=1e-6)


def test_a_little_is_the_mean_where_nobody_deviates() -> None:
    assert torch.equal(alie_attack(torch.ones(3, 4), 1.5), torch.ones(4))


@pytest.mark.parametrize("seed", range(5))
def test_min_max_touches_its_limit(seed: int) -> None:
    others = torch.randn((9, 12), generator=torch.Generator().manual_seed(seed))
    farthest = float((min_max(others) - others).norm(dim=1).max())
    assert farthest == pytest.approx(float(torch.cdist(others, others).max()), rel=1e-4)


@pytest.mark.parametrize("count", [1, 2, 3])
def test_opposite_noise_makes_colluders_unlike_and_cancels_in_their_sum(count: int) -> None:
    others = torch.randn((5, 200), generator=torch.Generator().manual_seed(1))
    scene = AttackerKnowledge(others, torch.zeros(count, 200), lambda _: True)
    sent = collude(Attack("opposite-noise", 2), scene)
    assert torch.allclose(sent.mean(0), -2 * others.mean(0), atol=1e-5)
    units = torch.nn.functional.normalize(sent)
    assert ((units @ units.T)[~torch.eye(count, dtype=torch.bool)] < -0.3).all()


def test_if_no_multiple_of_the_goal_passes_the_steps_start_at_the_anchor() -> None:
    anchor, goal = torch.tensor([1.0, 0]), torch.tensor([0, 1.0])
    found = adaptive_attack(goal, lambda update: bool((update - anchor).norm() < 1.1), anchor)
    assert found.tolist() == pytest.approx([0, 1.25**-4])
    found = adaptive_attack(goal, lambda update: bool((update - anchor).norm() < 0.9), anchor)
    assert found.tolist() == pytest.approx([1, 0.8])


def test_the_longest_step_that_passes_is_found_beyond_steps_that_fail() -> None:
    def take_step(*allowed: float) -> float:
        lengths = torch.tensor(allowed)
        return float(adaptive_attack(torch.ones(1), lambda update: update[0] in lengths))

    assert [take_step(STEPS[0], each) for each in STEPS] == pytest.approx(STEPS)
    assert take_step() == 0


def test_colluders_hand_in_what_they_trained_where_nobody_else_does() -> None:
    scene = AttackerKnowledge(torch.zeros(0, 4), torch.ones(2, 4), lambda _: True)
    assert torch.equal(collude(Attack("min-max"), scene), torch.ones(4))
    assert float(collude(Attack("within"), scene)[0]) == pytest.approx(float(STEPS[-1]))
