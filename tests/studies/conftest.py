"""Spares the tests of commands the seconds that a worker process takes to start."""

from contextlib import nullcontext

import pytest

from tclearn.studies import running
from tclearn.studies.threshold import measuring
from tests.support.studies import Here


@pytest.fixture
def without_workers(monkeypatch):
    """Let `study` and `threshold` compute in this process; ``execution/`` tests the engines."""
    for module in (running, measuring):
        monkeypatch.setattr(module, "open_engine", lambda *_: nullcontext(Here()))
