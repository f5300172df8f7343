"""Own loops, FedAdam, sampled hospitals and baselines, from the scenario to its audit."""

import json
import re
from textwrap import dedent
from unittest.mock import patch

import pytest
import torch
import yaml
from safetensors.torch import load, load_file

import tclearn
from tclearn.fl.models.model import flatten
from tclearn.fl.models.model_files import MOMENTS
from tclearn.ledger.audit.reference import choose_reference
from tclearn.ledger.audit.target import BLOBS_FOLDER
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.simulation.coalition.baselines import watching_baselines
from tclearn.simulation.runs.stored.walk import walk
from tests.support.own_code import EXAMPLES
from tests.support.program import called

pytestmark = pytest.mark.slow

BASE = {"scenario": "mine", "hospitals": 4, "rounds": 3, "signature": "Ed25519"}
FEDAVG = {"scheme": "fedavg", "epochs": 1}
LOGISTIC = {"kind": "logistic"}
MODEL = """
from torch import nn

def Model(inputs, classes):
    return nn.Sequential(nn.Linear(inputs, {0}), nn.BatchNorm1d({0}), nn.Linear({0}, classes))
"""
LOOP = """
import random
import numpy as np
import torch

calls = []

def train(model, round):
    adam = torch.optim.Adam(model.parameters(), 0.02 / round.number)
    for inputs, targets in round.batches():
        adam.zero_grad()
        round.loss(model(inputs + 0.1 * ({})), targets).backward()
        adam.step()
"""
NOISE = "torch.randn_like(inputs) * np.random.rand() * random.random()"


def run(folder, code="", **sections):
    (folder / "mine.py").write_text(dedent(code))
    (folder / "mine.yaml").write_text(yaml.safe_dump(BASE | sections))
    status, out, err = called(
        "run", folder / "mine.yaml", "--out", folder / "run", "--allow-code", "--verbose"
    )
    return status, " ".join(f"{out} {err}".split())


def audit(folder):
    _, out, _ = called("audit", folder / "run", "--level", "L5", "--allow-code", "--json")
    return json.loads(out)["verdict"]


def steps(folder):
    return [*walk(choose_reference(folder / "run").directory)]


def accepted_models(folder):
    blobs = BlobStore(folder / "run" / BLOBS_FOLDER)
    files = dict.fromkeys(step.after.model.file for step in steps(folder))
    return [load(blobs.get(each)) for each in files]


def test_a_loop_with_batch_norm_and_fedadam_is_valid_under_masks(tmp_path):
    status, out = run(
        tmp_path,
        MODEL.format(3) + LOOP.format(NOISE),
        model={"kind": "module", "file": "mine.py"},
        training=FEDAVG | {"loop": "mine.py", "server": {}, "baselines": "none"},
        proof={"norm_bound": 2},
        protection={"aggregation": "masking"},
        rounds=2,
    )
    assert status == 0, out
    assert "2 accepted, 0 rejected" in out
    assert "baselines not trained" in out
    assert re.search(r"BatchNorm statistics took [1-9]\d? % of the squared norm", out)
    first, *_, last = accepted_models(tmp_path)
    for name in ("1.running_mean", "1.running_log_var", *MOMENTS):
        assert not first[name].any()
        assert last[name].any()
    assert audit(tmp_path) == "VALID"


@pytest.mark.parametrize(
    "checked", [{"proof": {"norm_bound": 4}}, {"combination": {"rules": ["mean"]}}], ids=min
)
def test_fedadam_falls_back_to_the_mean_after_a_rejected_round(tmp_path, checked):
    attack = {"kind": "poison", "attack": "sign-flip", "from_round": 2, "until_round": 2}
    faults = [attack | {"hospital": f"hospital-{number}"} for number in range(1, 5)]
    training = FEDAVG | {
        "optimizer": "adamw",
        "steps": 5,
        "baselines": "none",
        "server": {"learning_rate": 0.1, "beta1": 0.1},
    }
    _, out = run(tmp_path, model=LOGISTIC, training=training, faults=faults, **checked)
    assert "2 accepted, 1 rejected" in out
    assert "certified" not in out
    models = accepted_models(tmp_path)
    assert [bool(each[MOMENTS[0]].any()) for each in models] == [False, True, False]
    assert audit(tmp_path) == "VALID"
    exported = tmp_path / "model.safetensors"
    assert called("export-model", tmp_path / "run", "--out", exported)[0] == 0
    weights = {name: each for name, each in models[-1].items() if name not in MOMENTS}
    assert flatten(load_file(exported)).equal(flatten(weights))


