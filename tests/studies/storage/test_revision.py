"""A corrected study file: dotted keys, and the cells that `--resume` keeps."""

import pytest
from PIL import Image

from tclearn import load_study
from tclearn.config.errors import ScenarioError
from tclearn.studies.running import run_study
from tclearn.studies.storage.identity import compute_identity, digest_tasks
from tests.support.studies import RATES, Here, files, planned

FEW = RATES.replace("replications: 25", "replications: 2")
BASED = "study: s\nbase: selection\nquestion: {of: agreement}\nscenario:\n"


class Counting(Here):
    def __init__(self):
        self.computed = []

    def submit(self, function, task, first, count):
        self.computed += [(task.scenario.network.loss_ppm, first + at) for at in range(count)]
        return super().submit(function, task, first, count)


def resume(path, *overrides):
    engine = Counting()
    run_study(planned(FEW, *overrides), path, resume=True, engine=engine)
    return engine.computed


@pytest.mark.slow
def test_a_corrected_study_computes_only_what_is_new_and_loses_nothing(tmp_path):
    run_study(planned(FEW), tmp_path / "s", engine=Here())
    before = files(tmp_path / "s")
    changes = ("sweep.network.loss=[50 %, 10 %]", "replications=3")
    computed = resume(tmp_path / "s", *changes)
    assert computed == [(500_000, 2), (100_000, 0), (100_000, 1), (100_000, 2)]
    run_study(planned(FEW, *changes), tmp_path / "fresh", engine=Here())
    now = {name: data for name, data in files(tmp_path / "s").items() if "earlier" not in name}
    assert now == files(tmp_path / "fresh")
    assert files(tmp_path / "s/earlier/1") == before
    assert len(load_study(tmp_path / "s/earlier/1").replications) == 4
    assert resume(tmp_path / "s") == []  # the cell without loss comes from the first version


def test_a_cell_changes_with_the_content_of_its_data(tmp_path):
    table = tmp_path / "patients.csv"
    text = FEW.replace(
        "  rounds:", f"  data: {{source: {table}, label: ill, patient: each-row}}\n  rounds:"
    )
    digests = []
    for age in (50, 50, 51):
        table.write_text(f"age,ill\n{age},1\n")
        digests.append(digest_tasks(planned(text)))
    assert digests[0] == digests[1]
    assert set(digests[0]).isdisjoint(digests[2])


def test_a_study_and_its_cells_change_with_the_images_that_a_table_names(tmp_path):
    table = tmp_path / "patients.csv"
    table.write_text("scan,ill\na.png,1\n")
    data = f"  data: {{source: {table}, label: ill, patient: each-row, image: scan}}\n"
    digests = []
    for grey in (50, 50, 51):
        Image.new("L", (4, 4), grey).save(tmp_path / "a.png")
        study = planned(FEW.replace("  rounds:", f"{data}  rounds:"))
        digests.append({compute_identity(study), *digest_tasks(study)})
    assert digests[0] == digests[1]
    assert digests[0].isdisjoint(digests[2])


def test_dotted_keys_under_scenario_change_the_base_and_yield_to_overrides():
    text = BASED + "  training.epochs: 7\n  training.batch_size: 9\n  faults.0.factor: 5\n"
    scenario = planned(text, "training.batch_size=4").families[0].task.scenario
    training = scenario.training
    assert (training.scheme, training.epochs, training.batch_size) == ("fedavg", 7, 4)
    assert (scenario.faults[0].attack, scenario.faults[0].factor) == ("sign-flip", 5)


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("  rounds: 2\n  training.epochs: many\n", "x.yaml:6: training.epochs: expected"),
        ("  training: {epochs: 1}\n  training.epochs: 2\n", "x.yaml:6: .* sets this too"),
        ("  proof: null\n", "x.yaml:5: scenario.proof: no value; write 'none' to turn it off"),
    ],
)
def test_a_wrong_key_under_scenario_is_named_with_its_line(keys, message):
    with pytest.raises(ScenarioError, match=message):
        planned(BASED + keys)
