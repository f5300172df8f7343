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
    alie_attack,
    inner_product,
    make_admission_test,
    min_max,
)
from tclearn.fl.defences.admission import UpdateStatus, admit
from tests.support.learning import ADMISSION, BYZFL, COHORT, SPEC, honest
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


def test_who_has_read_the_rule_goes_as_far_as_it_lets_him() -> None:
    base, updates = honest()
    others, wanted = torch.stack(updates[:6]), -updates[6]
    passes = make_admission_test(SPEC, base, others, 1, ADMISSION, COHORT.global_set)
    found = adaptive_attack(wanted, passes)
    assert float(found.norm()) > 0
    for factor, fate in ((1.0, True), (1.3, False)):
        rows = torch.cat([others, factor * found[None]])
        fates = admit(SPEC, base, rows, ADMISSION, COHORT.global_set)
        assert (fates[-1] is UpdateStatus.ADMITTED) is fate


def test_the_longest_step_that_passes_is_found_beyond_steps_that_fail() -> None:
    def take_step(*allowed: float) -> float:
        lengths = torch.tensor(allowed)
        return float(adaptive_attack(torch.ones(1), lambda rows: torch.isin(rows[:, 0], lengths)))

    assert [take_step(STEPS[0], each) for each in STEPS] == pytest.approx(STEPS)
    assert take_step() == 0


def test_colluders_hand_in_what_they_trained_where_nobody_else_does() -> None:
    scene = AttackerKnowledge(
        torch.zeros(0, 4), torch.ones(2, 4), lambda rows: torch.ones(len(rows)) > 0
    )
    assert torch.equal(collude(Attack("min-max"), scene), torch.ones(4))
    assert float(collude(Attack("within"), scene)[0]) == pytest.approx(float(STEPS[-1]))
