"""`data.partition` as a user's file, and the two examples of it."""

import json
import runpy

import numpy as np
import pandas as pd
import pytest

from tclearn.config.errors import ScenarioError
from tclearn.config.overrides.frame_section import repartition
from tclearn.config.overrides.python_overrides import to_cli_settings
from tclearn.config.user_code.plugins import PluginError
from tclearn.loading.data import check_data, split_cohort
from tclearn.loading.scenario import parse, scenario_digest
from tclearn.reports.chain.blocks import read_blocks
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.learning.setup.own_code_trial import try_own_code
from tests.support.interruption import run_with_copy
from tests.support.own_code import allowed, written
from tests.support.places import ROOT
from tests.support.program import called

EXAMPLES = runpy.run_path(str(ROOT / "examples" / "partitions.py"))
DIGITS = np.random.default_rng(0).permutation(np.arange(6000) % 10)
AT_RANDOM = "def partition(labels, count, rng): return rng.integers(count, size=len(labels))"


@pytest.fixture
def scenario(tmp_path):
    def make(code, seed=1, **data):
        written(tmp_path, "mine.py", code)
        tree = {"scenario": "own", "hospitals": 4, "seed": seed}
        tree["data"] = {"partition": "mine.py", "local_fraction": "0 %", **data}
        return parse(json.dumps(tree), "own.yaml", tmp_path)

    return make


def split(scenario):
    with allowed():
        return [share.train for share in split_cohort(scenario).shares]


