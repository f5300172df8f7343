"""tclearn in environments of others: one name, old names with a warning, and theirs come first."""

import json
import os
import shutil
import subprocess
import sys
import venv
import zipfile
from pathlib import Path

import hatchling
import pytest

from tests.support.places import ROOT
from tests.support.program import environment

pytestmark = pytest.mark.slow

LIBRARIES = Path(hatchling.__file__).parents[1]

PLACES = {
    "src/tclearn": "tclearn",
    "scenarios": "tclearn/library",
    **{name: f"tclearn/{name}" for name in ("consensus", "crypto", "fl", "ledger", "examples")},
}
"""Folders of the repository, and their places in a wheel."""
BYTECODE = shutil.ignore_patterns("__pycache__")

RELEASED = {
    "crypto.norm_proof": ["Context", "commit", "parameters", "prove", "verify"],
    "fl.planning.dosing": ["DosePlanning"],
    "scenarios.reports.chart": ["Chart"],
    "scenarios.reports.drawing": ["PAPER_PX", "svg"],
    "scenarios.reports.page_parts": ["Choice"],
    "scenarios.reports.run_charts": ["learning_charts"],
    "scenarios.reports.study_thresholds": ["threshold_parts"],
    "scenarios.results": ["load_run", "load_study"],
    "scenarios.runs.results": ["load_run"],
    "scenarios.studies.measures": ["BESIDE", "MEASURES"],
    "scenarios.studies.statistics": ["clustered_interval"],
}
"""What documents and notebooks of released versions import, by module."""

IMPORTS = """
import json, sys, warnings
from importlib import import_module

for old, names in json.loads(sys.argv[1]).items():
    with warnings.catch_warnings(record=True) as said:
        warnings.simplefilter("always")
        exec(f"from {old} import {', '.join(names)}")
    (warning,) = [each for each in said if each.category is DeprecationWarning]
    told, _, new = str(warning.message).partition(": ")[0].partition(" is now ")
    assert (told, warning.filename) == (old, "<string>"), warning
    for name in names:
        assert globals()[name] is getattr(import_module(new), name), (old, name)
print("all alike")
"""

USERS = {
    "fl/utils.py": "MINE = 'utils'",  # without an __init__.py
    "crypto/__init__.py": "MINE = 'crypto'",
    "scenarios/__init__.py": "MINE = 'scenarios'",
}
THEIRS = "import fl.utils as a, crypto as b, scenarios as c"
FOUND = "assert (a.MINE, b.MINE, c.MINE) == ('utils', 'crypto', 'scenarios')"
OURS = "import tclearn; from ledger.audit import audit_run; from tclearn.cli import app"


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Path]:
    """A source archive, the wheel that pip makes of it, and the wheel of an editable install."""
    folder = tmp_path_factory.mktemp("built")
    hatchling_ = [sys.executable, "-m", "hatchling", "build", "-t", "sdist", "-d", folder]
    subprocess.run(hatchling_, cwd=ROOT, check=True, capture_output=True)
    (archive,) = folder.glob("*.tar.gz")
    words = ["pip", "wheel", "--no-deps", "--no-build-isolation", "--no-index", "-w", folder]
    subprocess.run([sys.executable, "-m", *words, archive], check=True, capture_output=True)
    (wheel,) = folder.glob("*.whl")
    code = "import sys; from hatchling.build import build_editable as b; print(b(sys.argv[1]))"
    (folder / "editable").mkdir()
    subprocess.run([sys.executable, "-c", code, folder / "editable"], cwd=ROOT, check=True)
    (editable,) = (folder / "editable").glob("*.whl")
    return {"archive": archive, "wheel": wheel, "editable": editable}


def installed(wheel: Path, folder: Path) -> Path:
    """The interpreter of a new environment with a wheel and the libraries of this one."""
    venv.create(folder, symlinks=True)
    (packages,) = folder.glob("lib/python*/site-packages")
    (packages / "libraries.pth").write_text(str(LIBRARIES))
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(packages)
    return folder / "bin" / "python"


