"""docs/reference/python.md names the whole public Python API."""

import inspect
import json
import re
from importlib import import_module
from pathlib import Path

import pytest

import tclearn
from tests.support.documents import DOCUMENTS
from tests.support.places import ROOT

PAGE = (ROOT / "docs" / "reference" / "python.md").read_text("utf-8")
EXPORTING = ("tclearn", "tclearn.protocols", "tclearn.adversaries")


def entry(name):
    """The line of a name, with those that are indented under it."""
    (found,) = re.findall(rf"^- `{re.escape(name)}[`(].*(?:\n  .*)*", PAGE, re.MULTILINE)
    return found


@pytest.mark.parametrize("module", [*map(import_module, EXPORTING)], ids=EXPORTING)
def test_every_exported_name_is_described_with_its_arguments(module):
    for name in module.__all__:
        value, text = getattr(module, name), entry(name)
        assert not callable(value) or re.search(r"`: \w", text), name
        if inspect.isfunction(value):
            assert set(inspect.signature(value).parameters) <= set(re.findall(r"\w+", text)), name


def test_the_result_of_every_function_is_described():
    for function in filter(inspect.isfunction, (getattr(tclearn, x) for x in tclearn.__all__)):
        result = inspect.signature(function).return_annotation
        assert result is Path or entry(result.removeprefix("lazy."))


def test_every_released_attribute_of_a_result_is_named():
    kinds = {"load_run": "RunResult", "load_study": "StudyResults", "audit": "AuditReport"}
    released = "".join(each.read_text("utf-8") for each in ROOT.glob("tests/releases/*/public.txt"))
    found = re.findall(r"^attribute tclearn:(\w+)\(\)\.(?!parts$)(\w+)$", released, re.MULTILINE)
    assert len(found) > 40
    for function, name in found:
        assert re.search(rf"`{name}[`(]", entry(kinds[function])), name


def test_whatever_the_manual_and_the_examples_import_is_described():
    texts = [each.read_text("utf-8") for each in (*DOCUMENTS, *ROOT.glob("examples/*.py"))]
    for notebook in ROOT.glob("docs/notebooks/*.ipynb"):
        texts += ("".join(cell["source"]) for cell in json.loads(notebook.read_bytes())["cells"])
    imports = re.findall(r"^from (tclearn\S*) import (\([^)]*|.*)", "\n".join(texts), re.MULTILINE)
    assert imports
    for module, names in imports:
        for name in re.findall(r"\w+", names):
            assert entry(name if module in EXPORTING else f"{module}.{name}")
