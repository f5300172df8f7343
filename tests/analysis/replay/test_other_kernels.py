"""Level L5 on another machine: distances instead of bits, a tolerance, and the run's kernels."""

import json
import math
import os
import shutil
import subprocess
import sys
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
import torch

from tclearn import system
from tclearn.analysis.replay.distance import measure_distance
from tclearn.config.provenance import provenance
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.models.model_files import MOMENTS, to_bytes, zero_moments
from tclearn.fl.training import numerics
from tclearn.fl.update import Delta
from tclearn.simulation.coalition import bootstrap
from tclearn.simulation.coalition.learning.training.batch_training import BatchTraining
from tclearn.simulation.runs.reading import inputs
from tests.support.program import in_a_process, one_object, tclearn

pytestmark = pytest.mark.slow

SMALL = """
scenario: small
rounds: 2
hospitals: 4
signature: Ed25519
protocol: {name: majority}
ledger: {witnesses: 1}
model: {kind: mlp, hidden: [8]}
training: {scheme: fedavg, epochs: 1, baselines: none, precision: float32}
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
        return replace(trained, delta=Delta(trained.delta.to_tensor() * (1 + error)))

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
    ("level", "tolerance"), [("L3", "1%"), ("L5", "1"), ("L5", "-1%"), ("L5", "small")]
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


WIDE = """
scenario: wide
rounds: 1
hospitals: 4
signature: Ed25519
protocol: {name: majority}
ledger: {witnesses: 1}
data: {source: wide.csv, label: y, patient: each-row}
model: logistic
training: {scheme: fedavg, learning_rate: 0.002}
"""


@pytest.fixture(scope="module")
def wide_run(tmp_path_factory):
    """Its baselines are fitted to 320 correlated columns, with the kernels of an old processor."""
    folder, rng = tmp_path_factory.mktemp("wide"), np.random.default_rng(14030)
    causes = rng.normal(size=(1200, 12))
    cells = causes[:, :1] + causes[:, np.arange(320) % 12] + rng.normal(0, 0.3, (1200, 320))
    outcome = causes[:, 1] - causes[:, 2] + cells[:, 3] - cells[:, 15] + rng.normal(0, 0.7, 1200)
    table = pd.DataFrame(cells.round(2)).add_prefix("m").assign(y=(outcome > 0).astype(int))
    table.to_csv(folder / "wide.csv", index=False)
    (folder / "wide.yaml").write_text(WIDE)
    words = "run", "wide.yaml", "--out", "run", "--workers", "1", "-q"
    in_a_process(*words, cwd=folder, variables={"OPENBLAS_CORETYPE": "Sandybridge"})
    return folder / "run"


def edit_summary(run, name, edit):
    copy = shutil.copytree(run, run.with_name(name))
    stated = json.loads((copy / "run.json").read_text())
    edit(stated)
    (copy / "run.json").write_text(json.dumps(stated))
    return copy


@pytest.mark.skipif("avx2" not in system.processor_flags(), reason="it has one set of kernels")
def test_other_kernels_of_baselines_excuse_the_baselines_and_nothing_else(wide_run):
    def edit(stated):
        stated["test_score"]["pooled"] += 17  # whether rounding does so depends on the processor
        stated["trace_events"] += 1

    status, report = audit(edit_summary(wide_run, "edited", edit))
    assert (status, [each["expected"].split()[0] for each in report["findings"]]) == (
        1,
        ["trace_events"],
    )
    status, report = audit(wide_run)
    assert (status in (0, 3), report["findings"]) == (True, [])
    assert all("kernels of linear baselines" in each for each in report["incomplete_because"])


def test_under_the_same_kernels_a_false_baseline_is_a_finding(tmp_path):
    run = make_run(tmp_path, "model=logistic", "training.baselines=all")
    edited = edit_summary(run, "edited", lambda stated: stated["test_score"].update(pooled=1))
    assert (audit(run)[0], audit(edited)[0]) == (0, 1)

    def claim_other_kernels(stated):
        stated["environment"]["baseline kernels"] = "others"
        stated["performance"]["scores"][0]["baselines"]["pooled"] = 1

    excused = edit_summary(edited, "excused", claim_other_kernels)
    assert tclearn("replay", excused).returncode == 3

    def forge(stated):
        stated["test_score"]["coalition"] = 1
        stated["dimensions"] = None

    _, report = audit(edit_summary(excused, "forged", forge))
    places = {finding["expected"].split()[0] for finding in report["findings"]}
    assert places == {"test_score.coalition", "dimensions"}  # the intact table is not blamed


def test_a_key_that_another_version_did_not_write_is_named_without_blame(tmp_path, monkeypatch):
    def remove_keys(stated):
        del stated["dimensions"], stated["performance"]["cut_off"]

    run = make_run(tmp_path)
    older = edit_summary(run, "older", remove_keys)
    table = older / "metrics" / "costs.csv"
    lines = table.read_text().splitlines()
    table.write_text("".join(line.rpartition(",")[0] + "\n" for line in lines))
    false = edit_summary(older, "false", lambda stated: stated.update(trace_events=1))
    assert tclearn("replay", older).returncode == 1, "this version writes them"
    here = replace(provenance(), sources=bytes(32))
    monkeypatch.setattr(inputs, "provenance", lambda: here)
    done = tclearn("replay", older, "--json")
    assert done.returncode == 3
    assert "performance.cut_off" in done.stdout
    assert tclearn("replay", false).returncode == 3
