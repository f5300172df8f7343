"""The metric `membership_auc`, against `sees --patients` on the same run."""

import pytest

from tclearn.analysis.leakage.matrix import observe
from tclearn.simulation.runs.writing.running import run as store_run
from tclearn.studies.execution.cell import build_scenario
from tclearn.studies.execution.task import replication_seed
from tests.support.studies import Here, learning_row, planned, run

pytestmark = pytest.mark.slow

STUDY = """
study: leak
scenario:
  hospitals: 4
  rounds: 2
  signature: Ed25519
  training: {scheme: fedavg, baselines: none}
question: {kind: mean, of: membership_auc}
replications: 1
"""


def measure(folder, *settings):
    (cell,) = run(planned(STUDY, *settings), Here(), folder)["cells"]
    return {name: cell["measures"][name]["mean"] for name in ("membership_auc", "test_score")}


@pytest.mark.parametrize("fidelity", ["learning", "full"])
def test_a_study_measures_what_the_eavesdropper_of_sees_finds(fidelity, tmp_path):
    task = planned(STUDY).families[0].task
    scenario = build_scenario(task, replication_seed(task.seed, 0))
    store_run(scenario, tmp_path / "run")
    matrix, _ = observe(tmp_path / "run", lambda *_: None, patients=True)
    unasked = learning_row(scenario)
    assert unasked["membership_auc"] is None
    assert measure(tmp_path / "study", f"fidelity={fidelity}") == {
        "membership_auc": round(matrix.rows[0].membership.auc[0] * 1e6),
        "test_score": unasked["test_score"],
    }


def test_masks_and_noise_lower_the_auc_but_encrypted_transport_does_not(tmp_path):
    def auc(name, *settings):
        return measure(tmp_path / name, *settings)["membership_auc"]

    plain = auc("plain")
    assert auc("sealed", "scenario.protection.transport=hybrid") == pytest.approx(plain, rel=0.1)
    masking = "scenario.protection.aggregation=masking", "scenario.proof.norm_bound=1"
    assert auc("masked", *masking) < plain - 50_000
    assert auc("private", "scenario.privacy.epsilon=3") < plain - 50_000
