"""`--workers` and `--engine` of `run` and `audit`, with real processes and a real Dask cluster."""

import json
import os
import signal

import pytest

from tclearn.system import WORKERS_MAX
from tests.support.program import in_a_process, one_object, summary, tclearn
from tests.support.systems import needs_signals

SCENARIO = {
    "scenario": "small",
    "rounds": 2,
    "hospitals": 4,
    "signature": "Ed25519",
    "model": {"kind": "logistic"},
    "training": {"scheme": "fedavg", "loop": "loop.py", "epochs": 1},
    "proof": {"norm_bound": 1},
}
LOOP = """
import multiprocessing, os, signal, threading
from pathlib import Path

def train(model, round):
    if multiprocessing.parent_process() is not None:
        Path(f"worker-{{os.getpid()}}").touch()
        {in_a_worker}
    for inputs, targets in round.batches():
        model.zero_grad()
        round.loss(model(inputs), targets).backward()
        for parameter in model.parameters():
            parameter.data -= round.learning_rate * parameter.grad
"""
"""It does without `torch.optim`, which would load torch's compiler in every process."""
DIE = "os.kill(os.getpid(), signal.SIGKILL)"


def write(folder, in_a_worker="print('a line of the loop')"):
    (folder / "small.yaml").write_text(json.dumps(SCENARIO))
    (folder / "loop.py").write_text(LOOP.format(in_a_worker=in_a_worker))


def run(folder, out, *options, call=tclearn):
    return call("run", "small.yaml", "--allow-code", "--out", out, *options, cwd=folder)


def take_worker_ids(folder):
    marks = list(folder.glob("worker-*"))
    for each in marks:
        each.unlink()
    return [int(each.name.removeprefix("worker-")) for each in marks]


def results(path):
    facts = summary(path)
    return facts["chain_head"], facts["test_score"], (path / "trace.jsonl").read_bytes()


@pytest.fixture(scope="module")
def alone(tmp_path_factory):
    """The run of a single process."""
    folder = tmp_path_factory.mktemp("alone")
    write(folder)
    assert run(folder, "one", "--workers", "1").returncode == 0
    assert not take_worker_ids(folder)
    return folder / "one"


@pytest.mark.slow
@pytest.mark.parametrize("options", ["--workers 2", "--workers 1 --engine dask"])
def test_workers_and_a_cluster_give_the_chain_and_trace_of_one_process(alone, tmp_path, options):
    write(tmp_path)
    done = run(tmp_path, "x", "--json", *options.split(), call=in_a_process)
    assert done.returncode == 0, done.stderr
    assert one_object(done.stdout)["as_expected"]
    assert "a line of the loop" in done.stderr
    assert take_worker_ids(tmp_path)
    assert results(tmp_path / "x") == results(alone)


@pytest.mark.slow
def test_an_audit_repeats_the_trainings_in_workers(alone, tmp_path):
    words = "audit", alone, "--level", "L5", "--allow-code", "--workers", "2"
    assert tclearn(*words, cwd=tmp_path).returncode == 0
    assert take_worker_ids(tmp_path)


@pytest.mark.slow
def test_a_worker_that_dies_is_replaced(tmp_path):
    write(tmp_path, f"if not Path('died').exists(): Path('died').touch(); {DIE}")
    done = run(tmp_path, "two", "--workers", "2")
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "died").exists()
    run(tmp_path, "one")
    assert results(tmp_path / "two") == results(tmp_path / "one")


@pytest.mark.slow
def test_workers_that_die_again_and_again_are_a_sentence(tmp_path, monkeypatch):
    monkeypatch.setattr("tclearn.osutil.engines.local.RESTARTS_MAX", 0)
    write(tmp_path, DIE)
    done = tclearn("run", "small.yaml", "--allow-code", "--out=x", "--workers=2", cwd=tmp_path)
    assert done.returncode == 2
    assert "perhaps for lack of memory; use fewer with --workers" in done.stderr
    assert summary(tmp_path / "x")["status"] == "failed"


@pytest.mark.slow
@needs_signals
def test_ctrl_c_ends_a_run_and_its_workers_in_the_middle_of_a_training(tmp_path):
    first = "round.hospital == 'hospital-1'"
    write(tmp_path, f"{first} and os.kill(os.getppid(), signal.SIGINT); threading.Event().wait()")
    done = run(tmp_path, "x", "--workers", "2", call=in_a_process)
    assert done.returncode == 128 + signal.SIGINT
    assert "Traceback" not in done.stderr
    assert summary(tmp_path / "x")["status"] == "interrupted"
    with pytest.raises(ProcessLookupError):
        os.kill(take_worker_ids(tmp_path)[0], 0)


@pytest.mark.slow
def test_an_error_in_a_worker_names_the_users_line(tmp_path):
    write(tmp_path, "1 / 0")
    done = tclearn("run", "small.yaml", "--allow-code", "--workers=2", cwd=tmp_path)
    assert done.returncode == 2
    assert "loop.py:8: ZeroDivisionError" in done.stderr


@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        ("run quickstart --workers 0", f"--workers: expected 1 to {WORKERS_MAX}, found 0"),
        ("run quickstart --scheduler tcp://127.0.0.1:1", "--scheduler: requires --engine dask"),
        ("audit . --workers 2", "add --level L4"),
    ],
)
def test_options_that_contradict_each_other_are_refused(words, sentence, tmp_path):
    done = tclearn(*words.split(), cwd=tmp_path)
    assert done.returncode == 2
    assert sentence in done.stderr
    assert not list(tmp_path.iterdir())
