"""The notebooks are stored with their outputs, and run from their first cell to their last."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

from docs.generators.notebooks import execute
from tests.support.places import ROOT
from tests.support.program import environment

pytestmark = pytest.mark.slow

NOTEBOOK = ROOT / "docs" / "notebooks" / "first-look.ipynb"
OWN_DATA = ROOT / "docs" / "notebooks" / "own-data.ipynb"
OWN_CODE = ROOT / "docs" / "notebooks" / "own-code.ipynb"
UNLIKE = ROOT / "docs" / "notebooks" / "unlike-hospitals.ipynb"


@pytest.mark.parametrize(
    "notebook", [NOTEBOOK, OWN_DATA, OWN_CODE, UNLIKE], ids=lambda path: str(path.stem)
)
def test_a_notebook_is_stored_with_the_outputs_of_one_whole_run(notebook: Path) -> None:
    cells = code_cells(json.loads(notebook.read_text("utf-8")))
    assert [cell["execution_count"] for cell in cells] == list(range(1, len(cells) + 1))
    assert cells[-1]["outputs"]
    assert not re.search(r"/(tmp|home|Users)/|site-packages", str(cells)), "a path of its author"


def code_cells(notebook: dict[str, Any]) -> list[dict[str, Any]]:
    return [cell for cell in notebook["cells"] if cell["cell_type"] == "code"]


@pytest.fixture(scope="module")
def executed(tmp_path_factory: pytest.TempPathFactory) -> list[dict[str, Any]]:
    """The cells of the notebook after a run of it."""
    return code_cells(execute(NOTEBOOK, tmp_path_factory.mktemp("notebook"), environment()))


def printed(cells: list[dict[str, Any]], beginning: str) -> str:
    """The text of the result of the cell that begins so."""
    (cell,) = [each for each in cells if each["source"].startswith(beginning)]
    return "".join(
        "".join(output["data"]["text/plain"])
        for output in cell["outputs"]
        if output["output_type"] == "execute_result"
    )


def test_the_notebook_runs_and_shows_what_its_words_say(executed: list[dict[str, Any]]) -> None:
    assert printed(executed, "!{program} run").startswith("('finished', 42, {'first': ")
    assert printed(executed, "overrides").strip() == "True"
    assert "rejected" in printed(executed, "run.rounds")
    assert "False" not in printed(executed, "study.thresholds")
    assert all(
        output["output_type"] != "stream" for cell in executed for output in cell["outputs"]
    ), "no program had anything to complain of"


def test_the_notebook_on_data_frames_runs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.mkdtemp", lambda: str(tmp_path))
    known: dict[str, Any] = {}
    for cell in json.loads(OWN_DATA.read_text("utf-8"))["cells"]:
        if cell["cell_type"] == "code":
            exec("".join(cell["source"]), known)  # noqa: S102 (ours, and quicker than a kernel)
    assert known["run"].scenario.hospitals == ("coast", "hills", "north", "south")
    honest, cheated = (known["runs"][name].summary["test_recalls"] for name in known["runs"])
    assert cheated["ill"] < honest["ill"]


def test_the_notebook_on_code_of_ones_own_runs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tempfile.mkdtemp", lambda: str(tmp_path))
    monkeypatch.chdir(tmp_path)
    known: dict[str, Any] = {}
    for cell in json.loads(OWN_CODE.read_text("utf-8"))["cells"]:
        first, *lines = cell["source"]
        if first.startswith("%%writefile "):
            Path(first.split()[1]).write_text("".join(lines))
        elif cell["cell_type"] == "code":
            exec("".join(cell["source"]), known)  # noqa: S102 (ours, and quicker than a kernel)
    mean, own = (known["runs"][rule].summary["test_score"]["coalition"] for rule in known["runs"])
    assert own > mean + 0.05, "the rule outweighs whom the mean obeys"
    kept = tmp_path / "mine" / "inputs" / "mine.py"
    assert kept.read_text() == (tmp_path / "mine.py").read_text()


def test_the_notebook_on_unlike_hospitals_shows_what_its_words_say(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    known: dict[str, Any] = {}
    for cell in json.loads(UNLIKE.read_text("utf-8"))["cells"]:
        if cell["cell_type"] == "code":
            exec("".join(cell["source"]), known)  # noqa: S102 (ours, and quicker than a kernel)
    alike, attacked = (known["on_test"](known[name]) for name in ("alike", "attacked"))
    assert (alike.loc["coalition"] > alike.loc["local"]).all(), "a coalition pays"
    assert alike.loc["local", 0.1] < alike.loc["local", 100], "where hospitals are unlike, most"
    assert attacked.loc["coalition", "mean"] < 0.8 < attacked.loc["coalition", "median"]
    assert len(json.loads(UNLIKE.read_text("utf-8"))["cells"]) == 10
