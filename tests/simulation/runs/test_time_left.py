"""The estimate of a run, on a clock that only advances by the work that the run really does."""

import json
from dataclasses import dataclass, field

import pytest

from tclearn.fl.evaluation import scoring
from tclearn.fl.training import learning, stopwatch
from tclearn.loading.scenario import parse
from tclearn.simulation.runs.writing import time_left
from tclearn.simulation.runs.writing.resuming import open_resumable
from tclearn.simulation.runs.writing.running import resume_from, run
from tests.support.baselines import forget_baselines

pytestmark = pytest.mark.slow

SMALL = {
    "scenario": "small",
    "rounds": 4,
    "hospitals": 4,
    "signature": "Ed25519",
    "protocol": "majority",
    "model": {"kind": "logistic"},
}
FEDAVG = {"scheme": "fedavg", "epochs": 2}
MASKED = {"proof": {"norm_bound": 1}, "protection": {"aggregation": "masking"}}


@dataclass
class Machine:
    """A slow machine, and what a run has told on it."""

    sample_s: float = 0.1
    now_s: float = 0.0
    height: int = 0
    estimates: list = field(default_factory=list)
    """Each with the height and the time at which it was made."""
    said: list = field(default_factory=list)

    def progress(self, row):
        self.height = row.height

    def foresee(self, left):
        self.estimates.append((self.height, self.now_s, left))

    def run(self, folder, **keys):
        scenario = parse(json.dumps(SMALL | {"training": FEDAVG} | keys), "small.yaml")
        run(scenario, folder, self.progress, warn=self.said.append, foresee=self.foresee)


@pytest.fixture
def machine(monkeypatch):
    """Training on a sample takes `sample_s`, and scoring it half of that, as in a linear model."""
    machine = Machine()
    train_once = learning.train_once
    in_batches = scoring.in_batches

    def train_slowly(spec, base, sets, keys, training):
        batch_count = sum(len(range(0, len(each), training.batch_size)) for each in sets)
        machine.now_s += machine.sample_s * training.epochs * batch_count * training.batch_size
        return train_once(spec, base, sets, keys, training)

    def score_slowly(spec, samples):
        machine.now_s += machine.sample_s / 2 * len(samples)
        return in_batches(spec, samples)

    monkeypatch.setattr(learning, "train_once", train_slowly)
    monkeypatch.setattr(scoring, "in_batches", score_slowly)
    forget_baselines(monkeypatch)
    for module in (stopwatch, time_left):
        monkeypatch.setattr(module, "monotonic", lambda: machine.now_s)
    return machine


@pytest.mark.parametrize(
    "training",
    [FEDAVG, FEDAVG | {"baselines": "none", "epochs": 8}, {"epochs": 2}],
    ids=["fedavg", "no baselines", "one author in each round"],
)
def test_a_long_run_says_after_its_first_round_what_the_rest_takes(machine, tmp_path, training):
    machine.run(tmp_path / "run", training=training, model={"kind": "mlp", "hidden": [8]})
    height, then_s, left = machine.estimates[0]
    assert (height, left.round_count) == (1, 3)
    assert left.total_s == pytest.approx(machine.now_s - then_s, rel=0.1)
    assert machine.said[0].startswith("estimate: ")
    assert "for 3 rounds" in machine.said[0]
    assert ("baselines" in machine.said[0]) == ("baselines" not in training)


def test_a_masked_run_counts_rounds_and_not_blocks(machine, tmp_path):
    machine.run(tmp_path / "run", rounds=3, **MASKED)
    height, then_s, left = machine.estimates[0]
    assert (height, left.round_count) == (3, 2)  # after the keys, a collection and its model
    assert left.total_s == pytest.approx(machine.now_s - then_s, rel=0.1)


def test_quick_rounds_are_measured_together_and_a_short_run_says_nothing(machine, tmp_path):
    machine.sample_s = 0.001
    machine.run(tmp_path / "run", rounds=6)
    [(height, then_s, left)] = machine.estimates
    assert 2 < height < 6
    assert left.total_s == pytest.approx(machine.now_s - then_s, rel=0.1)
    assert machine.said == []


def test_an_estimate_from_a_slow_start_is_revised(machine, tmp_path):
    def warm_up(row):
        machine.height = row.height
        machine.sample_s = 0.01

    machine.progress = warm_up
    machine.run(tmp_path / "run")
    height, then_s, left = machine.estimates[-1]
    assert height == 2
    assert left.total_s == pytest.approx(machine.now_s - then_s, rel=0.1)
    assert [each.partition(":")[0] for each in machine.said] == ["estimate", "revised estimate"]


@pytest.mark.parametrize(("keys", "third_round"), [({}, 3), (MASKED, 7)])
def test_a_resumed_run_estimates_from_its_own_first_round(machine, tmp_path, keys, third_round):
    def fail(row):
        if row.round_count == 2:
            raise KeyboardInterrupt

    scenario = SMALL | keys | {"training": FEDAVG}
    folder = tmp_path / "run"
    with pytest.raises(KeyboardInterrupt):
        run(parse(json.dumps(scenario), "small.yaml"), folder, fail)
    with open_resumable(folder, None) as resumable:
        resume_from(resumable, machine.progress, foresee=machine.foresee)
    height, then_s, left = machine.estimates[0]
    assert (height, left.round_count) == (third_round, 1)
    assert left.total_s == pytest.approx(machine.now_s - then_s, rel=0.1)
