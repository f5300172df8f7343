"""Leaders of two faces in the full engine: both proposals may be decided, and nothing stalls."""

from pathlib import Path
from typing import Any

import pytest

from tclearn.simulation.coalition.wire.messages import DraftRequest
from tests.support.engine import crash, faults, run


@pytest.mark.slow
def test_two_twins_of_seven_stall_nobody(tmp_path: Path) -> None:
    """Slot 2 has one candidate in two records, and each half of the others heard another first."""
    twins = faults("{kind: twin, hospital: hospital-1}", "{kind: twin, hospital: hospital-2}")
    found = run(tmp_path, hospitals=7, rounds=1, seed=1, time_limit="2 min", faults=twins)
    assert set(found.verdicts.values()) == {"held"}, found.verdicts
    assert set(found.outcome.accused) == {"hospital-1", "hospital-2"}
    assert not found.report.findings


@pytest.mark.slow
@pytest.mark.parametrize(
    ("count", "protocol", "second"),
    [(5, "scp", "rejected"), (5, "pbft", "rejected"), (4, "majority", "accepted")],
)
def test_a_leader_that_signs_two_proposals_is_convicted_by_them(
    tmp_path: Path, count: int, protocol: str, second: str
) -> None:
    """Nobody hears both. Of five, no half decides; of four, one is left behind and catches up."""
    liar = faults("{kind: equivocate, hospital: hospital-2, what: proposal}")
    found = run(tmp_path, hospitals=count, rounds=2, protocol={"name": protocol}, faults=liar)
    assert set(found.verdicts.values()) == {"held"}, found.verdicts
    assert found.types[:3] == ["accepted", second, "evidence"]
    assert found.outcome.accused == {"hospital-2": 1}
    assert [(each.node, each.code) for each in found.report.recorded] == [
        ("hospital-2", "EQUIVOCATION")
    ]
    assert not found.report.findings


def test_who_is_left_behind_finds_the_other_proposal_in_the_record(tmp_path: Path) -> None:
    """Nobody hears from hospital-4 in the slot; it leads two slots later, and has the evidence."""
    liar = "{kind: equivocate, hospital: hospital-2, what: proposal}"
    unheard = {
        "kind": "firewall",
        "senders": ["hospital-4"],
        "receivers": ["hospital-1", "hospital-2", "hospital-3"],
        "from_round": 2,
        "until_round": 2,
    }
    found = run(tmp_path, rounds=3, protocol={"name": "majority"}, faults=faults(liar, unheard))
    assert found.types == ["accepted", "accepted", "accepted", "evidence", "end"]
    assert found.outcome.accused == {"hospital-2": 1}


def test_who_never_heard_a_proposal_asks_those_that_go_by_it(tmp_path: Path) -> None:
    """hospital-4 hears the twin alone; then both are gone, and the others need its vote."""
    asked: list[tuple[str, str]] = []

    def change(host: Any, sender: str, message: Any) -> list[Any]:
        if isinstance(message, DraftRequest):
            asked.append((sender, host.instance))
        return [message]

    cut = {
        "kind": "partition",
        "groups": [["hospital-1", "hospital-2", "hospital-3"], ["hospital-1/twin", "hospital-4"]],
        "heal": "8 s",
        "drop": True,
    }
    gone = [*faults("{kind: twin, hospital: hospital-1}"), crash("hospital-1", 60_000), cut]
    found = run(tmp_path, change=change, time_limit="2 min", faults=gone)
    assert set(found.verdicts.values()) == {"held"}, found.verdicts
    assert ("hospital-4", "hospital-2") in asked
    assert found.types[0] == "accepted"
    assert not found.report.findings
