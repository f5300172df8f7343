"""A stored scenario names no file outside its run."""

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.simulation.runs.stored.recorded import read_run_scenario
from tests.support.systems import needs_links


@pytest.mark.parametrize(
    ("folder", "keys"),
    [
        ("inputs", "costs: inputs/file.yaml"),
        (
            "hospitals",
            "withdraw: [{hospital: hospital-1, patients: hospitals/file.txt, from_round: 2}]",
        ),
    ],
)
@needs_links
def test_a_linked_folder_is_not_followed(tmp_path, folder, keys):
    run = tmp_path / "run"
    (run / folder).mkdir(parents=True)
    data = "data: {test_fraction: 20 %, semantics: 1}"
    (run / "scenario.yaml").write_text(f"scenario: x\n{data}\n{keys}\n")
    (tmp_path / "link").symlink_to(run)
    assert read_run_scenario(tmp_path / "link").name == "x"
    (run / folder).rename(tmp_path / "elsewhere")
    (run / folder).symlink_to(tmp_path / "elsewhere")
    with pytest.raises(ScenarioError, match=f"expected a file in {folder}/"):
        read_run_scenario(run)
