"""Runs as on macOS and under conda, and runs whose files every system can hold."""

import json
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file

from tclearn import system
from tclearn.config.provenance import provenance
from tclearn.config.user_code.permission import code_allowed
from tclearn.config.user_code.plugins import read_siblings
from tclearn.crypto.digest import sha256
from tclearn.simulation.runs.writing import running
from tests.support.program import environment, summary, tclearn, unwrapped
from tests.support.studies import RATES
from tests.support.systems import needs_ulimit, windows_lacks

SMALL = {
    "scenario": "small",
    "rounds": 1,
    "hospitals": 4,
    "signature": "Ed25519",
    "model": {"kind": "mlp", "hidden": [33]},
    "training": {"scheme": "fedavg", "epochs": 1, "baselines": "none"},
}
RUN = ("run", "small.yaml", "--allow-code", "--out")
DEVICES = {
    "hospitals": ["aux", "con", "lyon", "nice"],
    "rounds": 2,
    "withdraw": [{"patients": "5 %", "from_round": 2}],
}


def write_scenario(folder, **keys):
    (folder / "small.yaml").write_text(json.dumps(SMALL | keys))


def succeed(*words, cwd):
    done = tclearn(*words, cwd=cwd)
    assert done.returncode == 0, done.stdout + done.stderr


