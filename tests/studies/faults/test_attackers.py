"""Rational hospitals, weighted votes and gradual corruption, against numbers computed by hand."""

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.loading.scenario import load, resolved_yaml
from tclearn.studies.execution.cell import build_scenario
from tests.support.studies import Here, convict, planned, run

PRICED = """
study: priced
scenario:
  hospitals: [a, b, c, d, e, f, g]
  tags: {owner: {large: [c, d, e]}}
  rounds: 1
  time_limit: 2 min
  protocol: {name: pbft}
faulty:
  count: [2, 5]
  fault: {kind: split}
  incentives: {gain: 900, bribe: 20, reward: 30, deposit: 100}
question: {kind: mean, of: least_deposit}
replications: 1
expect: [{means: theory}]
"""


def means(results, of):
    return [cell["measures"][of]["mean"] for cell in results["cells"]]


def test_a_large_coalition_risks_only_the_deposits_that_a_fork_needs(tmp_path):
    results = run(planned(PRICED), Here(), tmp_path)
    assert means(results, "least_deposit") == [0, 250]
    assert means(results, "attack_cost") == [None, 450]
    assert results["as_expected"]


def test_no_deposit_deters_a_fork_that_convicts_no_hospital(tmp_path, monkeypatch):
    convict(monkeypatch, lambda *_: frozenset())
    results = run(planned(PRICED), Here(), tmp_path)
    assert means(results, "least_deposit") == [0, None]
    assert not results["as_expected"]


@pytest.mark.parametrize(("placement", "cost"), [("targeted", 50 + 300), ("first", None)])
def test_an_owner_takes_one_bribe_and_loses_a_deposit_for_each_vote(tmp_path, placement, cost):
    study = planned(PRICED, "faulty.by=owner", "faulty.count=[1]", f"faulty.placement={placement}")
    assert means(run(study, Here(), tmp_path), "attack_cost") == [cost]


@pytest.mark.parametrize(("heal", "forks"), [("55 s", 0), ("75 s", 1)])
def test_a_partition_must_outlast_the_corruptions(tmp_path, heal, forks):
    study = planned(PRICED, "faulty.count=[3]", f"faulty.corruption={{every: 20 s, heal: {heal}}}")
    (cell,) = run(study, Here(), tmp_path / "study")["cells"]
    assert cell["measures"]["agreement"]["violated"] == forks
    scenario = build_scenario(study.families[0].cell(3).task, 1)
    (tmp_path / "shown.yaml").write_text(resolved_yaml(scenario), "utf-8")
    assert load(str(tmp_path / "shown.yaml")).faults == scenario.faults


@pytest.mark.parametrize(
    ("overrides", "words"),
    [
        (["faulty={}", "faulty.fault=split"], "needs 'faulty.incentives'"),
        (["faulty.by=ownr"], "did you mean 'owner'"),
        (["faulty.by=owner", "faulty.corruption={every: 1 s, heal: 2 s}"], "without 'by'"),
        (["faulty.incentives.gain=-1"], "faulty.incentives.gain"),
    ],
)
def test_keys_that_do_not_fit_are_named(overrides, words):
    with pytest.raises(ScenarioError, match=words):
        planned(PRICED, *overrides)
