"""What differs between systems. macOS is imitated; `make test-windows` runs this under Wine."""

import ast
import errno
import os
import re
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from tclearn import system
from tclearn.ledger.storage.durability import read_up_to, replace_file
from tclearn.osutil.portable_names import fold_name, make_portable
from tclearn.system import flush, flush_data  # the real ones, which conftest.py replaces later
from tests.support.places import ROOT
from tests.support.program import TIME_LIMIT_S
from tests.support.systems import windows_lacks

SOURCES = [
    Path(folder, name)
    for folder, _, names in os.walk(ROOT / "src/tclearn", followlinks=True)
    for name in names
    if name.endswith(".py")
]
FULL_FLUSH = 51


def test_no_other_module_asks_which_system_it_runs_on():
    asking = re.compile(
        r"\b(sys\.platform|os\.name|platform\.system|os\.f(data)?sync)\b"
        r"|^ *(import|from) (fcntl|msvcrt|resource)\b",
        re.MULTILINE,
    )
    assert [each.name for each in SOURCES if asking.search(each.read_text("utf-8"))] == [
        "system.py"
    ]


def lacks_encoding(call):
    """Whether a call reads or writes a text file in the local code page."""
    name = getattr(call.func, "attr", getattr(call.func, "id", ""))
    if any(each.arg == "encoding" for each in call.keywords):
        return False
    if name == "open":
        return any(getattr(each, "value", None) in ("r", "w", "a", "x") for each in call.args)
    return (name, len(call.args)) in (("read_text", 0), ("write_text", 1))


def test_every_text_file_has_an_encoding():
    opening = [
        each
        for each in SOURCES
        if re.search(rb"\.(read|write)_text\(|\bopen\([^)]", each.read_bytes())
    ]
    nodes = ((file, node) for file in opening for node in ast.walk(ast.parse(file.read_bytes())))
    calls = ((file, node) for file, node in nodes if isinstance(node, ast.Call))
    assert [f"{file}:{call.lineno}" for file, call in calls if lacks_encoding(call)] == []


def flushes_on_macos(monkeypatch, failure):
    """The calls of `flush_data`; `failure` is the error number of a full flush, or 0."""
    calls = []

    def fcntl(_, command):
        calls.append(command)
        if failure:
            raise OSError(failure, os.strerror(failure))

    monkeypatch.setattr(system, "sys", SimpleNamespace(platform="darwin"))
    monkeypatch.setattr(system, "os", SimpleNamespace(fsync=lambda _: calls.append("fsync")))
    imitation = SimpleNamespace(fcntl=fcntl, F_FULLFSYNC=FULL_FLUSH)
    monkeypatch.setattr(system, "fcntl", imitation, raising=False)
    monkeypatch.setattr(system, "flush", flush)
    flush_data(3)
    return calls


def test_macos_flushes_the_cache_of_the_drive(monkeypatch):
    assert flushes_on_macos(monkeypatch, 0) == [FULL_FLUSH]


def test_macos_flushes_a_network_share_as_far_as_it_can(monkeypatch):
    assert flushes_on_macos(monkeypatch, errno.ENOTTY) == [FULL_FLUSH, "fsync"]


def test_macos_does_not_hide_a_failed_flush(monkeypatch):
    with pytest.raises(OSError, match=os.strerror(errno.EIO)):
        flushes_on_macos(monkeypatch, errno.EIO)


@pytest.mark.parametrize("function", [flush, flush_data])
def test_a_flush_reaches_the_system(function, monkeypatch):
    monkeypatch.setattr(system, "flush", flush)
    with pytest.raises(OSError, match="Bad file descriptor"):
        function(2**20)


def test_a_read_only_file_is_replaced_byte_for_byte(tmp_path):
    replace_file(tmp_path / "file", b"old", mode=0o444)
    replace_file(tmp_path / "file", b"\n\r\n\x1a")
    assert (tmp_path / "file").read_bytes() == b"\n\r\n\x1a"


@pytest.mark.parametrize(("count", "expected"), [(2, b"ab"), (3, b"abc"), (2**60, b"abc")])
def test_reading_needs_memory_by_the_file_and_not_by_the_limit(tmp_path, count, expected):
    (tmp_path / "file").write_bytes(b"abc")
    with (tmp_path / "file").open("rb") as file:
        assert read_up_to(file, count) == expected


def test_a_lock_keeps_out_another_process_until_it_is_released(tmp_path):
    code = "import tclearn.system as s; print(s.open_locked('lock', 0o600) is not None)"

    def other_process():
        return subprocess.check_output([sys.executable, "-c", code], cwd=tmp_path).strip()

    descriptor = system.open_locked(tmp_path / "lock", 0o600)
    assert other_process() == b"False"
    system.unlock(descriptor)
    assert other_process() == b"True"


FORKING = """
import os, sys
from tclearn import system

system.unlock(system.open_locked("earlier", 0o600))
os.unlink("earlier")
report = open("report", "w")  # takes the number of that descriptor, and perhaps its inode
system.open_locked("lock", 0o600)
if os.fork() == 0:
    print("written by the child", file=report, flush=True)
    print(flush=True)
sys.stdin.read()
"""


@windows_lacks("fork")
def test_a_forked_child_keeps_the_files_of_a_killed_parent_but_not_its_locks(tmp_path):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", FORKING], cwd=tmp_path, **pipes) as parent:
        assert parent.stdout.readline()
        assert system.open_locked(tmp_path / "lock", 0o600) is None
        parent.kill()
        parent.wait()
        descriptor = system.open_locked(tmp_path / "lock", 0o600)
        assert descriptor is not None
        system.unlock(descriptor)
    assert (tmp_path / "report").read_text() == "written by the child\n"


@pytest.mark.parametrize(
    ("word", "quoted"),
    [
        (r"C:\runs\a-1", r"C:\runs\a-1"),
        (r"C:\My runs", r'"C:\My runs"'),
        ("a&b", '"a&b"'),
        ("0.1%", '"0.1%"'),
        ("", '""'),
        ("$(it's)", "'$(it''s)'"),
    ],
)
def test_a_word_is_quoted_for_the_shells_of_windows(monkeypatch, word, quoted):
    monkeypatch.setattr(system, "_WINDOWS", True)
    assert system.quote_word(word) == quoted


@pytest.mark.parametrize(
    ("name", "portable"),
    [
        ("auxerre.py", "auxerre.py"),
        ("AUX.py", "_AUX.py"),
        ("com1", "_com1"),
        ("at 12:30.csv", "_at 12_30.csv"),
        ("delays.", "_delays"),
    ],
)
def test_a_copy_gets_a_name_that_windows_can_hold(name, portable):
    assert make_portable(name) == portable


def test_names_that_differ_by_case_and_composition_are_the_same():
    assert fold_name("\u00c9.py") == fold_name("e\u0301.py")


def test_the_timer_ends_an_endless_loop():
    start = "import sys, tclearn.system as s; s.CpuTimer(lambda *_: sys.exit(7)).set(0.05)"
    code = f"{start}\nwhile True: pass"
    assert subprocess.run([sys.executable, "-c", code], timeout=TIME_LIMIT_S).returncode == 7
