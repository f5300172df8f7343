"""Runs in which two features meet, each of which could spoil the other."""

import numpy as np
import pytest

from tclearn.config.user_code.permission import code_allowed
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.fl_only_limits import unsupported_reason
from tclearn.simulation.coalition.run import simulate
from tclearn.simulation.engine.directory import MemoryRun

pytestmark = pytest.mark.slow


def play(folder, text, *settings):
    scenario = parse(
        "scenario: pair\nsignature: Ed25519" + text,
        "pair.yaml",
        folder,
        ["training.baselines=none", *settings],
    )
    with code_allowed(True):
        coalition = bootstrap(scenario)
        if unsupported_reason(scenario) is None:
            return learn(scenario, coalition)
        return simulate(scenario, coalition, MemoryRun(), lambda _: None, lambda: None)


def accepted_scores(outcome):
    return [row.global_score for row in outcome.rounds if row.type == "accepted"]


def write_table(folder, **columns):
    rows = np.column_stack([*columns.values()])
    np.savetxt(folder / "table.csv", rows, "%.5g", ",", header=",".join(columns), comments="")


SLOW_DRIFT = """
rounds: 16
hospitals: 4
data: {source: table.csv, label: ill, global_fraction: 50 %}
model: {kind: logistic}
training: {scheme: fedavg, steps: 10, batch_size: 256, learning_rate: 0.5}
validation: {epsilon_global: auto, epsilon_local: auto}
faults: [{kind: poison, hospital: last, attack: drift.py, from_round: 4}]
"""
DRIFT = """
def poison_update(update, chance):
    moved = update * 0
    moved[0] = 1.5
    return moved
"""


def test_auto_lets_a_slow_attacker_take_two_points_of_a_large_g(tmp_path):
    a, b, noise = np.random.default_rng(1).normal(size=(3, 8000))
    write_table(tmp_path, a=a, b=b, ill=a + b + 0.3 * noise > 0)
    (tmp_path / "drift.py").write_text(DRIFT)
    scores = accepted_scores(play(tmp_path, SLOW_DRIFT))
    assert max(np.maximum.accumulate(scores) - scores) <= 20_000


ONLY_WOMEN = """
rounds: 6
hospitals: by-site
data: {source: table.csv, label: ill, site: site}
model: {kind: net.py}
training: {scheme: fedavg}
"""
NET = """
from torch import nn

def Model(inputs, classes):
    return nn.Sequential(nn.BatchNorm1d(inputs), nn.Linear(inputs, classes))
"""


def test_a_column_that_is_constant_at_one_hospital_leaves_batch_norm_working(tmp_path):
    rng, site = np.random.default_rng(1), np.arange(2400) % 4
    male, (age, noise) = rng.integers(2, size=2400) * (site > 0), rng.normal(size=(2, 2400))
    write_table(tmp_path, site=site, male=male, age=age, ill=male + 2 * age + noise / 2 > 0.3)
    (tmp_path / "net.py").write_text(NET)
    scores = accepted_scores(play(tmp_path, ONLY_WOMEN))
    assert len(scores) == 6
    assert scores[-1] > 900_000


NOISY_ROUNDS = """
rounds: 12
hospitals: 5
data: {source: low-dose}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1, learning_rate: 0.01, server: {learning_rate: 0.01}}
combination: {rules: [mean]}
faults: [{kind: poison, hospital: last, attack: gaussian, sigma: 1000}]
"""


@pytest.mark.parametrize(("first", "last"), [(2, 2), (1, 1), (2, 5)])
def test_fedadam_learns_on_after_rounds_of_noise(tmp_path, first, last):
    rounds = f"faults.0.from_round={first}", f"faults.0.until_round={last}"
    assert play(tmp_path, NOISY_ROUNDS, *rounds).on_test.coalition > 790_000


SEARCH = """
rounds: 5
hospitals: 5
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1, learning_rate: 0.02}
protocol: {name: pbft}
proof: {norm_bound: 4}
protection: {aggregation: masking, search: {}}
faults: [{kind: poison, hospital: last-1, attack: sign-flip, factor: 20, from_round: 3}]
"""


@pytest.mark.parametrize(
    "task",
    [
        "task: survival\ndata: {source: relapse}",
        "task: regression\ndata: {source: table.csv, targets: [y]}",
    ],
    ids=["survival", "regression"],
)
def test_the_search_finds_a_poisoner_in_a_task_without_classes(tmp_path, task):
    a, b, noise = np.random.default_rng(1).normal(size=(3, 1500))
    write_table(tmp_path, a=a, b=b, y=2 * a + b + 0.3 * noise)
    outcome = play(tmp_path, SEARCH + task)
    assert len(accepted_scores(outcome)) == 4
    assert "hospital-4" not in outcome.rounds[-1].authors
