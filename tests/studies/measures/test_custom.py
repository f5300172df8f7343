"""A study's `measure` function: what it sees, where its numbers go, and what it cannot change."""

import csv
import json
from statistics import fmean

import pandas as pd
import pytest
from scipy import stats

import tclearn
from tclearn.config.errors import ScenarioError
from tclearn.config.user_code.permission import code_allowed
from tclearn.loading.scenario import load
from tclearn.osutil.library_call import library_call
from tclearn.reports.page.parts import collect_figures
from tclearn.reports.study.report import study_page
from tclearn.studies.execution.replication import run_replication
from tclearn.studies.measures.rows import CUSTOM_CURVES
from tclearn.studies.running import run_study
from tests.support.clusters import DASK_WARNINGS, cluster_here
from tests.support.places import ROOT
from tests.support.studies import Here, planned

pytestmark = pytest.mark.slow

STUDY = """
study: custom
scenario:
  hospitals: 4
  rounds: 3
  model: logistic
  signature: Ed25519
  training: {scheme: fedavg, steps: 1, baselines: none}
  validation: none
measure: mine.py
question: {kind: mean, of: accuracy}
replications: 1
"""
STEPS = "sweep={training.steps: [1, 4]}"
ACCURACY = """
def measure(round):
    features, labels = round.test_set
    return {"accuracy": (round.predict(features).argmax(1) == labels).double().mean()}
"""
MEDDLING = """
import random
import numpy as np
import torch

CALLS = []
torch.manual_seed(1)

def train(model, round):
    optimizer = torch.optim.SGD(model.parameters(), 0.1 + len(CALLS))
    for rows, targets in round.batches():
        optimizer.zero_grad()
        noise = torch.randn(rows.shape) * np.random.rand() + round.state.get("shift", 0)
        round.loss(model(rows + noise), targets).backward()
        optimizer.step()
    round.state["shift"] = round.state.get("shift", torch.zeros(())) + 0.1

def measure(round):
    CALLS.append(round.number)
    states = (round.state, *round.loop_states.values())
    tensors = [round.weights, *round.test_set, *round.global_set, *round.model.parameters()]
    for tensor in (*tensors, *(value for state in states for value in state.values())):
        tensor.detach().fill_(1)
    round.reported_weights.clear()
    torch.set_grad_enabled(False)
    torch.set_default_dtype(torch.float64)
    return {"accuracy": torch.rand(()) + np.random.rand() + random.random()}
"""
WATCHING = """
import torch

def train(model, round):
    next(model.parameters()).data += 0.01
    count = round.state.get("count", torch.zeros(()))
    round.state["count"] = count + int(round.hospital[-1])

def combine(updates, faulty, round):
    round.state["rounds"] = round.state.get("rounds", 0) + 1
    round.report([author != "hospital-2" for author in round.authors])
    return updates.mean(0)

def measure(round):
    return {
        "number": round.number,
        "rule_state": round.state["rounds"],
        "loop_state": round.loop_states["hospital-3"]["count"],
        "authors": len(round.authors),
        "attacker": sum(int(name[-1]) for name in round.attackers),
        "weight_of_2": round.reported_weights["hospital-2"],
        "weight_of_3": round.reported_weights["hospital-3"],
    }
"""


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(code, *settings, text=STUDY, **options):
        (tmp_path / "mine.py").write_text(code, "utf-8")
        with library_call(allow_code=True):
            return run_study(planned(text, *settings), **{"engine": Here(), **options})

    return run


def returning(value):
    return f"import torch\ndef measure(round):\n    return {value}\n"


def read_table(results, name):
    with (results.path / f"{name}.csv").open(encoding="utf-8") as file:
        return list(csv.DictReader(file))


@pytest.mark.parametrize(
    "setting",
    [
        "fidelity=learning",
        "fidelity=full",
        "faults=[{kind: silence, hospital: 1}]",
        "faults=[{kind: crash, hospital: 2, at: 1 ms}]",
    ],
)
def test_a_measured_accuracy_is_the_test_score_of_every_round(run, setting):
    results = run(ACCURACY, setting, "question.of=[accuracy, test_best]")
    (row,) = results.iter_replications()
    assert row["accuracy"] == pytest.approx(row["test_score_fraction"], abs=1e-6)
    first, *later = read_table(results, "curves")
    assert (first["accuracy"], len(later)) == ("", 3)
    for point in later:
        assert float(point["accuracy"]) == pytest.approx(
            float(point["test_score_fraction"]), abs=1e-6
        )


