"""Custom code shares generators and the start method of child processes with its caller."""

import multiprocessing
import sys
import threading

import pytest

import tclearn
from tclearn.osutil.library_call import library_call
from tests.support.program import summary

pytestmark = pytest.mark.slow
on_linux = pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks")

TRAINING = {"scheme": "fedavg", "baselines": "none", "epochs": 1}
SMALL = {"hospitals": 2, "rounds": 3, "model": "logistic", "signature": "Ed25519"}
LOOP = """
import torch

def train(model, round):
    assert round.number <= round.rounds == 3
    optimizer = torch.optim.SGD(model.parameters(), lr=0.05)
    for x, y in torch.utils.data.DataLoader(round.dataset, batch_size=16, shuffle=True):
        optimizer.zero_grad()
        round.loss(model(x), y).backward()
        optimizer.step()
"""
CHECK = """
import torch
from torch.utils.data import DataLoader, TensorDataset

class Rows(TensorDataset):
    pass

def check(model, before, patients):
    loader = DataLoader(Rows(*patients), 64, num_workers=1, generator=torch.Generator())
    return sum(len(y) for _, y in loader) == len(loader.dataset)
"""


@pytest.fixture(autouse=True)
def no_start_method(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    before = multiprocessing.get_start_method(allow_none=True)
    multiprocessing.set_start_method(None, force=True)
    yield
    multiprocessing.set_start_method(before, force=True)


def test_a_call_in_a_second_thread_waits_and_changes_no_result(tmp_path):
    (tmp_path / "loop.py").write_text(LOOP)
    scenario = SMALL | {"training": TRAINING | {"loop": "loop.py"}}
    seeds = []

    def run(out, seed, at_first_block=lambda: None):
        def hear(row):
            seeds.append(seed)
            if row["height"] == 1:
                at_first_block()

        tclearn.run(scenario, out, seed=seed, workers=1, allow_code=True, on_result=hear)

    def start_second():
        second.start()
        second.join(1)  # without turns, it would run meanwhile

    second = threading.Thread(target=run, args=("second", 2))
    run("first", 1, start_second)
    second.join()
    assert seeds == sorted(seeds)
    assert multiprocessing.get_start_method(allow_none=True) is None
    for name, seed in (("first", 1), ("second", 2)):
        run(f"{name}-alone", seed)
        heads = {summary(tmp_path / out)["chain_head"] for out in (name, f"{name}-alone")}
        assert len(heads) == 1


@on_linux
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_custom_check_may_start_processes(tmp_path):
    (tmp_path / "own.py").write_text(CHECK)
    scenario = SMALL | {"rounds": 1, "training": TRAINING, "validation": {"checks": ["own.py"]}}
    assert tclearn.run(scenario, workers=1, allow_code=True).status == "finished"
    assert multiprocessing.get_start_method(allow_none=True) is None


@on_linux
@pytest.mark.parametrize(
    ("callers", "chosen"), [(None, "fork"), ("forkserver", "fork"), ("spawn", "spawn")]
)
def test_the_callers_start_method_returns_after_a_failed_call(callers, chosen):
    multiprocessing.set_start_method(callers, force=True)
    with pytest.raises(LookupError, match=f"^{chosen}$"), library_call(allow_code=True):
        raise LookupError(multiprocessing.get_start_method())
    assert multiprocessing.get_start_method(allow_none=True) == callers
