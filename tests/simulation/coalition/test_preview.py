"""The model that adaptive attackers predict is the one that the leader builds."""

import json
from itertools import product
from random import Random

import pytest

from tclearn.fl.aggregation.chain import RULES
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition import fl_only
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.learning.attacks.colluders import ObservedRound
from tests.support.campaign import thinned
from tests.support.own_code import EXAMPLES, allowed

pytestmark = pytest.mark.slow

CHAINS = [[name, "median"] if rule.mixes else [name] for name, rule in RULES.items()]
DEFENCES = {
    **{chain[0]: {"combination": {"rules": chain}} for chain in CHAINS},
    "foolsgold": {"combination": {"rules": ["defences.py:foolsgold"]}},
    "zeno": {"combination": {"rules": ["defences.py:zeno"]}},
    "fedavg": {},
    "selection": {"selection": {}},
    "admission": {"admission": {}},
    "proof": {"proof": {"norm_bound": 0.3}},
    "proof and rules": {"proof": {"norm_bound": 0.3}, "combination": {}},
}
CASES = thinned(product(DEFENCES, range(3)), [*product(DEFENCES, [0]), ("centred-clipping", 1)])


def draw_scenario(defence, seed):
    rng = Random(f"{defence} {seed}")
    attack = rng.choice(["within", "within", "just-kept", "opposite-noise"])
    attackers = rng.sample(range(1, 12), 3)
    faults = [{"kind": "poison", "hospital": number, "attack": attack} for number in attackers]
    keys = {
        "scenario": "preview",
        "seed": rng.randrange(10_000),
        "hospitals": 11,
        "rounds": 4,
        "signature": "Ed25519",
        "model": "logistic",
        "data": {"partition": "quantity", "alpha": 3, "root_fraction": "5 %"},
        "training": {
            "scheme": "fedavg",
            "fraction": "80 %",
            "server": {"learning_rate": rng.choice([0.03, 1])},  # the long steps lose rounds
            "batch_size": 16,
            "baselines": "none",
        },
        "faults": faults,
    }
    if not DEFENCES[defence]:
        del keys["training"]["server"]  # it needs validators that build each model again
    return parse(json.dumps(keys | DEFENCES[defence]), "preview.yaml", EXAMPLES)


@pytest.mark.campaign
@pytest.mark.parametrize(("defence", "seed"), CASES)
def test_with_unequal_hospitals_sampling_and_fedadam_attackers_predict_the_model(
    defence, seed, monkeypatch
):
    assign, build_model = ObservedRound.assign, fl_only.build_model
    last_plans, predicted, built = {}, {}, {}

    def note_plan(observed, submitted):
        last_plans[observed.slot] = observed, submitted
        return assign(observed, submitted)

    def note_model(plan, state, *arguments, **options):
        model = build_model(plan, state, *arguments, **options)
        slot = state.height + 1
        if slot in last_plans and model.file:
            observed, submitted = last_plans[slot]
            predicted[slot], built[slot] = observed.preview(submitted).write().file, model.file
        return model

    monkeypatch.setattr(ObservedRound, "assign", note_plan)
    monkeypatch.setattr(fl_only, "build_model", note_model)
    with allowed():
        scenario = draw_scenario(defence, seed)
        fl_only.learn(scenario, bootstrap(scenario))
    assert len(built) >= 2
    assert predicted == built
