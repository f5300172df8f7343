"""The share of models that voters of known reliability accept."""

import json
from math import sqrt

import pytest

from tclearn.simulation.consensus_only.values import accepts
from tclearn.studies.execution.cell import build_scenario, replications, trial_at
from tests.support.studies import planned

pytestmark = pytest.mark.slow

ROUNDS = 400
VOTERS = f"""
study: voters
scenario: {{hospitals: 7, rounds: {ROUNDS}, protocol: majority}}
verdicts: {{good: 90 %}}
faulty: {{count: [0, 1, 2], fault: {{kind: bias, verdict: reject}}}}
question: {{kind: mean, of: accepted_rate}}
"""


def measure(faulty, *settings):
    task = planned(VOTERS, *settings).families[0].cell(faulty).task
    row = json.loads(replications(task, 0, 1).lines[0])
    return row["accepted_rate"], trial_at(task, build_scenario(task, row["seed"]))


@pytest.mark.parametrize(("rejecters", "binomial"), [(0, 0.974), (1, 0.886), (2, 0.590)])
def test_seven_voters_accept_a_good_model_if_five_of_them_are_right(rejecters, binomial):
    share, _ = measure(rejecters)
    assert share == pytest.approx(binomial, abs=3 * sqrt(binomial * (1 - binomial) / ROUNDS))


@pytest.mark.parametrize("protocol", ["majority", "pbft", "scp"])
def test_exactly_the_rounds_with_a_quorum_of_approvals_count(protocol):
    share, trial = measure(2, f"protocol={protocol}", "rounds=12")
    honest = trial.hospitals[:5]
    approved = [all(accepts(trial, slot, name) for name in honest) for slot in range(1, 13)]
    assert 0 < share == sum(approved) / 12 < 1


def test_a_halted_coalition_accepts_nothing():
    assert measure(3, "faulty.fault={kind: silence}", "rounds=2", "time_limit=10 s")[0] == 0


def test_there_is_no_share_without_verdicts():
    assert measure(0, "verdicts.asked=false", "rounds=1")[0] is None


TRAINED = """
study: trained
scenario: {hospitals: 4, rounds: 4, model: logistic, signature: Ed25519}
training: {scheme: fedavg, steps: 3, baselines: none}
validation: {epsilon_global: 20 %, epsilon_local: 50 %}
question: {kind: mean, of: accepted_rate}
"""


@pytest.mark.parametrize("fidelity", ["learning", "full"])
@pytest.mark.parametrize(
    "fault", ["attack: sign-flip, factor: 1000, hospital: 1", "kind: silence, hospital: [1, 2]"]
)
def test_with_training_a_spoilt_or_halted_last_round_costs_a_quarter(fidelity, fault):
    study = planned(TRAINED, f"fidelity={fidelity}", f"faults=[{{{fault}, from_round: 4}}]")
    row = json.loads(replications(study.families[0].task, 0, 1).lines[0])
    assert row["accepted_rate"] == 3 / 4
