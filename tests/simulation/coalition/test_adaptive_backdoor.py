"""The `backdoor` attack with `adaptive: true`."""

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.loading.scenario import parse
from tclearn.studies.execution.replication import full_outcome, run_replication
from tests.support.digits import write_digits
from tests.support.studies import learning_row

pytestmark = pytest.mark.slow

TABLE = """
scenario: table
hospitals: 4
rounds: 3
model: logistic
training: {scheme: fedavg, baselines: none}
signature: Ed25519
"""
ON_DIGITS = "hospital: [1, 2], called: '3', trigger: {x0: 1, x7: 1, x8: 1}"
ON_TABLE = "hospital: 2, called: benign, trigger: {texture error: 9}"


def attacked(keys, *settings):
    fault = f"faults=[{{kind: poison, attack: backdoor, {keys}}}]"
    return parse(TABLE, "table", overrides=[*settings, fault])


@pytest.mark.parametrize(
    "defence", [(), ("combination=none", "selection={}"), ("combination=none", "admission={}")]
)
def test_it_passes_a_defence_that_stops_the_plain_backdoor(defence, tmp_path):
    settings = (*write_digits(tmp_path), *defence)
    plain = learning_row(attacked(ON_DIGITS, *settings))
    adaptive = learning_row(attacked(f"{ON_DIGITS}, adaptive: true", *settings))
    assert plain["trigger_rate"] < 100_000
    assert adaptive["trigger_rate"] > 400_000
    assert adaptive["test_score"] > 950_000


def test_it_keeps_the_model_useful_even_if_nothing_checks_it(tmp_path):
    settings = (*write_digits(tmp_path), "combination=none", "validation.checks=[]")
    row = learning_row(attacked(f"{ON_DIGITS}, adaptive: true", *settings))
    assert min(row["trigger_rate"], row["test_score"]) > 950_000


@pytest.mark.parametrize("hospitals", ["2", "[2, 3, 4]"], ids=["alone", "one honest update"])
def test_a_full_run_plants_the_same_backdoor_as_learning_alone(hospitals):
    keys = f"{ON_TABLE}, adaptive: true".replace("hospital: 2", f"hospital: {hospitals}")
    scenario = attacked(keys, "selection={}")
    outcome = full_outcome(scenario)
    assert outcome.model == run_replication(scenario, "learning").outcome.model
    without_copies = learning_row(attacked(f"{keys}, fraction: 0 %", "selection={}"))
    assert outcome.on_test.triggered > without_copies["trigger_rate"]


@pytest.mark.parametrize(
    ("keys", "scheme", "key"),
    [
        ("adaptive: true", "sequential", "adaptive"),
        ("adaptive: true, factor: 3", "fedavg", "factor"),
    ],
)
def test_it_needs_averaged_updates_and_chooses_its_own_size(keys, scheme, key):
    with pytest.raises(ScenarioError, match=rf"faults.*0.*\.{key}"):
        attacked(f"{ON_TABLE}, {keys}", f"training.scheme={scheme}")


def test_it_needs_a_loss_for_each_patient_which_a_dosing_policy_lacks():
    dosing = "data={source: dose-planning, prepare: {scale: false}}", "validation.score=return"
    keys = "hospital: 2, called: 1.5 Gy, trigger: {cells: 3}"
    attacked(keys, *dosing)
    with pytest.raises(ScenarioError, match=r"faults.*0.*\.adaptive"):
        attacked(f"{keys}, adaptive: true", *dosing)