@pytest.fixture(scope="module")
def python(built: dict[str, Path], tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Where the wheel is installed."""
    return installed(built["wheel"], tmp_path_factory.mktemp("wheel"))


@pytest.fixture(scope="module")
def in_place(built: dict[str, Path], tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Where the checkout is installed, to be edited."""
    return installed(built["editable"], tmp_path_factory.mktemp("editable"))


def called(python: Path, *words: str | Path, cwd: Path, **variables: str) -> str:
    """What an interpreter prints, which has nothing to complain of."""
    done = subprocess.run(
        [python, *words],
        cwd=cwd,
        env=environment(**variables),
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.fixture
def project(tmp_path: Path) -> Path:
    """A folder of a user's, with packages that have the names of ours."""
    for name, text in USERS.items():
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(text)
    return tmp_path


def test_the_wheel_has_one_name_and_all_files(built: dict[str, Path]) -> None:
    with zipfile.ZipFile(built["wheel"]) as wheel:
        names = wheel.namelist()
    tops = {name.split("/")[0] for name in names}
    (info,) = (top for top in tops if top.endswith(".dist-info"))
    assert tops == {"tclearn", "tclearn_old_names.pth", "_tclearn_old_names.py", info}
    expected = {
        f"{place}/{path.relative_to(ROOT / folder).as_posix()}"
        for folder, place in PLACES.items()
        for pattern in ("*.py", "*.yaml", "*.json", "*.js", "*.css")
        for path in (ROOT / folder).rglob(pattern)
    }
    expected.remove("tclearn/old_names/startup.py")  # it is the module at the top
    assert {*expected, "tclearn/py.typed", "tclearn/library/quickstart.yaml"} <= set(names)


def test_a_download_without_links_gives_the_same_wheel(built, tmp_path) -> None:
    """Some tools unpack the links of a ZIP as small text files."""
    source = tmp_path / "source"
    for folder in PLACES:
        shutil.copytree(ROOT / folder, source / folder, symlinks=True, ignore=BYTECODE)
    for name in "pyproject.toml", "README.md", "LICENSE":
        shutil.copy(ROOT / name, source)
    links = [each for each in (source / "src" / "tclearn").iterdir() if each.is_symlink()]
    assert len(links) == 5
    for link in links:
        target = str(link.readlink())
        link.unlink()
        link.write_text(target)
    build = [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", tmp_path]
    subprocess.run(build, cwd=source, check=True, capture_output=True)
    assert (tmp_path / built["wheel"].name).read_bytes() == built["wheel"].read_bytes()


def test_the_wheel_runs_and_audits_outside_the_checkout(python: Path, tmp_path: Path) -> None:
    called(python, "-m", "tclearn", "run", "quickstart", "--set", "rounds=1", cwd=tmp_path)
    assert "\nVALID" in called(python, "-m", "tclearn", "audit", "runs/quickstart", cwd=tmp_path)


def test_an_editable_installation_puts_one_name_on_the_path(built: dict[str, Path]) -> None:
    with zipfile.ZipFile(built["editable"]) as wheel:
        folder = Path(wheel.read("_tclearn.pth").decode().strip())
    assert [path.name for path in folder.iterdir()] == ["tclearn"]


def test_the_printed_command_of_a_trial_runs_by_its_old_names(python: Path, tmp_path) -> None:
    nodes = list("abcd")
    trial = json.dumps({"quorum_sets": [{"of": nodes, "threshold": 3, "validators": nodes}]})
    modules = (
        "tclearn.simulation.consensus_only",
        "tclearn.scenarios.agreement",
        "scenarios.agreement",
    )
    (output,) = {called(python, "-m", module, trial, cwd=tmp_path) for module in modules}
    assert output


def test_released_imports_give_the_same_classes_and_one_warning(
    python: Path, tmp_path: Path
) -> None:
    assert called(python, "-c", IMPORTS, json.dumps(RELEASED), cwd=tmp_path) == "all alike\n"


def test_old_names_are_ours_in_a_checkout(in_place: Path, tmp_path: Path) -> None:
    """At its root, Python finds the packages by their old names first."""
    some = json.dumps({"ledger.audit": ["audit_run"], "crypto.norm_proof": ["prove"]})
    for folder in (tmp_path, ROOT):
        assert called(in_place, "-c", IMPORTS, some, cwd=folder) == "all alike\n"
    assert called(Path(sys.executable), "-c", IMPORTS, some, cwd=ROOT) == "all alike\n"


def test_names_of_others_cost_nothing(python: Path, project: Path) -> None:
    code = f"{THEIRS}; {FOUND}; import sys; print([n for n in sys.modules if 'tclearn' in n])"
    assert called(python, "-c", code, cwd=project) == "['_tclearn_old_names']\n"


@pytest.mark.parametrize("order", [(THEIRS, OURS), (OURS, THEIRS)], ids=["theirs", "ours"])
def test_a_users_folders_win_whatever_is_imported_first(
    python: Path, project: Path, order: tuple[str, str]
) -> None:
    code = "; ".join([*order, FOUND, "print('theirs')"])
    assert called(python, "-c", code, cwd=project) == "theirs\n"
    # so they do beside a checkout on the path, which has an fl with an __init__.py
    assert called(Path(sys.executable), "-c", code, cwd=project, PYTHONPATH=str(ROOT)) == "theirs\n"


def test_a_users_folders_win_in_pytest(python: Path, project: Path) -> None:
    (project / "conftest.py").write_text(OURS)
    (project / "test_mine.py").write_text(f"{THEIRS}\ndef test_mine():\n    {FOUND}\n")
    words = ["-m", "pytest", "-q", "-p", "no:cacheprovider", "--rootdir", project]
    variables = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    assert "1 passed" in called(python, *words, cwd=project, **variables)


def test_a_users_folders_win_in_a_notebook(python: Path, project: Path) -> None:
    cells = f"[cell({OURS!r}), cell({THEIRS!r}), cell({FOUND!r})]"
    code = (
        "from nbclient import NotebookClient; from nbformat import v4; cell = v4.new_code_cell;"
        f"NotebookClient(v4.new_notebook(cells={cells})).execute()"
    )
    folders = {f"JUPYTER_{each}_DIR": str(project) for each in ("CONFIG", "RUNTIME", "DATA")}
    called(python, "-c", code, cwd=project, IPYTHONDIR=str(project), **folders)


def test_a_folder_without_the_module_leaves_the_old_name_to_us(
    python: Path, tmp_path: Path
) -> None:
    """Scenario files often lie in a folder called `scenarios`."""
    (tmp_path / "scenarios").mkdir()
    (tmp_path / "scenarios" / "mine.yaml").touch()
    code = "from scenarios.errors import ScenarioError as a; import tclearn.config.errors as b"
    called(python, "-c", f"{code}; assert a is b.ScenarioError", cwd=tmp_path)


def test_a_module_that_nobody_has_is_missing_as_ever(python: Path, tmp_path: Path) -> None:
    code = "try: import ledger.nothing\nexcept ModuleNotFoundError as error: print(error.name)"
    assert called(python, "-c", code, cwd=tmp_path) == "ledger.nothing\n"


@pytest.mark.parametrize("words", [["-m", "tclearn", "list"], ["-c", "import tclearn"]])
def test_a_checkout_without_links_says_so(tmp_path: Path, words: list[str]) -> None:
    (tmp_path / "tclearn").mkdir()
    for package in ("api", "old_names"):
        shutil.copytree(ROOT / "src/tclearn" / package, tmp_path / "tclearn" / package)
    for path in (ROOT / "src" / "tclearn").glob("*.py"):
        shutil.copy(path, tmp_path / "tclearn")
    (tmp_path / "tclearn" / "ledger").write_text("../ledger")
    done = subprocess.run(
        [sys.executable, *words],
        cwd=tmp_path,
        env=environment(PYTHONPATH=os.fspath(tmp_path)),
        capture_output=True,
        text=True,
        check=False,
    )
    assert "has lost its symbolic links" in done.stderr.splitlines()[-1]
    assert (done.returncode == 2) == (len(done.stderr.splitlines()) == 1) == (words[0] == "-m")
