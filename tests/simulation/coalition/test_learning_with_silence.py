"""Learning alone gives the result of a whole run if the leaders of all rounds are silent."""

import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import has_only_silent_leaders, learn
from tclearn.studies.execution.replication import full_outcome

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: silent
hospitals: 7
rounds: 2
signature: Ed25519
model: logistic
training: {scheme: fedavg, steps: 3, baselines: none}
faults: [{kind: silence, hospital: [hospital-1, hospital-2]}]
"""


@pytest.mark.parametrize(
    "setting", ["selection={}", "protocol.name=pbft", "training.scheme=sequential", "rounds=1"]
)
def test_blocks_and_model_equal_those_of_the_whole_run(setting):
    scenario = parse(SCENARIO, "silent", overrides=[setting])
    assert has_only_silent_leaders(scenario)
    learned = learn(scenario, bootstrap(scenario))
    whole = full_outcome(scenario)
    assert [row.type for row in learned.rounds] == [row.type for row in whole.rounds]
    assert (learned.model, learned.on_test) == (whole.model, whole.on_test)


def test_the_estimate_of_another_silence_is_right_if_no_agreement_is_late():
    scenario = parse(SCENARIO, "silent", overrides=["rounds=4", "selection={}"])
    whole = full_outcome(scenario)
    assert whole.accepted_count == 2
    assert learn(scenario, bootstrap(scenario)).model == whole.model


@pytest.mark.parametrize(
    "setting",
    [
        "faults=[{kind: silence, hospital: [hospital-1, hospital-2], from_round: 2}]",
        "faults=[{kind: silence, hospital: [hospital-1, hospital-2], until_round: 1}]",
        "faults=[]",
        "hospitals=6",
        "rounds=3",
    ],
)
def test_other_silences_need_a_whole_run(setting):
    assert not has_only_silent_leaders(parse(SCENARIO, "silent", overrides=[setting]))
