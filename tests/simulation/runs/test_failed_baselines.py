"""A baseline that fails is named and left out, and costs nothing else."""

import numpy as np
import pandas as pd
import pytest

import tclearn
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.baselines import list_run_learners
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tests.support.baselines import forget_baselines
from tests.support.own_code import allowed, written

pytestmark = pytest.mark.slow

LOOP = """
def train(model, round):
    if len(round.dataset) == {}:
        raise ValueError("an unlucky size")
    for rows, targets in round.batches():
        model.zero_grad()
        round.loss(model(rows), targets).backward()
        for each in model.parameters():
            each.data -= 0.1 * each.grad
"""


@pytest.fixture(scope="module")
def whole(tmp_path_factory):
    """A scenario of sites, its scores if no baseline fails, and a size that only each one has."""
    folder = tmp_path_factory.mktemp("sites")
    rows = np.arange(300)
    table = {
        "site": np.where(rows < 110, "north", "south"),
        "fold": np.where(rows % 5, "train", "test"),
        "age": np.random.default_rng(0).normal(rows % 2),
        "ill": rows % 2,
    }
    pd.DataFrame(table).to_csv(folder / "a.csv", index=False)
    scenario = {
        "hospitals": "by-site",
        "rounds": 1,
        "model": "logistic",
        "signature": "Ed25519",
        "data": {
            "source": folder / "a.csv",
            "label": "ill",
            "patient": "each-row",
            "site": "site",
            "test": {"fold": "test"},
        },
        "training": {"epochs": 1, "loop": written(folder, "loop.py", LOOP.format(0))},
        "validation": {"checks": []},
    }
    run = tclearn.run(scenario, folder / "run", allow_code=True, workers=1)
    with allowed():
        learners = list_run_learners(run.scenario, bootstrap(run.scenario))
    return scenario, run.facts.test_score, {each.baseline: each.row_count for each in learners}


@pytest.mark.parametrize(
    ("name", "workers"), [("global", 2), ("local", 1), ("local_with_global", 1), ("pooled", 1)]
)
def test_a_run_keeps_the_other_baselines(tmp_path, whole, name, workers):
    scenario, scores, sizes = whole
    settings = {"training.loop": LOOP.format(sizes[name])}
    run = tclearn.run(
        scenario, tmp_path / "run", settings=settings, allow_code=True, workers=workers
    )
    assert run.status == "finished"
    assert run.facts.test_score == {key: scores[key] for key in scores if key != name}
    (warning,) = (each for each in run.facts.warnings if "unlucky" in each)
    assert f"'{name}'" in warning
    assert tclearn.audit(run, level="L5", allow_code=True, workers=1)
    if name == "local":
        assert "unlucky" in tclearn.report(run).read_text("utf-8")


@pytest.mark.parametrize(("in_run", "in_audit"), [("small", "large"), ("large", "small")])
def test_a_lack_of_memory_on_one_machine_convicts_nobody(
    tmp_path, whole, monkeypatch, in_run, in_audit
):
    scenario, _, sizes = whole
    lacks_memory = f"in {list(sizes.values())} and os.environ['MACHINE'] == 'small'"
    loop = "import os" + LOOP.replace("== {}", lacks_memory).replace("ValueError", "MemoryError")
    monkeypatch.setenv("MACHINE", in_run)
    run = tclearn.run(
        scenario, tmp_path / "run", settings={"training.loop": loop}, allow_code=True, workers=1
    )
    assert (list(run.facts.test_score) == ["coalition"]) == (in_run == "small")
    monkeypatch.setenv("MACHINE", in_audit)
    assert tclearn.audit(run, level="L5", allow_code=True, workers=1).exit_status == 3


def test_a_study_names_a_baseline_that_failed(tmp_path, whole):
    scenario, _, sizes = whole
    study = {
        "replications": 2,
        "question": {"kind": "mean", "of": "site_gain"},
        "scenario": scenario,
    }
    settings = {"training.loop": LOOP.format(sizes["local"])}
    result = tclearn.study(study, tmp_path / "study", settings=settings, allow_code=True, workers=1)
    assert any("'local' failed" in note for note in result.facts.notes)


def test_images_of_another_shape_do_not_get_cached_baselines(tmp_path, monkeypatch):
    pixels = np.random.default_rng(0).integers(0, 255, (200, 32), np.uint8)
    text = "scenario: x\nhospitals: 2\nrounds: 1\ndata: a%d.npz\nmodel: cnn\ntraining: {epochs: 1}"

    def score(height):
        images = pixels.reshape(200, height, -1)
        np.savez(tmp_path / f"a{height}.npz", features=images, labels=pixels[:, 9] // 128)
        scenario = parse(text % height, "x", tmp_path, ["validation.checks=[]"])
        return learn(scenario, bootstrap(scenario)).on_test.without

    wide, tall = score(4), score(8)
    forget_baselines(monkeypatch)
    assert score(8) == tall != wide
