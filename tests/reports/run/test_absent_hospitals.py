"""A hospital that did not see a candidate is not said to have judged it."""

import pytest

from tests.support.program import tclearn

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: x
hospitals: 4
rounds: 1
model: logistic
signature: Ed25519
training: {baselines: none}
proof: {norm_bound: 5}
network: {latency: 1 s, tcp: false, uplink: unlimited}
protocol: {proposal_timeout: 2 s}
faults:
  - {kind: firewall, senders: [1, 2, 3], receivers: [4]}
  - {kind: crash, hospital: 4, at: 3 s}
"""


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Hospital 4 misses the first candidate, says so, and crashes."""
    folder = tmp_path_factory.mktemp("absent")
    (folder / "x.yaml").write_text(SCENARIO)
    done = tclearn("run", "x.yaml", "--out", "run", cwd=folder)
    assert done.returncode == 0, done.stderr
    return folder / "run"


def test_a_verdict_without_a_candidate_verifies_no_proof(run):
    shown = tclearn("ledger", "show", run, "1").stdout
    assert "1 had no proposal in time" in shown
    assert "verified by  hospital-1, hospital-2, hospital-3 (by" in shown
