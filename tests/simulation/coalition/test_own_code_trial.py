"""A user's code that does not repeat its results is refused before the run."""

import json
import sys
import types

import pytest

import tclearn
from tclearn.config.user_code.plugins import PluginError
from tclearn.loading.scenario import parse
from tclearn.reports.console.run import run_output
from tclearn.studies.execution.replication import full_outcome
from tests.support.own_code import allowed, written

pytestmark = pytest.mark.slow

SMALL = {
    "scenario": "own",
    "rounds": 2,
    "hospitals": 4,
    "signature": "Ed25519",
    "model": {"kind": "logistic"},
    "training": {"scheme": "fedavg", "epochs": 1},
}
MODULE = """\
from torch import nn
from torch.nn import functional

class Model(nn.Module):
    def __init__(self, inputs, classes):
        super().__init__()
        self.first, self.last = nn.Linear(inputs, 16), nn.Linear(16, classes)
        self.norm = nn.BatchNorm1d(16, track_running_stats=False)
        nn.init.zeros_(self.last.weight)

    def forward(self, x):
        x = self.first(x)
        return self.last({hidden})
"""
CENTRED_CLIPPING = """\
centre = [0.0]

def combine(updates, faulty):
    offsets = updates - centre[0]
    kept = (0.1 / offsets.norm(dim=1, keepdim=True)).clamp(max=1)
    centre[0] = centre[0] + (offsets * kept).mean(0)
    return centre[0]
"""
BEST_SO_FAR = """\
best = [-1e9]

def check(model, before, patients):
    score = {sign}model(patients[0]).sum().item()
    best[0] = max(best[0], score)
    return score >= best[0]
"""


def run(tmp_path, **keys):
    return tclearn.run({**SMALL, **keys}, tmp_path / "run", allow_code=True)


def module(tmp_path, hidden):
    file = written(tmp_path, "net.py", MODULE.format(hidden=hidden))
    return {"kind": "module", "file": file, "name": "Model"}


@pytest.mark.parametrize(
    ("hidden", "sentence"),
    [
        ("functional.dropout(x, 0.5)", "two results for one input; is dropout left on"),
        ("self.norm(x)", "a patient another result alone than in a batch"),
        ("x.softmax(0)", "a patient another result alone than in a batch"),
    ],
)
def test_a_model_that_does_not_repeat_is_refused_before_anything_is_written(
    tmp_path, hidden, sentence
):
    with pytest.raises(PluginError, match=f"net.py:4: Model gives {sentence}"):
        run(tmp_path, model=module(tmp_path, hidden))
    assert not (tmp_path / "run").exists()


def test_dropout_in_training_alone_is_allowed(tmp_path):
    hidden = "functional.dropout(x, 0.5, training=self.training)"
    assert run(tmp_path, model=module(tmp_path, hidden)).facts.accepted


def test_a_rule_with_a_memory_is_refused_in_runs_and_studies(tmp_path):
    combination = {"rules": [written(tmp_path, "rule.py", CENTRED_CLIPPING)]}
    sentence = "rule.py:3: combine gives two results for one input"
    with pytest.raises(PluginError, match=sentence):
        run(tmp_path, combination=combination)
    with allowed(), pytest.raises(PluginError, match=sentence):
        full_outcome(parse(json.dumps({**SMALL, "combination": combination}), "own.yaml"))


@pytest.mark.parametrize("sign", ["+", "-"])
def test_a_check_with_a_memory_is_refused_whichever_model_is_better(tmp_path, sign):
    file = written(tmp_path, "check.py", BEST_SO_FAR.format(sign=sign))
    with pytest.raises(PluginError, match=r"check\.py:3: check gives two results for one input"):
        run(tmp_path, validation={"checks": ["global", file]})


def test_each_hospital_has_its_own_instance_of_a_check(tmp_path):
    text = """
    first = []

    def check(model, before, patients):
        first.append(patients[0])
        return first[0].equal(patients[0])
    """
    result = run(tmp_path, validation={"checks": ["global", written(tmp_path, "check.py", text)]})
    assert result.facts.accepted
    assert "own-check" not in set(result.verdicts["reason"])


def test_each_hospital_has_its_own_instance_of_a_rule(tmp_path, monkeypatch):
    log = types.ModuleType("rule_log")
    log.instances = []
    monkeypatch.setitem(sys.modules, "rule_log", log)
    text = """
    import rule_log

    calls = []
    rule_log.instances.append(calls)

    def combine(updates, faulty):
        calls.append(updates)
        return updates.mean(0)
    """
    run(tmp_path, combination={"rules": [written(tmp_path, "rule.py", text)]})
    assert [bool(calls) for calls in log.instances[-4:]] == [True] * 4


def test_a_run_without_faults_that_accepts_no_model_warns(tmp_path):
    file = written(tmp_path, "check.py", "def check(model, before, patients):\n    return False\n")
    result = run(tmp_path, validation={"checks": ["global", file]})
    (warning,) = tclearn.load_run(result.path).facts.warnings
    assert warning.startswith("no model was accepted, although the scenario has no faults")
    assert "'own-check'" in warning
    assert warning in str(result)
    assert warning in str([*run_output(result, "").parts])
