"""``tclearn explore``: what it prints, how it ends, how a case is played again."""

import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tclearn.osutil.signals import write_stderr
from tests.support.program import environment, one_object, tclearn
from tests.support.systems import split_command

pytestmark = pytest.mark.slow

BROKEN = "l0/t1/AAABBB/000111"
SMALL = "scenario: small\nhospitals: 4\nprotocol: {name: pbft}\n"
FORKS = "scenario: forks\nhospitals: 5\nprotocol: {name: majority, rule: majority}\n"


def test_an_expected_violation_is_found_and_ends_with_0(tmp_path: Path) -> None:
    done = tclearn("explore", "majority-twin", cwd=tmp_path)
    assert (done.returncode, done.stderr) == (0, "")
    assert " of 2,970 cases: 5 hospitals, up to 1 twin" in done.stdout
    assert "agreement violated: hospital-2 and hospital-4 decided differently" in done.stdout
    assert (
        "hospital-1 is convicted by its own statements: two statements in slot 1, each a vote"
        in done.stdout
    )
    assert f"repeat  tclearn explore majority-twin --case {BROKEN}\n" in done.stdout
    assert done.stdout.endswith("as expected: the scenario says agreement: violated\n")


def test_a_violation_nobody_expects_ends_with_1_and_its_command_repeats_it(tmp_path: Path) -> None:
    (tmp_path / "forks.yaml").write_text(FORKS)
    words = ("explore", "forks.yaml", "--set", "seed=7", "--json")
    done = tclearn(*words, cwd=tmp_path)
    found = one_object(done.stdout)
    assert done.returncode == 1
    assert found["status"] == "violated"
    violation = found["violation"]
    assert (violation["property"], violation["case"]) == ("agreement", BROKEN)
    assert violation["culprits"] == {"hospital-1": "two statements in slot 1, each a vote"}
    again = tclearn(*split_command(violation["repeat"])[1:], "--json", cwd=tmp_path)
    repeated = one_object(again.stdout)
    assert again.returncode == 1
    assert repeated["trace"] == violation["trace"]
    assert repeated["violation"]["reason"] == violation["reason"]


def test_a_whole_space_without_a_violation_ends_with_0(tmp_path: Path) -> None:
    (tmp_path / "small.yaml").write_text(SMALL)
    words = ("--rounds", "1", "--faulty", "0", "--json")
    done = tclearn("explore", "small.yaml", *words, cwd=tmp_path)
    found = one_object(done.stdout)
    assert (done.returncode, done.stderr) == (0, "")
    assert (found["status"], found["violation"]) == ("exhausted", None)
    assert found["cases"]["space"] == found["cases"]["explored"]
    assert found["cases"]["undecided"] == 0


def test_a_sample_says_how_much_it_is_and_is_drawn_alike(tmp_path: Path) -> None:
    (tmp_path / "small.yaml").write_text(SMALL)
    words = ("explore", "small.yaml", "--span", "1", "--rounds", "4", "--limit", "20")
    done = tclearn(*words, cwd=tmp_path)
    assert done.returncode == 3
    assert done.stdout.startswith("20 of 5,406,720 cases: 4 hospitals, up to 1 twin")
    assert "0.00037 % of the cases" in done.stdout
    assert "undecided: nothing found in this sample; checked agreement" in done.stdout


def test_two_liars_of_six_split_quorums_of_four(tmp_path: Path) -> None:
    (tmp_path / "six.yaml").write_text(SMALL.replace("4", "6").replace("pbft", "pbft, quorum: 4"))
    words = ("explore", "six.yaml", "--faulty", "2")
    found = one_object(tclearn(*words, "--json", cwd=tmp_path).stdout)["violation"]
    again = tclearn(*split_command(found["repeat"])[1:], cwd=tmp_path)
    assert again.returncode == 1
    assert f"agreement violated: {found['reason']}" in again.stdout
    narrow = tclearn(*words, "--rounds", "0", "--values", "1", cwd=tmp_path)
    assert narrow.returncode == 3
    assert "by the quorum sets, 2 Byzantine hospitals can fork the ledger" in narrow.stdout


