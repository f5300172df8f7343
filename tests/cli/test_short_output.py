"""`run` and `audit` fit one screen and hide no problem; `--verbose` has the details."""

import shlex
import shutil

import pytest

from tclearn.formatting.parts import strip_styles
from tclearn.ledger.format.block import RecordType
from tclearn.loading.scenario import load
from tclearn.reports.console.rounds import opening_lines, round_line
from tclearn.simulation.coalition.outcome import RoundRow
from tests.support.program import one_object, summary, tclearn

SMALL = "scenario: small\nhospitals: 4\nrounds: 2\nmodel: logistic\nsignature: Ed25519\n"


@pytest.fixture(scope="module")
def demo(tmp_path_factory):
    folder = tmp_path_factory.mktemp("demo")
    return folder, tclearn("run", "quickstart", "--out", "r", cwd=folder).stdout


def run_small(folder, more, *flags):
    (folder / "small.yaml").write_text(SMALL + more)
    return tclearn("run", "small.yaml", "--out", "r", *flags, cwd=folder).stdout


def test_the_demo_fits_one_screen_and_names_its_attacker(demo):
    folder, text = demo
    assert text.startswith("quickstart: 5 hospitals, SCP (4 of 5 decide), ML-DSA-65, norm proofs\n")
    assert "hospital-5 poisoned rounds 5 and 10; both were rejected" in text
    assert text.count("0 of 5 accept: global-score (needed 9") == 2
    command = next(line for line in text.splitlines() if line.startswith("audit "))
    audited = tclearn(*shlex.split(command)[2:], cwd=folder).stdout
    assert audited.startswith("5 replicas of the same chain: 12 blocks, 12 signed, 12 anchored\n")
    assert audited.endswith("\nVALID\n")
    assert len((text + audited).splitlines()) <= 33  # make adds its two commands


def test_an_audit_names_each_limit_briefly_or_in_full(demo):
    folder, _ = demo
    limits = one_object(tclearn("audit", "r", "--json", cwd=folder).stdout)["not_ruled_out"]
    full = tclearn("audit", "r", "--verbose", cwd=folder).stdout
    assert [each for each in limits if each not in full] == []
    lines = tclearn("audit", "r", cwd=folder).stdout.splitlines()
    (brief,) = (line for line in lines if line.startswith("not ruled out"))
    assert len(brief.split("; ")) == len(limits)
    weak = tclearn("audit", "r", "--level", "L1", cwd=folder).stdout
    assert "Anybody could have written this." in weak


def test_a_missing_replica_is_not_counted_among_equal_ones(demo, tmp_path):
    run = shutil.copytree(demo[0] / "r", tmp_path / "r")
    shutil.rmtree(run / "ledger" / "hospital-2")
    text = tclearn("audit", run).stdout
    assert "hospital-2  missing" in text
    assert "of the same chain" not in text


def test_a_violation_that_was_expected_is_still_shown(tmp_path):
    poison = "faults: [{kind: poison, hospital: 2, attack: sign-flip, factor: 0.001}]"
    text = run_small(tmp_path, poison, "--set", "expect.containment=violated")
    assert "as expected; 6 of 7 invariants held\ncontainment violated: " in text


def test_a_stalled_run_gives_its_reason_once(tmp_path):
    text = run_small(tmp_path, "faults: [{kind: bias, hospital: [1, 2], verdict: reject}]")
    assert text.count("stalled: Byzantine hospitals reject every proposal") == 1
    assert "branches" not in text


def test_a_forked_run_says_that_its_lines_may_mix_branches(tmp_path):
    assert "may mix branches" in run_small(tmp_path, "faults: [{kind: split}]")


def test_a_false_rejection_gets_no_needed_score(tmp_path):
    text = run_small(tmp_path, "faults: [{kind: bias, hospital: 4, verdict: reject}]")
    assert "3 of 4 accept: local-score\n" in text
    assert "needed" not in text


def test_verbose_has_every_invariant_and_the_digests(tmp_path):
    text = run_small(tmp_path, "", "--verbose")
    facts = summary(tmp_path / "r")
    expected = [*facts["verdicts"], facts["chain_head"], facts["trace_digest"], facts["repeat"]]
    assert [each for each in [*expected, "cut-off"] if each not in text] == []


def test_a_block_accounts_for_every_member():
    needed = {"local-score": (700_000, 800_000)}
    block = (1, RecordType.ACCEPTED, "a", (), None, None, 8, {"local-score": 3}, 8, 0)
    row = RoundRow(*block, member_count=12, needed_scores=needed)
    line = strip_styles(round_line(row, load("quickstart")))
    assert line.endswith("8 of 12 accept: 3 x local-score (needed 70.0 % to 80.0 %); 1 not heard")


def test_the_whole_design_names_its_parts():
    title = strip_styles(next(opening_lines(load("whole-design"))))
    assert title.endswith("SCP (quorum slices), ML-DSA-65, norm proofs, encrypted updates")