def test_the_last_value_is_that_of_the_model_that_a_late_rollback_restores(tmp_path):
    (tmp_path / "mine.py").write_text(returning("{'size': round.weights.norm()}"), "utf-8")
    settings = ["rounds=3", "training.baselines=none"]  # the last round is poisoned
    with library_call(allow_code=True):
        scenario = load("leaked-key", overrides=settings)
        row = run_replication(scenario, "full", measure=str(tmp_path / "mine.py")).row
    curve = row[CUSTOM_CURVES]["size"]
    assert row["size"] == curve["2"] != curve["3"]


@pytest.mark.parametrize("fidelity", ["learning", "full"])
def test_a_measure_changes_no_other_result(run, fidelity):
    settings = f"fidelity={fidelity}", "question.of=test_score", "training.loop=mine.py"
    settings += ("combination={rules: [centred-clipping], declared_faulty: 0}",)
    plain = run(MEDDLING, *settings, text=STUDY.replace("measure: mine.py", ""))
    measured = run(MEDDLING, *settings)
    for name in ("results", "curves", "hospitals", "recalls"):
        rows = read_table(measured, name)
        others = [{key: row[key] for key in row if key != "accuracy"} for row in rows]
        assert others == read_table(plain, name)


@pytest.mark.parametrize("fidelity", ["learning", "full"])
def test_a_measure_sees_the_round_that_has_just_ended(run, fidelity):
    results = run(
        WATCHING,
        f"fidelity={fidelity}",
        "question.of=number",
        "training.loop=mine.py",
        "combination={rules: [mine.py], declared_faulty: 0}",
        "faults=[{kind: poison, hospital: 4, attack: sign-flip, from_round: 2}]",
    )
    curves = results.curves.set_index("round").loc[1:]
    assert curves["number"].tolist() == curves["rule_state"].tolist() == [1, 2, 3]
    assert curves["loop_state"].tolist() == [3, 6, 9]
    assert curves["attacker"].tolist() == [0, 4, 4]
    assert curves["authors"].tolist() == [4, 4, 4]
    assert curves["weight_of_2"].tolist() == [0, 0, 0]
    assert curves["weight_of_3"].tolist() == pytest.approx([1 / 3] * 3)


def test_a_model_in_the_file_of_the_measure_can_still_be_pickled(run):
    code = """
import pickle, torch

class Model(torch.nn.Linear):
    def __init__(self, inputs, classes):
        super().__init__(inputs, classes)

def train(model, round):
    pickle.dumps(model)
    model.bias.data += 1

def measure(round):
    return {"accuracy": len(pickle.dumps(measure))}
"""
    results = run(code, "model={kind: module, file: mine.py}", "training.loop=mine.py")
    assert results.replications["accepted"].tolist() == [3]


def test_the_scores_of_sites_are_the_built_in_ones_and_share_a_chart(run):
    code = (ROOT / "examples" / "personalised.py").read_text("utf-8")
    settings = "hospitals=by-site", "data=low-dose", "question.of=accuracy.north"
    results = run(code, *settings, text=STUDY.replace("  hospitals: 4\n", ""))
    (row,) = results.iter_replications()
    sites = ["north", "east", "south", "west"]
    for site in sites:
        assert row[f"accuracy.{site}"] == pytest.approx(
            row[f"test_score_fraction.{site}"], abs=1e-6
        )
    (chart,) = (each for each in collect_figures(study_page(results)) if each.key == "custom-2")
    assert {line.name: line.y[-1] for line in chart.lines} == {
        site: row[f"accuracy.{site}"] for site in sites
    }


def test_means_and_paired_differences_have_students_intervals(run):
    code = returning("{'accuracy': -round.weights.norm()}")
    question = "question.against={training.steps: 1}"
    expect = "expect=[{of: accuracy, at_most: 0}]"
    results = run(code, STEPS, question, expect, "replications=3")
    table = results.replications.pivot(index="seed", columns="training.steps", values="accuracy")
    cell = results.facts.cells[1]
    for values, found in (table[4], cell.estimate.numbers), (table[4] - table[1], cell.difference):
        low, high = stats.ttest_1samp(values, 0).confidence_interval()
        assert found == pytest.approx({"value": fmean(values), "low": low, "high": high})
    assert results.cells["accuracy.mean"][1] == cell.estimate.value < 0
    assert results.as_expected


