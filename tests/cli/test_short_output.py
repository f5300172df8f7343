"""`run` and `audit` fit one screen and hide no problem; `--verbose` has the details."""

import random
import re
import shutil
from dataclasses import replace
from types import SimpleNamespace

import pytest

from tclearn import load_run
from tclearn.cli.run_progress import showing_run
from tclearn.formatting.parts import strip_styles
from tclearn.formatting.terminal import plain
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.committee import Invitation, Stake
from tclearn.loading.scenario import load
from tclearn.reports.chain.submitted import describe_submitted
from tclearn.reports.console.rounds import OTHER_BRANCH, opening_lines, round_line
from tclearn.reports.console.run import run_output
from tclearn.simulation.coalition.outcome import RoundRow
from tclearn.simulation.runs.reading.results import RunResult
from tests.support.program import one_object, summary, tclearn, unwrapped

pytestmark = pytest.mark.slow

SCREEN = {"COLUMNS": "80"}
SMALL = "scenario: small\nhospitals: 4\nrounds: 2\nmodel: logistic\nsignature: Ed25519\n"


@pytest.fixture(scope="module")
def demo(tmp_path_factory):
    folder = tmp_path_factory.mktemp("demo")
    return folder, tclearn("run", "quickstart", "--out", "r", cwd=folder, variables=SCREEN).stdout


def read_answers(text):
    """The closing lines of a run, by label."""
    rows = re.split(r"\n(?=\S)", text[text.index("\nledger ") + 1 :])
    return {row.partition("  ")[0]: unwrapped(row.partition("  ")[2]) for row in rows}


def run_small(folder, more, *flags):
    (folder / "small.yaml").write_text(SMALL + more)
    return tclearn("run", "small.yaml", "--out", "r", *flags, cwd=folder).stdout


def test_an_unfinished_run_says_that_it_has_no_anchor(tmp_path):
    assert "anchor" in read_answers(run_small(tmp_path, "time_limit: 50 ms\n"))
    assert not list(tmp_path.rglob("*.anchor.json"))


def test_the_demo_fits_one_screen_and_names_its_attacker(demo):
    folder, text = demo
    assert text.startswith("quickstart: 5 hospitals, consensus by SCP (a quorum is 4 of 5)\n")
    assert re.findall(r"\d+", text.splitlines()[1]) == ["3", "2"]  # 2q - n, and n - q + 1
    assert not re.search(r"\b[LT]\b", text)
    answers = read_answers(text)
    assert list(answers) == ["ledger", "attack", "model", "gain", "privacy", "next"]
    assert "hospital-5 poisoned rounds 5 and 10; both updates were rejected" in answers["attack"]
    assert "hospital-5 validated honestly" in answers["attack"]
    score = summary(folder / "r")["test_score"]["coalition"]
    assert answers["model"].startswith(f"{score / 10_000:.1f} % test accuracy")
    assert text.count("5 of 5 reject: below 9") == 2
    assert "expected" not in text
    assert max(map(len, text.splitlines())) <= 80
    assert len(text.splitlines()) <= 26
    (anchor,) = folder.rglob("*.anchor.json")
    audited = tclearn("audit", "r", "--anchor", anchor, cwd=folder, variables=SCREEN).stdout
    assert audited.startswith("All 5 replicas of the ledger hold the same blocks 0 to 11")
    assert audited.endswith("\nVALID\n")
    assert len(audited.splitlines()) <= 12
    echoed_count = 2  # `make demo` prints both commands
    assert len((text + audited).splitlines()) + echoed_count <= 35


def test_the_demo_does_not_present_its_lead_over_pooled_training_as_a_result(demo):
    run = load_run(demo[0] / "r")
    scores = run.facts.test_score
    assert scores["coalition"] > scores["pooled"]
    qualified = f"; pooled: {scores['pooled'] / 10_000:.1f} % (within CI)"
    assert read_answers(demo[1])["model"].endswith(qualified)
    for pooled in (500_000, 1_000_000):  # below the interval, and ahead
        facts = replace(run.facts, test_score={**scores, "pooled": pooled})
        answers = read_answers(plain(run_output(RunResult(run.path, {}, facts), "").parts))
        assert answers["model"].endswith(f"pooled training: {pooled / 10_000:.1f} %")


