"""A command that reads a stored run's data again stops if it gets other rows than the run had."""

import pytest

import tclearn
from tclearn.datasets.semantics import LAST_WITH_PAST_RULES
from tclearn.loading import data
from tclearn.simulation.runs.reading import cohort
from tests.support.program import called

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: again
rounds: 2
hospitals: 4
signature: Ed25519
model: logistic
training: {baselines: none}
"""
COMMANDS = {
    "preprocessing": "export-model run --out model.safetensors",
    "cut-off": "export-model run --height 1 --out model.safetensors",
    "screening": "screen run --patients 2",
}


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("need", COMMANDS)
def test_another_split_stops_the_command(tmp_path, monkeypatch, need):
    run = tclearn.run(SCENARIO, "run", workers=1).path
    if need == "preprocessing":
        (run / "preprocessing.json").unlink()
    monkeypatch.setattr(data, "cohort_seed", lambda scenario: scenario.seed + 1)
    status, _, error = called(*COMMANDS[need].split())
    assert (status, LAST_WITH_PAST_RULES in error) == (2, True)
    assert not (tmp_path / "model.safetensors").exists()


def test_data_in_blocks_are_checked_by_their_counts(monkeypatch):
    settings = ["withdraw=[{patients: 10 %, from_round: 1}]"]
    run = tclearn.run(SCENARIO, "run", settings=settings, workers=1)
    (run.path / "preprocessing.json").unlink()
    run.model()

    def load_fewer(scenario, seed):
        fewer = scenario.data.model_copy(update={"test_fraction_ppm": 500_000})
        return data.load_timeline(scenario.model_copy(update={"data": fewer}), seed)

    monkeypatch.setattr(cohort, "load_timeline", load_fewer)
    with pytest.raises(tclearn.Error, match=LAST_WITH_PAST_RULES):
        run.model()