def test_a_metric_may_be_missing_in_some_rounds_seeds_and_cells(run):
    code = """
def measure(round):
    values = {"never": None, "early": 1 if round.number == 1 else None}
    values["recovered"] = 2 if round.number == 3 else float("inf")
    if round.number == 2 and round.weights.norm() > 0 and round.seed % 2:
        values["accuracy"] = True
    return values
"""
    results = run(code, STEPS, "replications=4", "question.against={training.steps: 1}")
    table = results.replications
    assert table["never"].isna().all()
    assert (table["recovered"] == 2).all()
    assert results.curves.dropna(subset="recovered")["round"].unique().tolist() == [3]
    assert (table["early"] == 1).all()
    count = table["accuracy"].count()
    assert 0 < count < len(table)
    assert sum(cell.measures["accuracy"]["count"] for cell in results.facts.cells) == count
    assert results.curves.dropna(subset="early")["round"].unique().tolist() == [1]


@pytest.mark.parametrize("value", ["nan", "inf", "-inf"])
def test_a_final_value_that_is_not_finite_is_refused(run, value):
    code = returning(f"{{'accuracy': 1 if round.number < 3 else float('{value}')}}")
    with pytest.raises(ScenarioError, match=f"'accuracy' from measure is {value},.*capped.*None"):
        run(code)


def test_a_threshold_records_metrics_that_only_some_seeds_have(run):
    code = returning("{'odd': 1} if round.seed % 2 else {}")
    question = "question={kind: threshold, of: containment}"
    faulty = "faulty={count: [0, 1], fault: {kind: poison, attack: sign-flip}}"
    results = run(code, question, faulty, "rounds=1", "replications=20")
    assert 0 < results.replications["odd"].count() < len(results.replications)


def test_a_masked_round_has_its_authors_and_attackers(run):
    code = returning("{'accuracy': len(round.authors), 'attackers': len(round.attackers)}")
    fault = "faults=[{kind: poison, hospital: 4, attack: sign-flip, from_round: 2}]"
    curves = run(code, "protection=masking", "proof.norm_bound=1", "rounds=2", fault).curves
    assert curves[["accuracy", "attackers"]][1:].to_numpy().tolist() == [[4, 0], [4, 1]]


def test_a_measure_needs_no_test_set(run):
    settings = "hospitals=by-site", "data=low-dose", "data.test_fraction=0 %"
    code = returning("{'accuracy': len(round.test_sites) + len(round.site_of)}")
    results = run(code, *settings, text=STUDY.replace("  hospitals: 4\n", ""))
    assert results.replications["accuracy"].tolist() == [4]


def test_results_open_and_are_reported_without_running_the_file(run, tmp_path):
    code = f"{ACCURACY}\nopen({str(tmp_path / 'ran')!r}, 'w').close()"
    results = run(code, "replications=2")
    (tmp_path / "ran").unlink()
    study = tclearn.load_study(results.path)
    stored = pd.read_csv(results.path / "curves.csv", dtype={"cell": str})
    pd.testing.assert_frame_equal(study.curves, stored)
    assert "custom-1" in tclearn.report(results.path).read_text("utf-8")
    assert not (tmp_path / "ran").exists()


@DASK_WARNINGS
def test_workers_and_a_cluster_give_the_same_files(run):
    code = returning("{'accuracy': torch.rand(()) + round.weights.norm()}")
    studies = [run(code, "replications=2"), run(code, "replications=2", engine="local", workers=2)]
    with cluster_here(1) as cluster:
        address = cluster.scheduler_address
        studies.append(run(code, "replications=2", engine="dask", scheduler=address))
    for name in ("results.csv", "curves.csv", "results.json"):
        assert len({(study.path / name).read_bytes() for study in studies}) == 1


