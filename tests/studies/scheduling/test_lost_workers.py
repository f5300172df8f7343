"""Work goes on without lost or unsuitable workers, and says that it is alive while it waits."""

import os
import signal
import time
from concurrent.futures import Future, wait
from contextlib import ExitStack, closing
from pathlib import Path
from queue import SimpleQueue

import pytest

import tclearn
from tclearn import system
from tclearn.cli_toolkit import bar
from tclearn.config.user_code.permission import code_allowed
from tclearn.config.user_code.plugins import PluginError
from tclearn.osutil import heartbeat
from tclearn.osutil.engines import cluster
from tclearn.osutil.engines.engine import CallKeepsFailing, await_result, mark_unsuitable
from tclearn.osutil.engines.local import RESTARTS_MAX, LocalEngine
from tclearn.studies.running import run_study
from tests.support.clusters import DASK_WARNINGS, cluster_here, worker_of
from tests.support.portable import OTHER_KERNELS
from tests.support.program import TIME_LIMIT_S, called
from tests.support.studies import RATES, Here, files, planned
from tests.support.systems import needs_signals

pytestmark = [pytest.mark.slow, DASK_WARNINGS]

SET_ASIDE = "continuing without the worker"
TRAINING = """
study: s
fidelity: learning
scenario:
  hospitals: 3
  rounds: 1
  model: logistic
  signature: Ed25519
  training: {scheme: fedavg, steps: 1, baselines: none}
question: {kind: mean, of: test_score}
replications: 8
"""


def die_once(mark):
    if not mark.exists():
        mark.touch()
        os._exit(1)


def test_local_workers_may_be_lost_often_if_no_call_keeps_failing(tmp_path, monkeypatch):
    monkeypatch.setattr("tclearn.osutil.engines.local.RESTARTS_MAX", 1)
    with closing(LocalEngine(1)) as engine:
        for number in range(RESTARTS_MAX - 2):

            def submit(mark=tmp_path / str(number)):
                return engine.submit(die_once, mark)

            assert await_result(engine, submit(), submit) is None


def linger(mark):
    time.sleep(1 if mark.exists() else TIME_LIMIT_S)


def test_the_call_that_kills_a_local_worker_is_blamed_and_not_its_neighbour(tmp_path, monkeypatch):
    monkeypatch.setattr("tclearn.osutil.engines.local.RESTARTS_MAX", 1)
    mark = tmp_path / "mark"
    with closing(LocalEngine(2)) as engine:

        def attempt():
            # The pool watches its second worker only after a further call.
            calls = [engine.submit(linger, mark), engine.submit(os._exit, 1), engine.submit(int)]
            wait(calls, TIME_LIMIT_S)
            return calls[:2]

        assert all(map(engine.survives, attempt()))
        mark.touch()
        neighbour, culprit = attempt()
        assert neighbour.exception() is None
        with pytest.raises(CallKeepsFailing):
            engine.survives(culprit)


def run_while_losing_workers(out, loss_count):
    """Run a study while Dask gives up each task with its first worker, and workers are lost."""
    import dask
    from distributed import SchedulerPlugin  # first, or undoing the setting drops all its defaults

    with (
        dask.config.set({"distributed.scheduler.allowed-failures": 0}),
        cluster_here(loss_count + 1) as running,
        closing(cluster.start(running.scheduler_address, 1)) as engine,
    ):
        scheduler = running.scheduler
        lost = []

        class Preemption(SchedulerPlugin):
            def transition(self, key, start, finish, *_, **__):
                if finish == "processing" and len(lost) < loss_count:
                    lost.append(scheduler.tasks[key].processing_on.address)
                    scheduler.loop.add_callback(scheduler.remove_worker, lost[-1], stimulus_id="x")

        scheduler.add_plugin(Preemption())
        run_study(
            planned(RATES, "sweep={network.loss: [0 %]}", "replications=2"), out, engine=engine
        )


def test_a_task_that_dask_gives_up_is_submitted_again(tmp_path):
    run_while_losing_workers(tmp_path, cluster.RESUBMISSIONS_MAX + 3)  # as one large node
    assert len((tmp_path / "results.csv").read_text().splitlines()) == 3


def test_a_task_that_keeps_losing_its_worker_names_its_cell(tmp_path, monkeypatch):
    monkeypatch.setattr(cluster, "INCIDENT_S", 1e-6)
    with pytest.raises(CallKeepsFailing) as raised:
        run_while_losing_workers(tmp_path, cluster.RESUBMISSIONS_MAX + 1)
    place, advice = raised.value.__notes__
    assert place.startswith("in cell 0001 (")
    assert advice.endswith("--resume")


