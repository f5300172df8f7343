"""The import contracts hold, and the test scheduler names tests that exist."""

import subprocess
import sys
from graphlib import TopologicalSorter
from pathlib import Path

import grimp
import pytest

from tests.conftest import APART
from tests.support.places import ROOT

pytestmark = pytest.mark.slow


def test_the_layers_are_kept(tmp_path: Path) -> None:
    lint = "from importlinter.cli import lint_imports_command; lint_imports_command()"
    done = subprocess.run(
        [sys.executable, "-c", lint, "--config", ROOT / "pyproject.toml", "--cache-dir", tmp_path],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout


def test_no_import_cycle_joins_modules_even_through_imports_inside_functions() -> None:
    graph = grimp.build_graph("tclearn", cache_dir=None)
    imports = {each: graph.find_modules_directly_imported_by(each) for each in graph.modules}
    assert "tclearn.loading.data" in imports["tclearn.loading.scenario"]  # inside a function
    TopologicalSorter(imports).prepare()  # its error lists the modules of a cycle


def test_what_runs_apart_from_its_file_is_there() -> None:
    for each in APART:
        file, _, name = each.partition("::")
        assert f"\ndef {name}(" in (ROOT / file).read_text("utf-8"), each
