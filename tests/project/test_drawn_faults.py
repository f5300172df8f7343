"""The command that plants random faults, on a toy whose gaps are known."""

import os
import re
import subprocess
import sys

import pytest

from tests.support.places import ROOT

pytestmark = pytest.mark.slow

SOURCE = """
def check(number):
    if number is None or not 0 <= number < 10:
        raise ValueError

def count_down(number):
    check(number)
    while True:
        if number == 0:
            return
        number -= 1

def is_large(number):
    return number > 99
"""
TESTS = """
import pytest, toy

ran = []

def test_zero():
    ran.append(toy.count_down(0))

def test_large():
    with pytest.raises(ValueError):
        toy.count_down(11)

def test_broken():
    toy.check(10)

def test_that_needs_another():
    toy.is_large(99)
    assert ran
"""


@pytest.mark.skipif(not hasattr(os, "fork"), reason="the command needs fork")
def test_a_fault_is_killed_only_by_a_test_that_passes_without_it(tmp_path):
    (tmp_path / "toy.py").write_text(SOURCE)
    (tmp_path / "test_toy.py").write_text(TESTS)

    def plant(*options):
        command = [sys.executable, "-m", "tests.mutants.drawn", "toy.py", "--seed=1", *options]
        done = subprocess.run(
            [*command, "--cpu-s-max=1", "--", "test_toy.py"],
            cwd=tmp_path,
            env=os.environ | {"PYTHONPATH": str(ROOT)},
            capture_output=True,
            text=True,
            check=False,
        )
        found = re.findall(r"^\d+ (\w+): toy.py:\d+ (.*)", done.stdout, re.MULTILINE)
        assert done.returncode == any(outcome != "killed" for outcome, _ in found), done.stderr
        return found

    assert sorted(plant("--count=3") + plant("--first=3", "--count=4")) == [
        ("killed", "bound `0 <= number`"),
        ("killed", "call `check(number)`"),
        ("killed", "guard `number is None or not 0 <= number < 10`"),
        ("killed", "swap `number is None or not 0 <= number < 10`"),
        ("survived", "bound `number < 10`"),
        ("undecided", "bound `number > 99`"),
        ("undecided", "guard `number == 0`"),
    ]
