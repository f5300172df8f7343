"""Each core package introduces itself with an example that works, and with places that exist."""

import doctest
import re
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow


@pytest.fixture(params=["consensus", "crypto", "fl", "ledger"])
def package(request):
    return import_module(f"tclearn.{request.param}")


def test_the_example_of_a_package_prints_what_it_shows(package, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    result = doctest.testmod(package, verbose=False, optionflags=doctest.ELLIPSIS)
    assert result.attempted > 0
    assert result.failed == 0


def test_an_introduction_names_files_and_modules_that_exist(package):
    folder = Path(package.__file__).parent
    paths = re.findall(r"`([\w/]+(?:\.py|/))`", package.__doc__)
    modules = re.findall(r"`(tclearn\.[\w.]+)`", package.__doc__)
    assert len(paths) >= 3
    assert modules
    assert [path for path in paths if not (folder / path).exists()] == []
    assert [module for module in modules if find_spec(module) is None] == []
