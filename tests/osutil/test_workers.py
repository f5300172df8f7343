"""The warnings of worker processes."""

from warnings import warn

import pytest

from tclearn.config.errors import BugWarning
from tclearn.osutil.workers import WorkerPool


@pytest.mark.slow
def test_a_worker_of_the_command_shows_only_the_warnings_of_bugs(monkeypatch, capfd):
    monkeypatch.setenv("PYTHONWARNINGS", "ignore")
    with WorkerPool(1) as pool:
        pool.submit(warn, "from a library", RuntimeWarning).result()
        pool.submit(warn, "a broken rule", BugWarning).result()
    printed = capfd.readouterr().err
    assert "a broken rule" in printed
    assert "from a library" not in printed
