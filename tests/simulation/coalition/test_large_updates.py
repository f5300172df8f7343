"""A run hashes, builds and holds each large update once."""

import gc
import hashlib
from collections import Counter
from types import SimpleNamespace

import pytest

from tclearn.crypto import digest
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.learning.combination.building import ModelBuilder
from tclearn.simulation.coalition.learning.training import batch_training
from tclearn.simulation.runs.writing.running import run

pytestmark = pytest.mark.slow

LARGE = """
scenario: large
rounds: 3
hospitals: 5
signature: Ed25519
model: {kind: mlp, hidden: [600]}
training: {scheme: fedavg, epochs: 1, baselines: none}
"""
UPDATE_BYTES = 4 * (31 * 600 + 601 * 2)


@pytest.mark.parametrize("setting", ["seed=1", "combination={rules: [median]}", "selection={}"])
def test_each_update_is_hashed_once_and_each_model_is_built_once(tmp_path, monkeypatch, setting):
    hashed, built, build = Counter(), [], ModelBuilder.build

    def count_hash(content):
        hashed[len(content)] += 1
        return hashlib.sha256(content)

    def count_build(builder, *arguments):
        built.append(builder.round_number)
        return build(builder, *arguments)

    monkeypatch.setattr(digest, "hashlib", SimpleNamespace(sha256=count_hash))
    monkeypatch.setattr(ModelBuilder, "build", count_build)
    run(parse(LARGE, "large.yaml", overrides=[setting]), tmp_path)
    assert hashed[UPDATE_BYTES] == 3 * 5
    assert built == [1, 2, 3]


@pytest.mark.parametrize("setting", ["seed=1", "selection={}"])
def test_a_run_holds_the_large_updates_of_one_round(tmp_path, monkeypatch, setting):
    counts, build = [], ModelBuilder.build

    def count_held(builder, *arguments):
        held = (item for item in gc.get_objects() if type(item) is digest.HeldFile)
        counts.append(sum(len(file.content) == UPDATE_BYTES for file in held))
        return build(builder, *arguments)

    gc.collect()
    monkeypatch.setattr(batch_training, "_DECIDED_BYTES_MAX", UPDATE_BYTES)
    monkeypatch.setattr(ModelBuilder, "build", count_held)
    run(parse(LARGE, "large.yaml", overrides=[setting]), tmp_path)
    assert counts == [5, 5, 5]


def test_a_hospital_that_lags_trains_a_freed_update_alike(tmp_path, monkeypatch):
    crash = "faults=[{kind: crash, hospital: 4, at: 20 ms, recover: 3 s}]"
    scenario = parse(LARGE, "large.yaml", overrides=[crash, "training.pipeline=true"])
    expected = run(scenario, tmp_path / "cached").facts
    monkeypatch.setattr(batch_training, "_DECIDED_BYTES_MAX", 0)
    assert run(scenario, tmp_path / "freed").facts.trace_digest == expected.trace_digest
