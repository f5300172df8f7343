"""A split forks SCP even if the first leaders of nomination are cut off from the proposer."""

import pytest

from tclearn.config.scenario import Scenario
from tclearn.simulation.consensus_only.trial import TrialTimeouts, build_trial
from tests.support.trials import run

NINE = ["x9502", "x9030", "x1708", "x5254", "x641", "x6661", "x1199", "x6229", "x2413"]
TEN = ["x354", "x7868", "x3427", "x6278", "x2862", "x6508", "x3732", "x1633", "x4069", "x5498"]
ORGANISATIONS = [{"threshold": 2, "validators": NINE[first::3]} for first in range(3)]


def build_split(hospitals, protocol, faulty=10, **keys):
    faults = [{"kind": "split", "faulty": faulty}]
    keys |= {"hospitals": hospitals, "protocol": {"name": "scp", **protocol}, "faults": faults}
    return build_trial(Scenario.model_validate({"scenario": "split", "rounds": 1, **keys}))


@pytest.mark.parametrize(
    ("hospitals", "protocol", "liar_count"),
    [
        (9, {"rule": "1/2"}, 1),
        (11, {"rule": "1/2", "round_timeout": "3 s"}, 1),
        (TEN, {"rule": "2/3"}, 4),
        (NINE, {"quorum_sets": {"default": {"threshold": 2, "inner_sets": ORGANISATIONS}}}, 1),
    ],
)
def test_a_split_forks_whichever_leaders_the_names_draw(hospitals, protocol, liar_count):
    ((_, blame),) = run(build_split(hospitals, protocol, liar_count)).forks
    assert len(blame.culprits) == liar_count


@pytest.mark.parametrize(
    ("hospitals", "protocol", "keys"),
    [
        (7, {"rule": "2/3"}, {}),
        (TEN, {"rule": "2/3"}, {"faulty": 3}),
        (9, {"rule": "1/2", "vote_timeout": "5 s"}, {}),
        (9, {"rule": "1/2", "name": "pbft"}, {}),
    ],
    ids=["early leader", "too few liars", "written", "pbft"],
)
def test_other_splits_keep_their_timeout(hospitals, protocol, keys):
    assert build_split(hospitals, protocol, **keys).waits.verdict_us == TrialTimeouts().verdict_us


@pytest.mark.parametrize("kind", ["crash", "silence"])
def test_a_split_forks_the_first_slot_whose_leader_is_up(kind):
    numbers = 557, 2428, 2931, 3035, 3519, 3702, 5812, 5815, 6791, 7035, 8382
    keys = {
        "hospitals": [f"x{number}" for number in numbers],
        "protocol": {"name": "scp", "rule": "1/2"},
        "faults": [{"kind": "split"}, {"kind": kind, "hospital": "x557"}],
    }
    scenario = Scenario.model_validate({"scenario": "split", "rounds": 2, **keys})
    ((fork, blame),) = run(build_trial(scenario)).forks
    assert (fork.slot, len(blame.culprits)) == (2, 2)
