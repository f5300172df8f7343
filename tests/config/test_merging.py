"""A mapping has one meaning in `--set`, on an axis, and in a study's changes to its base."""

import json

import pytest

from tclearn.config.parsing.document import find
from tclearn.loading.scenario import load
from tclearn.loading.starter_request import apply_settings
from tests.support.studies import planned

BASE = """
scenario: s
hospitals: 7
protocol: {name: pbft, quorum: 6}
model: {kind: mlp, hidden: [3]}
training: {scheme: fedavg, steps: 4, learning_rate: 0.2}
privacy: {level: hospital, epsilon: 8}
network: {graph: ring, latency: {distribution: lognormal, mean: 9 ms, deviation: 1 ms}}
faults: [{kind: poison, hospital: 2, attack: sign-flip, factor: 3}]
"""
CONSTANT = {"distribution": "constant", "value": "5 ms"}


@pytest.mark.filterwarnings("ignore::tclearn.config.errors.DroppedSettingWarning")
@pytest.mark.parametrize(
    ("key", "value", "dotted"),
    [
        ("training", {"momentum": 0.5}, ["training.momentum=0.5"]),
        ("training", {"epochs": 2}, ["training.steps=none", "training.epochs=2"]),
        ("privacy", {"epsilon": 4}, ["privacy.epsilon=4"]),
        ("privacy", "none", ["privacy=none"]),
        ("network", {"latency": {"mean": "7 ms"}}, ["network.latency.mean=7 ms"]),
        ("network", {"latency": CONSTANT}, ["network.latency=5 ms"]),
        ("network", {}, ["network={}"]),
        ("model", {"kind": "mlp"}, []),
        ("model", {"kind": "logistic"}, ["model=logistic"]),
        ("protocol", {"name": "pbft", "catch_up": "9 s"}, ["protocol.catch_up=9 s"]),
        ("protocol", {"name": "scp"}, ["protocol={}"]),
        ("protocol", "scp", ["protocol.name=scp"]),
        ("faults", {"0": {"factor": 5}}, ["faults.0.factor=5"]),
    ],
)
def test_a_mapping_changes_only_its_keys_unless_it_is_another_section(tmp_path, key, value, dotted):
    base = tmp_path / "base.yaml"
    base.write_text(BASE, "utf-8")
    expected = load(base, dotted)
    assert (expected == load(base)) == (not dotted)
    setting = f"{key}={json.dumps(value)}"
    assert load(base, [setting]) == expected

    study = {"study": "s", "base": str(base), "question": {"kind": "mean", "of": "test_score"}}
    for keys, settings in (
        ({"scenario": {key: value}}, []),
        ({"sweep": {"axis": {"label": {key: value}}}}, []),
        ({}, [setting]),
    ):
        (family,) = planned(json.dumps(study | keys), *settings).families
        assert family.task.scenario == expected


def test_a_value_or_the_section_of_another_file_keeps_nothing_of_the_old_one():
    def change(key, old, new):
        setting = f"{key}={json.dumps(new)}"
        return find(apply_settings({}, [f"{key}={json.dumps(old)}", setting]), key.split("."))

    table = {"source": "a.csv", "label": "ill", "site": "site"}
    nested = {"threshold": 1, "inner_sets": [{"threshold": 1, "validators": ["a"]}]}
    for key, old, new in (
        ("data", table, {"source": "b.csv", "label": "dead"}),
        ("data", table, {"source": "ageing"}),
        ("data.test", {"site": "a"}, {"fold": "b"}),
        ("protocol.quorum_sets.a", nested, {"threshold": 1, "validators": ["b"]}),
    ):
        assert change(key, old, new) == new
    assert change("data", table, {"source": "b.csv"}) == table | {"source": "b.csv"}


def test_a_key_that_the_author_chose_is_no_kind(tmp_path):
    (tmp_path / "base.yaml").write_text("scenario: s\ntags: {kind: {a: [1]}, name: {b: [2]}}")
    tags = load(tmp_path / "base.yaml", ["tags={kind: {c: [3]}}"]).tags
    assert {tag: list(values) for tag, values in tags.items()} == {
        "kind": ["a", "c"],
        "name": ["b"],
    }
