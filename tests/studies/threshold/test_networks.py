"""The ledger's rows on networks that are late, slow, or depend on relays."""

from contextlib import nullcontext

import pytest

from tclearn.formatting.terminal import plain
from tclearn.loading.scenario import load
from tclearn.reports.threshold.summary import tolerance_parts
from tclearn.reports.threshold.text import tolerance_table
from tclearn.simulation.coalition.accounts import LATE as ALWAYS_LATE
from tclearn.simulation.consensus_only.text import from_text, to_text
from tclearn.simulation.consensus_only.trial import build_trial
from tclearn.studies.execution.replication import full_outcome
from tclearn.studies.threshold import measuring
from tclearn.studies.threshold.break_scenarios import run_ledger_break
from tclearn.studies.threshold.memberships import list_memberships
from tclearn.studies.threshold.result import FAILURES, FaultTolerance, Tolerance
from tests.support.studies import Here, planned, run
from tests.support.thresholds import CASES, measure_ledger, shorten_halts

pytestmark = pytest.mark.slow

LATE = str(CASES / "late-network.yaml")
STAR = str(CASES / "crashed-hub.yaml")
OF_FOUR = {"halt": 2, "reject": 2, "accept": 3, "fork": 2}
SLOW = "network.latency={distribution: uniform, low: 5 s, high: 7 s}"
RELIABLE = "network.relays_when_crashed=true"


def show(scenario, failure, row):
    shown = run_ledger_break(scenario, list_memberships(scenario)[0], failure, row)
    assert (shown.has_failed, shown.attacker_count) == (True, row.breaks)
    return shown.scenario


def test_attackers_wait_for_a_late_network_and_the_scenarios_own_run_forks(tmp_path):
    scenario = load(LATE)
    rows = measure_ledger(scenario, tmp_path, *OF_FOUR)
    assert {name: row.breaks for name, row in rows.items() if row.agrees} == OF_FOUR
    assert show(scenario, "fork", rows["fork"]).network == scenario.network.idealise()
    only_before_gst = load(LATE, ["rounds=1", "network.before_gst.latency.low=20 s"])
    assert show(only_before_gst, "accept", rows["accept"]).network.gst_us is None


@pytest.mark.parametrize(
    "settings",
    [
        ["network.bandwidth=2 kbit/s"],
        ["network.latency={distribution: constant, value: 1 s}", "protocol.round_timeout=100 ms"],
    ],
)
def test_a_trial_waits_as_long_as_a_run(settings, tmp_path):
    rows = measure_ledger(load(STAR, [RELIABLE, *settings]), tmp_path, "halt", "fork")
    assert (rows["halt"].breaks, rows["fork"].breaks) == (2, 2)


def test_nothing_is_tolerated_if_every_candidate_comes_too_late(tmp_path):
    scenario = load(STAR, [RELIABLE, SLOW, "protocol.proposal_timeout=1 s"])
    rows = measure_ledger(scenario, tmp_path, "accept", "fork")
    assert {(row.tolerated, row.breaks, row.decided) for row in rows.values()} == {
        (None, None, False)
    }
    assert "never" not in tolerance_table(rows, 4).rows[-1]


def test_a_study_that_ends_before_the_network_is_stable_does_not_tolerate_a_split(tmp_path):
    study = """
    study: early
    scenario:
      hospitals: 4
      rounds: 1
      time_limit: 2 min
      network: {gst: 30 s, before_gst: {latency: {distribution: constant, value: 30 s}}}
    faulty: {count: all, fault: {kind: split}}
    question: {kind: threshold, of: agreement}
    replications: 1
    """
    (threshold,) = run(planned(study), Here(), tmp_path / "early")["thresholds"]
    assert (threshold["interval"], threshold["decided"]) == ([1, None], False)


@pytest.mark.parametrize(("names", "hub"), [("4", "hospital-1"), ("[c, a, d, b]", "c")])
def test_the_hub_of_a_star_halts_it_alone(names, hub, tmp_path):
    scenario = load(STAR, [f"hospitals={names}"])
    halt = measure_ledger(scenario, tmp_path, "halt")["halt"]
    assert (halt.breaks, halt.theory, halt.hospitals, halt.stops_all) == (1, 1, (hub,), 2)
    assert [fault.kind for fault in show(scenario, "halt", halt).faults] == ["crash"]
    assert tuple(from_text(to_text(build_trial(scenario))).quorum_sets) == scenario.hospitals


def test_a_relay_that_cuts_off_one_hospital_is_found_although_more_crashes_may_not(tmp_path):
    links = "[[a, b], [b, c], [c, d], [d, e], [e, f], [f, g], [g, b]]"
    scenario = load(STAR, ["hospitals=[a, b, c, d, e, f, g]", f"network.graph={links}"])
    halt = measure_ledger(scenario, tmp_path, "halt")["halt"]
    assert (halt.breaks, halt.hospitals, halt.stranded) == (1, ("b",), ("a",))


def test_one_liar_halts_a_single_vote_of_seven_for_good_after_a_partition(tmp_path):
    scenario = load(STAR, ["network={}", "hospitals=7", "protocol.name=majority"])
    halt = measure_ledger(scenario, tmp_path, "halt")["halt"]
    assert halt.breaks == 1
    shown = show(scenario, "halt", halt)
    without_liar = shown.model_copy(update={"faults": shown.faults[-1:]})
    assert all(row.ended for row in full_outcome(without_liar).instances)


def test_a_timeout_that_lets_no_proposal_through_ends_the_runs_and_the_search(
    tmp_path, monkeypatch
):
    monkeypatch.setattr("tclearn.simulation.coalition.monitor.vetoes.LATE_SLOTS_MAX", 2)
    monkeypatch.setattr(measuring, "open_engine", lambda *_: nullcontext(Here()))
    shorten_halts(monkeypatch)
    settings = ["network={}", "rounds=1", "protocol.proposal_timeout=1 ms", "time_limit=20 s"]
    scenario = load(STAR, [*settings, "signature=Ed25519"])
    outcome = full_outcome(scenario)
    assert (outcome.reason, outcome.findings["termination"].status) == (ALWAYS_LATE, "undecided")

    with measuring.measure_tolerance(scenario, tmp_path, margin="3 %") as result:
        assert (result.weakest, result.scores, result.quorum_change) == (("reject",), None, None)
    assert "fails without any attacker" in plain(tolerance_parts(result))
    assert "accept, fork" in plain(tolerance_parts(result, verbose=True))


def test_a_livelock_without_a_scenario_is_printed_with_its_replay(tmp_path):
    rows = dict.fromkeys(FAILURES, Tolerance(tolerated=1, breaks=2))
    rows["halt"] = Tolerance(tolerated=0, breaks=1, case="a-livelock")
    result = FaultTolerance(scenario=load(STAR), path=tmp_path, thresholds=rows)
    assert "--case a-livelock" in plain(tolerance_parts(result, verbose=True))