def test_the_summary_of_the_tour_has_at_most_ten_lines_with_its_conditions(tmp_path):
    text = tclearn("run", "tour", "--out", "r", cwd=tmp_path, variables=SCREEN).stdout
    blocks, closing = text.split("\n\n")
    assert len(closing.splitlines()) <= 10
    assert max(map(len, text.splitlines())) <= 80
    answers = read_answers(text)
    assert "rounds 3 and 4" in answers["attack"]
    assert "95 % CI" in answers["model"]
    assert re.search(r"\(95 % CI .*\) over local training with shared data", answers["gain"])
    assert re.search(r"up to 2 colluders, but sums can leak.* 4 % of", answers["privacy"])

    # Block 4 records evidence, so block 5 is the only one whose round has another number.
    for table in (blocks, tclearn("ledger", "log", "r", cwd=tmp_path).stdout):
        assert re.findall(r"^ *(\d+) .*round (\d+)", table, re.MULTILINE) == [("5", "4")]
    tclearn("report", "r", "--out", "r.html", cwd=tmp_path)
    page = (tmp_path / "r.html").read_text(encoding="utf-8")
    assert re.findall(r"Block (\d+) \(round (\d+)\)", page) == [("5", "4")]


def test_the_times_and_scores_of_the_blocks_stand_under_their_headings():
    scenario = load("tour")
    *_, heading = opening_lines(scenario)
    row = RoundRow(1, RecordType.ACCEPTED, "ghent", (), 722_000, None, 7, {}, 7, 0, member_count=7)
    columns = strip_styles(round_line(replace(row, decided_us=27_500_000), scenario).lead)
    assert columns.endswith("27.50 s  72.2 %  ")
    assert strip_styles(heading.lead)[columns.index("27.50") :] == "decided  "
    assert strip_styles(heading.text).startswith("likelihood on G (shared validation set)")


def test_an_audit_names_each_limit_briefly_or_in_full(demo):
    folder, _ = demo
    limits = one_object(tclearn("audit", "r", "--json", cwd=folder).stdout)["not_ruled_out"]
    full = tclearn("audit", "r", "--verbose", cwd=folder).stdout
    assert [each for each in limits if each not in full] == []
    brief = tclearn("audit", "r", cwd=folder, variables=SCREEN).stdout
    assert len(brief.splitlines()) <= 9
    assert [word for word in ("L5", "--anchor", "seed", "--verbose") if word not in brief] == []
    assert "(block 9) builds on 8 rounds: 1 to 4, 6 to 9" in brief  # 5 and 10 were poisoned
    assert re.findall(r"hospital-(\d) \((\d), (\d)\)", unwrapped(brief)) == [
        (str(number), str(number), str(number + 5)) for number in range(1, 5)
    ]
    (anchor,) = folder.rglob("*.anchor.json")
    assert "--anchor" not in tclearn("audit", "r", "--anchor", anchor, cwd=folder).stdout
    weak = tclearn("audit", "r", "--level", "L1", cwd=folder).stdout
    assert "Anybody could have written these blocks." in " ".join(weak.split())


def test_a_missing_replica_is_not_counted_among_equal_ones(demo, tmp_path):
    run = shutil.copytree(demo[0] / "r", tmp_path / "r")
    shutil.rmtree(run / "ledger" / "hospital-2")
    text = tclearn("audit", run).stdout
    assert "The replica of hospital-2 is missing." in text
    assert "The other 4 replicas hold the same" in text


def test_a_violation_that_was_expected_is_still_shown(tmp_path):
    poison = "faults: [{kind: poison, hospital: 2, attack: sign-flip, factor: 0.001}]"
    text = run_small(tmp_path, poison, "--set", "expect.containment=violated")
    assert read_answers(text)["invariants"].startswith("containment violated, as expected: ")


def test_a_stalled_run_gives_its_reason_once(tmp_path):
    text = run_small(tmp_path, "faults: [{kind: bias, hospital: [1, 2], verdict: reject}]")
    answers = read_answers(text)
    assert "no proposal passes" in answers["ledger"]
    assert answers["model"].startswith("none was accepted")
    assert "expected" not in answers["invariants"]
    assert unwrapped(text).count("stalled: Byzantine hospitals reject every proposal") == 1
    assert "both sides" not in text
    assert "on each side" not in text


