"""How the Dask engine finds its scheduler, and what becomes of a call on a worker."""

import asyncio
import multiprocessing
import os
import socket
from contextlib import closing
from importlib import import_module

import pytest

from tclearn.config.user_code.plugins import Plugin, PluginError
from tclearn.osutil.engines import cluster, cluster_worker
from tclearn.osutil.engines.cluster_address import find_address
from tclearn.osutil.engines.engine import EngineError, WorkersLost, await_result
from tests.support.clusters import DASK_WARNINGS, cluster_here, worker_of
from tests.support.program import TIME_LIMIT_S

pytestmark = [pytest.mark.slow, DASK_WARNINGS]


def start_a_process():
    """Start a process as a DataLoader does, and return its status."""
    process = multiprocessing.Process(daemon=True)
    process.start()
    process.join()
    return process.exitcode


def test_a_local_cluster_needs_its_certificate_and_lets_a_call_start_processes():
    with closing(cluster.start(None, 1)) as engine:
        assert engine.submit(start_a_process).result(TIME_LIMIT_S) == 0
        with pytest.raises(EngineError, match="needs a certificate"):
            cluster.start(engine._cluster.scheduler_address, 1)


@pytest.fixture
def address():
    """A scheduler whose worker has two threads."""
    with cluster_here(1, threads_per_worker=2) as running:
        yield running.scheduler_address


@pytest.fixture
def engine(address):
    with closing(cluster.start(address, 1)) as connected:
        yield connected


def call(engine, function, *arguments):
    future = engine.submit(function, *arguments)
    future.exception(TIME_LIMIT_S)
    return await_result(engine, future, resubmit=None)


def spin():
    for _ in range(10**9):
        pass


def test_own_code_has_its_time_limit_on_a_worker(engine):
    with pytest.raises(PluginError, match=r"did not finish within 0\.05 s"):
        call(engine, spin_with_limit)


def spin_with_limit():
    Plugin(__file__, "spin", spin, 1).calling(spin, "in spin", 0.05)


def test_a_worker_with_several_threads_has_one_process_and_gets_advice(engine, capfd):
    futures = [engine.submit(os.getpid) for _ in range(6)]
    (pid,) = {future.result(TIME_LIMIT_S) for future in futures}
    assert pid != os.getpid()
    assert engine.capacity == 2
    assert capfd.readouterr().err.count("--nworkers CORES --nthreads 1") == 1


def hold_connection(place):
    with socket.create_connection(place) as connection:
        connection.recv(1)


def occupy_worker(engine):
    """Begin a call that lasts as long as the returned connection."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(TIME_LIMIT_S)
        engine.submit(hold_connection, server.getsockname())
        return server.accept()[0]


def test_a_stopped_study_leaves_the_worker_to_the_next(address, engine):
    with closing(cluster.start(address, 1)) as stopped:
        connection = occupy_worker(stopped)
    with connection:
        assert call(engine, abs, -1) == 1


def test_a_call_that_waits_in_a_thread_moves_to_a_later_worker(address, engine, monkeypatch):
    monkeypatch.setattr(cluster_worker, "_LOCK_TIMEOUT_S", 0.5)
    with occupy_worker(engine):
        waiting = engine.submit(abs, -1)
        with worker_of(address):
            assert waiting.result(TIME_LIMIT_S) == 1


def test_a_call_that_kills_its_process_fails_and_the_worker_goes_on(engine):
    with pytest.raises(WorkersLost, match=r"^the worker tcp:.* crashed too often"):
        call(engine, os._exit, 1)
    assert call(engine, abs, -1) == 1


def test_an_error_of_the_system_in_a_call_is_no_lost_scheduler(engine, tmp_path):
    with pytest.raises(FileNotFoundError) as raised:
        call(engine, os.stat, str(tmp_path / "missing"))
    assert raised.value.filename == str(tmp_path / "missing")


def test_each_call_checks_the_software_of_its_worker(engine, monkeypatch):
    with pytest.raises(EngineError, match="cannot run tclearn: No module named 'not_installed'"):
        call(engine, import_module, "not_installed")
    monkeypatch.setattr(cluster, "describe_versions", lambda learning: {"numpy": "0"})
    with pytest.raises(EngineError, match=r"^the worker tcp:.* has numpy "):
        call(engine, abs, -1)


@pytest.mark.parametrize("content", [b"", b"[]", b"{}", b"\xff"])
def test_a_scheduler_file_without_an_address_is_refused(content, tmp_path):
    (tmp_path / "s.json").write_bytes(content)
    with pytest.raises(EngineError, match=r"s\.json: holds no address"):
        find_address(tmp_path / "s.json")


@pytest.mark.parametrize("scheduler", ["missing.json", "", 8786])
def test_what_names_no_scheduler_is_refused(scheduler):
    with pytest.raises(EngineError, match="expected an address"):
        find_address(scheduler)


def test_tls_works_with_a_client_and_names_its_settings_without_one(tmp_path):
    import dask
    from distributed import Client, Security

    stranger = Security.temporary()
    missing = str(tmp_path / "missing.pem")
    wrong_settings = [
        (None, None, None),
        (missing, missing, missing),
        (stranger.tls_ca_file, stranger.tls_client_cert, stranger.tls_client_key),
    ]
    keys = [f"distributed.comm.tls.{key}" for key in ("ca-file", "client.cert", "client.key")]
    with cluster_here(1, protocol="tls://", security=True) as running:
        for settings in wrong_settings:
            with (
                dask.config.set(dict(zip(keys, settings, strict=True))),
                pytest.raises(EngineError, match="DASK_DISTRIBUTED__COMM__TLS__CA_FILE"),
            ):
                cluster.start(running.scheduler_address, 1)
        with Client(running) as client, closing(cluster.start(client, 1)) as engine:
            assert call(engine, abs, -1) == 1
    with pytest.raises(EngineError, match="not connected"):
        find_address(client)


async def write_to_a_peer_that_has_left(security):
    """Break a TLS connection in the thread of the running event loop."""
    from tornado.iostream import SSLIOStream

    def wrap(end, arguments, **options):
        context = arguments["ssl_context"]
        return SSLIOStream(context.wrap_socket(end, do_handshake_on_connect=False, **options))

    our_end, their_end = socket.socketpair()
    ours = wrap(our_end, security.get_listen_args("scheduler"), server_side=True)
    theirs = wrap(their_end, security.get_connection_args("worker"))
    await asyncio.gather(ours.wait_for_handshake(), theirs.wait_for_handshake())
    theirs.close()
    ours.write(b"late")
    assert ours.closed()


def test_a_broken_tls_connection_leaves_the_others_of_the_scheduler_open():
    with (
        cluster_here(1, protocol="tls://", security=True) as running,
        running.get_client() as client,
        closing(cluster.start(client, 1)) as engine,
    ):
        workers = set(running.scheduler.workers)
        running.sync(write_to_a_peer_that_has_left, running.security)
        assert call(engine, abs, -1) == 1
        assert set(running.scheduler.workers) == workers
