"""Level L5 on another machine: distances instead of bits, a tolerance, and the run's kernels."""

import math
import os
import subprocess
import sys
from dataclasses import replace

import pytest
import torch

from tclearn import system
from tclearn.analysis.replay.distance import measure_distance
from tclearn.config.provenance import provenance
from tclearn.fl.models.model import MOMENTS, ModelSpec, initial_weights, to_bytes, zero_moments
from tclearn.fl.training import numerics
from tclearn.simulation.coalition import bootstrap
from tclearn.simulation.coalition.learning.batch_training import BatchTraining
from tclearn.simulation.runs.reading import inputs
from tests.support.program import in_a_process, one_object, tclearn

pytestmark = pytest.mark.slow

SMALL = """
scenario: small
rounds: 2
hospitals: 4
signature: Ed25519
model: {kind: mlp, hidden: [8]}
training: {scheme: fedavg, epochs: 1, baselines: none}
"""
WITHDRAWAL = "withdraw=[{patients: ['8'], hospital: hospital-2, from_round: 2}]"
IGNORED = "faults=[{kind: ignore-consent, hospital: hospital-2}]"
VARIABLES = ("ATEN_CPU_CAPABILITY", "MKL_CBWR", "ONEDNN_MAX_CPU_ISA")


def make_run(folder, *settings):
    (folder / "small.yaml").write_text(SMALL)
    words = [word for each in settings for word in ("--set", each)]
    done = tclearn("run", "small.yaml", *words, "-q", "--out", "run", cwd=folder)
    assert (folder / "run" / "run.json").exists(), done.stderr
    return folder / "run"


def audit(run, *words):
    done = tclearn("audit", run, "--level", "L5", "--json", *words)
    return done.returncode, one_object(done.stdout)


def move_to_another_machine(monkeypatch, error=1e-3):
    """From now on every update is off by this share, and the environment is another."""
    begin = BatchTraining.begin

    def add_error(trained):
        return replace(trained, delta=trained.delta * (1 + error))

    def begin_with_error(*arguments, **keywords):
        return begin(*arguments, **keywords).then(add_error)

    monkeypatch.setattr(BatchTraining, "begin", begin_with_error)
    here = replace(provenance(), environment={"processor": "other"})
    monkeypatch.setattr(inputs, "provenance", lambda: here)


def test_under_other_kernels_an_honest_run_is_valid_within_a_tolerance(tmp_path):
    run = make_run(tmp_path, "model.start=he", "validation.score=likelihood")
    kernels = {"ATEN_CPU_CAPABILITY": "default", "MKL_CBWR": "COMPATIBLE"}
    words = ("audit", run, "--level", "L5", "--tolerance", "0.01%", "--report", "audit.md")
    done = in_a_process(*words, cwd=tmp_path, variables=kernels)
    verdict = "VALID within a tolerance of 0.01 %"
    assert (done.returncode, done.stdout.splitlines()[-2]) == (0, verdict)
    page = (tmp_path / "audit.md").read_text()
    assert verdict in page
    assert "--tolerance 0.01%" in page


SCHEMES = {
    "sequential": ["training.scheme=sequential"],
    "mean": [],
    "median": ["combination={rules: [median]}"],
    "masked": ["rounds=1", "proof.norm_bound=1.0", "protection.aggregation=masking"],
}


@pytest.mark.parametrize("settings", SCHEMES.values(), ids=SCHEMES)
def test_the_distance_is_printed_and_only_a_larger_tolerance_accepts_it(
    tmp_path, monkeypatch, settings
):
    run = make_run(tmp_path, *settings)
    move_to_another_machine(monkeypatch, error=0.02)
    status, report = audit(run)
    assert (status, report["findings"], report["tolerance"]) == (3, [], None)
    assert report["distances"]
    assert all(0.01 < each["share"] < 0.08 for each in report["distances"])
    assert audit(run, "--tolerance", "1%")[0] == 3
    status, report = audit(run, "--tolerance", "8%")
    assert (status, report["verdict"], report["tolerance"]) == (0, "VALID", 0.08)


def test_a_cheat_is_far_away_and_is_neither_blamed_nor_cleared(tmp_path, monkeypatch):
    run = make_run(tmp_path, WITHDRAWAL, IGNORED)
    status, report = audit(run, "--tolerance", "99%")
    assert status == 1, "on the run's own machine, a tolerance takes back no finding"
    move_to_another_machine(monkeypatch)
    status, report = audit(run, "--tolerance", "0.2%")
    assert (status, report["findings"], report["culprits"]) == (3, [], [])
    first, second = (each["share"] for each in report["distances"])
    assert first < 0.002 < 0.01 < second
    (sentence,) = report["incomplete_because"]
    assert "at height 2." in sentence
    assert "largest" in tclearn("audit", run, "--level", "L5").stdout


