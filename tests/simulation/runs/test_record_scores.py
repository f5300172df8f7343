"""The comparison of arrivals with the first block never costs a finished run."""

import pytest

from tests.support.program import called, summary

pytestmark = pytest.mark.slow

SCENARIO = """\
scenario: growing
hospitals: 4
rounds: 3
signature: Ed25519
model: mlp
training: {scheme: fedavg, epochs: 1, baselines: none}
data: {arrivals: {first: 10 %, rate: 45 %, rounds_per_year: 1}}
privacy: {epsilon: 10, delta: 0.001}
expect: {learning: any}
"""


def test_a_run_ends_well_if_its_first_block_is_too_small_for_its_privacy(tmp_path):
    (tmp_path / "growing.yaml").write_text(SCENARIO)
    run = tmp_path / "run"
    status, out, err = called("run", tmp_path / "growing.yaml", "--out", run)
    assert status == 0, err
    assert "their gain was not measured: privacy.epsilon" in out
    assert summary(run)["records"]["years"] == []
    assert called("audit", run, "--level", "L5")[0] == 0
