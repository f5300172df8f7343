"""Broken installations: a sentence and status 2, never a traceback, never taken for a verdict."""

import os
import subprocess
import sys
from importlib import import_module
from importlib.metadata import metadata
from pathlib import Path

import pytest

from tclearn.cli.doctor import PARTS, _packages, examine
from tclearn.cli.libraries import MODULES, explain_import_failure, find_import_failures
from tests.support.places import ROOT
from tests.support.program import environment, one_object, tclearn

pytestmark = pytest.mark.slow

MISSING = "libcudart.so.12: cannot open shared object file"


@pytest.mark.parametrize("kind", ["ImportError", "OSError", "RuntimeError"])
def test_a_library_that_cannot_be_loaded_is_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    name = f"broken_{kind.lower()}"
    (tmp_path / f"{name}.py").write_text(f"raise {kind}({MISSING!r})")
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(Exception, match=MISSING) as raised:
        import_module(name)
    assert explain_import_failure(raised.value) == f"{name} cannot be loaded: {MISSING}"


def test_a_library_that_is_missing_is_named_and_a_fault_of_ours_is_not() -> None:
    with pytest.raises(ImportError) as missing:
        import_module("nothing_of_this_name.inside")
    assert str(explain_import_failure(missing.value)).startswith(
        "nothing_of_this_name cannot be loaded: No mod"
    )
    for ours in (ImportError("of a worker", name="tclearn.nothing"), ValueError("a mistake")):
        assert explain_import_failure(ours) is None


def test_libraries_are_loaded_by_another_process_even_if_they_kill_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "broken.py").write_text(f"print('[]')\nraise ImportError({MISSING!r})")
    (tmp_path / "deadly.py").write_text("import os\nos._exit(7)")
    monkeypatch.setenv("PYTHONPATH", f"{tmp_path}{os.pathsep}{ROOT}")
    found = find_import_failures(["json", "broken", "deadly", "csv"])
    assert found == {"broken": MISSING, "deadly": "its process ended with status 7"}


def test_a_library_may_print_in_any_encoding(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "noisy.py").write_text("import os\nos.write(2, bytes([0x81]))")
    monkeypatch.setenv("PYTHONPATH", f"{tmp_path}{os.pathsep}{ROOT}")
    assert find_import_failures(["noisy"]) == {}


@pytest.mark.parametrize(("wish", "shown"), [("", False), ("default", True)])
def test_warnings_of_libraries_are_for_those_who_ask(
    tmp_path: Path, wish: str, shown: bool
) -> None:
    code = "import sys, warnings, tclearn; sys.argv[1:] = ['-h']; tclearn.main()"
    late = "import atexit, warnings; atexit.register(lambda: warnings.warn('mind the gap')); "
    done = subprocess.run(
        [sys.executable, "-c", late + code],
        cwd=tmp_path,
        env=environment(PYTHONPATH=str(ROOT), PYTHONWARNINGS=wish),
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0
    assert ("mind the gap" in done.stderr) is shown


def test_doctor_loads_every_package_that_is_needed() -> None:
    needed = _packages().keys() - {"tclearn", "liboqs-python"}
    assert MODULES.keys() == needed.union(*map(_packages, PARTS))


def test_doctor_knows_every_optional_part_and_how_to_get_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    offered = set(metadata("tclearn").get_all("Provides-Extra") or [])
    assert offered - {"dev", "site", "test", "test-quick"} == set(PARTS)
    report = one_object(tclearn("doctor", "--json", cwd=tmp_path).stdout)
    assert report["optional"].keys() == PARTS.keys()
    monkeypatch.setattr("tclearn.cli.doctor._version", lambda name: None)
    shown = tclearn("doctor", cwd=tmp_path)
    assert shown.returncode == 2
    for packages in ("ortools python-sat", "distributed", "chardet cryptography "):
        assert f"{sys.executable} -m pip install {packages}" in shown.stdout


def test_doctor_finds_a_python_without_zstd(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "compression.zstd", None)
    output = examine(load=False)
    assert (output.status, list(output.data["broken"])) == (2, ["compression.zstd"])