def test_a_first_model_passes_only_within_the_tolerance(tmp_path, monkeypatch):
    run = make_run(tmp_path)
    make = bootstrap.make_first_model
    monkeypatch.setattr(bootstrap, "make_first_model", lambda seed, plan: make(seed + 1, plan))
    status, report = audit(run, "--tolerance", "50%")
    assert (status, report["distances"][0]["height"]) == (3, 0)
    assert "MODEL_DIFFERS" in report["incomplete_because"][0]


def test_an_applicant_that_never_joined_is_not_missed_by_the_simulation(tmp_path):
    notices = "notices=[{kind: join, hospital: hospital-4, from_round: 2}]"
    down_until_the_end = "faults=[{kind: crash, hospital: hospital-4, at: 1 ms, recover: 9 s}]"
    run = make_run(tmp_path, notices, down_until_the_end)
    assert not (run / "ledger" / "hospital-4").exists()
    assert audit(run)[0] == 0


@pytest.mark.parametrize(
    ("level", "tolerance"), [("L4", "1%"), ("L5", "1"), ("L5", "-1%"), ("L5", "small")]
)
def test_a_tolerance_that_means_nothing_is_refused(tmp_path, level, tolerance):
    done = tclearn("audit", tmp_path, "--level", level, f"--tolerance={tolerance}")
    assert (done.returncode, "--tolerance" in done.stderr) == (2, True)


def test_the_moments_of_fedadam_are_measured_on_their_own_scale():
    spec = replace(ModelSpec("logistic", 3, 2, ()), has_moments=True)
    weights, zeros = initial_weights(spec, 0), zero_moments(spec)
    base = to_bytes(weights | zeros)

    def model(step, moment):
        moved = {name: each + step for name, each in weights.items()}
        return to_bytes(moved | {name: torch.full_like(zeros[name], moment) for name in MOMENTS})

    assert measure_distance(spec, base, model(1, 1e-9), model(1.5, 1e-9)) == pytest.approx(0.5)
    assert measure_distance(spec, base, model(1, 1e-9), model(1, 3e-9)) == pytest.approx(2)
    assert measure_distance(spec, base, model(1, 1e-9), model(1, math.nan)) == math.inf
    assert measure_distance(spec, base, base, model(1, 0)) == math.inf


NOTEBOOK = """
import os

os.environ["ATEN_CPU_CAPABILITY"] = "default"  # stands for a choice of torch other than the pin
import torch

torch.nn.Linear(30, 2)(torch.randn(8, 30)).softmax(1)
del os.environ["ATEN_CPU_CAPABILITY"]

import tclearn

tclearn.run("small.yaml", "mine")
"""


@pytest.mark.skipif("avx2" not in system.processor_flags(), reason="nothing is pinned")
def test_a_run_after_torch_was_used_warns_and_is_reproduced_with_its_kernels(tmp_path):
    (tmp_path / "small.yaml").write_text(SMALL)
    clean = {name: value for name, value in os.environ.items() if name not in VARIABLES}

    def python(*words):
        command = [sys.executable, *words]
        return subprocess.run(
            command, cwd=tmp_path, env=clean, capture_output=True, text=True, check=False
        )

    assert "has chosen its DEFAULT kernels" in python("-c", NOTEBOOK).stderr
    done = python("-m", "tclearn", "audit", "mine", "--level", "L5", "--json")
    assert (done.returncode, one_object(done.stdout)["replayed"]["blocks"] > 0) == (0, True)


@pytest.mark.parametrize(
    ("stated", "adopted"),
    [
        ({"processor": "DEFAULT", "MKL_CBWR": "COMPATIBLE"}, ["default", "COMPATIBLE", None]),
        ({"processor": "AVX512", "MKL_CBWR": "unset"}, [None, None, None]),
        ({"processor": "AVX2", "MKL_CBWR": "\0", "ONEDNN_MAX_CPU_ISA": "?"}, [None, None, None]),
    ],
)
def test_a_run_chooses_only_known_kernels_that_the_processor_has(monkeypatch, stated, adopted):
    monkeypatch.setattr(os, "environ", {})
    monkeypatch.setattr(system, "processor_flags", lambda: frozenset({"avx2", "fma"}))
    numerics.adopt_kernels(stated)
    found = [os.environ.get(name) for name in VARIABLES]
    monkeypatch.undo()
    assert found == adopted
