"""The arguments of custom loops, rules and scorers."""

import json

import pytest

import tclearn
from tclearn.config.errors import ScenarioError
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.learning.setup.own_code_trial import loop_remembers
from tests.support.own_code import allowed, written

pytestmark = pytest.mark.slow

TABLE = {"hospital-2": 3, "a": [0.5, "none", {"b": True}]}
CODE = """
def check(table):
    assert table == {"a": [0.5, "none", {"b": True}], "hospital-2": 3}
    assert list(table) == ["a", "hospital-2"]
    table["a"].clear()

def train(model, round, table, steps=(0.1,)):
    check(table)
    next(model.parameters()).data[0] += sum(steps)

def score(updates, patients, round, table):
    check(table)
    return 0

def combine(updates, faulty, table):
    check(table)
    return updates.mean(0)

def measure(round):
    return {"total": round.weights.sum()}

CALLS = []

def remember(model, round, table):
    CALLS[:] = CALLS if round.number > 1 else [next(model.parameters()).sum().item()]
    next(model.parameters()).data.add_(1 + CALLS[0])
"""
BASE = {
    "hospitals": 4,
    "rounds": 2,
    "model": "logistic",
    "signature": "Ed25519",
    "validation": "none",
    "training": {
        "scheme": "fedavg",
        "baselines": "none",
        "loop": "mine.py",
        "arguments": {"table": TABLE},
    },
    "combination": {"scoring": "mine.py", "rules": ["mine.py"], "arguments": {"table": TABLE}},
}


@pytest.fixture
def load(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    written(tmp_path, "mine.py", CODE)
    text = json.dumps({"scenario": "s"} | BASE)
    with allowed():
        yield lambda *settings: parse(text, "s.yaml", tmp_path, overrides=settings)


def test_each_call_gets_a_copy_of_lists_and_mappings_also_in_an_audit(tmp_path):
    written(tmp_path, "mine.py", CODE)
    (tmp_path / "s.yaml").write_text(json.dumps({"scenario": "s"} | BASE), "utf-8")
    settings = {"training.arguments.steps": (0.1, 0.2)}
    run = tclearn.run(tmp_path / "s.yaml", tmp_path / "run", settings=settings, allow_code=True)
    assert list(run.rounds["type"]).count("accepted") == 2
    assert tclearn.audit(run, level="L5", allow_code=True)


def test_a_study_sweeps_a_list_that_the_loop_takes(tmp_path):
    written(tmp_path, "mine.py", CODE)
    study = {
        "study": "s",
        "scenario": BASE,
        "measure": "mine.py",
        "sweep": {"training.arguments.steps": [[0.1], [0.1, 0.4]]},
        "question": {"kind": "mean", "of": "total"},
        "replications": 1,
    }
    (tmp_path / "s.yaml").write_text(json.dumps(study), "utf-8")
    results = tclearn.study(tmp_path / "s.yaml", tmp_path / "out", allow_code=True, workers=1)
    short, long = results.replications["total"]
    assert long > short + 0.7


def test_a_loop_with_arguments_is_still_seen_to_remember(load):
    scenario = load("training.loop=mine.py:remember")
    coalition = bootstrap(scenario)
    assert loop_remembers(scenario, coalition.plan, coalition.cohort)


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        (["training.arguments.step=1"], "'steps'"),
        (["training.arguments.round=1"], "no parameter 'round'"),
        (["training.arguments.steps=[1, null]"], "training.arguments.steps"),
        (
            ["combination=none", "combination={rules: [clip, median], arguments: {radius: [1]}}"],
            "above 0",
        ),
        (
            [
                "combination=none",
                "combination={rules: [bucketing, median], arguments: {size: [1]}}",
            ],
            "whole number",
        ),
        (
            ["combination=none", "combination={rules: [multi-krum], arguments: {keep: {a: 1}}}"],
            "whole number",
        ),
    ],
)
def test_a_wrong_argument_is_refused(load, settings, problem):
    with pytest.raises(ScenarioError, match=problem):
        bootstrap(load(*settings))
