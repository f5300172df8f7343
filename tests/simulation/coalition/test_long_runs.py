"""A long run forgets the slots that are settled."""

import gc
from collections import Counter

import pytest

from tclearn.ledger.format.block import Block
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.monitor import checker
from tclearn.simulation.coalition.run import simulate
from tclearn.simulation.engine.directory import MemoryRun

pytestmark = pytest.mark.slow


def test_a_long_run_does_not_keep_the_blocks_of_settled_slots(monkeypatch):
    monkeypatch.setattr(checker, "_FORGET_EVERY", 4)
    settings = ["rounds=19", "hospitals=4", "training.epochs=1"]
    settings += ["training.baselines=none", "signature=Ed25519", "model={kind: logistic}"]
    scenario = load("fedavg", settings)
    counts = []

    def count(row):
        if row.height in (7, 19):
            gc.collect()
            counts.append(Counter(map(type, gc.get_objects()))[Block])

    simulate(scenario, bootstrap(scenario), MemoryRun(), count, lambda: None)
    assert counts[1] <= counts[0] + 6
