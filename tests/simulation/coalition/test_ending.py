"""How a run ends: undecided where nobody is correct, at its time limit, or because it stalled."""

from pathlib import Path
from typing import Any

import pytest

from tclearn import load_run
from tclearn.analysis.ending.run_ending import read_ending
from tclearn.cli_toolkit.output import show
from tclearn.reports.console.run import run_output
from tclearn.reports.run.answers import list_answers
from tclearn.simulation.engine.directory import RunDirectory
from tclearn.simulation.engine.findings import Ending, Status
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary import Summary
from tclearn.simulation.runs.writing.measuring import summarise_outcome
from tests.support.engine import PROTOCOLS, Run, crash, faults, run, status_of

pytestmark = pytest.mark.slow

HOSPITALS = [f"hospital-{number}" for number in range(1, 5)]
LOSSY = "network: {loss: 20 %, retransmit: never}"
FEDAVG_PROVEN = "proof: {norm_bound: 1.0}\ntraining: {epochs: 1, scheme: fedavg}"


def last_event_us(found: Run) -> int:
    return int(found.trace[-1]["time_us"])


@pytest.mark.parametrize(
    ("text", "fault"),
    [
        ("", {"kind": "crash", "at": "0 s"}),
        ("", {"kind": "crash", "at": "400 ms"}),
        ("", {"kind": "silence"}),
        ("", {"kind": "twin"}),
        (FEDAVG_PROVEN, {"kind": "poison", "attack": "scaling", "forges": True}),
    ],
)
def test_where_no_hospital_is_correct_nothing_is_held(
    tmp_path: Path, text: str, fault: dict[str, Any]
) -> None:
    found = run(tmp_path, text, faults=[fault | {"hospital": each} for each in HOSPITALS])
    for finding in found.outcome.findings.values():
        assert (finding.status, finding.reason) == (Status.UNDECIDED, "no hospital is correct")
    assert status_of(found.outcome) == 3


def test_a_run_that_meets_its_time_limit_says_so_everywhere(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """All messages are lost: hospitals try again and again until the time is up."""
    network = {"loss": "100 %", "retransmit": "never"}
    found = run(tmp_path, network=network, time_limit="30 s")
    sentence = "time limit of 30 s reached; no progress since the beginning"
    outcome, directory = found.outcome, RunDirectory(found.folder)
    assert (outcome.ending, outcome.reason) == (Ending.TIME_LIMIT, sentence)
    assert outcome.time_us == last_event_us(found) == 30_000_000
    assert status_of(outcome) == 3

    facts = summarise_outcome(Summary(status="running"), outcome)
    assert (facts.status, facts.reason, facts.simulated_us) == ("time-limit", sentence, 30_000_000)
    assert facts.verdicts is not None
    assert facts.verdicts["termination"].reason.startswith(sentence)
    show(run_output(RunResult(found.folder, {}, facts), "", verbose=True))
    printed = capsys.readouterr().out.splitlines()
    assert sentence in " ".join(" ".join(printed).split())
    assert any(line.startswith("simulated   30.00 s") for line in printed)
    directory.write_summary(facts.as_json())
    stored = load_run(found.folder)
    assert sentence in str(list_answers(stored, read_ending(stored)))  # a page opens with them


def test_the_last_progress_is_named(tmp_path: Path) -> None:
    found = run(tmp_path, time_limit="300 ms")
    assert found.outcome.reason == "time limit of 300 ms reached; no progress since slot 1"


@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.parametrize("text", ["", "network: {tcp: true, uplink: 100 Mbit/s}", LOSSY])
def test_a_run_without_a_quorum_is_over_long_before_its_time_limit(
    tmp_path: Path, protocol: str, text: str
) -> None:
    crashes = [crash(each, 0) for each in HOSPITALS[:2]]
    found = run(tmp_path, text, protocol={"name": protocol}, faults=crashes)
    outcome = found.outcome
    stalls = text == LOSSY or protocol == "scp"  # which draws leaders for ever
    assert found.verdicts["termination"] == "violated"
    if stalls:
        assert outcome.ending is Ending.STALLED
        assert outcome.reason.startswith("stalled: only retransmissions remained")
    assert outcome.time_us < 3_000_000_000
    assert outcome.event_count < 20_000


PATIENT = {"proposal_timeout": "1 h", "vote_timeout": "1 h", "round_timeout": "1 h"}

SLOW: dict[str, dict[str, Any]] = {
    "a cut that heals late": {
        "faults": faults(
            "{kind: partition, drop: true, heal: 2 min, "
            "groups: [[hospital-1, hospital-2], [hospital-3, hospital-4]]}"
        )
    },
    "two that come back late": {"faults": [crash(each, 0, 120_000_000) for each in HOSPITALS[:2]]},
    "messages that take minutes": {
        "protocol": PATIENT,
        "network": {"latency": {"distribution": "uniform", "low": "1 min", "high": "4 min"}},
    },
    "half of the messages lost": {"network": {"loss": "50 %", "retransmit": "never"}},
    "nothing arrives before GST": {
        "network": {"retransmit": "never", "gst": "5 min", "before_gst": {"loss": "100 %"}}
    },
}


@pytest.mark.parametrize("name", SLOW)
@pytest.mark.parametrize("protocol", ["scp", "pbft"])
def test_a_run_that_comes_to_its_end_late_has_not_stalled(
    tmp_path: Path, protocol: str, name: str
) -> None:
    changes = SLOW[name] | {"protocol": SLOW[name].get("protocol", {}) | {"name": protocol}}
    found = run(tmp_path, rounds=1, time_limit="24 h", **changes)
    assert found.outcome.ending is Ending.FINISHED, found.outcome.reason
    assert found.verdicts["termination"] == "held"


def test_a_lie_is_counted_once_whoever_hears_it_and_however_often(tmp_path: Path) -> None:
    """Every other hospital catches the two faces of the first leader."""
    found = run(tmp_path, hospitals=5, faults=faults("{kind: twin, hospital: hospital-1}"))
    lies = list((found.folder / "evidence").iterdir())
    assert found.outcome.accused == {"hospital-1": len(lies)}
    assert len(found.lines("accuse")) > len(lies) > 0
