"""The processes that custom code forks do not hold the locks of a run."""

import json

import pytest

from tests.support.own_code import written
from tests.support.program import ended, forked

pytestmark = pytest.mark.slow

LOOP = """
import torch
from torch.utils.data import DataLoader

LOADERS = []

def train(model, round):
    LOADERS.append(DataLoader(round.dataset, 500, num_workers=1, persistent_workers=True))
    for x, y in LOADERS[-1]:
        round.loss(model(x), y).backward()
    with torch.no_grad():
        for value in model.parameters():
            value -= 0.01 * value.grad
"""


def test_a_crashed_hospital_recovers_while_the_workers_of_a_loader_live(tmp_path):
    loop = written(tmp_path, "loop.py", LOOP)
    scenario = {
        "hospitals": 4,
        "rounds": 3,
        "signature": "Ed25519",
        "model": "logistic",
        "training": {"scheme": "fedavg", "loop": loop, "baselines": "none"},
        "faults": [{"kind": "crash", "hospital": 2, "at": "1 s", "recover": "3 s"}],
        "expect": {"learning": "any"},
    }
    written(tmp_path, "s.yaml", json.dumps({"scenario": "loaders", **scenario}))
    # The loaders' workers end with this process.
    process = forked("run", "s.yaml", "--allow-code", "--workers", "1", cwd=tmp_path)
    status, _, errors = ended(process)
    assert status == 0, errors