@pytest.mark.parametrize("pipeline", [False, True])
def test_a_drawn_fraction_of_hospitals_trains(tmp_path, pipeline):
    training = FEDAVG | {"fraction": "30 %", "pipeline": pipeline, "baselines": "none"}
    status, out = run(tmp_path, model=LOGISTIC, training=training, rounds=5)
    assert status == 0, out
    bodies = (step.block.core.body for step in steps(tmp_path))
    rounds = [body.updates for body in bodies if isinstance(body, ModelCandidate)]
    authors = [frozenset(entry.author for entry in updates) for updates in rounds]
    assert [len(each) for each in authors] == [2] * 5
    assert len(set(authors)) > 1
    assert audit(tmp_path) == "VALID"


LATER = "calls.append(1) or len(calls) * (round.number - 1)"
OWN_LOOP = {"training": {"loop": "mine.py"}}
OWN_MODEL = {"model": {"kind": "module", "file": "mine.py"}}
MASKED = {"proof": {"norm_bound": 1}, "protection": {"aggregation": "masking"}}


@pytest.mark.parametrize(
    ("code", "sections", "message"),
    [
        (LOOP.format("np.random.default_rng().random()"), OWN_LOOP, "py:8: train gave two results"),
        (LOOP.format("calls.append(1) or len(calls)"), OWN_LOOP, "py:8: train gave two results"),
        (LOOP.format("0") + "    round.state['n'] = 1", OWN_LOOP, "found int under 'n'"),
        (
            LOOP.format("0") + "    round.state['n'] = torch.ones(1)",
            {"training": {"loop": "mine.py", "pipeline": True}},
            "round.state does not work with training.pipeline",
        ),
        (LOOP.format("1 / 0"), OWN_LOOP, "mine.py:12: ZeroDivisionError"),
        ("def train(model, round): pass", OWN_LOOP, "train did not change the model"),
        ("", {"training": {"loop": "mine.py", "optimizer": "adam"}}, "makes its own optimiser"),
        ("", {"training": {"optimizer": "adam", "momentum": 0.9}}, "needs the 'sgd' optimiser"),
        ("", {"training": {"loop": "mine.py"}, "privacy": {"epsilon": 8}}, "has its own loop"),
        (MODEL.format(3), OWN_MODEL | {"privacy": {"epsilon": 8}}, "mixes the rows of a batch"),
        (MODEL.format(3), OWN_MODEL | {"training": {"batch_size": 1}}, "needs at least 2 rows"),
        ("", {"training": {"device": "gpu"}}, "expected cpu, cuda, cuda:N or mps, found 'gpu'"),
        ("", {"training": {"device": "cuda:99"}}, "finds no 'cuda:99' on this machine"),
        ("", {"training": {"server": {}}}, "needs the 'fedavg' scheme"),
        ("", {"training": FEDAVG | {"server": {}}}, "nobody checks the leader's optimiser"),
        ("", {"training": FEDAVG | {"fraction": "0 %"}}, "expected more than 0 %"),
        ("", {"training": FEDAVG | {"fraction": "50 %"}} | MASKED, "sum of most hospitals"),
    ],
    ids=lambda value: value if isinstance(value, str) and "\n" not in value else "",
)
def test_training_that_cannot_work_is_refused_before_the_run(tmp_path, code, sections, message):
    status, out = run(tmp_path, code, **sections)
    assert status == 2
    assert message in out
    assert not (tmp_path / "run").exists()


