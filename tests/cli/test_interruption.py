"""Runs that are stopped, killed, or run out of disk: what they recorded is there and audits."""

import os
import signal
from contextlib import suppress
from pathlib import Path
from subprocess import TimeoutExpired

import pytest

from tests.support.program import ended, forked, one_object, started, summary, tclearn
from tests.support.systems import needs_path, needs_signals

pytestmark = pytest.mark.slow

_SETTINGS = ("rounds=2000", "proof=none", "training.epochs=1", "validation.checks=[global]")
LONG = ("run", "quickstart", *(f"--set={setting}" for setting in _SETTINGS), "--out", "r")
"""Prints a line for each rejected round; the first is round 5."""
FILE_SIZE_MAX = 300_000
"""Bytes: enough for some blocks of a replica, not for all."""


def start_long_run(folder, start=forked):
    """Return the process when it has decided a round."""
    process = start(*LONG, cwd=folder)
    assert any("rejected" in line for line in process.stdout)
    return process


@needs_signals
def test_ctrl_c_twice_in_a_run_leaves_ledgers_and_a_summary(tmp_path: Path) -> None:
    process = start_long_run(tmp_path, started)
    process.send_signal(signal.SIGINT)
    process.send_signal(signal.SIGINT)
    status, out, err = ended(process)
    assert status == 130
    assert err.endswith("tclearn: stopping after the current event\n")
    assert "interrupted: the recorded blocks are on disk and can be audited" in out
    found = summary(tmp_path / "r")
    assert found["status"] == "interrupted"
    assert found["replicas"]["hospital-1"]["height"] >= 4
    assert list(found["test_score"]) == ["coalition"], "nobody waits for the baselines"
    assert (tmp_path / "r" / "metrics" / "rounds.csv").read_text().count("\n") >= 6
    check_incomplete(tmp_path, ("INCOMPLETE",))


def test_sigterm_in_a_run_ends_it_with_one_json_object(tmp_path: Path) -> None:
    process = forked(*LONG, "--json", cwd=tmp_path)
    assert process.stderr is not None
    assert any("rejected" in line for line in process.stderr)
    process.terminate()
    status, out, err = ended(process)
    assert status == 143
    assert "Traceback" not in err
    assert one_object(out) == summary(tmp_path / "r") | {"run_dir": "r"}
    assert one_object(out)["status"] == "interrupted"
    check_incomplete(tmp_path, ("INCOMPLETE",))


def _leads_to(link: Path, file: Path) -> bool:
    try:
        return link.readlink() == file
    except OSError:  # closed meanwhile
        return False


@pytest.mark.parametrize(("number", "count"), [(signal.SIGINT, 2), (signal.SIGTERM, 1)])
@needs_signals
@needs_path("/proc")
def test_a_signal_while_the_data_load_leaves_nothing(
    tmp_path: Path, number: signal.Signals, count: int
) -> None:
    table = tmp_path / "ward.csv"
    row = ",".join("0.123456789" for _ in range(40))
    table.write_text(f"{','.join(f'x{each}' for each in range(40))},y\n" + f"{row},0\n" * 50_000)
    (tmp_path / "x.yaml").write_text(
        "scenario: x\ndata: {source: ward.csv, label: y, patient: each-row}\n"
    )
    process = started("run", "x.yaml", "--json", cwd=tmp_path)
    files = Path(f"/proc/{process.pid}/fd")
    while not any(_leads_to(each, table) for each in files.iterdir()):
        with suppress(TimeoutExpired):  # until the program reads its data
            process.wait(0.005)
            break
    for _ in range(count):
        process.send_signal(number)
    assert ended(process) == (128 + number, "", "tclearn: interrupted\n")
    assert sorted(path.name for path in tmp_path.iterdir()) == ["ward.csv", "x.yaml"]


@needs_signals
def test_a_run_that_was_killed_audits_as_unfinished(tmp_path: Path) -> None:
    process = start_long_run(tmp_path)
    process.kill()
    assert ended(process)[0] == -signal.SIGKILL
    found = summary(tmp_path / "r")
    assert (found["status"], found["replicas"]) == ("running", None)
    check_incomplete(tmp_path, ("INCOMPLETE", "VALID_PREFIX"))


def limit_file_size() -> None:
    import resource

    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (FILE_SIZE_MAX, FILE_SIZE_MAX))


def test_a_full_disk_is_a_sentence_and_earlier_blocks_stay(tmp_path: Path) -> None:
    pytest.importorskip("resource", reason="Windows lacks ulimit")
    status, _, err = ended(forked(*LONG, cwd=tmp_path, prepare=limit_file_size))
    *_, sentence, note, advice = err.splitlines()
    assert status == 2
    assert "--resume" in advice
    assert sentence.startswith("tclearn: cannot write the ledger r/ledger/hospital-")
    assert sentence.endswith(": File too large")
    assert note == "tclearn: the blocks recorded so far are on disk: tclearn audit r"
    found = summary(tmp_path / "r")
    assert (found["status"], found["replicas"]) == ("failed", None)
    assert found["reason"] == sentence.removeprefix("tclearn: ")
    check_incomplete(tmp_path, ("INCOMPLETE", "VALID_PREFIX"))


def test_a_reader_that_leaves_in_a_run_stops_it(tmp_path: Path) -> None:
    process = start_long_run(tmp_path)
    process.stdout.close()
    assert process.stderr is not None
    assert "epsilon_local" in process.stderr.readline()  # said before the run, of an idle setting
    assert process.stderr.read() == ""
    assert process.wait() == 141
    process.stderr.close()
    found = summary(tmp_path / "r")
    assert (found["status"], found["reason"]) == (
        "failed",
        "the reader of stdout has closed the pipe",
    )
    check_incomplete(tmp_path, ("INCOMPLETE",))


def print_to_full_disk() -> None:
    os.dup2(os.open("/dev/full", os.O_WRONLY), 1)


@needs_path("/dev/full")
def test_a_result_that_cannot_be_printed_is_on_the_disk(tmp_path: Path) -> None:
    words = ("run", "quickstart", "--set", "rounds=1", "--set", "faults=[]", "--out", "r")
    words += ("--set", "proof=none", "--set", "training.baselines=none")
    status, _, err = ended(forked(*words, "--json", cwd=tmp_path, prepare=print_to_full_disk))
    assert status == 2
    lines = err.splitlines()
    assert lines[-1] == "tclearn: cannot write to stdout: No space left on device"
    assert "Traceback" not in err
    assert summary(tmp_path / "r")["status"] == "finished"
    assert tclearn("audit", "r", cwd=tmp_path).returncode == 0


def check_incomplete(folder: Path, judgements: tuple[str, ...]) -> None:
    done = tclearn("audit", "r", "--json", cwd=folder)
    report = one_object(done.stdout)
    assert (done.returncode, report["findings"]) == (3, [])
    assert report["verdict"] in judgements
    assert min(replica["height"] for replica in report["replicas"]) >= 1
