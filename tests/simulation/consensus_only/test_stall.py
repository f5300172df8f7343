"""A proven stall violates termination at `protocol` fidelity as in a full run."""

import json

import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.run import run_trial
from tclearn.simulation.consensus_only.trial import build_trial
from tclearn.simulation.engine.simpy_clock import SimpyClock
from tclearn.studies.execution.replication import full_outcome

pytestmark = pytest.mark.slow

HALVES = [[1, 2], [3, 4]]
LOSSY = {"tcp": False, "loss": "20 %", "retransmit": "never"}
HALTS = {
    "crash": {"faults": [{"kind": "crash", "hospital": [3, 4], "at": "0 s"}]},
    "silence": {"faults": [{"kind": "silence", "hospital": [3, 4]}]},
    "partition": {"faults": [{"kind": "partition", "groups": HALVES}]},
    "crash and loss": {"faults": [{"kind": "crash", "hospital": [3, 4]}], "network": LOSSY},
}
DELAYS = {
    "a recovery": {"faults": [{"kind": "crash", "hospital": [3, 4], "recover": "2 h"}]},
    "a healing": {"faults": [{"kind": "partition", "groups": HALVES, "heal": "2 h"}]},
    "slow messages": {"network": {"latency": "2 h"}},
}


def load(protocol, **keys):
    small = {"scenario": "a", "hospitals": 4, "rounds": 1, "model": "logistic"}
    return parse(
        json.dumps(small | {"signature": "Ed25519", "protocol": protocol} | keys), "a.yaml"
    )


def judge_trial(scenario, **options):
    return run_trial(build_trial(scenario), **options).findings[Property.TERMINATION].status


@pytest.mark.parametrize("protocol", ["scp", "pbft", "majority"])
@pytest.mark.parametrize("name", HALTS)
def test_a_halt_for_good_is_violated_in_a_run_and_on_both_clocks(protocol, name):
    scenario = load(protocol, **HALTS[name])
    assert full_outcome(scenario).findings["termination"].status == "violated"
    assert judge_trial(scenario) == judge_trial(scenario, clock=SimpyClock()) == "violated"


@pytest.mark.parametrize("protocol", ["scp", "pbft"])
@pytest.mark.parametrize("name", DELAYS)
def test_what_comes_after_the_time_limit_leaves_a_trial_undecided(protocol, name):
    assert judge_trial(load(protocol, time_limit="30 min", **DELAYS[name])) == "undecided"


def test_a_time_limit_before_the_proof_leaves_a_halt_undecided():
    assert judge_trial(load("scp", time_limit="5 s", **HALTS["crash"])) == "undecided"
