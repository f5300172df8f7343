"""Studies on real Dask workers that share no start time, processor or files with the client."""

import json
from contextlib import ExitStack, closing
from functools import partial
from itertools import count
from random import Random

import pytest

import tclearn
from tclearn import system
from tclearn.config.errors import InputChangedError
from tclearn.config.user_code.permission import code_allowed
from tclearn.osutil.engines import cluster
from tclearn.studies.errors import StudyError
from tclearn.studies.running import StudyInterruptedError, run_study
from tests.support.clusters import DASK_WARNINGS, cluster_here, worker_of
from tests.support.portable import OTHER_KERNELS
from tests.support.program import TIME_LIMIT_S
from tests.support.studies import RATES, Here, files, planned
from tests.support.systems import needs_path

pytestmark = [pytest.mark.slow, DASK_WARNINGS]

WAITING = "has no workers; waiting"
STUDY = """
study: table
fidelity: learning
scenario: {hospitals: 4, rounds: 1, model: logistic, training: {baselines: none}}
question: {kind: mean, of: test_score}
replications: 3
"""


def write_table(file, seed=0):
    rng = Random(seed)
    rows = [f"{rng.gauss(row % 2, 1):.3f},{rng.random():.3f},{row % 2}\n" for row in range(400)]
    file.write_text("marker,noise,ill\n" + "".join(rows))


def plan_on(table):
    write_table(table)
    return planned(
        STUDY, "data=" + json.dumps({"source": str(table), "label": "ill", "patient": "each-row"})
    )


def on_cluster(study, out, address, *, poll=0, action=lambda: None, resume=False):
    """Run a study, and act when it asks for that time whether to stop; it has its pins by then."""
    polls = count()

    def stopped():
        if next(polls) == poll:
            action()
        return False

    run_study(study, out, engine="dask", scheduler=address, stopped=stopped, resume=resume)


@pytest.mark.skipif("avx2" not in system.processor_flags(), reason="it has one set of kernels")
def test_a_late_worker_of_another_kind_gives_the_local_bytes_or_a_refusal(tmp_path, capfd):
    """The trials share one worker, because it takes seconds to load torch."""
    study = plan_on(tmp_path / "same.csv")
    local, remote = tmp_path / "local", tmp_path / "remote"
    run_study(study, local, engine=Here())
    with cluster_here(0) as running, ExitStack() as stack:
        address = running.scheduler_address
        worker = worker_of(address, **OTHER_KERNELS)
        on_cluster(study, remote, address, poll=3, action=lambda: stack.enter_context(worker))
        assert capfd.readouterr().err.count(WAITING) == 1
        assert files(remote) == files(local)
        ours, theirs = (json.loads((out / "study.json").read_text()) for out in (local, remote))
        assert ours["kernels"]["used"] != theirs["kernels"]["used"]

        table, out = tmp_path / "other.csv", tmp_path / "refused"
        with pytest.raises(InputChangedError, match=r"other\.csv is missing on the worker"):
            on_cluster(plan_on(table), out, address, action=table.unlink)
        with pytest.raises(InputChangedError, match=r"other\.csv has changed on the worker"):
            on_cluster(plan_on(table), out, address, action=lambda: write_table(table, seed=1))
        assert not out.exists()

        # Training in float32 must go on with the kernels with which it began.
        study = planned(STUDY, "training.precision=float32")
        with pytest.raises(StudyInterruptedError):
            run_study(study, out, engine=Here(), stopped=lambda: any(out.glob("parts/*")))
        saved = files(out)
        with pytest.raises(StudyError, match="use workers of the first kind"):
            on_cluster(study, out, address, resume=True)
        assert files(out) == saved


@needs_path("/proc/self/cwd")
def test_a_worker_is_held_to_the_clients_table_although_it_has_its_own_disk(tmp_path, monkeypatch):
    """A link to the working directory makes one path mean another folder in each process."""
    mount, ours, theirs = (tmp_path / name for name in ("mount", "ours", "theirs"))
    mount.mkdir()
    theirs.mkdir()
    study = plan_on(mount / "table.csv")
    mount.rename(ours)
    mount.symlink_to("/proc/self/cwd")

    monkeypatch.chdir(theirs)
    with cluster_here(0) as running, worker_of(running.scheduler_address):
        monkeypatch.chdir(ours)
        run_remotely = partial(on_cluster, study, tmp_path / "remote", running.scheduler_address)
        with pytest.raises(InputChangedError, match=r"table\.csv is missing on the worker"):
            run_remotely()
        write_table(theirs / "table.csv", seed=1)
        with pytest.raises(InputChangedError, match="has changed on the worker"):
            run_remotely()
        write_table(theirs / "table.csv")
        run_remotely()
    run_study(study, tmp_path / "local", engine=Here())
    assert files(tmp_path / "remote") == files(tmp_path / "local")


def test_own_code_and_what_it_imports_travel_to_a_worker(tmp_path):
    rule, sibling = tmp_path / "rule.py", tmp_path / "helpers.py"
    rule.write_text("from helpers import combine")
    sibling.write_text("def combine(updates, faulty):\n    return updates.mean(0)")

    def delete_code():
        rule.unlink()
        sibling.unlink()

    with code_allowed(True), cluster_here(1) as running:
        rules = json.dumps([str(rule)])
        study = planned(STUDY, "training.scheme=fedavg", f"combination.rules={rules}")
        run_study(study, tmp_path / "local", engine=Here())
        on_cluster(study, tmp_path / "remote", running.scheduler_address, action=delete_code)
    assert files(tmp_path / "remote") == files(tmp_path / "local")


def test_a_waiting_study_shows_its_backlog_and_can_be_stopped(tmp_path, capfd, monkeypatch):
    monkeypatch.setattr(cluster, "COUNT_S", 0.01)
    study = planned(RATES, "batch=1")
    polls = count()
    with cluster_here(0) as running, closing(cluster.start(running.scheduler_address, 1)) as engine:

        async def wanted_workers():
            return running.scheduler.adaptive_target("5s")

        def wants_five():
            assert next(polls) < TIME_LIMIT_S
            # Dask expects half a second of each of the 50 batches.
            return running.sync(wanted_workers) == 5

        with pytest.raises(StudyInterruptedError):
            run_study(study, tmp_path, engine=engine, stopped=wants_five)
    assert capfd.readouterr().err.count(WAITING) == 1


def test_python_takes_the_address_file_or_client_of_an_adaptive_cluster(tmp_path):
    from distributed import Client

    run_study(planned(RATES, "replications=2"), tmp_path / "local", engine=Here())
    with cluster_here(0) as running, Client(running) as client:
        running.adapt(minimum=0, maximum=1, interval="100ms", wait_count=10**6)
        client.write_scheduler_file(tmp_path / "s.json")
        for number, scheduler in enumerate(
            (client, running.scheduler_address, tmp_path / "s.json")
        ):
            out = tmp_path / str(number)
            task_count = running.scheduler.n_tasks
            tclearn.study(RATES, out, settings={"replications": 2}, scheduler=scheduler)
            assert running.scheduler.n_tasks == task_count + 2
            assert files(out) == files(tmp_path / "local")
        assert client.submit(abs, -1).result(TIME_LIMIT_S) == 1
