"""Marks for tests that need something which a system may lack; each names what that is."""

import os
import shlex
import shutil
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tclearn.wheels import explain_missing_wheel

WINDOWS = sys.platform == "win32"


def windows_lacks(what):
    return pytest.mark.skipif(WINDOWS, reason=f"Windows lacks {what}")


def needs_path(path):
    return pytest.mark.skipif(WINDOWS or not Path(path).exists(), reason=f"there is no {path}")


def needs_program(name):
    return pytest.mark.skipif(shutil.which(name) is None, reason=f"{name} is not installed")


class SkipWithoutWheel:
    """The last finder of modules: skips a test that needs a library which this Python lacks."""

    @staticmethod
    def find_spec(name, path=None, target=None):
        reason = explain_missing_wheel(name.replace("_", "-"))
        if reason and name != "ortools":  # the program looks for that one, and does without it
            pytest.skip(reason, allow_module_level=True)


def _can_make(make, name="probe"):
    with TemporaryDirectory() as folder:
        try:
            make(Path(folder, name))
        except OSError, ValueError:
            return False
        return os.path.lexists(Path(folder, name))


needs_links = pytest.mark.skipif(
    not _can_make(lambda path: path.symlink_to("target")), reason="symbolic links cannot be made"
)
needs_any_name = pytest.mark.skipif(
    not _can_make(Path.touch, '"\n\udcff'), reason="names of files cannot hold every byte"
)
needs_case = pytest.mark.skipif(
    _can_make(lambda path: path.with_name("PROBE").touch()), reason="names of files ignore case"
)
needs_modes = windows_lacks("file modes")
needs_fifos = windows_lacks("pipes in folders")
needs_signals = windows_lacks("signals between processes")
needs_ulimit = windows_lacks("ulimit")
needs_bash = windows_lacks("a POSIX shell") if WINDOWS else needs_program("bash")


def in_posix_words(words):
    """The wording of an error of the system. That of Windows is not checked: it is translated."""
    return "" if WINDOWS else words


def split_command(line):
    """The words of a printed command. On Windows, a backslash escapes nothing."""
    words = shlex.shlex(line, posix=True)
    words.whitespace_split = True
    words.commenters = ""
    if WINDOWS:
        words.escape = ""
    return list(words)
