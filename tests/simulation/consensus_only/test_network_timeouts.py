"""The automatic timeouts of a trial allow for downlinks and TCP."""

import random

import pytest

from tclearn.config.scenario import Scenario
from tclearn.simulation.consensus_only.trial import build_trial
from tclearn.simulation.consensus_only.wire import derive_empty_value
from tests.support.campaign import tries
from tests.support.timing import LATENCIES
from tests.support.trials import run

pytestmark = pytest.mark.slow

RATES = ("unlimited", "10 kbit/s", "200 kbit/s", "5 Mbit/s")


def build(**keys):
    return build_trial(Scenario.model_validate({"scenario": "slow", **keys}))


@pytest.mark.campaign
def test_an_honest_trial_decides_every_candidate_in_its_first_view():
    for seed in range(tries(25, 200)):
        rng = random.Random(seed)
        count = rng.choice((4, 7))
        network = {
            "graph": rng.choice(("complete", "ring")),
            "latency": rng.choice(LATENCIES[:2]),
            "uplink": rng.choice(RATES),
            "downlink": rng.choice(RATES),
            "downlinks": {f"hospital-{rng.randint(1, count)}": rng.choice(RATES[1:])},
            "tcp": rng.random() < 0.5,
        }
        protocol = {"name": rng.choice(("scp", "pbft", "majority"))}
        outcome = run(
            build(seed=seed, hospitals=count, rounds=count, protocol=protocol, network=network)
        )
        for decisions in outcome.decisions.values():
            assert len(decisions) == count, seed
            assert all(each.value != derive_empty_value(each.slot) for each in decisions), seed
        assert set(outcome.views.values()) <= {1}, seed


def test_timeouts_that_suffice_stay():
    network = {"downlink": "100 Mbit/s", "tcp": True}
    assert build(network=network).waits == build().waits
