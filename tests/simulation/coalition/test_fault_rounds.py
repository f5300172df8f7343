"""The rounds of a fault are rounds of learning, however many slots other blocks take."""

import pytest

from tclearn.ledger.format.block import RecordType
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.run import simulate
from tclearn.simulation.engine.directory import MemoryRun

SCENARIO = """
scenario: rounds
rounds: 5
hospitals: 4
signature: Ed25519
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1, baselines: none}
protocol: {name: pbft, quarantine_after: 0}
network: {tcp: false}  # under TCP, a delay also holds up the messages of later rounds
notices:
  - {kind: opinion, hospital: hospital-1, from_round: 1}
  - {kind: opinion, hospital: hospital-2, from_round: 1}
"""
ROUND_4 = "from_round: 4, until_round: 4"
LAST = "hospital-4"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "rounds"),
    [
        (f"kind: poison, hospital: {LAST}, attack: nan, {ROUND_4}", [4]),
        (f"kind: silence, hospital: {LAST}, from_round: 4", [4, 5]),
        (f"kind: delay, hospital: {LAST}, extra: 60 s, {ROUND_4}", [4]),
    ],
)
def test_notices_do_not_shift_a_fault(fault, rounds):
    scenario = parse(SCENARIO, "rounds.yaml", overrides=[f"faults=[{{{fault}}}]"])
    rows = simulate(scenario, bootstrap(scenario), MemoryRun(), lambda _: None, lambda: None).rounds
    assert [row.type for row in rows[1:3]] == [RecordType.OPINION] * 2
    learning = [rows[0], *rows[3:7]]
    sound = [row.type is RecordType.ACCEPTED and LAST in row.authors for row in learning]
    assert [number for number, each in enumerate(sound, 1) if not each] == rounds


def test_a_quarantine_does_not_shift_a_fault_in_a_run_without_messages():
    faults = (
        "{kind: poison, hospital: hospital-1, attack: nan, until_round: 1}",
        "{kind: poison, hospital: hospital-2, attack: scaling, factor: 1.01, from_round: 4}",
        "{kind: poison, hospital: hospital-3, attack: scaling, factor: 1.01, from_round: 4}",
        "{kind: poison, hospital: hospital-4, attack: scaling, factor: 1.01, from_round: 4}",
    )
    settings = "notices=[]", "training.scheme=sequential", "protocol.quarantine_after=1"
    scenario = parse(
        SCENARIO, "rounds.yaml", overrides=[*settings, f"faults=[{', '.join(faults)}]"]
    )
    outcome = learn(scenario, bootstrap(scenario))
    assert outcome.rounds[1].type is RecordType.MEMBERSHIP
    assert [row.origin.poisoned for row in outcome.updates] == [True, False, False, True, True]
