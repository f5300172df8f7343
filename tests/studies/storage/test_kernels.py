"""Which processors may share a study, and how its trainings are divided among workers."""

import json
from concurrent.futures import Future
from dataclasses import replace
from math import nextafter

import pytest

from tclearn.studies.execution.cell import replications
from tclearn.studies.execution.outcomes import measure_run
from tclearn.studies.execution.replication import run_replication
from tclearn.studies.running import StudyInterruptedError, run_study
from tclearn.studies.scheduling.work import FixedCell, start_job
from tclearn.studies.storage.kernels import KernelsDifferError
from tests.support.own_code import allowed
from tests.support.studies import RATES, Here, files, planned

pytestmark = pytest.mark.slow

STUDY = """
study: s
fidelity: learning
scenario:
  hospitals: 3
  rounds: 1
  model: logistic
  signature: Ed25519
  training: {scheme: fedavg, steps: 1, baselines: none}
question: {kind: mean, of: test_score}
replications: 3
"""
FLOAT32 = "scenario.training.precision=float32"


class Processors(Here):
    """Labels each replication with the processor at its index, none of which is the client's."""

    def __init__(self, names, capacity=1):
        self.names = names
        self.capacity = self.backlog = capacity
        self.computed = []

    def submit(self, function, task, first, count):
        self.computed += range(first, first + count)
        result = function(task, first, count)
        future = Future()
        future.set_result(
            replace(result, versions={**result.versions, "processor": self.names[first]})
        )
        return future


def interrupt(study, out, engine):
    with pytest.raises(StudyInterruptedError):
        run_study(study, out, engine=engine, stopped=lambda: bool(engine.computed))


def test_a_portable_study_runs_and_resumes_on_any_processors(tmp_path):
    interrupt(planned(STUDY), tmp_path / "mixed", Processors("A"))
    others = Processors("BBC")
    run_study(planned(STUDY), tmp_path / "mixed", engine=others, resume=True)
    run_study(planned(STUDY), tmp_path / "here", engine=Here())
    assert others.computed == [1, 2]
    assert files(tmp_path / "mixed") == files(tmp_path / "here")
    kernels = json.loads((tmp_path / "mixed/study.json").read_bytes())["kernels"]
    assert [each["processor"] for each in kernels["used"]] == ["A", "B", "C"]


@pytest.mark.parametrize("correction", [(), ("replications=2",)])
def test_another_study_goes_on_only_with_the_kernels_of_its_first_worker(correction, tmp_path):
    interrupt(planned(STUDY, FLOAT32), tmp_path, Processors("A"))
    before = files(tmp_path, but=("lock",))
    study = planned(STUDY, FLOAT32, *correction)
    with pytest.raises(KernelsDifferError):
        run_study(study, tmp_path, engine=Processors("BBB"), resume=True)
    assert files(tmp_path, but=("lock",)) == before

    with pytest.raises(KernelsDifferError):  # it joins after the check
        run_study(study, tmp_path, engine=Processors("ABB"), resume=True)
    run_study(study, tmp_path, engine=Processors("AAA"), resume=True)
    assert json.loads((tmp_path / "study.json").read_bytes())["environment"]["processor"] == "A"


def test_a_refused_worker_loses_only_its_own_replications(tmp_path):
    study = planned(STUDY, FLOAT32, "replications=4")
    with pytest.raises(KernelsDifferError):
        run_study(study, tmp_path, engine=Processors("ABBA", capacity=4))
    engine = Processors("AAAA")
    run_study(study, tmp_path, engine=engine, resume=True)
    assert engine.computed == [1, 2]


def test_the_last_bit_of_a_loss_changes_no_row():
    scenario = planned(STUDY).families[0].task.scenario
    coalition, outcome, row = run_replication(scenario, "learning")
    assert row["final_loss"] == pytest.approx(outcome.final_loss, rel=1e-11)
    losses = {name: nextafter(getattr(outcome, name), 0) for name in ("first_loss", "final_loss")}
    assert measure_run(scenario, replace(outcome, **losses), coalition, "learning") == row


def test_an_own_rule_makes_a_small_model_depend_on_the_processor(tmp_path):
    rule = tmp_path / "rule.py"
    rule.write_text("def combine(updates, faulty):\n    return updates.mean(0)\n", "utf-8")
    with allowed():
        study = planned(STUDY, f"scenario.combination.rules=[{rule}]")
        assert not replications(study.families[0].task, 0, 1).is_portable


@pytest.mark.parametrize(
    ("study", "size"),
    [
        ((STUDY,), 1),
        ((STUDY, "fidelity=full"), 1),
        ((RATES,), 4),
        ((RATES, "fidelity=full", "replications={precision: 10 %}"), 4),
    ],
)
def test_only_a_fixed_number_of_trainings_is_sent_one_by_one(study, size):
    family = planned(*study).families[0]
    cell = family.cell(None)
    assert start_job(FixedCell(family, cell), cell, 4).next_batch(ahead=False).count == size