def test_a_stalled_run_joins_the_blocks_that_repeat_each_other(tmp_path):
    stall = "faults: [{kind: bias, hospital: [1, 2], verdict: reject}]"
    (tmp_path / "small.yaml").write_text(SMALL + stall)
    text = tclearn("run", "small.yaml", "--out", "r", cwd=tmp_path, variables=SCREEN).stdout
    last_height = load_run(tmp_path / "r").rounds["height"].max()
    assert last_height > 10
    # The two models have equal verdicts, and keep their lines.
    assert [label for label, _ in read_blocks(text)] == ["rejected", "rejected", "postponed"]
    assert f"blocks 4 to {last_height}," in text
    assert len(text.splitlines()) <= 36


@pytest.mark.parametrize(
    ("verbose", "printed"),
    [(False, ["1", "2 to 3", "4", "5", "6", "7 to 8"]), (True, [*"12345678"])],
)
def test_only_neighbouring_blocks_with_one_cause_share_a_line(capsys, verbose, printed):
    with showing_run(load("quickstart"), quiet=False, verbose=verbose) as progress:
        for height, cause in enumerate("aaabbaaa", 1):
            block = height, RecordType.REJECTED, "x", (), None, None, 0, {}, 4, 0, cause
            progress.round(RoundRow(*block, round_count=height + 1, ends_round=True))
    found = re.findall(r"^ +(\d) |blocks (\d to \d)", capsys.readouterr().out, re.MULTILINE)
    assert ["".join(groups) for groups in found] == printed


def test_poison_that_the_median_removes_gets_no_share_and_no_violation(tmp_path):
    more = (
        "training: {scheme: fedavg, baselines: none}\ncombination: {rules: [median]}\n"
        "faults: [{kind: poison, hospital: 2, attack: sign-flip, factor: 1000}]"
    )
    answers = read_answers(run_small(tmp_path, more))
    assert summary(tmp_path / "r")["verdicts"]["containment"]["verdict"] == "violated"
    assert "%" not in answers["attack"]
    assert "invariants" not in answers


@pytest.mark.parametrize(
    ("settings", "has_reason"),
    [([], True), (["protocol={name: authority, authority: hospital-1}"], False)],
)
def test_a_ledger_that_cannot_fork_because_all_must_agree_says_so(settings, has_reason):
    _, limits, *_ = opening_lines(load("honest", ["hospitals=3", *settings]))
    assert ("because all must agree" in strip_styles(limits.text)) == has_reason


def read_blocks(text):
    """The label and the proposer in the last row of each height."""
    rows = re.findall(r"^ +(\d+)   (\S+) +(\S+)", text, re.MULTILINE)
    return list({height: (label, proposer) for height, label, proposer in rows}.values())


@pytest.mark.parametrize("slow", [3, 4])
def test_the_table_of_a_fork_ends_with_the_scored_branch(tmp_path, slow):
    # The side of hospital-3 is scored, and the side without the delay records first.
    delay = f"{{kind: delay, hospital: {slow}, extra: 1 s}}"
    text = run_small(tmp_path, f"faults: [{{kind: split, hospital: [1, 2]}}, {delay}]")
    scored = load_run(tmp_path / "r").rounds.itertuples()
    expected = [(row.type, row.proposer) if row.proposer else ("empty", "-") for row in scored]
    assert read_blocks(text)[: len(expected)] == expected
    assert (OTHER_BRANCH in text) == (slow == 3)
    assert "The results are those of the branch of hospital-3.\n\nledger " in text
    assert "ran a second node" in read_answers(text)["attack"]


def test_only_a_model_is_called_rejected(tmp_path):
    text = run_small(tmp_path, "faults: [{kind: bias, hospital: [1, 2, 3], verdict: reject}]")
    labels = [label for label, _ in read_blocks(text)]
    assert "postponed" in labels
    assert f"0 accepted, {labels.count('rejected')} rejected" in read_answers(text)["ledger"]


