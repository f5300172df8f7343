"""Thresholds from what candidates were like: the same after a crash, for an audit, and alone."""

from pathlib import Path
from typing import Any

import pytest

from tclearn.analysis.replay.audit import audit_by_replay
from tclearn.loading.scenario import parse
from tests.support.engine import crash, faults, run
from tests.support.fl_only import check_equal

pytestmark = pytest.mark.slow

HISTORY: dict[str, Any] = {
    "rounds": 9,
    "training": {"epochs": 2},
    "protocol": {"quarantine_after": 0},
    "validation": {
        "score": "likelihood",
        "epsilon_global": "50 %",
        "epsilon_local": "50 %",
        "conformal": {"history": 2, "at_least": "0 %"},
        "length": {"history": 3, "times_median": 1.5},
    },
}
POISON = "{kind: poison, hospital: hospital-2, attack: scaling, factor: 4, from_round: 5}"


def test_who_comes_back_from_a_crash_judges_as_if_it_had_stayed(tmp_path: Path) -> None:
    """An audit judges again from the ledger alone, and knows of no crash."""
    stopped = crash("hospital-3", 700_000, 800_000)
    found = run(tmp_path, made_by=None, **HISTORY, faults=faults(POISON, stopped))
    reasons = {each.reason for each in found.outcome.verdicts}
    assert {"ok", "too-far", "local-score"} <= reasons
    later = [each for each in found.outcome.verdicts if each.time_us > 800_000]
    assert {each.instance for each in later} >= {"hospital-3"}
    report = audit_by_replay(found.folder, "L4")
    assert (report.findings, report.reproduced) == ((), True)
    assert report.counters.verdicts > 30


def test_learning_alone_remembers_the_same() -> None:
    text = {"scenario": "history", "hospitals": 5, **HISTORY, "faults": faults(POISON)}
    check_equal(parse(str(text), "history.yaml"))
