"""A model of one's own: its code runs only where somebody has typed so, and leaves in ONNX."""

import json
from base64 import b64decode
from pathlib import Path

import pytest

from tests.support.program import called

pytestmark = pytest.mark.slow

NETS = """
from pathlib import Path
from torch import nn

Path({mark!r}).write_text("was here")

class Small(nn.Module):
    def __init__(self, width):
        super().__init__()
        self.layers = nn.Sequential(nn.Linear(30, width), nn.Tanh(), nn.Linear(width, 2))

    def forward(self, features):
        return self.layers(features)
"""
SCENARIO = """
scenario: mine
hospitals: 4
rounds: 1
signature: Ed25519
model: {kind: module, file: nets.py, name: Small, arguments: {width: 5}}
training: {epochs: 1}
"""


@pytest.fixture(scope="module")
def place(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("own")
    (folder / "nets.py").write_text(NETS.format(mark=str(folder / "mark")))
    (folder / "mine.yaml").write_text(SCENARIO)
    return folder


def test_no_command_runs_the_code_of_a_scenario_unasked(place: Path) -> None:
    file, mark = place / "mine.yaml", place / "mark"
    status, _, err = called("run", file, "--out", place / "refused")
    assert status == 2
    assert "mine.yaml:6: model.file: nets.py (SHA-256 " in err
    assert err.rstrip().endswith("read it, and allow it with --allow-code")
    study = place / "study.yaml"
    study.write_text("study: s\nfidelity: learning\nbase: mine.yaml\nreplications: 2\n"
                     "question: {kind: mean, of: test_score}\n")  # fmt: skip
    assert called("study", study, "--workers", "1", "--out", place / "study")[0] == 2
    assert called("show", file, "--resolved")[0] == 0
    assert called("data", "split", file)[0] == 0
    assert not mark.exists()
    assert called("run", file, "--out", place / "run", "--allow-code", "--quiet")[0] == 0
    assert mark.read_text() == "was here"
    mark.unlink()
    run = place / "run"
    for words in (("audit", run, "--level", "L4"), ("replay", run)):
        status, out, _ = called(*words)
        assert status == 3
        assert "allow it with --allow-code" in " ".join(out.split())
    assert called("export-model", run, "--onnx", "--out", place / "no.safetensors")[0] == 2
    assert not mark.exists()
    assert called("audit", run, "--level", "L5", "--allow-code")[0] == 0
    chosen = ("--onnx", "--allow-code", "--out", place / "model.safetensors")
    assert called("export-model", run, *chosen)[0] == 0
    served = (place / "model.onnx").read_bytes()
    assert b".py" not in served, "it tells of no file of this machine"
    card = json.loads((place / "model.safetensors.card.json").read_text())
    said = json.loads(b64decode(card["payload"]))["subject"]
    assert {each["name"] for each in said} == {"model.safetensors", "model.onnx"}
    source = run / "inputs" / "nets.py"
    kept = source.read_text()
    source.write_text(f"{kept}\n# other\n")
    status, out, _ = called("audit", run, "--level", "L4", "--allow-code", "--json")
    source.write_text(kept)
    assert status == 1
    assert json.loads(out)["findings"][0]["code"] == "SCENARIO_DIFFERS"
