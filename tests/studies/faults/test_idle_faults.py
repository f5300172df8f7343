"""A run in which a fault never acted does not count as tolerated."""

import json
from pathlib import Path

import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.adversaries.fault_log import FaultAccount
from tclearn.studies.faults.idle_faults import count_idle_faults, is_untested
from tclearn.studies.measures import IDLE
from tclearn.studies.threshold.model_threshold import find_model_threshold
from tests.support.program import called
from tests.support.thresholds import (
    keep_attacks,
    only_poison,
    scorer_for,
    shorten_halts,
    shorten_search,
)

pytestmark = pytest.mark.usefixtures("without_workers")

STUDY = Path(__file__).parents[2] / "cases" / "accounts" / "idle-attackers-in-study.yaml"
SHORT = "replications=2", "signature=Ed25519", "training.baselines=none"


def study(folder, *settings):
    options = [f"--set={each}" for each in (*SHORT, *settings)]
    status, said, *_ = called("study", STUDY, "--out", folder / "out", "--workers", "1", *options)
    results = json.loads((folder / "out" / "results.json").read_text("utf-8"))
    return status, " ".join(said.split()), results


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        [],
        ["question={}", "question={kind: threshold, of: containment}", "replications=8"],
        [
            "fidelity=protocol",
            "scenario={hospitals: 12}",
            "question={}",
            "question={kind: threshold, of: termination}",
            "faulty.fault={kind: crash, at: 50 min}",
        ],
    ],
)
def test_idle_attackers_leave_a_threshold_undecided(tmp_path, settings):
    status, said, results = study(tmp_path, *settings)
    (threshold,) = results["thresholds"]
    assert not threshold["interval"][0]
    assert (status, threshold["decided"]) == (3, False)
    assert "never acted" in threshold["note"]
    assert "never acted" in said
    assert called("report", tmp_path / "out")[0] == 0


@pytest.mark.slow
@pytest.mark.parametrize("advice", ["faulty.placement=first", "scenario.rounds=12"])
def test_the_advice_lets_the_attackers_act(tmp_path, advice):
    _, said, results = study(tmp_path, advice, "faulty.count=[0, 2]", "replications=10")
    assert results["thresholds"][0]["decided"]
    assert results["thresholds"][0]["probes"][-1]["held"] == 10  # idle runs do not count
    assert "never acted" not in said


@pytest.mark.slow
def test_false_votes_on_honest_models_do_not_test_a_poison(tmp_path):
    # The bias makes sure that `accepts` changes a verdict, as an unusual L does by chance.
    dissent = "scenario.faults=[{kind: bias, hospital: 12, verdict: reject}]"
    accomplice = "faulty.fault={kind: poison, attack: sign-flip, accepts: true, from_round: 2}"
    status, said, results = study(tmp_path, dissent, accomplice, "faulty.count=[0, 1]")
    assert (status, results["thresholds"][0]["decided"]) == (3, False)
    assert "(poison) never acted" in said


@pytest.mark.slow
def test_a_mean_gets_a_note(tmp_path):
    _, said, _ = study(tmp_path, "question={kind: mean, of: test_score}")
    assert "Not every fault was tested" in said


ONE_ROUND = """
scenario: one
hospitals: 7
rounds: 1
signature: Ed25519
model: logistic
training: {steps: 1}
protocol: pbft
validation: {checks: [global], epsilon_global: 100 %}
"""


@pytest.fixture
def one_attack(monkeypatch):
    shorten_search(monkeypatch)
    keep_attacks(monkeypatch, "sign-flip x20")
    only_poison(monkeypatch)


@pytest.mark.slow
@pytest.mark.usefixtures("one_attack")
def test_threshold_tolerates_no_more_attackers_than_lead_or_vote_falsely(tmp_path, monkeypatch):
    shorten_halts(monkeypatch)
    file = tmp_path / "one.yaml"
    file.write_text(ONE_ROUND, "utf-8")
    options = ["--seeds", "1", "--margin", "99 %", "--workers", "1", "--json"]
    said = called("threshold", file, "--out", tmp_path / "out", *options)[1]
    model = json.loads(said)["thresholds"]["model"]
    assert (model["tolerated"], model["decided"]) == (1, False)
    assert "not tested with 2 attackers" in model["note"]


@pytest.mark.slow
@pytest.mark.usefixtures("one_attack")
def test_an_attacker_who_only_votes_falsely_is_tested_too():
    strict = parse(ONE_ROUND, "one", overrides=["validation.epsilon_global=3 %"])
    model = find_model_threshold(scorer_for(strict, margin="99 %"), 1, ledger_tolerated=2).tolerance
    assert (model.tolerated, model.decided) == (2, False)
    assert "not tested with 2 attackers" not in model.note


@pytest.mark.parametrize(("drop", "untested"), [(1, False), (5, True), (50, False)])
def test_idle_runs_do_not_dilute_a_drop_into_the_margin(drop, untested):
    assert is_untested([0, drop], [{IDLE: {"poison": 1}}, {}], margin=3) is untested


@pytest.mark.parametrize(("has_led", "idle"), [(True, {}), (False, {IDLE: {"hide": 2}})])
def test_one_hiding_leader_suffices_for_a_team_of_poisoners(has_led, idle):
    acts = [
        ("poison", "a", True),
        ("hide", "a", has_led),
        ("poison", "b", True),
        ("hide", "b", False),
    ]
    faults = [FaultAccount(kind=kind, hospitals=(name,), acted=acted) for kind, name, acted in acts]
    assert count_idle_faults(faults) == idle
