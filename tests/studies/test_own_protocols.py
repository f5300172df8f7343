"""The library's studies of termination pass a correct protocol of one's own, and fail a faulty."""

import shutil

import pytest

from tclearn.studies.definition.plan import plan
from tests.support.own_code import EXAMPLES, allowed
from tests.support.studies import Here, run
from tests.support.study_files import load

pytestmark = pytest.mark.slow

NO_TIMEOUTS = """
from tclearn.protocols import TimerExpired
from tendermint import Protocol as Tendermint


class Protocol(Tendermint):
    def step(self, event):
        return () if isinstance(event, TimerExpired) else super().step(event)
"""
SMALL = {
    "two-thirds": [
        "hospitals=[4]",
        # Without the guided search, which takes minutes.
        "sweep.adversary.two-faced={faulty.fault: {kind: split}, question.of: agreement}",
    ],
    "liveness": [
        "hospitals=4",
        "faulty.count=[0, 1]",
        "expect=[{thresholds: {at_least: 1}}]",  # a third of four, instead of sixteen
        "time_limit=[10 min]",
        "protocol.round_timeout=[2 s]",
        "sweep.leaders={silent: {faulty.fault: {kind: silence}}}",
    ],
}


@pytest.mark.parametrize(
    ("name", "protocol", "passes"),
    [
        ("two-thirds", "tendermint.py", True),
        ("two-thirds", "hotstuff.py", True),
        ("two-thirds", "vote.py", True),
        ("two-thirds", "no_timeouts.py", False),
        ("liveness", "tendermint.py", True),
        ("liveness", "no_timeouts.py", False),
    ],
)
def test_a_study_with_a_late_gst_judges_an_own_protocol(tmp_path, name, protocol, passes):
    folder = shutil.copytree(EXAMPLES, tmp_path / "examples")
    (folder / "no_timeouts.py").write_text(NO_TIMEOUTS)
    settings = [*SMALL[name], f"protocol.name={folder / protocol}", "replications=8"]
    with allowed():
        results = run(plan(load(name, settings)), Here(), tmp_path / "study")
    assert results["expectations"][0]["met"] is passes
