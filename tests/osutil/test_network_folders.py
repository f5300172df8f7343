"""A run goes on where a file system cannot flush or lock, and says once what it lacks."""

import errno
import os
import stat
import sys

import pytest

import tclearn
from tclearn import system
from tclearn.system import flush, flush_data  # the real ones, which conftest.py replaces later
from tests.support.program import called

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="it imitates mounts of Linux")

TINY = "{scenario: tiny, hospitals: 2, rounds: 1, training: {baselines: none}}"


@pytest.fixture
def mount(monkeypatch, tmp_path):
    """Let the system's calls fail with some error numbers; 0 is success."""

    def answer(number):
        if number:
            raise OSError(number, os.strerror(number))

    def imitate(*, folders=0, files=0, locks=0):
        def fsync(descriptor):
            answer(folders if stat.S_ISDIR(os.fstat(descriptor).st_mode) else files)

        monkeypatch.setattr(os, "fsync", fsync)
        monkeypatch.setattr(os, "fdatasync", fsync)
        monkeypatch.setattr("fcntl.flock", lambda *_: answer(locks))

    monkeypatch.setattr(system, "flush", flush)
    monkeypatch.setattr(system, "flush_data", flush_data)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "tiny.yaml").write_text(TINY)
    return imitate


@pytest.mark.parametrize(
    ("lacks", "counts"),
    [
        ({}, (0, 0)),
        ({"folders": errno.EINVAL}, (1, 0)),
        ({"locks": errno.ENOSYS}, (0, 1)),
        ({"folders": errno.EBADF, "files": errno.ENOTSUP, "locks": errno.ENOLCK}, (1, 1)),
    ],
)
def test_a_run_says_once_which_guarantee_it_lacks(mount, lacks, counts):
    mount(**lacks)
    status, _, said = called("run", "tiny.yaml", "--out", "run")
    assert status == 0, said
    assert (said.count("power failure"), said.count("cannot lock")) == counts
    assert called("audit", "run")[0] == 0


@pytest.mark.slow
def test_each_call_from_python_says_it(mount, capfd):
    mount(folders=errno.EINVAL, locks=errno.ENOLCK)
    tclearn.share(tclearn.run("tiny.yaml"), "copy")
    small = {"sweep": {"hospitals": [4]}, "replications": 2, "expect": []}
    tclearn.study("round-latency", settings=small, workers=1)
    said = capfd.readouterr().err
    assert (said.count("power failure"), said.count("cannot lock")) == (3, 3)


@pytest.mark.parametrize("what", ["folders", "files", "locks"])
def test_a_failing_disk_still_stops_a_run(mount, what):
    mount(**{what: errno.EIO})
    status, _, said = called("run", "tiny.yaml")
    assert status == 2
    assert os.strerror(errno.EIO) in said
