"""By default, only a run with much work starts workers."""

import json
import multiprocessing
import os
import subprocess
import sys
from types import SimpleNamespace

import pytest

from tclearn.loading.scenario import load, parse
from tclearn.osutil.engines.choice import DEFAULT_ENGINE, EngineChoice
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.runs.writing import worker_choice
from tclearn.simulation.runs.writing.worker_choice import count_workers, open_workers
from tests.support.own_code import allowed
from tests.support.program import summary

HEAVY = {
    "scenario": "heavy",
    "rounds": 20,
    "hospitals": 4,
    "signature": "Ed25519",
    "model": {"kind": "mlp", "hidden": [500, 500]},
    "training": {"scheme": "fedavg", "epochs": 100},
}


@pytest.fixture(autouse=True)
def _eight_cpus(monkeypatch):
    monkeypatch.setattr(worker_choice, "default_worker_count", lambda: 8)


def count(scenario, choice=DEFAULT_ENGINE):
    return count_workers(choice, scenario, bootstrap(scenario))


def heavy(**keys):
    return parse(json.dumps(HEAVY | keys), "heavy.yaml")


@pytest.mark.slow
def test_a_small_run_stays_in_one_process_however_many_rounds_it_has():
    assert count(load("quickstart", ["rounds=10000"])) == (1, 1)


def test_the_users_number_counts_for_a_small_run_too():
    assert count(load("quickstart"), EngineChoice(workers=3)) == (3, 3)


def test_long_trainings_get_a_process_for_each_hospital():
    assert count(heavy()) == (4, 1)
    assert count(heavy(rounds=1)) == (1, 1)


def test_long_proofs_get_threads_and_start_no_process():
    scenario = heavy(rounds=40, training={"scheme": "fedavg"}, proof={"norm_bound": 1})
    assert count(scenario) == (1, 4)


def test_a_process_that_may_have_no_children_starts_none(monkeypatch):
    monkeypatch.setattr("multiprocessing.current_process", lambda: SimpleNamespace(daemon=True))
    assert count(heavy()) == (1, 1)


@pytest.mark.parametrize("keys", [{"loop": "loop.py"}, {"device": "cuda"}])
def test_a_users_loop_and_a_gpu_get_processes_only_on_request(keys):
    scenario = heavy()
    own = scenario.model_copy(update={"training": scenario.training.model_copy(update=keys)})
    assert count_workers(DEFAULT_ENGINE, own, bootstrap(scenario)) == (1, 1)


def test_a_users_task_gets_processes_only_on_request():
    scenario = heavy()
    own = scenario.model_copy(update={"task": "task.py"})
    assert count_workers(DEFAULT_ENGINE, own, bootstrap(scenario)) == (1, 1)


@pytest.mark.slow
def test_workers_have_started_before_the_first_round():
    scenario = load("quickstart")
    before = len(multiprocessing.active_children())
    with open_workers(EngineChoice(workers=2), scenario, bootstrap(scenario), pytest.fail):
        assert len(multiprocessing.active_children()) == before + 2


HEAD_ONLY = """
import torch
from torch import nn

class Head(nn.Linear):
    pass

def Model(inputs, classes):
    return nn.Sequential(nn.Linear(inputs, 4), Head(4, classes))

def train(model, round):
    (head,) = (each for each in model.modules() if isinstance(each, Head))
    optimizer = torch.optim.SGD(head.parameters(), 0.1)
    for inputs, targets in round.batches():
        optimizer.zero_grad()
        round.loss(model(inputs), targets).backward()
        optimizer.step()
"""


@pytest.mark.slow
def test_a_loop_that_looks_for_the_classes_of_its_file_gets_processes(tmp_path):
    (tmp_path / "own.py").write_text(HEAD_ONLY)
    keys = {"model": {"kind": "module", "file": "own.py"}, "training": {"loop": "own.py"}}
    (tmp_path / "own.yaml").write_text(json.dumps(HEAVY | keys))
    with allowed():
        scenario = load(tmp_path / "own.yaml")
        choice = EngineChoice(workers=2)
        with open_workers(choice, scenario, bootstrap(scenario), pytest.fail) as workers:
            assert workers.count == 2


AFTER_TORCH = """
import torch

torch.randn(50, 50) @ torch.randn(50, 50)

import tclearn

settings = {
    "rounds": 1,
    "faults": [],
    "data": {"source": "breast-cancer"},
    "model": {"kind": "mlp", "hidden": [13, 7]},
    "training": {"scheme": "fedavg", "batch_size": 7, "baselines": "none"},
}
for count in (1, 2):
    tclearn.run("fedavg", f"with-{count}", settings=settings, workers=count)
"""


@pytest.mark.slow
def test_workers_change_no_result_of_a_script_that_has_used_torch_before(tmp_path):
    unpinned = {name: value for name, value in os.environ.items() if name != "MKL_CBWR"}
    subprocess.run([sys.executable, "-c", AFTER_TORCH], cwd=tmp_path, env=unpinned, check=True)
    one, two = (summary(tmp_path / f"with-{count}") for count in (1, 2))
    assert one["chain_head"] == two["chain_head"]