def test_a_poisoner_that_accepts_its_poison_is_not_called_an_honest_voter(tmp_path):
    poison = "faults: [{kind: poison, hospital: 2, attack: sign-flip, accepts: true}]"
    assert "honestly" not in read_answers(run_small(tmp_path, poison))["attack"]


def test_poison_under_a_stolen_key_is_ascribed_to_a_thief(tmp_path):
    poison = "faults: [{kind: poison, hospital: 2, attack: sign-flip, stolen_key: true}]"
    attack = read_answers(run_small(tmp_path, poison))["attack"]
    assert "a thief poisoned" in attack
    assert "hospital-2 poisoned" not in attack


@pytest.mark.parametrize("flags", [(), ("--verbose",)])
def test_only_verbose_gives_the_command_for_a_minimal_halt(tmp_path, flags):
    crashes = "faults: [{kind: crash, hospital: [1, 2], at: 0 s}]\nprotocol: {name: pbft}"
    text = run_small(tmp_path, crashes, *flags)
    assert ("tclearn.simulation.consensus_only" in text) == bool(flags)


def test_a_halt_is_named_and_a_crash_is_no_attack(tmp_path):
    crashes = "faults: [{kind: crash, hospital: [1, 2], at: 0 s}]\nexpect: {termination: any}"
    answers = read_answers(run_small(tmp_path, crashes))
    assert "halted" in answers["ledger"]
    assert answers["attack"] == "none"


def test_a_silence_is_an_outage_unless_its_hospital_also_attacks(tmp_path):
    silence = "{kind: silence, hospital: 3, from_round: 2}"
    answers = read_answers(run_small(tmp_path, f"faults: [{silence}]"))
    assert (answers["attack"], "hospital-3" in answers["outages"]) == ("none", True)
    shutil.rmtree(tmp_path / "r")
    (tmp_path / "r.anchor.json").unlink()
    bias = "{kind: bias, hospital: 3, verdict: reject, until_round: 1}"
    answers = read_answers(run_small(tmp_path, f"faults: [{silence}, {bias}]"))
    assert ("silent" in answers["attack"], "outages" in answers) == (True, False)


def test_the_letter_of_a_set_is_explained_where_a_summary_has_it(demo):
    run = load_run(demo[0] / "r")
    for warning, letters in ("all of T", ["T"]), ("on L.", ["L"]), ("L5 at hospital-T", []):
        facts = replace(run.facts, warnings=(warning,))
        answers = read_answers(plain(run_output(RunResult(run.path, {}, facts), "").parts))
        assert re.findall(r"\b([LT]) is", answers.get("sets", "")) == letters


def test_a_resumption_that_was_interrupted_at_once_claims_no_result(demo):
    run = load_run(demo[0] / "r")
    facts = replace(run.facts.beginning, status="interrupted")
    answers = read_answers(plain(run_output(RunResult(run.path, {}, facts), "").parts))
    assert list(answers) == ["ledger", "privacy", "next"]


def test_a_false_rejection_gets_no_needed_score(tmp_path):
    text = run_small(tmp_path, "faults: [{kind: bias, hospital: 4, verdict: reject}]")
    assert "3 of 4 accept; 1 reject without a failing score" in unwrapped(text)
    assert "reject: below" not in text


def test_verbose_has_every_invariant_and_the_digests(tmp_path):
    text = run_small(tmp_path, "", "--verbose")
    facts = summary(tmp_path / "r")
    expected = [*facts["verdicts"], facts["chain_head"], facts["trace_digest"], facts["repeat"]]
    assert [each for each in [*expected, "cut-off"] if each not in text] == []


def test_a_block_accounts_for_every_member():
    needed = {"local-score": (700_000, 750_000, 800_000)}
    block = (1, RecordType.ACCEPTED, "a", (), None, None, 8, {"local-score": 3}, 8, 0)
    row = RoundRow(*block, member_count=12, needed_scores=needed)
    line = strip_styles(round_line(row, load("quickstart")).text)
    assert line.endswith("8 of 12 accept; 3 reject: below 70.0 % to 80.0 % locally; 1 not heard")


