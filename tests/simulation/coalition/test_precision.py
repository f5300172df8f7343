"""What `training.precision` means for a scenario, and what keeps float32."""

import csv

import pytest
import torch

from tclearn import load_run
from tclearn.config.errors import DataMismatchError
from tclearn.fl.models.model import ModelSpec
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.learning.setup.precision import is_portable
from tests.support.portable import computes_portably
from tests.support.program import tclearn

pytestmark = pytest.mark.slow

SMALL = ModelSpec("logistic", 4999, 2)
LARGE = ModelSpec("logistic", 5000, 2)


@pytest.mark.parametrize(
    ("setting", "model", "expected"),
    [
        ("training.precision=auto", SMALL, True),
        ("training.precision=auto", LARGE, False),
        ("training.precision=float64", LARGE, True),
        ("training.precision=float32", SMALL, False),
    ],
)
def test_auto_takes_float64_for_up_to_ten_thousand_parameters(setting, model, expected):
    assert is_portable(load("honest", [setting]), model) is expected


def test_a_network_with_few_parameters_and_many_operations_keeps_float32():
    assert computes_portably("scanners")
    assert not computes_portably("scanners", ["model.channels=[12, 16]"])


@pytest.mark.parametrize(
    "setting",
    [
        "training.device=cuda",
        "training.loop=own.py",
        "model={kind: module, file: own.py}",
        "task=own.py",
    ],
)
def test_own_training_and_a_gpu_keep_float32_and_refuse_float64(setting, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "own.py").touch()
    name = "survival" if setting.startswith("task") else "honest"
    assert not is_portable(load(name, [setting]), SMALL)
    with pytest.raises(DataMismatchError, match="float32"):
        is_portable(load(name, [setting, "training.precision=float64"]), SMALL)


TINY = """
scenario: tiny
hospitals: 5
rounds: 2
model: logistic
signature: Ed25519
training: {scheme: fedavg, epochs: 1, baselines: none, precision: float64}
expect: {containment: any}
"""
OWN_KEYS = """
combination: {rules: [clip, own.py]}
validation: {checks: [own.py]}
faults: [{kind: poison, hospital: 5, attack: own, file: own.py}]
"""
OWN_CODE = """
import torch

def combine(updates, faulty):
    assert updates.dtype == torch.float32
    return updates.mean(0)

def collude(own, honest, public):
    outputs = public.predict(public.global_set[0], own[0].clone().requires_grad_())
    assert own.dtype == honest.dtype == outputs.dtype == torch.float32
    return honest.mean(0)

def check(model, before, patients):
    assert model(patients[0]).dtype == torch.float32
    return True
"""


def run_tiny(folder, keys):
    (folder / "tiny.yaml").write_text(TINY + keys)
    done = tclearn("run", "tiny.yaml", "--allow-code", "--out", "run", cwd=folder)
    assert done.returncode == 0, done.stderr
    return folder / "run"


def test_own_rules_attacks_and_checks_and_the_final_model_get_float32(tmp_path):
    (tmp_path / "own.py").write_text(OWN_CODE)
    model = load_run(run_tiny(tmp_path, OWN_KEYS)).model()
    assert model(torch.zeros(1, 30)).dtype == torch.float32


def test_a_mimic_sends_an_exact_copy(tmp_path):
    keys = "combination: {rules: [mean]}\nfaults: [{kind: poison, hospital: 5, attack: mimic}]"
    table = run_tiny(tmp_path, keys) / "metrics" / "updates.csv"
    norms = [row["norm"] for row in csv.DictReader(table.read_text().splitlines())]
    assert (len(norms), len(set(norms))) == (10, 8)
