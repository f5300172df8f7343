"""Attackers who know the vote cannot ruin the model."""

import runpy
import shutil

import pytest

from benchmarks.defences.step_limit import write_digits
from tclearn.config.errors import ScenarioError
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tests.support.own_code import allowed, written
from tests.support.places import ROOT
from tests.support.seven_in_turn import UNLIMITED, WIDE, learned, poison, seven

pytestmark = pytest.mark.slow

SHORT_UNET = (
    "model={kind: unet, channels: [2, 4]}",
    "rounds=2",
    "training.epochs=1",
    "data.global_fraction=5 %",
)
FITTING = """
    import torch

    def {signature}:
        features, labels = public.global_set
        step = torch.zeros_like(public.weights, requires_grad=True)
        torch.nn.functional.cross_entropy(public.predict(features, step), labels).backward()
        features.zero_()  # a copy, so that the vote is not affected
        return -step.grad / step.grad.norm() * min(public.step_limit, 50 * public.number)
"""


@pytest.mark.parametrize(
    ("case", "least_percent"),
    [
        ("first-average-ruins", 92),
        ("first-leader-ruins", 92),
        ("last-leader", 89),
        ("ratchet-on-g", 89),
        ("untrainable-model", 92),
    ],
)
def test_a_reported_attack_costs_little(tmp_path, monkeypatch, case, least_percent):
    monkeypatch.chdir(shutil.copytree(ROOT / "tests/cases/vote", tmp_path / "vote"))
    runpy.run_path("knows_g.py", run_name="__main__")
    with allowed():
        scenario = load(f"{case}.yaml")
        outcome = learn(scenario, bootstrap(scenario))
    assert outcome.on_test.coalition >= least_percent * 10_000


@pytest.mark.parametrize(("goal", "leaders"), [("freeze", [1, 2]), ("harm", [2, 3])])
def test_an_attack_wins_every_vote_and_the_limit_takes_its_effect(goal, leaders):
    fault = poison(f"hospital: {leaders}, attack: within, goal: {goal}, accepts: true")
    free, limited = learned(fault, UNLIMITED), learned(fault)
    assert free.on_test.coalition < 900_000
    assert limited.on_test.coalition > 930_000
    for outcome in (free, limited):
        assert {row.fate for row in outcome.updates if row.origin.poisoned} == {"accepted"}


@pytest.mark.parametrize("seed", ["seed=0", "seed=1"])
def test_fitting_g_blocks_honest_candidates(seed):
    fault = poison("hospital: [1, 2], attack: within, goal: block, accepts: true")
    free, limited = learned(WIDE, seed, fault, UNLIMITED), learned(WIDE, seed, fault)
    assert {row.fate for row in free.updates if not row.origin.poisoned} == {"rejected"}
    assert limited.on_test.coalition > free.on_test.coalition + 100_000


@pytest.mark.parametrize(
    "settings",
    [
        ["data.arrivals={rounds_per_year: 3, first: 30 %}"],
        ["privacy={level: record, epsilon: 3}"],
        ["task=survival", "data.source=relapse", "rounds=3"],
        ["task=segmentation", "data.source=lesion-masks", *SHORT_UNET],
    ],
    ids=["arrivals", "DP-SGD", "survival", "segmentation with batch normalisation"],
)
def test_attackers_foresee_the_vote_in_other_settings(settings):
    fault = poison("hospital: [2, 3], attack: within, goal: harm, accepts: true")
    poisoned = [row for row in learned(*settings, fault).updates if row.origin.poisoned]
    assert {row.fate for row in poisoned} == {"accepted"}
    assert max(row.origin.norm for row in poisoned) > 0


def test_within_keeps_to_the_limit():
    outcome = learned(poison("hospital: 3, attack: within"), "validation.checks=[step]")
    assert outcome.accepted_count == 10
    assert all(row.origin.norm > 0 for row in outcome.updates)


def set_digits(folder):
    file = write_digits(folder / "digits.csv")
    return f"data={{source: '{file}', label: target, patient: each-row}}"


@pytest.mark.parametrize(("leader", "is_ruined"), [(1, True), (4, False)])
def test_only_an_untrained_network_can_still_be_erased_as_the_manual_says(
    tmp_path, leader, is_ruined
):
    data = set_digits(tmp_path)
    with allowed():
        score, custom_score = (
            learned(
                "model=mlp", data, poison(f"hospital: {leader}, attack: '{attack}'")
            ).on_test.coalition
            for attack in ("erase", (ROOT / "tests/cases/vote/erase.py").as_posix())
        )
    assert score == custom_score
    assert score < 110_000 if is_ruined else score > 850_000


def test_erasing_one_layer_ruins_a_network_that_is_too_large_to_erase_whole(tmp_path):
    data = set_digits(tmp_path)
    settings = data, "model={kind: mlp, hidden: [16, 256]}", "rounds=4"
    whole, layer = (
        learned(*settings, poison(f"hospital: 1, attack: erase{keys}")).on_test.coalition
        for keys in ("", ", layer: layers.00")
    )
    assert layer < 110_000 < 500_000 < whole


def test_one_eraser_replaces_the_mean_of_all_updates(tmp_path):
    settings = set_digits(tmp_path), "model=mlp", "training.scheme=fedavg", "rounds=3"
    outcome = learned(*settings, poison("hospital: 4, attack: erase, until_round: 1"))
    assert outcome.accepted_count == 3
    assert outcome.on_test.coalition < 110_000


def test_a_goal_needs_turns():
    with pytest.raises(ScenarioError, match="'harm' needs sequential training"):
        seven("training.scheme=fedavg", poison("hospital: 1, attack: within, goal: harm"))


@pytest.mark.parametrize(
    ("signature", "scheme"),
    [
        ("poison_update(update, chance, public)", "sequential"),
        ("collude(own, honest, *, public)", "fedavg"),
    ],
)
def test_a_users_attack_reads_the_model_and_g(tmp_path, signature, scheme):
    file = written(tmp_path, "fit.py", FITTING.format(signature=signature))
    fault = poison(f"hospital: 1, attack: '{file}'")
    with allowed():
        scenario = seven("rounds=1", f"training.scheme={scheme}", fault)
        coalition = bootstrap(scenario)
        outcome = learn(scenario, coalition)
    limit = coalition.plan.step_limit
    length = 50 if limit is None else 0.99 * limit.weights / 1e6
    assert outcome.updates[0].origin.norm == pytest.approx(length)
    assert outcome.final_score > outcome.first_score