def test_a_liar_is_not_counted_with_those_whose_scores_failed():
    block = (1, RecordType.REJECTED, "a", (), None, None, 1, {"local-score": 3}, 4, 0)
    row = RoundRow(*block, member_count=4, needed_scores={"local-score": (700_000,)})
    line = strip_styles(round_line(row, load("quickstart")).text)
    assert line.endswith("; 1 reject: below 70.0 % locally; 2 reject without a failing score")


def test_a_violation_of_validity_names_no_honest_hospital(tmp_path):
    text = run_small(tmp_path, "faults: [{kind: bias, hospital: [2, 3, 4], verdict: reject}]\n")
    reason = summary(tmp_path / "r")["verdicts"]["validity"]["reason"]
    assert reason in text
    assert ("height 1" in reason, "hospital-" in reason) == (True, False)


def test_evidence_says_that_a_sum_was_false(tmp_path):
    text = tclearn("run", "masked-false-sum", "--set=rounds=2", "--out", "r", cwd=tmp_path).stdout
    assert "false sum by hospital-2" in text


def test_new_keys_are_not_said_to_be_for_masks_in_a_run_without_masks(tmp_path):
    text = run_small(
        tmp_path, "training: {scheme: fedavg}\nprotection: {transport: classical, trust: B}\n"
    )
    assert ("new keys" in text, "masks" in text) == (True, False)


def test_invited_hospitals_are_listed_in_natural_order():
    names = ("hospital-10", "hospital-2")
    invited = Invitation(names, names, tuple(Stake(name, 1) for name in names))
    unused = dict.fromkeys(("costs", "outranked", "refused", "sheets", "entries"), ())
    facts = describe_submitted(SimpleNamespace(guide=None, invited=invited, **unused), None)
    assert [text.partition(": ")[2] for _, text in facts] == ["hospital-2, hospital-10"] * 3


@pytest.mark.parametrize("reason", ["too-far", "not-finite", "global-claim", "own-check"])
def test_a_rejection_is_explained_without_its_code(reason):
    row = RoundRow(1, RecordType.REJECTED, "a", (), None, None, 0, {reason: 4}, 4, 0)
    assert reason not in strip_styles(round_line(row, load("quickstart")).text)


def test_a_narrow_rejection_shows_the_digits_that_decided_it():
    block = (1, RecordType.REJECTED, "a", (), 626_553, None, 0, {"global-score": 4}, 4, 0)
    row = RoundRow(*block, member_count=4, needed_scores={"global-score": (626_961,) * 4})
    line = strip_styles(round_line(row, load("quickstart")).text)
    assert line.endswith("4 of 4 reject: 62.6553 % is below 62.6961 % on G")


def test_the_whole_design_names_its_parts():
    title, _, features, _ = opening_lines(load("whole-design"))
    assert strip_styles(title.text).endswith("SCP (each chooses whom it trusts)")
    assert features.text == (
        "ML-DSA-65 signatures, zero-knowledge norm proofs, secure aggregation of encrypted updates"
    )


def test_a_check_and_a_run_with_long_site_names_fit_80_columns(tmp_path):
    rng = random.Random(1)
    towns = "Liege", "Lille", "Lyon", "Nantes"
    rows = [
        f"Centre Hospitalier Universitaire de {town},{rng.gauss(ill, 1):.4f},{ill}"
        for town in towns
        for ill in (0, 0, 0, 1) * 40
    ]
    (tmp_path / "a.csv").write_text("\n".join(["clinic,marker,outcome", *rows]))
    roles = "--set=data.label=outcome", "--set=data.site=clinic", "--set=data.patient=each-row"
    checked = tclearn("data", "check", "a.csv", *roles, cwd=tmp_path, variables=SCREEN).stdout
    (tmp_path / "a.yaml").write_text(checked[checked.index("\nscenario:") :])
    text = tclearn(
        "run", "a.yaml", "--set=rounds=2", "--workers=1", cwd=tmp_path, variables=SCREEN
    ).stdout
    assert [line for line in (checked + text).splitlines() if len(line) > 80] == []
    assert " \n" not in checked + text
    assert "\n  global_fraction: 20 %\n" in checked
    for town in towns:
        assert f"centre-hospitalier-universitaire-de-{town.lower()}" in checked
        assert re.search(rf"^Centre.*{town} .*\) *$", text, re.MULTILINE)