def run_after(code, folder, out):
    """Run the command in a process that has executed some code first; return its output."""
    command = [sys.executable, "-c", f"{code}\nimport tclearn\ntclearn.main()", *RUN, out]
    unpinned = {name: value for name, value in environment().items() if name != "MKL_CBWR"}
    done = subprocess.run(command, cwd=folder, env=unpinned, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


def names_in(folder):
    return sorted(each.name for each in folder.iterdir())


@pytest.mark.slow
def test_hospitals_with_the_names_of_devices_get_other_folders(tmp_path):
    write_scenario(tmp_path, **DEVICES)
    succeed(*RUN, "r", cwd=tmp_path)
    assert names_in(tmp_path / "r/ledger") == ["aux_", "con_", "lyon", "nice"]
    assert names_in(tmp_path / "r/hospitals") == ["aux_", "con_", "lyon", "nice"]
    succeed("audit", "r", "--level", "L5", cwd=tmp_path)
    succeed("ledger", "show", "r", "1", "--replica", "aux", cwd=tmp_path)


@pytest.mark.slow
def test_such_hospitals_keep_their_names_in_json(tmp_path):
    write_scenario(tmp_path, **DEVICES)
    commands = ("replay r", "ledger log r", "ledger show r 1", "anchor r --out a.json", "audit r")
    for words in ([*RUN, "r"], *map(str.split, commands)):
        done = tclearn(*words, "--json", cwd=tmp_path)
        assert (done.returncode, '"aux"' in done.stdout, '"aux_"' in done.stdout) == (
            0,
            True,
            False,
        )
    (tmp_path / "earlier.json").write_text(done.stdout)
    succeed("audit", "r", "--resume-from", "earlier.json", "--anchor", "a.json", cwd=tmp_path)
    file = tmp_path / "r/run.json"
    summary = json.loads(file.read_text())
    assert list(summary["replicas"]) == DEVICES["hospitals"]
    summary["replicas"]["aux_"] = summary["replicas"].pop("aux")  # as release 0.5 wrote it
    file.write_text(json.dumps(summary))
    succeed("audit", "r", cwd=tmp_path)


@pytest.mark.slow
@windows_lacks("folders with the names of devices")
def test_an_earlier_run_with_such_folders_is_still_valid(tmp_path, monkeypatch):
    write_scenario(tmp_path, **DEVICES)
    release = replace(provenance(), sources=sha256(b"an earlier release"))
    with monkeypatch.context() as earlier:
        earlier.setattr(running, "provenance", lambda: release)
        earlier.setattr(system, "is_portable_name", lambda _: True)
        succeed(*RUN, "r", cwd=tmp_path)
    assert names_in(tmp_path / "r/ledger") == ["aux", "con", "lyon", "nice"]
    succeed("audit", "r", "--level", "L5", cwd=tmp_path)


def test_a_scenario_with_the_name_of_a_device_gets_another_folder(tmp_path, monkeypatch):
    monkeypatch.setattr(system, "is_usable_name", system.is_portable_name)  # as on Windows
    write_scenario(tmp_path, scenario="aux")
    succeed("run", "small.yaml", cwd=tmp_path)
    assert (tmp_path / "runs/aux_/run.json").is_file()


def test_a_study_with_the_name_of_a_device_is_found_again(tmp_path, monkeypatch):
    monkeypatch.setattr(system, "is_usable_name", system.is_portable_name)
    (tmp_path / "x.yaml").write_text(RATES.replace("study: rates", "study: aux"))
    for options in (), ("--resume",):
        succeed(
            "study", "x.yaml", "--set", "replications=1", "--workers", "1", *options, cwd=tmp_path
        )
    assert [each.name for each in (tmp_path / "studies").iterdir()] == ["aux_"]


def test_inputs_of_a_run_do_not_differ_by_case_alone(tmp_path):
    for name, code in {
        "a/Mine.py": "def combine(updates, faulty):\n    return updates.mean(0)\n",
        "b/mine.py": "def check(model, before, patients):\n    return True\n",
    }.items():
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(code)
    checks = ["global", "b/mine.py"]
    write_scenario(tmp_path, combination={"rules": ["a/Mine.py"]}, validation={"checks": checks})
    succeed(*RUN, "r", cwd=tmp_path)
    assert [name.lower() for name in names_in(tmp_path / "r/inputs")] == ["2-mine.py", "mine.py"]
    succeed("audit", "r", "--level", "L4", "--allow-code", cwd=tmp_path)


def test_an_import_finds_no_file_whose_name_has_another_case(tmp_path):
    (tmp_path / "model.py").write_text("import UNet")
    (tmp_path / "unet.py").touch()
    with code_allowed(True):
        assert read_siblings(tmp_path / "model.py") == {}


AS_ON_MACOS = """
import os, resource, sys

for name in ("fdatasync", "sched_getaffinity", "memfd_create"):
    vars(os).pop(name, None)
os.process_cpu_count = os.cpu_count  # as Python defines it without sched_getaffinity
resource.setrlimit(resource.RLIMIT_NOFILE, (32, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))

def hide_proc(event, arguments):
    if event == "open" and str(arguments[0]).startswith("/proc/"):
        raise FileNotFoundError(arguments[0])

sys.addaudithook(hide_proc)
"""


@pytest.mark.slow
@needs_ulimit
def test_a_run_needs_neither_fdatasync_nor_proc_nor_a_high_limit_of_open_files(tmp_path):
    write_scenario(tmp_path, hospitals=8)
    run_after(AS_ON_MACOS, tmp_path, "r")
    succeed("audit", "r", cwd=tmp_path)


TORCH_LIBRARY = Path(torch.__file__).with_name("lib") / "libtorch_cpu.so"
AS_UNDER_CONDA = f"""
import ctypes as c, sys

class ComputesWithMkl:
    def find_spec(self, name, path=None, target=None):
        if name == "numpy":
            one, factor = c.byref(c.c_int(1)), c.byref(c.c_float(1))
            a, out = (c.c_float * 1)(2), (c.c_float * 1)()
            multiply = c.CDLL({str(TORCH_LIBRARY)!r}).sgemm_
            multiply(b"N", b"N", one, one, one, factor, a, one, a, one, factor, out, one)

sys.meta_path.insert(0, ComputesWithMkl())
"""
needs_mkl = pytest.mark.skipif(
    not TORCH_LIBRARY.exists() or "avx2" not in system.processor_flags(),
    reason="calls the MKL of torch for Linux on x86-64",
)


@pytest.mark.slow
@needs_mkl
def test_a_numpy_that_shares_mkl_with_torch_changes_no_chain(tmp_path):
    write_scenario(tmp_path, training=SMALL["training"] | {"precision": "float32"})
    succeed(*RUN, "plain", cwd=tmp_path)
    run_after(AS_UNDER_CONDA, tmp_path, "shared")
    assert summary(tmp_path / "shared")["chain_head"] == summary(tmp_path / "plain")["chain_head"]


@pytest.mark.slow
@needs_mkl
def test_a_pin_that_came_too_late_is_not_recorded(tmp_path):
    write_scenario(tmp_path)
    text = run_after(f"{AS_UNDER_CONDA}import numpy", tmp_path, "r")
    assert "has chosen its MKL kernels" in unwrapped(text)
    assert summary(tmp_path / "r")["environment"]["MKL_CBWR"] == "unset"


LOOP = """
from torch.utils.data import DataLoader, default_collate
from rows import Rows

def collate(rows):
    return default_collate(rows)

def train(model, round):
    # One process shows enough, and each takes seconds to start.
    spawned = {"num_workers": 1, "multiprocessing_context": "spawn"}
    options = spawned if round.hospital == "hospital-4" else {}
    for inputs, targets in DataLoader(Rows(round.dataset), 64, collate_fn=collate, **options):
        model.zero_grad()
        round.loss(model(inputs), targets).backward()
        for each in model.parameters():
            each.data -= round.learning_rate * each.grad
    round.state["spawned"] = targets.new_tensor(len(options))
"""
ROWS = """
from torch.utils.data import Subset

class Rows(Subset):
    def __init__(self, dataset):
        super().__init__(dataset, range(len(dataset)))
"""


@pytest.mark.slow
def test_a_spawned_data_loader_gets_the_data_and_the_users_classes(tmp_path):
    (tmp_path / "rows.py").write_text(ROWS)
    (tmp_path / "loop.py").write_text(LOOP)
    write_scenario(tmp_path, training=SMALL["training"] | {"loop": "loop.py"})
    succeed(*RUN, "r", cwd=tmp_path)
    assert load_file(tmp_path / "r/hospitals/hospital-4/loop-state.safetensors")["spawned"]


@pytest.mark.slow
def test_annotations_may_name_what_only_a_type_checker_imports(tmp_path):
    (tmp_path / "own.py").write_text(
        "def mean(updates: Tensor, faulty: int) -> Tensor:\n    return updates.mean(0)\n\n"
        "def train(model: Module, round: LocalRound) -> None:\n"
        "    for each in model.parameters():\n        each.data += 0.01\n"
    )
    training = SMALL["training"] | {"loop": "own.py"}
    write_scenario(tmp_path, training=training, combination={"rules": ["own.py:mean"]})
    succeed(*RUN, "r", cwd=tmp_path)
    assert summary(tmp_path / "r")["status"] == "finished"
