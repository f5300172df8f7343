"""With `local_fraction: 0 %`, hospitals train on all their rows, and vote by G alone."""

import json

import pytest

import tclearn
from tclearn.config.errors import ScenarioError
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tests.support.program import called
from tests.support.settings import merge

pytestmark = pytest.mark.slow

BASE = {
    "scenario": "no-l",
    "hospitals": 4,
    "rounds": 2,
    "signature": "Ed25519",
    "protocol": {"name": "pbft"},
    "model": {"kind": "logistic"},
    "training": {"epochs": 1},
    "data": {"local_fraction": "0 %"},
}


def scenario(**keys):
    return parse(json.dumps(merge(BASE, keys)), "no-l.yaml")


def test_the_rows_of_l_are_trained_on_and_no_verdict_has_a_local_score():
    usual = bootstrap(scenario(data={"local_fraction": "25 %"})).cohort.shares
    coalition = bootstrap(scenario())
    sizes = [(len(share.train), len(share.local)) for share in coalition.cohort.shares]
    assert sizes == [(len(share.train) + len(share.local), 0) for share in usual]
    assert {row.local_score for row in learn(scenario(), coalition).verdicts} == {None}


@pytest.mark.parametrize(
    "keys",
    [
        {"validation": {"epsilon_global": "auto"}},
        {
            "model": {"kind": "mlp", "hidden": [4]},
            "data": {"arrivals": {"rounds_per_year": 1, "first": "70 %", "rate": "10 %"}},
            "withdraw": [{"patients": "5 %", "from_round": 2}],
        },
    ],
)
def test_a_run_with_baselines_is_valid_at_l5(tmp_path, keys):
    run = tclearn.run(merge(BASE, keys), tmp_path / "run", workers=1)
    assert run.status == "finished"
    assert not run.summary.get("unscored")
    assert called("audit", tmp_path / "run", "--level", "L5")[0] == 0


@pytest.mark.parametrize(
    "keys",
    [{"data": {"local_fraction": "91 %"}}, {"recall": {}}, {"validation": {"checks": ["a.py"]}}],
)
def test_too_large_a_fraction_and_settings_that_read_l_are_refused(keys):
    with pytest.raises(ScenarioError, match="local_fraction"):
        scenario(**keys)
