"""A run says when its model is bad, its training diverged or its norm bound is loose."""

import re

import numpy as np
import pytest

import tclearn as api
from tclearn.config.user_code.permission import code_allowed
from tclearn.fl.data import Samples
from tclearn.fl.tasks import CLASSIFICATION
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.fl_only_limits import unsupported_reason
from tclearn.simulation.coalition.run import simulate
from tclearn.simulation.engine.directory import MemoryRun
from tclearn.simulation.runs.measurements.false_shares import warn_of_false_shares
from tclearn.simulation.runs.measurements.model_quality import Comparison
from tclearn.simulation.runs.measurements.warnings import list_warnings
from tests.support.advice import read_advice
from tests.support.pretrained import write_pretrained
from tests.support.program import tclearn, unwrapped

pytestmark = pytest.mark.slow

SCENARIO = """\
scenario: warned
seed: 601
rounds: 8
signature: Ed25519
protocol: {name: majority}
hospitals: 4
model: {kind: mlp}
training: {scheme: fedavg, steps: 10, batch_size: 32, baselines: none}
"""
CORRELATION = """\
import statistics

class Task:
    scores = ("correlation",)
    def output_shape(self, targets): return (1,)
    def loss(self, outputs, targets): return (outputs - targets).square().mean()
    def tally(self, name, outputs, targets): return list(zip(outputs[:, 0], targets[:, 0]))
    def score(self, name, tallies): return int(499_999 * (1 + statistics.correlation(*tallies.T)))
"""


@pytest.fixture
def file(tmp_path, monkeypatch):
    rng = np.random.default_rng(0)
    rows = rng.normal(size=(2000, 8)).astype(np.float32)
    risk = rows[:, :3].sum(axis=1) + 2.5 * rng.normal(size=2000)
    is_ill = risk > np.quantile(risk, 0.95)
    np.savez(tmp_path / "rare.npz", features=rows, labels=is_ill.astype(int), patients=range(2000))
    np.savez(tmp_path / "risk.npz", features=rows, targets=risk[:, None], patients=range(2000))
    (tmp_path / "warned.yaml").write_text(SCENARIO)
    monkeypatch.chdir(tmp_path)
    return tmp_path / "warned.yaml"


def warnings_of(file, *settings):
    with code_allowed(True):
        scenario = load(file, list(settings))
        coalition = bootstrap(scenario)
        if unsupported_reason(scenario) is None:
            outcome = learn(scenario, coalition)
        else:
            outcome = simulate(scenario, coalition, MemoryRun(), lambda _: None, lambda: None)
        return "\n".join(list_warnings(scenario, coalition, outcome))


def test_a_useful_model_of_a_rare_class_gets_no_warning(file):
    assert warnings_of(file, "data.source=rare.npz", "training.class_weights=balanced") == ""


def test_a_model_that_predicts_one_class_gets_its_auroc(file):
    constant, one_class = warnings_of(file, "data.source=rare.npz").splitlines()
    assert "is 50.0 %, which is no better than a constant prediction (50.0 %)" in constant
    assert re.search(r"'0' for all of T, with an AUROC of [67]\d\.\d %", one_class)


@pytest.mark.parametrize(
    ("setting", "zeroed"),
    [
        ("proof.norm_bound=4", True),
        ("privacy={level: hospital, epsilon: 3, clip: 0.3}", True),
        ("proof=none", False),
    ],
)
def test_hospitals_whose_training_diverges_are_named(file, setting, zeroed):
    settings = "task=regression", "data.source=risk.npz", "training.learning_rate=9", "rounds=2"
    text = warnings_of(file, *settings, setting)
    assert "diverged at hospital-1, hospital-2, hospital-3, hospital-4: in 8 of 8" in text
    assert ("replaced by zeros" in text) is zeroed


def test_a_regression_that_learns_nothing_is_no_better_than_a_constant(file):
    settings = "task=regression", "data.source=risk.npz", "training.learning_rate=9", "rounds=1"
    text = warnings_of(file, *settings, "proof.norm_bound=4")
    assert "r2 on T is -6.1 %, which is no better than a constant" in text


