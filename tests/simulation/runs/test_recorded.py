"""The scenario in a run's directory: it names no place, and goes where the run goes."""

import shutil
from pathlib import Path

import pytest

from tclearn.analysis.replay.audit import audit_by_replay
from tclearn.analysis.replay.replay_run import replay
from tclearn.config.errors import ScenarioError
from tclearn.loading.scenario import load, scenario_digest
from tclearn.simulation.coalition.costs import PROFILES
from tclearn.simulation.runs.stored.recorded import locate_run_data, read_run_scenario
from tests.support.recorded import SMALL, recorded
from tests.support.systems import needs_links

TEXT = f"""{SMALL}
data: {{source: ../ward.csv, label: ill, patient: each-row, test_fraction: 0 %}}
secrets: seed
costs: mine.yaml
network: {{graph: net.graphml}}
"""
GRAPH = """<graphml xmlns="http://graphml.graphdrawing.org/xmlns">
<key id="l" for="edge" attr.name="latency" attr.type="double"><default>25</default></key>
<graph edgedefault="undirected">{}</graph></graphml>"""


@pytest.fixture(scope="module")
def made(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with data, and a run that learned from them in a folder below."""
    folder = tmp_path_factory.mktemp("made")
    rows = [f"{number % 13},{number % 7},{number % 2}" for number in range(80)]
    (folder / "ward.csv").write_text("\n".join(["age,dose,ill", *rows]))
    (folder / "own").mkdir()
    shutil.copy(PROFILES / "default.yaml", folder / "own" / "mine.yaml")
    names = [f"hospital-{number}" for number in range(1, 5)]
    nodes = "".join(f'<node id="{name}"/>' for name in names)
    edges = "".join(f'<edge source="{names[0]}" target="{name}"/>' for name in names[1:])
    (folder / "own" / "net.graphml").write_text(GRAPH.format(nodes + edges))
    recorded(folder / "own", text=TEXT)
    return folder


def moved(made: Path, folder: Path) -> Path:
    """The run alone, somewhere else."""
    return Path(shutil.copytree(made / "own" / "run", folder / "sent" / "away"))


def test_nothing_in_a_run_says_where_it_was(made: Path) -> None:
    files = [path for path in (made / "own" / "run").rglob("*") if path.is_file()]
    assert [path.name for path in files if str(made).encode() in path.read_bytes()] == []


def test_a_recorded_scenario_is_the_one_that_was_run(made: Path) -> None:
    run = made / "own" / "run"
    assert scenario_digest(read_run_scenario(run)) == scenario_digest(
        load(made / "own" / "small.yaml")
    )
    assert scenario_digest(load(run / "scenario.yaml")) == scenario_digest(read_run_scenario(run))


@pytest.mark.slow
def test_a_run_that_was_moved_is_replayed_with_the_data_where_they_are(
    made: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    run = moved(made, tmp_path)
    without = audit_by_replay(run, "L4")
    assert not without.findings
    assert "the data were not found (ward.csv, SHA-256 " in without.unchecked[0]
    found = replay(run, lambda *_: None, data=made / "ward.csv")
    assert (found.replayed, found.differences, found.unchecked) == (True, (), ())
    shutil.copy(made / "ward.csv", tmp_path / "sent")  # beside the run
    beside = locate_run_data(read_run_scenario(run), run, None)
    assert beside is not None
    assert beside.data.files[""] == tmp_path / "sent" / "ward.csv"


@pytest.mark.slow
def test_changed_data_are_not_called_missing(made: Path, tmp_path: Path) -> None:
    run = moved(made, tmp_path)
    changed = tmp_path / "sent" / "ward.csv"
    changed.write_bytes((made / "ward.csv").read_bytes() + b"\n")
    reason = audit_by_replay(run, "L4").unchecked[0]
    assert f"{changed} differs" in reason
    assert "not found" not in reason


def test_no_other_file_is_read_in_the_place_of_the_data(made: Path, tmp_path: Path) -> None:
    run = moved(made, tmp_path)
    secret = tmp_path / "sent" / "ward.csv"
    secret.write_text("diagnosis\nsecret\n")
    assert locate_run_data(read_run_scenario(run), run, None) is None
    with pytest.raises(
        ScenarioError, match="is not the training data of the run: expected"
    ) as raised:
        locate_run_data(read_run_scenario(run), run, secret)
    assert "diagnosis" not in str(raised.value)


@pytest.mark.parametrize("link", [False, True])
@needs_links
def test_a_run_names_no_files_outside_of_it(made: Path, tmp_path: Path, link: bool) -> None:
    run = moved(made, tmp_path)
    outside = tmp_path / "other.yaml"
    outside.write_text("secret: 5")
    if link:
        (run / "inputs" / "mine.yaml").unlink()
        (run / "inputs" / "mine.yaml").symlink_to(outside)
    else:
        text = (run / "scenario.yaml").read_text()
        (run / "scenario.yaml").write_text(text.replace("inputs/mine.yaml", str(outside)))
    with pytest.raises(ScenarioError, match=r"costs: expected a file in inputs/, found"):
        read_run_scenario(run)
