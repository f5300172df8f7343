"""Captured voting committees: the `split` fault, and what a run records and shows of a capture."""

import json

import pytest

from tclearn.config.voters import make_voter_rule
from tclearn.ledger.voters import draw_voters
from tclearn.loading.scenario import parse
from tclearn.osutil.library_call import library_call
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.engine.findings import Invariant, Status
from tclearn.studies.execution.replication import run_replication, simulate_in_memory
from tests.support.interruption import resume, run_with_copy, stop_at_height
from tests.support.program import one_object, summary, tclearn

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: capture
hospitals: 10
rounds: 3
model: logistic
signature: Ed25519
protocol: {name: scp, voters: 4}
training: {baselines: none, epochs: 1}
validation: none
"""
ATTACKERS = ("hospital-1", "hospital-2", "hospital-3")
SPLIT = "faults=[{kind: split, faulty: 3}]"


def load(*settings):
    return parse(SCENARIO, "capture.yaml", overrides=settings)


def simulate(*settings):
    scenario = load(*settings)
    return simulate_in_memory(scenario, bootstrap(scenario))


def list_seated(seed, attackers=ATTACKERS, slots=4):
    """The attackers in the committees of the first blocks, by the plain lot."""
    scenario = load(f"seed={seed}")
    rule = make_voter_rule(scenario)
    committees = (draw_voters(rule, slot, scenario.hospitals) for slot in range(1, slots + 1))
    return [tuple(name for name in attackers if name in voters) for voters in committees]


def find_seed(*counts):
    """The first seed whose lot seats these numbers of attackers; None stands for 0 or 1."""

    def fits(seated):
        pairs = zip(map(len, seated), counts, strict=False)
        return all(found < 2 if count is None else found == count for found, count in pairs)

    return next(seed for seed in range(1, 2000) if fits(list_seated(seed)))


def list_captures(outcome):
    return [(found.kind, found.height, found.faulty) for found in outcome.captured]


def store(folder, *settings):
    (folder / "capture.yaml").write_text(SCENARIO, "utf-8")
    options = [word for setting in settings for word in ("--set", setting)]
    done = tclearn("run", folder / "capture.yaml", "--out", folder / "run", *options)
    return folder / "run", done.stdout


@pytest.mark.parametrize("protocol", ["scp", "pbft"])
@pytest.mark.parametrize("counts", [(2,), (3,), (1, None, 2), (None, 3)])
def test_a_split_forks_the_first_committee_with_enough_attackers(protocol, counts):
    seed, height = find_seed(*counts), len(counts)
    outcome = simulate(SPLIT, f"seed={seed}", f"protocol.name={protocol}")
    assert outcome.disagreement.is_recorded
    assert list_captures(outcome) == [("fork", height, list_seated(seed)[height - 1])]
    assert outcome.findings[Invariant.ACCOUNTABILITY].status is Status.HELD


@pytest.mark.parametrize("seed", range(1, 5))
def test_by_default_a_split_corrupts_just_enough_of_the_first_voters(seed):
    (captured,) = simulate("faults=[{kind: split}]", f"seed={seed}", "rounds=1").captured
    assert (captured.kind, captured.height, len(captured.faulty)) == ("fork", 1, 2)


@pytest.mark.parametrize("counts", [(2,), (1, 3), (1, 1, 2)])
def test_the_audit_of_a_fork_under_scp_convicts_exactly_the_seated_twins(counts, tmp_path):
    seed = find_seed(*counts)
    seated = list_seated(seed)[len(counts) - 1]
    run, printed = store(tmp_path, SPLIT, f"seed={seed}")
    audit = one_object(tclearn("audit", run, "--json").stdout)
    assert {culprit["node"] for culprit in audit["culprits"]} == set(seated)
    assert summary(run)["captured"][0]["faulty"] == list(seated)
    assert f"faulty voters: {', '.join(seated)}\n" in printed


def test_a_split_without_a_committee_to_fork_says_so_and_leaves_a_valid_ledger(tmp_path):
    # The attackers could fork only the end block, which holds no round.
    run, printed = store(tmp_path, SPLIT, f"seed={find_seed(1, None, None, 2)}")
    facts = summary(run)
    assert facts["as_expected"]
    assert "captured" not in facts
    assert ["no committee" in warning for warning in facts["warnings"]] == [True]
    assert "twin" not in printed
    assert tclearn("audit", run, "--level", "L5").returncode == 0


def test_a_split_waits_if_a_crash_leaves_one_side_without_a_quorum():
    seed = find_seed(2, 3)
    scenario = load(f"seed={seed}")
    first, second = (
        draw_voters(make_voter_rule(scenario), slot, scenario.hospitals) for slot in (1, 2)
    )
    down = min(set(first) - {*ATTACKERS, *second})
    faults = f"faults=[{{kind: split, faulty: 3}}, {{kind: crash, hospital: {down}}}]"
    assert list_captures(simulate(faults, f"seed={seed}")) == [("fork", 2, ATTACKERS)]


def test_a_split_follows_a_conviction_that_gives_an_attacker_a_seat():
    attackers = ("hospital-4", "hospital-9")
    faults = "faults=[{kind: split, hospitals: [4, 9]}, {kind: equivocate, hospital: 10}]"
    outcome = simulate(faults, "seed=146", "rounds=10")
    assert "evidence" in [row.type for row in outcome.rounds[:9]]
    assert list_captures(outcome) == [("fork", 10, attackers)]
    assert attackers not in list_seated(146, attackers, slots=11)


def elect(folder, voters):
    """The settings for a rule that elects some voters."""
    rule = folder / "elect.py"
    lines = f"    round.invite(voters={voters!r})\n    return updates.mean(0)\n"
    rule.write_text(f"def combine(updates, faulty, round):\n{lines}", "utf-8")
    rules = f"combination={{rules: ['{rule.as_posix()}'], declared_faulty: 0}}"
    return "training.scheme=fedavg", rules


def test_a_split_follows_an_election(tmp_path):
    elected = ["hospital-2", "hospital-3", "hospital-8", "hospital-9"]
    with library_call(allow_code=True):
        outcome = simulate(SPLIT, f"seed={find_seed(None, None, None)}", *elect(tmp_path, elected))
    assert list_captures(outcome) == [("fork", 2, ATTACKERS[1:])]
    assert outcome.captured[0].voters == tuple(elected)


@pytest.mark.parametrize("has_election", [False, True])
def test_a_check_beyond_the_trusted_ledger_says_that_it_assumed_the_voters(tmp_path, has_election):
    elected = ["hospital-2", "hospital-3", "hospital-8", "hospital-9"]
    seed = find_seed(None, None if has_election else 2)
    settings = SPLIT, f"seed={seed}", *(elect(tmp_path, elected) if has_election else ())
    options = [word for setting in settings for word in ("--set", setting)]
    (tmp_path / "capture.yaml").write_text(SCENARIO, "utf-8")
    tclearn("run", "capture.yaml", "--out", "run", "--allow-code", *options, cwd=tmp_path)
    tclearn("audit", "run", "--evidence", "evidence", cwd=tmp_path)
    replica = tmp_path / "run" / "ledger" / "hospital-2"
    for height in 0, 2:
        tclearn("ledger", "prove", replica, str(height), "--out", f"{height}.proof", cwd=tmp_path)
    (evidence,) = (tmp_path / "evidence").glob("fork-*")

    for check in ("evidence", evidence), ("ledger", "verify-proof", "2.proof", "2.record"):
        whole = tclearn(*check, "--genesis", replica, "--json", cwd=tmp_path)
        assert (whole.returncode, "election" in whole.stdout) == (0, False)
        for form in (), ("--json",):
            short = tclearn(*check, "--genesis", "0.record", *form, cwd=tmp_path)
            assert (short.returncode, "election" in short.stdout) == (has_election, True)


@pytest.mark.parametrize("fault", ["silence", "crash"])
@pytest.mark.parametrize("counts", [(2,), (0, 1, 3)])
def test_a_halt_names_the_committee_without_a_quorum(fault, counts):
    seed, height = find_seed(*counts), len(counts)
    outcome = simulate(f"faults=[{{kind: {fault}, hospital: [1, 2, 3]}}]", f"seed={seed}")
    assert outcome.findings[Invariant.TERMINATION].status is Status.VIOLATED
    assert list_captures(outcome) == [("halt", height, list_seated(seed)[height - 1])]


@pytest.mark.parametrize(
    ("counts", "captures"), [((1, 3), [("quorum", 2, ATTACKERS)]), ((2, 2), [])]
)
def test_a_model_that_attackers_accept_alone_names_their_committee(counts, captures):
    faults = "faults=[{kind: bias, hospital: [1, 2, 3], verdict: accept}]"
    assert list_captures(simulate(faults, f"seed={find_seed(*counts)}", "rounds=2")) == captures


POISON = "{kind: poison, hospital: [1, 2, 3, 4, 5], attack: sign-flip, factor: 100}"


@pytest.mark.parametrize("fidelity", ["learning", "full"])
def test_faulty_leaders_that_the_lot_draws_in_a_row_do_not_violate_learning(fidelity):
    def poisoners_lead(seed):
        scenario = load(f"seed={seed}", "protocol.voters=1")
        rule = make_voter_rule(scenario)
        leaders = (draw_voters(rule, slot, scenario.hospitals)[0] for slot in range(2, 6))
        return set(scenario.hospitals[:5]).issuperset(leaders)

    seed = next(filter(poisoners_lead, range(1, 999)))
    settings = "protocol.voters=1", "protocol.quarantine_after=0", "rounds=5", "validation={}"
    outcome = run_replication(
        load(f"faults=[{POISON}]", f"seed={seed}", *settings), fidelity
    ).outcome
    assert [row.type for row in outcome.rounds[1:5]] == ["rejected"] * 4
    assert outcome.findings[Invariant.LEARNING].status is Status.HELD


def test_one_poisoner_that_costs_every_round_violates_learning_under_drawn_voters():
    fault = "faults=[{kind: poison, hospital: 1, attack: sign-flip, factor: 1000}]"
    scenario = load(fault, "training.scheme=fedavg", "validation={}", "rounds=8")
    outcome = run_replication(scenario, "learning").outcome
    assert outcome.findings[Invariant.LEARNING].status is Status.VIOLATED


def test_the_ledger_and_the_report_show_the_voters_and_call_no_other_hospital_absent(tmp_path):
    stakes = {"hospital-4": 1, "hospital-5": 1, "hospital-6": 2, "hospital-7": 4}
    (tmp_path / "capture.yaml").write_text(SCENARIO, "utf-8")
    options = [word for setting in elect(tmp_path, stakes) for word in ("--set", setting)]
    run = tmp_path / "run"
    tclearn("run", tmp_path / "capture.yaml", "--out", run, "--allow-code", *options)

    block = json.loads(tclearn("ledger", "show", run, "2", "--json").stdout)
    assert block["voters"] == list(stakes)
    assert {*block["absent"], *(verdict["node"] for verdict in block["verdicts"])} == stakes.keys()
    shown = tclearn("ledger", "show", run, "2").stdout
    assert ", ".join(stakes) in shown
    assert "hospital-6 (25 %), hospital-7 (50 %)" in shown

    assert tclearn("report", run, "--out", tmp_path / "report.html").returncode == 0
    page = (tmp_path / "report.html").read_text("utf-8")
    assert f"<dt>voters</dt><dd>{', '.join(stakes)}</dd>" in page
    assert page.count('s committee">\N{MIDDLE DOT}') == 6 * 4


@pytest.mark.parametrize("height", [1, 3])
def test_a_split_forks_the_same_block_after_a_stop_or_a_kill(height, tmp_path):
    scenario = load(SPLIT, f"seed={find_seed(1, 1, 2)}")
    whole = run_with_copy(scenario, tmp_path / "whole", tmp_path / "killed", height).facts
    assert whole.captured[0].height == 3
    for folder in tmp_path / "killed", stop_at_height(scenario, tmp_path / "stopped", height):
        resumed = resume(folder).facts
        assert (resumed.captured, resumed.replicas) == (whole.captured, whole.replicas)
