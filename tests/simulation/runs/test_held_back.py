"""A run says when the floor or the step limit has held it back, and its advice helps."""

import re
from dataclasses import replace

import numpy as np
import pytest

from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.runs.measurements.warnings import list_warnings
from tests.support.own_code import allowed, written
from tests.support.seven_in_turn import UNLIMITED, WIDE, learned, poison, seven

pytestmark = pytest.mark.slow

LOOP = """
    import torch

    def train(model, round):
        for features, labels in round.batches():
            model.zero_grad()
            round.loss(model(features), labels).backward()
            with torch.no_grad():
                for each in model.parameters():
                    each -= ({rate}) * each.grad
"""


def warnings_of(*settings):
    scenario = seven(*settings)
    coalition = bootstrap(scenario)
    return "\n".join(list_warnings(scenario, coalition, learn(scenario, coalition)))


@pytest.fixture
def with_rate(tmp_path):
    with allowed():
        yield lambda rate: f"training.loop={written(tmp_path, 'loop.py', LOOP.format(rate=rate))}"


@pytest.mark.parametrize("seed", range(4))
def test_an_ordinary_run_has_no_warning(seed):
    assert warnings_of(f"seed={seed}") == ""


def test_a_warm_up_is_advised_to_run_longer_or_lift_the_limit(with_rate):
    settings = WIDE, with_rate("0.01 if round.number > 6 else 0.0001")
    assert "still rose" in warnings_of(*settings)
    held_back = learned(*settings).on_test.coalition
    for advice in ("rounds=20", UNLIMITED):
        assert learned(*settings, advice).on_test.coalition > held_back


def test_a_limit_that_stifles_all_training_is_named(with_rate):
    loop = with_rate("0.0001 if round.hospital == 'baseline' else 0.1")
    assert "the step limit clipped the median honest update" in warnings_of(loop)


def test_a_trial_that_learns_nothing_is_named(with_rate):
    assert "had no step limit" in warnings_of(with_rate("0.1 * (round.hospital != 'baseline')"))


def test_a_g_that_hardly_has_a_class_is_named(tmp_path):
    rng = np.random.default_rng(0)
    arrays = {}
    for name, class_count in (("train", 3), ("val", 2), ("test", 3)):
        labels = np.arange(420) % class_count
        labels[0] = 2  # a G without any patient of a class is refused
        arrays[f"{name}_labels"] = labels
        arrays[f"{name}_images"] = rng.normal(labels[:, None, None], 3, (420, 4, 4))
    np.savez(tmp_path / "data.npz", **arrays)
    assert "far fewer patients of '2'" in warnings_of(f"data.source={tmp_path / 'data.npz'}")


@pytest.mark.parametrize("scheme", ["sequential", "fedavg"])
def test_the_advice_on_the_floor_lets_the_first_candidate_pass(with_rate, scheme):
    settings = (
        "rounds=4",
        f"training.scheme={scheme}",
        with_rate("-0.1 if round.number < 3 else 0.1"),
    )
    found = re.search(r"rejected 2 honest .*epsilon_global to (\d+ %)", warnings_of(*settings))
    assert learned(*settings, f"validation.epsilon_global={found[1]}").rounds[0].type == "accepted"


def test_a_floor_that_refuses_poison_is_no_warning():
    assert warnings_of(poison("hospital: [1, 2], attack: sign-flip, factor: 100")) == ""


def test_a_hospital_with_wrong_units_is_named():
    fault = poison("hospital: 3, attack: wrong-preprocessing")
    assert "hospital-3 (3 of 3)" in warnings_of(WIDE, "rounds=21", fault)
    assert "hospital-3" not in warnings_of(WIDE, "rounds=21")


def test_updates_for_postponed_rounds_are_not_counted_as_harmful():
    scenario = seven(WIDE, "rounds=21", poison("hospital: 3, attack: wrong-preprocessing"))
    coalition = bootstrap(scenario)
    outcome = learn(scenario, coalition)
    updates = tuple(replace(row, is_postponed=row.slot == 3) for row in outcome.updates)
    warnings = list_warnings(scenario, coalition, replace(outcome, updates=updates))
    assert "hospital-3 (2 of 2)" in "\n".join(warnings)
