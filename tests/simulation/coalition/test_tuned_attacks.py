"""ALIE and IPM with the strength `auto`, and `public.step_of` for a user's attack."""

import json

import numpy as np
import pytest
import torch

from tclearn.config.errors import ScenarioError
from tclearn.config.user_code.plugins import PluginError
from tclearn.fl.attacks.tuning import search_strength
from tclearn.fl.models.model import flatten
from tclearn.fl.models.model_files import from_bytes
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.studies.execution.replication import simulate_in_memory
from tests.support.own_code import allowed

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: tuned
hospitals: 9
rounds: 1
model: logistic
signature: Ed25519
data: {partition: by-label}
training: {scheme: fedavg, steps: 1, batch_size: 2, baselines: none}
validation: {checks: []}
combination: {declared_faulty: 2}
"""
TUNABLE = [("a-little", "deviations"), ("inner-product", "factor")]


def load(rules, *settings, folder=None, **fault):
    faults = json.dumps([{"kind": "poison", "hospital": [8, 9], **fault}])
    overrides = [f"combination.rules=[{rules}]", *settings]
    return parse(f"{SCENARIO}faults: {faults}", "tuned", folder, overrides)


def take_step(scenario):
    coalition = bootstrap(scenario)
    files = coalition.first_model.file, learn(scenario, coalition).model
    first, last = (flatten(from_bytes(coalition.plan.model, file)) for file in files)
    return last - first


@pytest.mark.parametrize("edge", [0.2, 0.9, 1.7, 6.0, 19.0])
def test_the_search_ends_just_before_a_rule_drops_the_update(edge):
    assert 0.95 * edge < search_strength(lambda strength: strength * (strength < edge)) < edge


def test_the_search_takes_the_weakest_of_equal_strengths_and_has_a_limit():
    assert search_strength(lambda strength: min(strength, 3)) == 3
    assert search_strength(lambda strength: strength) == 100


@pytest.mark.parametrize(("attack", "key"), TUNABLE)
@pytest.mark.parametrize("rules", ["multi-krum", "bucketing, nearest-neighbour-mixing, median"])
def test_no_fixed_strength_moves_a_step_clearly_farther(rules, attack, key):
    honest_mean = take_step(load("mean", attack="a-little", deviations=0))

    def distance_at(strength):
        return float(
            (take_step(load(rules, attack=attack, **{key: strength})) - honest_mean).norm()
        )

    fixed = [distance_at(strength) for strength in np.geomspace(0.1, 10, 13).tolist()]
    assert distance_at("auto") >= 0.98 * max(fixed) > min(fixed)


def test_negative_deviations_shift_to_the_other_side():
    up, middle, down = (
        take_step(load("mean", attack="a-little", deviations=z)) for z in (-2, 0, 2)
    )
    assert (up != middle).all()
    assert torch.allclose(up - middle, middle - down, atol=1e-6)


@pytest.mark.parametrize(("attack", "key"), TUNABLE)
def test_a_tuned_attack_gives_the_same_model_at_both_fidelities(attack, key):
    scenario = load("bucketing, median", "rounds=2", attack=attack, **{key: "auto"})
    learned = learn(scenario, bootstrap(scenario))
    assert learned.accepted_count == 2
    assert learned.model == simulate_in_memory(scenario, bootstrap(scenario)).model


@pytest.mark.parametrize(
    ("attack", "factor"), [("inner-product", "best"), ("inner-product", -1), ("sign-flip", "auto")]
)
def test_other_words_and_attacks_are_refused(attack, factor):
    with pytest.raises(ScenarioError, match="factor"):
        load("mean", attack=attack, factor=factor)


@pytest.mark.parametrize(
    ("rules", "update"),
    [
        ("bucketing, centred-clipping", "-own"),
        ("median", "own[0].double().numpy()"),
        ("RULE", "own[0].requires_grad_()"),
        ("mean", "own[0] / 0"),
    ],
)
def test_an_own_attack_foresees_the_step_of_each_round(tmp_path, rules, update):
    (tmp_path / "rule.py").write_text("def combine(updates, faulty): return updates.amax(0)")
    (tmp_path / "mine.py").write_text(f"""
import torch
def collude(own, honest, public):
    public.step_of(9 * own)  # a trial leaves no trace in the state of a rule
    torch.save(public.step_of({update}), f"{tmp_path.as_posix()}/{{public.number}}.pt")
    return {update}
""")
    rules = rules.replace("RULE", json.dumps(str(tmp_path / "rule.py")))
    with allowed():
        moved = take_step(load(rules, "rounds=2", folder=tmp_path, attack="mine.py"))
    foreseen = torch.load(tmp_path / "1.pt") + torch.load(tmp_path / "2.pt")
    assert moved.any()
    assert torch.allclose(foreseen, moved, atol=1e-6)


@pytest.mark.parametrize(
    ("code", "cause"),
    [
        ("def poison_update(update, chance, public): public.step_of(update)", "only collude"),
        ("def collude(own, honest, public): public.step_of(own[0, :3])", r"the shape \[3\]"),
    ],
)
def test_a_misuse_of_step_of_names_its_cause(tmp_path, code, cause):
    (tmp_path / "mine.py").write_text(code)
    with allowed(), pytest.raises(PluginError, match=cause):
        take_step(load("median", folder=tmp_path, attack="mine.py"))