def test_the_function_gets_classes_and_not_their_ranks(scenario, tmp_path):
    # The commonest class is the last by name, and patients have two rows each.
    labels = np.repeat(["a", "b", "c", "d"], [60, 100, 80, 160])
    table = {"x": np.arange(400), "id": np.arange(400) // 2, "y": labels}
    pd.DataFrame(table).to_csv(tmp_path / "t.csv", index=False)
    code = "def partition(labels, count, rng): return labels.tolist()"
    sets = split(scenario(code, source="t.csv", label="y", patient="id"))
    assert [set(labels[part.source_rows]) for part in sets] == [{"a"}, {"b"}, {"c"}, {"d"}]
    assert [len(part) for part in sets] == [36, 60, 48, 96]


def test_each_seed_has_its_own_split_and_no_call_affects_the_next(scenario):
    code = """
calls = []
def partition(labels, count, rng):
    calls.append(1)
    return (rng.integers(count, size=len(labels)) + len(calls)) % count
"""
    with allowed():
        first, other, again = (
            [len(share.train) for share in split_cohort(scenario(code, seed)).shares]
            for seed in (1, 2, 1)
        )
    assert first == again != other


def test_alpha_is_passed_by_keyword(scenario):
    code = """
def partition(labels, count, rng, other=0, alpha=None):
    return [min(row // int(alpha), count - 1) for row in range(len(labels))]
"""
    assert [len(part) for part in split(scenario(code, alpha=17))][:3] == [17, 17, 17]


@pytest.mark.parametrize(
    ("parameters", "result", "data", "found"),
    [
        ("", "rng.integers(count, size=len(labels)) + 1", {}, "found 4"),
        ("", "labels - 1", {}, "found -1"),
        ("", "labels / 2", {}, "found 0.5"),
        ("", "labels * float('nan')", {}, "found nan"),
        ("", "labels[1:]", {}, "shape"),
        ("", "[[0, 1], [2]]", {}, "a list"),
        ("", "None", {}, "found None"),
        ("", "labels", {}, "0 for hospital 2"),
        ("", "1 / 0", {}, "ZeroDivisionError"),
        ("", "__import__('numpy').random.rand(3)", {}, "rand"),
        (", alpha", "labels", {}, "set data.alpha"),
    ],
)
def test_a_faulty_function_is_reported_with_its_line(scenario, parameters, result, data, found):
    code = f"def partition(labels, count, rng{parameters}): return {result}"
    with pytest.raises(PluginError, match=found) as caught:
        split(scenario(code, **data))
    assert caught.value.place == "mine.py:1"


def test_a_change_to_a_custom_partition_keeps_alpha():
    reference = f"{ROOT / 'examples' / 'partitions.py'}:equal_dirichlet"
    text = "{scenario: own, data: {partition: dirichlet, alpha: 0.3}}"
    changed = parse(text, "own.yaml", overrides=[f"data.partition={reference}"])
    assert changed.data.alpha == 0.3

    section_for_frame = {"partition": "dirichlet", "alpha": 0.3}
    repartition(section_for_frame, reference)
    assert section_for_frame["alpha"] == 0.3


@pytest.mark.slow
@pytest.mark.parametrize(("parameters", "is_unused"), [("", True), (", alpha", False)])
def test_a_run_warns_of_an_alpha_that_the_function_does_not_take(scenario, parameters, is_unused):
    own = scenario(AT_RANDOM.replace("rng)", f"rng{parameters})", 1), alpha=1)
    with allowed():
        coalition = bootstrap(own)
        warning = try_own_code(own, coalition.plan, coalition.cohort)
    assert ("data.alpha" in (warning or "")) == is_unused


def test_no_code_runs_without_permission(scenario):
    failing = scenario("raise SystemExit")
    check_data(failing)
    with pytest.raises(ScenarioError, match="--allow-code"):
        split_cohort(failing)


def test_the_digest_covers_the_code(scenario):
    assert scenario_digest(scenario(AT_RANDOM)) != scenario_digest(scenario(f"{AT_RANDOM} * 1"))


@pytest.mark.slow
def test_a_run_is_audited_from_its_copy_and_only_with_permission(tmp_path):
    file = tmp_path / "mine.py"
    file.write_text(AT_RANDOM, "utf-8")
    settings = [f"data.partition={file}", "rounds=2", "signature=Ed25519", "model=logistic"]
    options = [word for setting in settings for word in ("--set", setting)]
    run = tmp_path / "run"
    assert called("run", "fedavg", *options, "--out", run)[0] == 2
    assert called("run", "fedavg", *options, "--out", run, "--allow-code")[0] == 0
    file.unlink()
    assert (run / "inputs" / "mine.py").read_text("utf-8") == AT_RANDOM
    assert called("audit", run)[0] == 0
    assert called("audit", run, "--level", "L5")[0] == 3
    assert called("audit", run, "--level", "L5", "--allow-code")[0] == 0


def test_python_may_give_the_function_as_source_text(tmp_path):
    (setting,) = to_cli_settings({"data.partition": f"{AT_RANDOM}\n"}, tmp_path / "own")
    assert setting == f"data.partition={json.dumps(str(tmp_path / 'own.py'))}"


@pytest.mark.slow
def test_a_stopped_run_resumes_from_its_copy_of_the_function(tmp_path):
    file = tmp_path / "mine.py"
    file.write_text(AT_RANDOM, "utf-8")
    text = "{scenario: own, rounds: 3, signature: Ed25519, model: logistic, training: {steps: 2}}"
    scenario = parse(text, "own.yaml", None, [f"data.partition={file}"])
    with allowed():
        whole = run_with_copy(scenario, tmp_path / "whole", tmp_path / "stopped", height=3)
    file.write_text("raise SystemExit", "utf-8")

    assert called("run", tmp_path / "stopped", "--resume")[0] == 2
    assert called("run", tmp_path / "stopped", "--resume", "--allow-code")[0] == 0
    chains = (
        read_blocks(run / "ledger" / "hospital-1") for run in (whole.path, tmp_path / "stopped")
    )
    uninterrupted, resumed = ([stored.block.core for stored in chain] for chain in chains)
    assert resumed == uninterrupted


def count_classes(hospitals):
    return pd.crosstab(hospitals, DIGITS).to_numpy()


def test_shards_give_each_hospital_two_pieces_of_one_class_each():
    counts = count_classes(EXAMPLES["shards"](DIGITS, 20, np.random.default_rng(1)))
    assert counts.sum(1).tolist() == [300] * 20
    assert set(counts.flat) <= {0, 150, 300}
    assert 150 in counts


@pytest.mark.parametrize("alpha", [0.001, 1, 10, 100])
def test_equal_dirichlet_has_equal_sizes_and_the_variance_of_its_distribution(alpha):
    concentrations = []
    for seed in range(10):
        rng = np.random.default_rng(seed)
        counts = count_classes(EXAMPLES["equal_dirichlet"](DIGITS, 100, rng, alpha))
        assert counts.sum(1).tolist() == [60] * 100
        early = counts[:20]  # no class has run out yet
        concentrations += list((early * (early - 1)).sum(1) / (60 * 59))
    # The probability that two rows of a Dirichlet-multinomial draw have the same class.
    assert np.mean(concentrations) == pytest.approx((alpha / 10 + 1) / (alpha + 1), rel=0.08)


def test_a_partition_that_is_written_as_a_mapping_is_shown_its_form(scenario):
    with pytest.raises(ScenarioError, match=r"data\.partition: dirichlet"):
        scenario("", partition={"kind": "dirichlet", "alpha": 0.5})
    with pytest.raises(ScenarioError, match=r"data\.alpha: 0\.5"):
        scenario("", partition="dirichlet")