def test_a_score_that_is_undefined_for_a_constant_does_not_end_the_run(file):
    file.with_name("mine.py").write_text(CORRELATION)
    assert warnings_of(file, "task=mine.py", "data.source=risk.npz", "rounds=2") == ""


@pytest.mark.parametrize(
    "settings",
    [
        [],
        ["proof.adaptive={floor: 10}"],
        ["privacy={level: hospital, epsilon: 8, clip: 0.3}"],
    ],
)
def test_a_loose_bound_is_warned_of(file, settings):
    loose = "rounds=3", "model={kind: logistic}", "proof.norm_bound=100", *settings
    assert re.search(r"norm bound (is|starts at) 100,", warnings_of(file, *loose))


def test_a_bound_near_the_stated_norm_is_not_loose(file):
    loose = "rounds=3", "model={kind: logistic}", "proof.norm_bound=100"
    norm = re.search(r"a norm of ([\d.]+)", warnings_of(file, *loose))[1]
    assert "norm bound" not in warnings_of(file, *loose, f"proof.norm_bound={norm}")


@pytest.mark.parametrize("defence", ["selection={}", "combination={}", "admission={}"])
def test_a_loose_bound_is_no_concern_beside_another_limit(file, defence):
    assert warnings_of(file, "rounds=3", "proof.norm_bound=100", defence) == ""


@pytest.mark.parametrize(
    ("count", "wrong", "expected"), [(40, 3, False), (40, 5, True), (5000, 90, False)]
)
def test_a_clear_loss_exceeds_two_standard_errors_and_two_points(count, wrong, expected):
    labels = np.arange(count) % 2
    samples = Samples(np.zeros((count, 1), np.float32), labels)
    perfect = np.column_stack((labels, np.ones(count)))
    flawed = np.column_stack((labels, np.arange(count) >= wrong))
    comparison = Comparison(CLASSIFICATION, "balanced-accuracy", samples)
    assert comparison.is_clearly_worse(flawed, [perfect, perfect]) is expected


def test_no_warning_separates_a_failed_expectation_from_its_advice(tmp_path):
    settings = "--set", "rounds=1", "--set", "validation.checks=[]"
    text = tclearn(
        "run", write_pretrained(tmp_path), "--allow-code", *settings, cwd=tmp_path
    ).stdout
    assert text.index("try --set") < text.index("\nwarning ")


def test_a_ruined_model_is_named_in_the_summary_and_on_the_page(tmp_path):
    file = write_pretrained(tmp_path)
    text = file.read_text().replace(", baselines: none", "").replace("rounds: 2", "rounds: 1")
    file.write_text(text + "validation: {checks: []}\nexpect: {containment: violated}\n")
    done = tclearn("run", file, "--allow-code", "--out", "run", cwd=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "warning the final model's balanced accuracy" in unwrapped(done.stdout)
    (warning,) = api.load_run(tmp_path / "run").facts.warnings
    assert "clearly worse than the model before round 1" in warning
    assert "clearly worse than the mean of the hospitals training alone" in warning
    tclearn("report", "run", "--out", "page.html", cwd=tmp_path)
    assert "clearly worse than the model before round 1" in (tmp_path / "page.html").read_text(
        "utf-8"
    )


@pytest.mark.parametrize(
    ("settings", "advice"),
    [
        (["hospitals=8"], ['protection.aggregation="masking"']),
        (["hospitals=7"], []),
        (["hospitals=5", "protection.openers=5"], ["protection.openers=4"]),
        (["hospitals=7", "protection.openers=6"], ["protection.openers=5"]),
        (["hospitals=8", "protection.aggregation=masking"], []),
        (["hospitals=8", "protection.aggregation=he-single-key"], []),
    ],
)
def test_false_shares_are_warned_of_where_tolerated_liars_can_spoil_a_sum(
    tmp_path, settings, advice
):
    file = tmp_path / "encrypted.yaml"
    file.write_text(
        "{scenario: encrypted, hospitals: 4, training: {scheme: fedavg}, proof: {norm_bound: 1.0},"
        " protection: {aggregation: he-threshold}}",
        "utf-8",
    )
    scenario = load(file, settings)
    assert read_advice(" ".join(warn_of_false_shares(scenario, bootstrap(scenario).plan))) == advice
