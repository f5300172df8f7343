"""Rare combinations of settings, in which a run must still end and add up."""

import pytest

from tclearn.config.user_code.permission import code_allowed
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.run import simulate
from tclearn.simulation.engine.directory import MemoryRun
from tclearn.simulation.runs.writing.running import run
from tests.support import records

SMALL = "hospitals=4", "signature=Ed25519", "training.epochs=1", "training.baselines=none"


def play(*settings):
    scenario = load("fedavg", [*SMALL, *settings])
    return simulate(scenario, bootstrap(scenario), MemoryRun(), lambda _: None, lambda: None)


@pytest.mark.parametrize("protocol", ["scp", "pbft"])
def test_a_round_ends_if_messages_take_longer_than_the_usual_cap_on_timeouts(protocol):
    slow = "network={latency: 1 h, tcp: true}", "time_limit=100 h"
    assert play("rounds=1", f"protocol={protocol}", *slow).accepted_count == 1


def test_a_silent_leader_hides_nothing():
    hiding = "hospitals=7", "rounds=1", "selection={}"
    hide, silence = "{kind: hide, hospital: 1}", "{kind: silence, hospital: 1}"
    assert play(*hiding, f"faults=[{hide}]").accounts.hospitals["hospital-1"].hid > 0
    assert play(*hiding, f"faults=[{hide}, {silence}]").accounts.hospitals["hospital-1"].hid == 0


@pytest.mark.slow
def test_an_incomplete_audit_of_data_in_blocks_names_the_declared_attack(tmp_path):
    (tmp_path / "own.py").write_text(
        "def poison_update(update, chance):\n    return -update\n", "utf-8"
    )
    attack = f"faults=[{{kind: poison, hospital: 2, attack: '{tmp_path / 'own.py'}'}}]"
    scenario = records.scenario(attack, "rounds=1", "withdraw=[]", "expect.containment=any")
    with code_allowed(True):
        report = records.audit_with_data(run(scenario, tmp_path / "run").path)
    assert "declares for hospital-2" in repr(report)


def test_the_costs_include_a_newcomer_that_was_never_admitted(tmp_path):
    newcomer = "hospitals=5", "notices=[{kind: join, hospital: 5, from_round: 2}]", "rounds=2"
    down = "{kind: crash, hospital: 5, at: 1 ms, recover: 200 s}"
    cut = "{kind: partition, groups: [[1, 2, 3, 5], [4]], start: 0 s, heal: 300 s}"
    scenario = load("fedavg", [*SMALL, *newcomer, f"faults=[{down}, {cut}]"])
    result = run(scenario, tmp_path / "run")
    assert "hospital-5" not in result.facts.replicas
    assert result.costs["size_bytes"].sum() == result.messages["size_bytes"].sum()
    assert "hospital-5" in set(result.costs["hospital"])
