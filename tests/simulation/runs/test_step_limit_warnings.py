"""A run says when its step limit is missing, stifles training or hides harmful updates."""

from dataclasses import replace

import pytest

from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.runs.measurements.warnings import list_warnings
from tests.support.own_code import allowed, written
from tests.support.seven_in_turn import WIDE, poison, seven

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


def test_a_limit_that_stifles_all_training_is_named(with_rate):
    loop = with_rate("0.0001 if round.hospital == 'baseline' else 0.1")
    assert "the step limit clipped the median honest update" in warnings_of(loop)


def test_a_trial_that_learns_nothing_is_named(with_rate):
    assert "had no step limit" in warnings_of(with_rate("0.1 * (round.hospital != 'baseline')"))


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
