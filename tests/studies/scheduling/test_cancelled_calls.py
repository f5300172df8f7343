"""A pool that is replaced cancels its waiting calls, and a study submits them again."""

from concurrent.futures import Future
from contextlib import nullcontext
from itertools import count

import pytest

from tclearn.studies import running
from tests.support.studies import Here, planned

pytestmark = pytest.mark.slow

POLLS_MAX = 30
STUDY = """
study: cancelled
fidelity: learning
scenario: {hospitals: 4, rounds: 1, model: logistic, training: {baselines: none}}
question: {kind: mean, of: test_score}
replications: 2
"""


class Cancelling(Here):
    """Cancels one call as `Executor.shutdown` does, without notifying those who wait."""

    def __init__(self, cancelled_call):
        self.cancelled_call = cancelled_call
        self.calls = []

    def submit(self, function, *arguments):
        self.calls.append(arguments)
        if len(self.calls) != self.cancelled_call:
            return super().submit(function, *arguments)
        future = Future()
        future.cancel()
        return future

    def survives(self, failed):
        return failed.cancelled()


@pytest.mark.parametrize("cancelled_call", [1, 2], ids=["check", "batch"])
def test_a_cancelled_call_is_submitted_again(cancelled_call, monkeypatch, tmp_path):
    engine = Cancelling(cancelled_call)
    monkeypatch.setattr(running, "open_engine", lambda *_: nullcontext(engine))
    polls = count()
    results = running.run_study(planned(STUDY), tmp_path, stopped=lambda: next(polls) > POLLS_MAX)
    assert engine.calls.count(engine.calls[cancelled_call - 1]) == 2
    assert results.facts.cells[0].replications == 2