def test_crashes_count_against_a_task_once_for_each_worker(monkeypatch):
    """Dask still lets a worker that was set aside take tasks, perhaps the same one many times."""
    monkeypatch.setattr(cluster, "INCIDENT_S", 1e-6)

    def crash_on(worker):
        error = CallKeepsFailing("it crashed too often")
        mark_unsuitable(error, worker)
        failed = Future()
        failed.set_exception(error)
        return failed

    with cluster_here(1) as running, closing(cluster.start(running.scheduler_address, 1)) as engine:
        for number in range(cluster.RESUBMISSIONS_MAX):
            assert engine.survives(crash_on(f"worker {number}"))
            assert engine.survives(crash_on("worker 0"))
        with pytest.raises(CallKeepsFailing):
            engine.survives(crash_on("one too many"))


@pytest.mark.parametrize("joins_late", [False, True])
def test_a_worker_without_tclearn_is_set_aside(joins_late, tmp_path, capfd):
    (tmp_path / "tclearn.py").write_text("raise ImportError('not installed')")
    run_study(planned(RATES), tmp_path / "local", engine=Here())
    with cluster_here(1) as running, ExitStack() as stack:
        address = running.scheduler_address
        starts = [worker_of(address, PYTHONPATH=str(tmp_path))]
        if not joins_late:
            stack.enter_context(starts.pop())
        engine = stack.enter_context(closing(cluster.start(address, 1)))
        for start in starts:
            stack.enter_context(start)
        run_study(planned(RATES), tmp_path / "remote", engine=engine)
    assert files(tmp_path / "remote") == files(tmp_path / "local")
    assert capfd.readouterr().err.count(SET_ASIDE) == 1


def test_a_worker_without_a_library_of_custom_code_is_set_aside_or_named(
    tmp_path, capfd, monkeypatch
):
    libraries = tmp_path / "libraries"
    libraries.mkdir()
    (libraries / "site_library.py").touch()
    monkeypatch.syspath_prepend(libraries)
    rule = tmp_path / "rule.py"
    rule.write_text(
        "import site_library\ndef combine(updates, faulty):\n    return updates.mean(0)"
    )
    with code_allowed(True), cluster_here(0) as running, worker_of(running.scheduler_address):
        study = planned(TRAINING, f"combination.rules=[{rule}]")
        options = {"engine": "dask", "scheduler": running.scheduler_address}
        with pytest.raises(PluginError) as raised:
            run_study(study, tmp_path / "out", **options)
        (address,) = running.scheduler.workers
        assert raised.value.__notes__[0].startswith(f"on the worker {address}")
        assert "install" in raised.value.__notes__[0]

        running.scale(1)
        running.wait_for_workers(2)
        assert run_study(study, tmp_path / "out", **options).facts.cells[0].replications == 8
    assert capfd.readouterr().err.count(f"{SET_ASIDE} {address}") == 1


@pytest.mark.skipif("avx2" not in system.processor_flags(), reason="it has one set of kernels")
def test_a_worker_that_rounds_differently_is_set_aside(tmp_path, capfd):
    study = planned(TRAINING, "training.precision=float32")
    with cluster_here(1) as running, worker_of(running.scheduler_address, **OTHER_KERNELS):
        run_study(study, tmp_path, engine="dask", scheduler=running.scheduler_address)
    assert len(tclearn.load_study(tmp_path).replications) == 8
    assert capfd.readouterr().err.count(SET_ASIDE) == 1


@pytest.fixture
def lines(monkeypatch, tmp_path):
    """The progress lines, without their pauses. The first with no workers interrupts the work."""
    printed = SimpleQueue()

    def write(line):
        if line.endswith("0 workers") and printed.empty():
            printed.put(line)
            os.kill(os.getpid(), signal.SIGINT)

    for module in heartbeat, bar:
        monkeypatch.setattr(module, "SILENCE_MAX_S", 0.05)
        monkeypatch.setattr(module, "write_stderr", write)
    monkeypatch.chdir(tmp_path)
    Path("rates.yaml").write_text(RATES)
    return printed


@needs_signals
def test_a_command_and_a_function_print_lines_while_they_wait_for_workers(lines):
    with cluster_here(0) as running:
        address = running.scheduler_address
        status, out, _ = called("study", "rates.yaml", "--engine", "dask", "--scheduler", address)
        assert (status, out) == (130, "")
        assert lines.get(timeout=TIME_LIMIT_S)
        with pytest.raises(KeyboardInterrupt):
            tclearn.study("rates.yaml", scheduler=address)
        assert lines.get(timeout=TIME_LIMIT_S)


def test_a_quiet_command_prints_nothing_while_it_waits(capfd, monkeypatch):
    for module in heartbeat, bar:
        monkeypatch.setattr(module, "SILENCE_MAX_S", 0)
    with (
        cluster_here(0) as running,
        bar.progress_bar(hidden=True),
        closing(cluster.start(running.scheduler_address, 1)) as engine,
    ):
        assert engine.capacity
    assert not capfd.readouterr().err
