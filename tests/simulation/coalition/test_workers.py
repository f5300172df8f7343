"""A run gives the same chain and trace in one process as with real worker processes and threads."""

import json
import os
import signal
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, nullcontext
from dataclasses import replace

import pytest

from tclearn.config.library import SCENARIOS
from tclearn.loading.scenario import load, parse, read_plugin_sources
from tclearn.osutil.engines.engine import EngineError, await_result
from tclearn.osutil.engines.local import LocalEngine
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.run import simulate
from tclearn.simulation.coalition.workers import NO_WORKERS, Interrupted, Workers
from tclearn.simulation.engine.directory import MemoryRun
from tclearn.simulation.engine.findings import Ending
from tclearn.simulation.runs.writing import worker_choice
from tclearn.simulation.runs.writing.running import run
from tests.support.baselines import forget_baselines
from tests.support.campaign import CAMPAIGN
from tests.support.library_runs import SHORT_FORMS
from tests.support.own_code import EXAMPLES, allowed
from tests.support.program import summary

pytestmark = pytest.mark.slow

SMALL = {
    "scenario": "small",
    "rounds": 3,
    "hospitals": 4,
    "signature": "Ed25519",
    "model": {"kind": "mlp", "hidden": [8]},
    "training": {"scheme": "fedavg", "epochs": 2, "batch_size": 64},
    "protocol": {"name": "majority"},
}
PROOFS = {"proof": {"norm_bound": 1}}
PROVEN_FEDAVG = {"training": SMALL["training"] | {"baselines": "none"}, **PROOFS}
"""Its baselines would be those that the case `colluder` compares."""
CRASH = {"kind": "crash", "hospital": "hospital-2", "at": "1 ms", "recover": "1 s"}
CASES = {
    "sequential-ahead": {"training": {"pipeline": True}, "protocol": {"name": "scp"}, **PROOFS},
    "sampled-adam": {"training": SMALL["training"] | {"fraction": "50 %", "optimizer": "adam"}},
    "masked": {"rounds": 2, "protection": {"aggregation": "masking"}, **PROVEN_FEDAVG},
    "encrypted": {"rounds": 1, "protection": {"aggregation": "he-threshold"}, **PROVEN_FEDAVG},
    "dp-sgd": {"privacy": {"level": "record", "epsilon": 3}},
    "colluder": {"faults": [{"kind": "poison", "hospital": "last", "attack": "a-little"}]},
    "crash-in-training": {"rounds": 2, "faults": [CRASH], **PROVEN_FEDAVG},
}
QUICK = ["signature=Ed25519", "protocol.name=majority"]
LIBRARY = sorted(each.stem for each in SCENARIOS.glob("*.yaml"))


class Counting(LocalEngine):
    call_count = 0

    def submit(self, function, *arguments):
        self.call_count += 1
        return super().submit(function, *arguments)


@pytest.fixture(scope="module")
def workers():
    with closing(Counting(2)) as engine, ThreadPoolExecutor(2) as threads:
        yield Workers(count=2, engine=engine, threads=threads)


def small(**keys):
    return parse(json.dumps(SMALL | keys), "small.yaml")


def play(scenario, workers, progress=lambda _: None):
    workers = replace(workers, code=read_plugin_sources(scenario))
    coalition = bootstrap(scenario)
    return simulate(scenario, coalition, MemoryRun(), progress, lambda: None, workers=workers)


def results(scenario, workers, monkeypatch):
    forget_baselines(monkeypatch)
    outcome = play(scenario, workers)
    return outcome.chain_head, outcome.trace_digest, outcome.on_test, repr(outcome.updates)


def check_same(scenario, workers, monkeypatch):
    before = workers.engine.call_count
    assert results(scenario, workers, monkeypatch) == results(scenario, NO_WORKERS, monkeypatch)
    assert workers.engine.call_count > before


@pytest.mark.parametrize("name", CASES)
def test_workers_change_no_result(name, workers, monkeypatch):
    check_same(small(**CASES[name]), workers, monkeypatch)


@pytest.mark.campaign
@pytest.mark.parametrize("name", LIBRARY if CAMPAIGN else ["patients-withdraw"])
def test_workers_change_no_result_of_the_library(name, workers, library_run, tmp_path, monkeypatch):
    reference = library_run(name).path
    before = workers.engine.call_count
    forget_baselines(monkeypatch)
    monkeypatch.setattr(worker_choice, "open_workers", lambda *_: nullcontext(workers))
    with_workers = run(load(name, SHORT_FORMS.get(name, ())), tmp_path / "r").path
    assert workers.engine.call_count > before
    assert stored_results(with_workers) == stored_results(reference)


def stored_results(path):
    facts = summary(path)
    tables = {table.name: table.read_bytes() for table in (path / "metrics").iterdir()}
    return facts["chain_head"], facts["trace_digest"], facts["test_score"], tables


def test_workers_change_no_bit_of_a_policy(workers, monkeypatch):
    settings = [*QUICK, "faults=[]", "rounds=1", "training.epochs=2"]
    check_same(load("dose-planning", settings), workers, monkeypatch)


def test_a_users_model_and_the_state_of_its_loop_travel(workers, monkeypatch):
    settings = [*QUICK, "rounds=3", "training.epochs=1", "training.batch_size=64"]
    with allowed():
        check_same(load(EXAMPLES / "moon.yaml", settings), workers, monkeypatch)


