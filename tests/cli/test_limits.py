"""Too little disk, memory or address space gives a sentence, and a long run says so first."""

import json
import shutil

import pytest
import torch

from tclearn.errors import OUT_OF_MEMORY
from tclearn.fl.models.model_files import to_bytes
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.runs.writing import estimate
from tests.support.program import tclearn

pytestmark = pytest.mark.slow

GREEDY = """
import os
import torch

class Net(torch.nn.Linear):
    def __init__(self):
        super().__init__(30, 2)

    def forward(self, rows):
        if len(rows) >= int(os.environ.get("GREEDY_FROM", 10**6)):
            torch.empty(2**60, dtype=torch.uint8)
        return super().forward(rows)
"""
SMALL = """
scenario: small
hospitals: 4
rounds: 2
signature: Ed25519
training: {epochs: 1, baselines: none}
"""


@pytest.fixture(scope="module")
def place(tmp_path_factory):
    folder = tmp_path_factory.mktemp("limits")
    (folder / "net.py").write_text(GREEDY)
    (folder / "small.yaml").write_text(SMALL)
    (folder / "own.yaml").write_text(SMALL + "model: {kind: module, file: net.py, name: Net}")
    assert tclearn("run", "own.yaml", "--allow-code", "--out", "own", cwd=folder).returncode == 0
    return folder


@pytest.mark.parametrize("rows", ["1", "16"])
@pytest.mark.parametrize("line", ["run own.yaml", "audit own --level L5", "replay own"])
def test_a_failed_allocation_in_own_code_is_neither_a_bug_nor_a_finding(place, line, rows):
    done = tclearn(*line.split(), "--allow-code", cwd=place, variables={"GREEDY_FROM": rows})
    assert (done.returncode, done.stderr.splitlines()[0]) == (2, f"tclearn: {OUT_OF_MEMORY}")


@pytest.mark.parametrize(
    ("failing", "line"),
    [("runs.writing.measuring.write_tables", "--out full"), ("coalition.bootstrap.bootstrap", "")],
)
def test_a_failed_allocation_in_torch_is_a_sentence(place, monkeypatch, failing, line):
    monkeypatch.setattr(f"tclearn.simulation.{failing}", lambda *_, **__: torch.empty(2**58))
    done = tclearn("run", "small.yaml", *line.split(), cwd=place)
    assert (done.returncode, done.stderr.splitlines()[0]) == (2, f"tclearn: {OUT_OF_MEMORY}")
    if line:
        assert json.loads((place / "full/run.json").read_text())["reason"] == OUT_OF_MEMORY


def test_safetensors_gets_no_model_that_does_not_fit_the_memory():
    with pytest.raises(MemoryError):
        to_bytes({"weight": torch.zeros(1).expand(2**58)})


def test_a_run_that_cannot_fit_the_disk_is_refused_before_it_writes(place, monkeypatch):
    usage = shutil.disk_usage(place)._replace(free=10**8)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage)
    done = tclearn("run", "small.yaml", "--set", "rounds=100000", "--out", "a/b", cwd=place)
    assert done.returncode == 2
    assert (
        "a run of 100000 rounds needs about 4.6 GB, and the disk of a/b has 100.0 MB" in done.stderr
    )
    assert not (place / "a").exists()


def test_a_large_run_says_so_and_has_the_same_trace(place, monkeypatch):
    short = tclearn("run", "small.yaml", "--out", "short", cwd=place)
    monkeypatch.setattr(estimate, "LARGE_BYTES", 0)
    long = tclearn("run", "small.yaml", "--out", "long", cwd=place)
    assert "estimate" not in short.stdout
    assert long.stdout.startswith("estimate for 2 rounds: ")
    assert (place / "long/trace.jsonl").read_bytes() == (place / "short/trace.jsonl").read_bytes()


@pytest.mark.parametrize(
    "changes",
    [
        ["rounds=3", "proof={norm_bound: 1}", "model.hidden=[2000]"],
        ["rounds=2", "hospitals=10", "training.scheme=fedavg", "signature=ML-DSA-65"],
    ],
)
def test_the_estimate_of_the_disk_is_near_what_a_run_writes(changes, place):
    tclearn("run", "small.yaml", *(f"--set={each}" for each in changes), "--out", "r", cwd=place)
    written = sum(each.stat().st_size for each in (place / "r").rglob("*") if each.is_file())
    scenario = load(str(place / "small.yaml"), changes)
    expected = estimate.estimate_run(scenario, bootstrap(scenario))
    assert expected.least_bytes < written
    assert expected.size_bytes == pytest.approx(written, rel=0.3)


def test_charts_under_a_limit_on_address_space_give_a_sentence(place, monkeypatch):
    resource = pytest.importorskip("resource", reason="Windows lacks ulimit")
    monkeypatch.setattr(resource, "getrlimit", lambda _: (2**35, 2**35))
    sentence = "ulimit -v allows 32.0 GiB"
    done = tclearn("report", "own", cwd=place)
    assert (done.returncode, len(done.stderr.splitlines())) == (2, 1)
    assert sentence in done.stderr
    assert sentence in tclearn("doctor", "--quick", "--json", cwd=place).stdout
