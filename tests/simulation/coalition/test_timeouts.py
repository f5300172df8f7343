"""The proofs of a large model do not run into the timeouts of a scenario."""

import pytest

from tclearn.simulation.coalition import timeouts
from tclearn.simulation.coalition.costs import CostProfile
from tests.support.engine import run

MASKED = """
training: {epochs: 1, scheme: fedavg}
proof: {norm_bound: 1}
protection: {aggregation: masking}
"""


@pytest.mark.parametrize("is_large", [False, True])
def test_proofs_as_slow_as_those_of_resnet_18_get_their_time(tmp_path, monkeypatch, is_large):
    for name in ("prove_us", "check_us"):
        cost = getattr(CostProfile, name)
        monkeypatch.setattr(CostProfile, name, lambda self, _, cost=cost: cost(self, 11_194_278))
    if is_large:
        monkeypatch.setattr(timeouts, "UNEXTENDED_MAX", 0)
    assert run(tmp_path, MASKED, rounds=1).outcome.accepted_count == int(is_large)