SCALED_TASK = """
import torch

class Task:
    scale = 1.0

    def __init__(self):
        self.distance = torch.nn.L1Loss()
        self.shifted = lambda outputs: outputs

    def output_shape(self, targets):
        Task.scale = float(targets.std())
        return (1,)

    def strata(self, targets):
        self.shifted = lambda outputs: outputs + float(targets.mean())
        return targets[:, 0] > 0

    def loss(self, outputs, targets):
        return self.distance(self.shifted(outputs), targets) / self.scale
"""
LOADING_LOOP = """
import sys, torch
from torch.utils.data import DataLoader

class Batches(list):
    pass

def train(model, round):
    # Only a forked process can have a lambda.
    options = {"collate_fn": lambda batch: batch} if sys.platform == "linux" else {}
    for inputs, targets in DataLoader(Batches(round.batches()), None, num_workers=1, **options):
        model.zero_grad()
        round.loss(model(inputs), targets).backward()
        with torch.no_grad():
            for each in model.parameters():
                each -= round.learning_rate * each.grad
"""


def check_own_task(code, settings, workers, monkeypatch, folder):
    (folder / "task.py").write_text(code)
    rows = "".join(f"{row % 7},{row % 11},{row % 7 * 5}\n" for row in range(300))
    (folder / "table.csv").write_text(f"a,b,y\n{rows}")
    keys = {
        "rounds": 1,
        "task": "task.py",
        "data": {"source": "table.csv", "targets": ["y"], "patient": "each-row"},
    }
    (folder / "own.yaml").write_text(json.dumps(SMALL | keys | settings))
    with allowed():
        check_same(load(folder / "own.yaml"), workers, monkeypatch)


def test_what_a_users_task_keeps_of_the_targets_travels(workers, monkeypatch, tmp_path):
    check_own_task(SCALED_TASK, {}, workers, monkeypatch, tmp_path)


@pytest.mark.parametrize("settings", [{}, {"privacy": {"epsilon": 8}}])
def test_a_random_loss_draws_the_same_in_a_worker(workers, monkeypatch, tmp_path, settings):
    code = SCALED_TASK.replace("self.shifted(outputs)", "outputs * torch.rand_like(outputs)")
    check_own_task(code, settings, workers, monkeypatch, tmp_path)


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_data_loader_may_have_processes_of_its_own(workers, monkeypatch, tmp_path):
    (tmp_path / "loop.py").write_text(LOADING_LOOP)
    keys = {"rounds": 1, "training": {"loop": "loop.py", "epochs": 1, "baselines": "none"}}
    (tmp_path / "own.yaml").write_text(json.dumps(SMALL | keys))
    with allowed():
        check_same(load(tmp_path / "own.yaml"), workers, monkeypatch)


def test_images_that_are_converted_when_read_travel(workers, monkeypatch):
    monkeypatch.setattr("tclearn.fl.data.dataset.EAGER_BYTES_MAX", 0)
    settings = [*QUICK, "rounds=1", "training.epochs=1", "training.scheme=fedavg"]
    check_same(load("segmentation", settings), workers, monkeypatch)


def test_all_trainings_of_a_round_begin_before_the_first_is_awaited(workers, monkeypatch):
    begun_at_first_wait = []
    before = workers.engine.call_count

    def counting_wait(*arguments):
        begun_at_first_wait.append(workers.engine.call_count - before)
        return await_result(*arguments)

    monkeypatch.setattr("tclearn.simulation.coalition.workers.await_result", counting_wait)
    play(small(rounds=1), workers)
    assert begun_at_first_wait[0] == 4


def test_hospitals_train_and_validate_in_workers_and_so_do_the_baselines(workers, monkeypatch):
    before = workers.engine.call_count
    results(small(rounds=1), workers, monkeypatch)
    baseline_count = 2 + 4 + 4
    assert workers.engine.call_count - before == 4 + 4 + baseline_count


def test_a_call_runs_in_another_process(workers):
    assert workers.begin(os.getpid).result() != os.getpid()


def test_a_worker_with_other_versions_is_refused(workers, monkeypatch):
    monkeypatch.setattr("tclearn.osutil.engines.versions.sources", lambda: bytes(32))
    with pytest.raises(EngineError, match="a worker has sources"):
        workers.begin(os.getpid).result()


def test_a_call_that_was_cancelled_with_its_pool_may_be_made_again():
    cancelled = Future()
    cancelled.cancel()
    with closing(LocalEngine(1)) as engine:
        assert engine.survives(cancelled)


def test_without_workers_a_discarded_computation_is_never_made():
    made = []
    pending = NO_WORKERS.begin(made.append, 1)
    assert not made
    pending.result()
    pending.result()
    assert made == [1]


def test_a_signal_ends_a_wait():
    with pytest.raises(Interrupted):
        Workers(stopped=lambda: signal.SIGTERM).begin(os.getpid).result()


def test_a_signal_after_the_last_block_skips_the_baselines(monkeypatch):
    forget_baselines(monkeypatch)
    heights = []
    stoppable = Workers(stopped=lambda: signal.SIGINT if 2 in heights else None)
    outcome = play(small(rounds=1), stoppable, lambda row: heights.append(row.height))
    assert (outcome.ending, outcome.stopped_by) == (Ending.INTERRUPTED, signal.SIGINT)
    assert outcome.accepted_count == 1
    assert not outcome.on_test.without
