"""What is installed beside a user's torch, and on Pythons that are too old or very new."""

import subprocess
import sys
import tomllib

import pytest
from packaging.requirements import Requirement

from tclearn import installing, wheels
from tclearn.cli import doctor
from tclearn.crypto.errors import HomomorphicError
from tclearn.crypto.homomorphic import seal
from tests.support.places import ROOT
from tests.support.program import environment, tclearn
from tests.support.systems import needs_program

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
REQUIRED = [
    Requirement(each)
    for each in (*PROJECT["dependencies"], *PROJECT["optional-dependencies"]["solvers"])
]


def test_every_later_torch_is_accepted():
    (torch,) = (each for each in REQUIRED if each.name == "torch")
    assert [each.operator for each in torch.specifier] == [">="]


@pytest.mark.parametrize(("later", "omitted"), [(0, set()), (1, wheels.LAGGING)])
def test_the_program_knows_which_libraries_a_python_lacks(later, omitted):
    major, minor = wheels.LAGGING_PYTHON_MAX
    python = {"python_version": f"{major}.{minor + later}"}
    conditional = (each for each in REQUIRED if each.marker)
    assert {each.name for each in conditional if not each.marker.evaluate(python)} == omitted


@pytest.fixture
def without_tenseal(monkeypatch):
    """This Python is too new for it."""
    version = doctor._version
    monkeypatch.setattr(wheels, "LAGGING_PYTHON_MAX", (3, 10))
    monkeypatch.setattr(
        doctor, "_version", lambda name: None if name == "tenseal" else version(name)
    )


@pytest.mark.usefixtures("without_tenseal")
def test_doctor_lists_a_library_without_a_wheel_and_is_ready(tmp_path):
    done = tclearn("doctor", "--quick", cwd=tmp_path)
    assert "tenseal cannot be installed on this Python; use Python 3.10" in done.stdout
    assert done.returncode == 0


@pytest.mark.usefixtures("without_tenseal")
def test_advice_names_only_the_libraries_that_can_be_installed():
    assert installing.how_to_install("tenseal", "numpy").endswith("pip install numpy")
    assert installing.how_to_install("tenseal").endswith("use Python 3.10 or earlier")


@pytest.mark.usefixtures("without_tenseal")
def test_encryption_says_which_python_it_needs(monkeypatch):
    monkeypatch.setitem(sys.modules, "tenseal.sealapi", None)
    with pytest.raises(HomomorphicError, match=r"use Python 3\.10 or earlier"):
        seal.sealapi.__wrapped__()


@needs_program("make")
def test_make_refuses_an_old_python_and_leaves_no_environment(tmp_path):
    (tmp_path / "sitecustomize.py").write_text("import sys\nsys.version_info = (3, 13, 6)")
    venv = tmp_path / "venv"
    words = ["make", f"{venv}/bin/python", f"VENV={venv}", f"PYTHON={sys.executable}"]
    variables = environment(PYTHONPATH=str(tmp_path))
    done = subprocess.run(words, cwd=ROOT, env=variables, capture_output=True, text=True)
    assert "tclearn needs Python 3.14 or later" in done.stderr
    assert not venv.exists()