@pytest.mark.parametrize(
    ("words", "status", "line"),
    [
        (["--views", "1"], 0, "all 2.09e+8 lockstep cases: 4 hospitals, 1 Byzantine, 1 view"),
        (["--search", "systematic", "--limit", "50"], 3, "some of the lockstep cases"),
        (["--search", "guided", "--limit", "5"], 3, "5 guided runs: 4 hospitals, 1 Byzantine"),
    ],
)
def test_only_a_whole_class_ends_with_0(tmp_path, words, status, line):
    (tmp_path / "small.yaml").write_text(SMALL)
    done = tclearn("explore", "small.yaml", *words, cwd=tmp_path)
    assert done.returncode == status
    assert done.stdout.startswith(line)
    assert ("are assumed equivalent" in done.stdout) == ("lockstep" in line)


def test_without_time_nothing_is_explored(tmp_path: Path) -> None:
    done = tclearn("explore", "two-thirds-twin", "--limit", "0 s", cwd=tmp_path)
    assert done.returncode == 3
    assert "undecided: the limit was reached before the first case" in done.stdout


def test_a_sound_case_can_be_played(tmp_path: Path) -> None:
    done = tclearn("explore", "quickstart", "--case", case_of("AAAAA"), cwd=tmp_path)
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout.splitlines()[-1].startswith("nothing violated; decided after ")


def case_of(values: str) -> str:
    """A case of the quickstart, whatever its protocol."""
    from tclearn.analysis.exploration.system import build_system
    from tclearn.loading.scenario import load

    return f"l{int(build_system(load('quickstart')).led)}/t0/{values}"


@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        (["--limit", "soon"], "--limit: expected a number of cases or a duration such as '30 s'"),
        (["--case", "l0/t9/AAAAAA"], "--case l0/t9/AAAAAA: expected twins from 1 to 5"),
        (["--case", "s1/xABAB/1t"], "expected a move among honest hospitals, found '1t'"),
        (["--search", "guided", "--drop"], "found those of guided and twins"),
        (["--views", "0"], "--views: expected 1 to 8, found 0"),
        (["--search", "guided", "--faulty", "-1"], "--faulty: expected 0 to 5, found -1"),
        (["--set", "hospitals=11"], "expected at most 10 hospitals, found 11"),
    ],
)
def test_wrong_words_are_answered_by_a_sentence(
    tmp_path: Path, words: list[str], sentence: str
) -> None:
    (tmp_path / "forks.yaml").write_text(FORKS)
    done = tclearn("explore", "forks.yaml", *words, cwd=tmp_path)
    assert (done.returncode, done.stdout) == (2, "")
    assert sentence in done.stderr
    assert "Traceback" not in done.stderr


def test_ctrl_c_says_what_was_covered_so_far(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupted(line: str) -> None:
        write_stderr(line)
        signal.raise_signal(signal.SIGINT)

    monkeypatch.setattr("tclearn.cli_toolkit.bar.SILENCE_MAX_S", 0)
    monkeypatch.setattr("tclearn.cli_toolkit.bar.write_stderr", interrupted)
    (tmp_path / "small.yaml").write_text(SMALL)
    words = ("--span", "1", "--rounds", "6", "--limit", "5 min")
    done = tclearn("explore", "small.yaml", *words, cwd=tmp_path)
    assert done.returncode == 130
    assert " of 1,3" in done.stderr.splitlines()[0]
    assert done.stderr.endswith("tclearn: stopping; covered so far:\n")
    assert " cases: 4 hospitals, up to 1 twin" in done.stdout
    assert "interrupted: nothing violated so far" in done.stdout


def test_help_has_examples_and_torch_is_not_loaded(tmp_path: Path) -> None:
    done = tclearn("explore", "--help", cwd=tmp_path)
    assert "Examples:" in done.stdout
    code = (
        "import sys, tclearn.reports.console.explore;"
        "print([name for name in ('torch', 'sklearn', 'pandas') if name in sys.modules])"
    )
    imported = subprocess.run(
        [sys.executable, "-c", code],
        cwd=tmp_path,
        env=environment(),
        capture_output=True,
        text=True,
        check=True,
    )
    assert imported.stdout == "[]\n"
