"""Each hook of a user's file has the time limit that the manual gives it."""

import pytest

import tclearn
from tclearn.config.user_code.plugins import Plugin, PluginError

pytestmark = pytest.mark.slow

STEP_S, HALF_HOUR_S, DAY_S = 10, 1800, 86400
SPIN = """
import torch
from tclearn.config.user_code.plugins import _cpu_timer

def spin():
    assert _cpu_timer().is_set, "no limit"
    _cpu_timer().set(0.01)
    for _ in range(10**9): pass

"""
"""A long loop, which first winds the running timer forward."""

PROTOCOL = "protocol.name=mine.py"
ADVERSARY = "faults=[{kind: mine.py, hospital: 1}]"
ATTACK = "faults=[{kind: poison, hospital: 1, attack: mine.py}]"
INIT = "\n def __init__(self, given): pass\n"
HOOKS = [
    (PROTOCOL, "class Protocol:\n def __init__(self, me): spin()", STEP_S),
    (PROTOCOL, f"class Protocol:{INIT} def step(self, event): yield spin()", STEP_S),
    (ADVERSARY, "class Adversary:\n def __init__(self, coalition): spin()", STEP_S),
    (ADVERSARY, f"class Adversary:{INIT} def step(self, event): yield spin()", STEP_S),
    (ADVERSARY, "def lie(message, receiver, values): spin()", STEP_S),
    (ADVERSARY, "spin()", HALF_HOUR_S),
    ("combination.rules=[mine.py]", "def combine(updates, faulty): spin()", HALF_HOUR_S),
    ("combination.rules=[mine.py, mean]", "def mix(updates, faulty): spin()", HALF_HOUR_S),
    (ATTACK, "def poison_data(features, labels, chance): spin()", HALF_HOUR_S),
    (ATTACK, "def poison_update(update, chance): spin()", HALF_HOUR_S),
    (ATTACK, "def collude(own, honest): spin()", HALF_HOUR_S),
    ("validation.checks=[mine.py]", "def check(model, before, patients): spin()", HALF_HOUR_S),
    (
        "model.kind=mine.py",
        "class Model(torch.nn.Module):\n def __init__(self): spin()",
        HALF_HOUR_S,
    ),
    ("task=mine.py", "class Task:\n def __init__(self): spin()", HALF_HOUR_S),
    ("training.loop=mine.py", "def train(model, round): spin()", DAY_S),
]
SCENARIO = """
scenario: hooks
hospitals: 4
rounds: 1
signature: Ed25519
model: {kind: logistic}
training: {scheme: fedavg, baselines: none}
"""


@pytest.mark.parametrize(("setting", "code", "limit_s"), HOOKS)
def test_a_hook_is_stopped_at_its_limit(setting, code, limit_s, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine.py").write_text(SPIN + code)
    said = f"mine.py:8: did not finish within {limit_s} s"
    with pytest.raises(tclearn.Error, match=said):
        tclearn.run(SCENARIO, "out", settings=[setting], allow_code=True)


def test_a_hook_that_calls_other_hooks_keeps_its_own_limit():
    model = Plugin("model.py", "forward", lambda: sum(range(10**5)), 1)
    check = Plugin("check.py", "check", lambda: [model() for _ in range(10**4)], 1)
    with pytest.raises(PluginError, match=r"^check.py:1: did not finish within 0.05 s"):
        check.calling(check.made, "in check", 0.05)
