"""Commands that print stored text load no heavy library."""

import subprocess
import sys
from pathlib import Path

import pytest

from tclearn.loading import scenario as scenarios
from tests.support import study_files
from tests.support.program import environment, one_object, tclearn

pytestmark = pytest.mark.slow

HEAVY = ("torch", "numpy", "scipy", "pandas", "networkx", "simpy", "chardet")
BOTH = {each.name for each in scenarios.library()} & {each.name for each in study_files.library()}


@pytest.mark.parametrize(
    "words",
    [
        "--version",
        "--help",
        "run --help",
        "list",
        "list --json",
        "show quickstart",
        "show two-thirds",
        "schema",
        "schema --study",
    ],
)
def test_text_is_printed_without_a_heavy_library(tmp_path: Path, words: str) -> None:
    code = (
        "import atexit, sys, tclearn\n"
        f"found = lambda: print([n for n in {HEAVY} if n in sys.modules], file=sys.stderr)\n"
        f"atexit.register(found); sys.argv[1:] = {words.split()}; tclearn.main()"
    )
    done = subprocess.run(
        [sys.executable, "-c", code],
        cwd=tmp_path,
        env=environment(),
        capture_output=True,
        text=True,
        check=True,
    )
    assert (done.stderr, done.stdout != "") == ("[]\n", True)


def test_the_list_says_of_each_study_what_its_file_says() -> None:
    """`test_scenarios_source` has the same of scenarios."""
    for entry in study_files.library():
        study = study_files.load(entry.name).study
        assert study.name == entry.name
        assert study.description == entry.description != ""


def test_of_two_with_one_name_the_scenario_is_shown_and_the_study_named() -> None:
    assert "zkfl-pq" in BOTH
    for name in BOTH:
        shown, asked = tclearn("show", name), tclearn("show", name, "--study")
        assert f"\nscenario: {name}\n" in shown.stdout
        assert shown.stderr == f"tclearn: {name} is also a study: tclearn show {name} --study\n"
        assert f"\nstudy: {name}\n" in asked.stdout
        assert asked.stderr == ""
    assert "scenario" in one_object(tclearn("show", "zkfl-pq", "--json").stdout)
