"""A study loses when the code that it judges is broken, whatever its author asked."""

import pytest

from tclearn.config.schema import quorum_sets
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.studies.execution.cell import build_scenario, trial_at
from tclearn.studies.results_schema import StudyFacts
from tests.support.places import ROOT
from tests.support.studies import Here, convict, planned, run

SPLIT = """
study: split
scenario: {hospitals: 6, rounds: 1, time_limit: 20 s, protocol: {name: pbft}}
faulty: {fault: {kind: split}}
question: {kind: threshold, of: agreement}
replications: 2
"""
SILENT = ("faulty.fault.kind=silence", "question.of=termination", "scenario.hospitals=4")
MESSAGES = "question={kind: mean, of: messages}"


@pytest.fixture
def rounded_up(monkeypatch):
    """Quorums of ceil(2n/3) instead of floor(2n/3) + 1."""

    def two_thirds_of(nodes):
        return QuorumSet(-(-2 * len(nodes) // 3), tuple(sorted(nodes)))

    monkeypatch.setattr(quorum_sets, "two_thirds_of", two_thirds_of)


def test_theory_does_not_follow_a_wrong_quorum_size(rounded_up, tmp_path):
    (found,) = run(planned(SPLIT), Here(), tmp_path)["thresholds"]
    assert (found["interval"], found["theory_interval"], found["agrees"]) == ([1, 2], [3, 4], False)


def test_theory_imports_nothing_from_consensus():
    folder = ROOT / "src/tclearn/studies"
    for path in (folder / "definition/theory.py", *folder.glob("bounds/*.py")):
        assert "tclearn.consensus" not in path.read_text("utf-8")


@pytest.mark.parametrize(("liars", "as_expected"), [(1, True), (3, False)])
def test_a_fork_within_the_bound_fails_any_study(rounded_up, tmp_path, liars, as_expected):
    results = run(planned(SPLIT, MESSAGES, f"faulty.count=[{liars}]"), Here(), tmp_path)
    assert results["as_expected"] is as_expected


def test_a_fork_beyond_the_bound_is_expected(tmp_path):
    results = run(planned(SPLIT, MESSAGES, "faulty.count=[4]"), Here(), tmp_path)
    assert results["cells"][0]["violations"]["agreement"]["count"] == 2
    assert results["as_expected"]


def test_convicting_an_honest_hospital_fails_beyond_the_bound_too(monkeypatch, tmp_path):
    convict(monkeypatch, lambda trial, *_: frozenset(trial.hospitals))
    results = run(planned(SPLIT, MESSAGES, "faulty.count=[4]"), Here(), tmp_path)
    assert not results["as_expected"]
    assert results["expectations"][0]["found"].endswith("--show 0001-f004 0")


def test_a_leader_that_is_not_replaced_breaks_termination(tmp_path):
    """Three of four runs decide: those in which the silent hospital does not lead."""
    stuck = ("scenario.protocol.round_timeout=10 min", "faulty.placement=random", "replications=99")
    (found,) = run(planned(SPLIT, *SILENT, *stuck), Here(), tmp_path)["thresholds"]
    assert (found["interval"], found["agrees"]) == ([0, 1], False)


def halted(folder, size, runs, *more):
    """The results for as many silent hospitals as are tolerated, and for one more."""
    bound = (size - 1) // 3
    sized = (f"scenario.hospitals={size}", f"faulty.count=[{bound}, {bound + 1}]")
    quick = ("scenario.protocol.name=majority", "verdicts.asked=false", f"replications={runs}")
    study = planned(SPLIT, *SILENT, *sized, *quick, "expect=[{thresholds: theory}]", *more)
    return run(study, Here(), folder)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "runs", "holds"),
    [(4, 299, True), (4, 298, False), (16, 59, False), (17, 59, True), (17, 58, False)],
)
def test_termination_holds_only_after_enough_runs(tmp_path, size, runs, holds):
    results = halted(tmp_path, size, runs)
    (found,), bound = results["thresholds"], (size - 1) // 3
    assert (found["interval"], found["agrees"]) == ([bound, bound + 1], True)
    assert (found["provisional"] is None) == holds
    assert results["expectations"][0]["found"].endswith("provisionally") != holds


@pytest.mark.slow
def test_repeated_runs_do_not_show_termination(tmp_path):
    constant = "scenario.network.latency={distribution: constant, value: 40 ms}"
    (found,) = halted(tmp_path, 4, 299, constant)["thresholds"]
    assert found["provisional"].endswith("draw latencies at random")


@pytest.mark.parametrize(
    ("claim", "refuted"),
    [("at_least: 1", False), ("at_least: 2", True), ("located: 2", True), ("located: never", True)],
)
def test_few_runs_refute_a_claim_but_never_say_that_it_holds(tmp_path, claim, refuted):
    results = halted(tmp_path, 4, 2, f"expect=[{{thresholds: {{{claim}}}}}]")
    assert StudyFacts.model_validate(results).refuted == refuted
    assert not results["as_expected"]
    assert "no failure yet with 1, broken with 2" in results["expectations"][0]["found"]


def test_the_deadline_counts_timeouts_after_the_network_has_healed():
    cut = "[{kind: partition, groups: [[hospital-1], [hospital-2]], heal: 5 s}]"
    study = planned(SPLIT, *SILENT, "question.spare_timeouts=1", f"scenario.faults={cut}")
    task = study.families[0].cell(1).task
    seconds = (1 + 2 + 4) + (5 + 5) + (8 + 16)
    assert trial_at(task, build_scenario(task, 0)).time_limit_us == seconds * 1_000_000


BRIDGED = """
study: bridged
scenario:
  hospitals: [a, b, bridge, c, d]
  rounds: 1
  time_limit: 30 s
  protocol:
    name: scp
    rule: quorum-sets
    quorum_sets:
      a: {threshold: 3, validators: [a, b, bridge]}
      b: {threshold: 3, validators: [a, b, bridge]}
      bridge: {threshold: 5, validators: [a, b, bridge, c, d]}
      default: {threshold: 3, validators: [c, d, bridge]}
faulty: {fault: {kind: split}, count: [0, 1]}
question: {kind: threshold, of: agreement}
replications: 2
"""


def test_one_liar_forks_declared_quorum_sets_that_meet_only_in_it(tmp_path):
    (found,) = run(planned(BRIDGED), Here(), tmp_path)["thresholds"]
    assert (found["interval"], found["agrees"]) == ([0, 1], True)


def test_verdicts_that_hide_the_fork_are_named(tmp_path):
    (found,) = run(planned(BRIDGED, "verdicts.asked=true"), Here(), tmp_path)["thresholds"]
    assert "verdicts.asked" in found["note"]


def test_theory_may_break_below_the_numbers_that_are_tried(tmp_path):
    (found,) = halted(tmp_path, 7, 2, "faulty.count=[5, 6]")["thresholds"]
    assert (found["theory_interval"], found["agrees"]) == ([2, 3], True)