@pytest.mark.parametrize(
    ("code", "setting", "words"),
    [
        (returning("0.5"), "", "a dictionary"),
        (returning("{'accuracy': 'high'}"), "", "'high'"),
        (returning("{'accuracy': torch.ones(2, 2)}"), "", "one number"),
        (returning("{'accuracy': 1e200}"), "", "one number"),
        (returning("{'accuracy': 1j}"), "", "one number"),
        (returning("{'accuracy': 1, 'hit_rate': 50}"), "", "from 0 to 1"),
        (returning("{'accuracy': 1, 3: 1}"), "", "the name 3"),
        (returning("{'accuracy': 1, '=1+1': 1}"), "", "=1"),
        (returning("{'accuracy': 1, 'test_score.north': 1}"), "", "built-in"),
        (returning("{'accuracy': 1, 'seed': 1}"), "", "built-in"),
        (returning("{f'm{n}': 1 for n in range(2000)}"), "", "at most 1000"),
        (returning("{'accuracy': 1, 'size': 1}"), "sweep={size: {one: {rounds: 1}}}", "an axis"),
        (returning("{'accuracy': round.missing}"), "", "mine.py:3: AttributeError"),
        (returning("{'accuracy': 1 / 0}"), "faults=[{kind: crash, hospital: 2}]", "mine.py:3"),
        (ACCURACY, "question.of=acuracy", "did you mean 'accuracy'"),
        (ACCURACY, "expect=[{of: acuracy, at_least: 0}]", "did you mean 'accuracy'"),
        (ACCURACY, "measure=mine.py:other", "'other'"),
        (ACCURACY, "measure=absent.py", "absent.py"),
        (ACCURACY, "measure=mine.txt", "a Python file"),
        (ACCURACY, "fidelity=protocol", "a study that trains"),
    ],
)
def test_a_mistake_is_found_before_the_study_starts(run, tmp_path, code, setting, words):
    with pytest.raises(ScenarioError, match=words):
        run(code, *filter(None, [setting]))
    assert not list(tmp_path.glob("studies/*"))


def test_a_measure_needs_permission(tmp_path):
    (tmp_path / "mine.py").write_text(ACCURACY, "utf-8")
    with code_allowed(False), pytest.raises(ScenarioError, match="--allow-code"):
        planned(STUDY, f"measure={json.dumps(str(tmp_path / 'mine.py'))}")


def test_the_example_of_fldetector_flags_the_attackers(run):
    text = (ROOT / "examples" / "fldetector.yaml").read_text("utf-8")
    for name in ("fldetector.py", "trim.py"):
        text = text.replace(name, (ROOT / "examples" / name).as_posix())
    results = run("", "replications=1", "rounds=14", "sweep.attack=[Trim]", text=text)
    table = results.replications.set_index("defence")
    assert table.loc["FLDetector", ["attackers_flagged_rate", "honest_flagged_rate"]].tolist() == [
        1,
        0,
    ]
    assert table["attackers_flagged_rate"].isna()["median"]
    dropped = results.hospitals.query("defence == 'FLDetector' and updates_dropped > 0")
    assert dropped["hospital"].tolist() == ["hospital-8", "hospital-9", "hospital-10"]


@pytest.mark.parametrize("name", ["accuracy", "seconds"])
def test_the_function_gets_the_time_in_the_curves_under_any_name(run, name):
    code = f"def measure(round):\n    return {{'{name}': 2 * round.seconds}}"
    curves = run(code, "fidelity=full", f"question.of={name}").curves[1:]
    times = curves["round.seconds" if name == "seconds" else "seconds"]
    assert times.min() > 0
    assert list(curves[name]) == list(2 * times)


@pytest.mark.parametrize("faults", ["[]", "[{kind: crash, hospital: 4, at: 1 ms, recover: 5 ms}]"])
def test_there_is_no_time_at_learning_fidelity_even_in_a_full_run(run, faults):
    code = "def measure(round):\n    return {'accuracy': round.seconds is None}"
    curves = run(code, "fidelity=learning", f"scenario.faults={faults}").curves[1:]
    assert list(curves["accuracy"]) == [1] * 3
    assert "seconds" not in curves


COMMITTEE = """
def score(updates, patients, round):
    return [10 * int(round.hospital[-1]) + int(author[-1]) for author in round.authors]

def combine(updates, faulty, round):
    round.state["rows"] = round.hospitals["hospital-3"]
    round.invite(trainers=["hospital-1"], scorers=["hospital-2", "hospital-4"])
    return updates.mean(0)

def measure(round):
    round.training_sets["hospital-3"][0].fill_(0)
    features, labels = round.training_sets["hospital-3"]
    assert len(labels) == round.state["rows"] and features.any()
    assert round.invited_trainers == ("hospital-1",)
    assert round.invited_scorers == ("hospital-2", "hospital-4")
    assert round.scores.tolist() == [
        [10 * int(scorer[-1]) + int(author[-1]) for author in round.authors]
        for scorer in round.scorers
    ]
    return {"accuracy": round.scores.numel()}
"""


@pytest.mark.parametrize("fidelity", ["learning", "full"])
def test_the_function_sees_training_sets_scores_and_invitations(run, fidelity):
    rules = "scenario.combination={scoring: mine.py, rules: [mine.py]}"
    assert list(run(COMMITTEE, rules, f"fidelity={fidelity}").curves["accuracy"][1:]) == [16, 6, 6]
