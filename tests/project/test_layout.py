"""The import contracts hold, and the test scheduler names tests that exist."""

import ast
import re
import subprocess
import sys
import tomllib
from graphlib import TopologicalSorter
from importlib import import_module
from pathlib import Path

import grimp
import pytest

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


def test_the_docstring_of_each_package_names_files_that_exist() -> None:
    source = ROOT / "src" / "tclearn"
    cores = [ROOT / name for name in ("consensus", "crypto", "fl", "ledger")]
    missing = []
    for file in (file for top in (source, *cores) for file in top.rglob("__init__.py")):
        docstring = ast.get_docstring(ast.parse(file.read_text("utf-8"))) or ""
        homes = [source, *(folder for folder in file.parents if folder.is_relative_to(ROOT))]
        names = re.findall(r"`([\w/]+(?:\.py|/))`", docstring)
        missing += [name for name in names if not any((home / name).exists() for home in homes)]
    assert missing == []


@pytest.mark.parametrize(
    "package", ["fl", "datasets", "studies", "config", "reports", "demonstrations"]
)
def test_the_docstring_of_a_large_package_lists_its_layers_in_order(package: str) -> None:
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    contracts = settings["tool"]["importlinter"]["contracts"]
    (contract,) = (each for each in contracts if each.get("containers") == [f"tclearn.{package}"])
    depths = {
        part: depth for depth, layer in enumerate(contract["layers"]) for part in layer.split(" | ")
    }
    docstring = str(import_module(f"tclearn.{package}").__doc__)
    rows = re.findall(r"^    ([a-z_]+(?:, [a-z_]+)*)", docstring, re.MULTILINE)
    listed = [part for row in rows for part in row.split(", ")]
    assert contract["exhaustive"]
    assert sorted(listed) == sorted(depths)
    assert listed == sorted(listed, key=depths.__getitem__)
