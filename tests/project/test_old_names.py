"""Every module of 0.2.0 imports by its old path, and editors find the documented names."""

import subprocess
import sys
from pathlib import Path

import jedi
import pytest

from tclearn.old_names import startup
from tclearn.old_names.table import MOVED, PACKAGES, new_name
from tests.support.places import ROOT

pytestmark = pytest.mark.slow

PACKAGE = ROOT / "src" / "tclearn"
MODULES = Path(__file__).with_name("modules-0.2.0.txt")
DOCUMENTED = sorted(
    {
        line.split()[1]
        for path in ROOT.glob("tests/releases/*/public.txt")
        for line in path.read_text("utf-8").splitlines()
        if line.startswith("import ") and "scenarios." not in line
    }
)
"""The package `scenarios` exists only at run time, where `test_releases` imports its names."""

IMPORT_ALL = """
import sys, warnings
from importlib import import_module
from tclearn.old_names.table import new_name

names = open(sys.argv[1]).read().split()
modules = {name: import_module(new_name(name)) for name in names if name != "scenarios"}
before = {name: dict(vars(module)) for name, module in modules.items()}
for name in names:
    for old in f"tclearn.{name}", name:
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            module = import_module(old)
        assert module is sys.modules[new_name(name)], old
        has_moved = old != module.__name__ or name == "scenarios"
        expected = [(DeprecationWarning, old)] * has_moved
        assert [(each.category, str(each.message).split()[0]) for each in caught] == expected, old
for name, module in modules.items():
    assert module.__spec__.name == module.__name__, name
    assert all(vars(module)[key] is value for key, value in before[name].items()), name
print(len(names))
"""


def run_python(code, *arguments, folder):
    """Only the first import of an old name in a process warns, and other tests import them too."""
    command = [sys.executable, "-c", code, *arguments]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)


def test_every_module_of_the_release_imports_with_one_warning_and_replaces_no_name(tmp_path):
    done = run_python(IMPORT_ALL, MODULES, folder=tmp_path)
    assert done.stdout == "813\n", done.stderr


def test_a_moved_module_can_be_imported_from_its_moved_package(tmp_path):
    done = run_python(
        "from tclearn.scenarios.scenario import shipped; print(shipped.__name__)", folder=tmp_path
    )
    assert done.stdout == "tclearn.config.library\n", done.stderr
    assert "DeprecationWarning: tclearn.scenarios.scenario is now tclearn.config" in done.stderr


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("config.load", "loading.scenario"),
        ("config.data", "loading.data"),
        ("studies.engines.local", "osutil.engines.local"),
        (
            "simulation.coalition.learning.judge",
            "simulation.coalition.learning.validation.validator",
        ),
    ],
)
def test_a_module_that_moved_again_keeps_its_name_of_release_0_3_0(old, new):
    assert new_name(f"tclearn.{old}") == f"tclearn.{new}"


@pytest.mark.parametrize(
    ("old", "name", "new"),
    [
        ("fl.validation.sampling_error", "Estimate", "fl.evaluation.sampling_error"),
        ("studies.execution.job", "Batch", "studies.scheduling.job"),
        ("studies.portfolio.attacks", "Portfolio", "studies.execution.portfolio.attacks"),
    ],
)
def test_a_pickle_finds_a_class_by_the_old_name_of_its_module(old, name, new, tmp_path):
    pickled = f"ctclearn.{old}\n{name}\n.".encode()
    code = f"import pickle; print(pickle.loads({pickled!r}).__module__)"
    done = run_python(code, folder=tmp_path)
    assert done.stdout == f"tclearn.{new}\n", done.stderr


def test_the_module_that_python_loads_at_its_start_knows_every_old_package():
    assert startup.PACKAGES == PACKAGES


def test_no_old_name_hides_a_present_module():
    folders = PACKAGE, *(each for each in PACKAGE.iterdir() if each.is_symlink())
    files = [path.relative_to(PACKAGE.parent) for each in folders for path in each.rglob("*.py")]
    names = {".".join(path.with_suffix("").parts).removesuffix(".__init__") for path in files}
    assert "tclearn.ledger.audit" in names
    assert [name for name in names if new_name(name) != name] == []
    assert [old for old in MOVED if new_name(old) not in names] == []


@pytest.mark.parametrize("name", [*DOCUMENTED, "tclearn.config.scenario:Scenario"])
def test_an_editor_finds_the_definition(name, tmp_path):
    module, _, attribute = name.partition(":")
    script = jedi.Script(
        f"from {module} import {attribute}",
        project=jedi.Project(tmp_path),
        environment=jedi.InterpreterEnvironment(),
    )
    paths = [each.module_path for each in script.goto(follow_imports=True)]
    assert any(path.suffix == ".py" and path.is_relative_to(ROOT) for path in paths), paths