def test_baselines_follow_an_edited_model_and_report_progress(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    scenario, scores, progress = BASE | OWN_MODEL | {"rounds": 1, "training": FEDAVG}, [], []
    for width in (1, 16):
        (tmp_path / "mine.py").write_text(MODEL.format(width))
        with watching_baselines(lambda done, total: progress.append((done, total))):
            summary = tclearn.run(scenario, allow_code=True).summary
        scores.append([summary["test_score"][each] for each in ("global", "local", "pooled")])
    assert scores[0] != scores[1]
    assert progress == [(done, 10) for done in range(11)] * 2


def test_baselines_follow_an_edited_data_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    scenario = BASE | {
        "rounds": 1,
        "model": LOGISTIC,
        "data": {"source": "a.csv", "label": "y", "patient": "each-row", "confirmed": "x"},
    }
    values, pooled = torch.randn(300, generator=torch.Generator().manual_seed(0)).tolist(), []
    for labels in ([int(x > 0) for x in values], [0, 1] * 150):
        rows = (f"{x},{y}\n" for x, y in zip(values, labels, strict=True))
        (tmp_path / "a.csv").write_text("x,y\n" + "".join(rows))
        pooled.append(tclearn.run(scenario).summary["test_score"]["pooled"])
    assert pooled[1] < 0.8 * pooled[0]


def test_a_loop_that_remembers_from_round_2_on_runs_with_a_warning(tmp_path):
    training = {"loop": "mine.py", "baselines": "none"}
    status, out = run(tmp_path, LOOP.format(LATER), model=LOGISTIC, training=training, rounds=2)
    assert status == 0
    assert "warning: in round 2, train gave two results" in out
    assert "set_random_state(round.seed)" in out


def test_a_loop_that_remembers_gets_no_workers(tmp_path):
    training = {"loop": "mine.py", "baselines": "none"}
    run(tmp_path, LOOP.format(LATER), model=LOGISTIC, training=training, rounds=2)
    again = "run", tmp_path / "mine.yaml", "--out", tmp_path / "two"
    retrained = "audit", tmp_path / "run", "--level", "L5"
    for words, expected in (again, 0), (retrained, 3):  # no audit reproduces such a loop
        with patch("tclearn.osutil.engines.choice.LocalEngine", side_effect=AssertionError):
            status, out, err = called(*words, "--allow-code", "--workers=2")
        assert status == expected
        assert "none are started; the training loop" in " ".join(f"{out} {err}".split())


def test_baselines_call_a_loop_once_in_each_round(tmp_path):
    log = tmp_path / "rounds.log"
    logging = f"    with open({str(log)!r}, 'a') as log: print(round.number, file=log)\n"
    code = LOOP.format("0") + logging
    training = FEDAVG | {"loop": "mine.py", "steps": 1}
    assert run(tmp_path, code, model=LOGISTIC, training=training, rounds=2)[0] == 0
    # Each of ten baselines tries one or two rates, trains for one or two rounds, and cools down.
    trial, coalition, baselines = "11212", "11112222", "((12|1212)122|121212){10}"
    assert re.fullmatch(trial + coalition + baselines, "".join(log.read_text().split()))


def test_the_flower_port_trains_with_the_apps_own_task_file(tmp_path):
    shorter = ("--set", "rounds=1", "--set", "training.epochs=1", "--out", tmp_path / "run")
    status, out, _ = called("run", EXAMPLES / "flower.yaml", "--allow-code", *shorter)
    assert status == 0
    assert "1 accepted, 0 rejected" in out
    assert (tmp_path / "run/inputs/flower_task.py").exists()


def test_a_loop_need_not_take_a_step_at_a_small_first_hospital(tmp_path):
    code = """
    import torch

    def train(model, round):
        for inputs, targets in torch.utils.data.DataLoader(round.dataset, 16, drop_last=True):
            model.zero_grad()
            round.loss(model(inputs), targets).backward()
            for weight in model.parameters():
                weight.data -= 0.1 * weight.grad
    """
    sites = "a" * 24 + "bcd" * 60
    rows = (f"{site},{row % 2 + row / 1000},{row % 2}\n" for row, site in enumerate(sites))
    (tmp_path / "sites.csv").write_text("site,x,ill\n" + "".join(rows))
    data = {"source": "sites.csv", "label": "ill", "patient": "each-row", "site": "site"}
    data["confirmed"] = "x"
    training = FEDAVG | {"loop": "mine.py", "baselines": "none"}
    sections = {"hospitals": "by-site", "rounds": 1, "data": data, "training": training}
    status, out = run(tmp_path, dedent(code), **sections)
    assert status == 0, out
