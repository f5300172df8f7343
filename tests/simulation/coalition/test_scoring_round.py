"""The state, the model and the training set that `score` sees, wherever it is called."""

import json

import pytest

import tclearn
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.learning.attacks import joint_attack
from tclearn.simulation.coalition.learning.validation import validator
from tclearn.studies.execution.replication import full_outcome
from tests.support.own_code import allowed, written

pytestmark = pytest.mark.slow

CODE = """
import torch

def train(model, round):
    '''Leave the sum of the training set's features in the update of the first weight.'''
    rows = torch.stack([row for row, _ in round.dataset])
    with torch.no_grad():
        first = next(value for value in model.parameters() if value.dim() == 2)
        first[0, 0] += rows.abs().sum() / 1e4

def score(updates, patients, round, per_patient=0):
    features, targets = round.training_set
    assert len(features) == len(targets)
    assert round.state.get("last", 0) == round.number - 1
    model = round.model
    assert model(features).allclose(round.predict(features), atol=1e-4)
    total = features.abs().sum() / 1e4

    features.zero_()
    round.state["last"] = round.state.get("last", torch.zeros(())).add_(5)
    for value in model.parameters():
        value.data.zero_()
    return total + per_patient * len(patients[1])

def combine(updates, faulty, round):
    round.state["last"] = round.number
    weights = round.scores[:, 0].softmax(0)[: len(updates)]
    return weights @ updates
"""
CHECK = """
def combine(updates, faulty, round, combine=combine):
    if round.scores.std() > 0:  # the trial before the run makes up equal scores
        assert round.scorers == round.authors
        assert updates.abs().amax(1).allclose(round.scores[:, 0], rtol=1e-3)
    return combine(updates, faulty, round)
"""
BASE = {
    "scenario": "scoring",
    "hospitals": 4,
    "rounds": 3,
    "model": "logistic",
    "signature": "Ed25519",
    "training": {"scheme": "fedavg", "loop": "mine.py", "baselines": "none"},
    "validation": "none",
    "combination": {"scoring": "mine.py", "rules": ["mine.py"], "declared_faulty": 0},
}
BLOCKS = {
    "data": {"arrivals": {"rounds_per_year": 1, "first": "70 %", "rate": "10 %"}},
    "withdraw": [{"patients": "20 %", "from_round": 3}],
}
NOTICE = {"notices": [{"kind": "withdraw", "hospital": 2, "from_round": 2, "fraction": "30 %"}]}


@pytest.fixture
def sheets(monkeypatch):
    """The scores that hospitals and attackers compute, by module, round and scorer."""
    found = {validator: {}, joint_attack: {}}
    for module, scores in found.items():

        def fill(plan, base, number, node, *rest, scores=scores, fill=module.fill_sheet):
            sheet = fill(plan, base, number, node, *rest)
            scores[number, node] = sheet.scores[0]
            return sheet

        monkeypatch.setattr(module, "fill_sheet", fill)
    return found


@pytest.mark.parametrize("keys", [{}, BLOCKS, NOTICE], ids=["fixed", "blocks", "notice"])
def test_a_scorer_and_its_auditor_get_the_rows_on_which_it_trains(tmp_path, sheets, keys):
    written(tmp_path, "mine.py", CODE + CHECK)
    file = tmp_path / "s.yaml"
    file.write_text(json.dumps(BASE | keys), "utf-8")
    run = tclearn.run(file, tmp_path / "run", allow_code=True, workers=1)
    assert list(run.rounds["type"]).count("accepted") == 3
    first, last = (sheets[validator][number, "hospital-2"] for number in (1, 3))
    assert (first != last) == bool(keys)
    assert tclearn.audit(run, level="L5", allow_code=True)


def test_learning_gives_the_model_of_a_full_run(tmp_path):
    written(tmp_path, "mine.py", CODE + CHECK)
    with allowed():
        scenario = parse(json.dumps(BASE | BLOCKS), "s.yaml", tmp_path)
        assert learn(scenario, bootstrap(scenario)).model == full_outcome(scenario).model


@pytest.mark.parametrize("keys", [BLOCKS, NOTICE], ids=["blocks", "notice"])
def test_attackers_foresee_the_scores_on_the_sets_of_each_round(tmp_path, sheets, keys):
    collude = "def collude(own, honest, chance, public): return public.step_of(honest[0])"
    written(tmp_path, "mine.py", CODE + collude)
    faults = [
        {"kind": "poison", "hospital": 4, "attack": "mine.py"},
        {"kind": "ignore-consent", "hospital": 1},
    ]
    with allowed():
        keys = keys | {"faults": faults if "withdraw" in keys else faults[:1]}
        settings = ["combination.arguments.per_patient=0.01"]
        full_outcome(parse(json.dumps(BASE | keys), "s.yaml", tmp_path, overrides=settings))
    assert len(sheets[validator]) == 12
    assert sheets[joint_attack] == sheets[validator]
