"""`make costs` charges a test with its processes, and workers start with the dearest file."""

import subprocess
import sys

import pytest

from tests.support.costs import BY_FILE, BY_TEST, read_costs
from tests.support.places import ROOT
from tests.support.program import environment

pytestmark = pytest.mark.slow

SPENDING = """
import subprocess, sys

SPEND = "import time\\nwhile time.process_time() < 0.2: pass\\nprint(flush=True)\\nopen(0).read()"
children = []

def test_living():
    pipe = subprocess.PIPE
    children.append(subprocess.Popen([sys.executable, "-c", SPEND], stdin=pipe, stdout=pipe))
    children[0].stdout.readline()

def test_awaited():
    subprocess.run([sys.executable, "-c", SPEND], input=b"")
"""


@pytest.mark.skipif(sys.platform != "linux", reason="psutil knows ended children only on Linux")
def test_children_count_and_the_dearest_file_starts(tmp_path):
    (tmp_path / "tests").mkdir()
    (tmp_path / BY_FILE).write_text("name,cpu_s\ntest_dear.py,9\n")
    (tmp_path / "test_children.py").write_text(SPENDING)
    (tmp_path / "test_dear.py").write_text("def test_first(): pass")
    plugins = "-p", "xdist.plugin", "-p", "costs"
    options = "-v", "-n1", "--dist=loadfile", "--no-loadscope-reorder", "--record-costs"
    variables = {"PYTHONPATH": str(ROOT / "tests/support"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    output = subprocess.check_output(
        [sys.executable, "-m", "pytest", *plugins, *options],
        cwd=tmp_path,
        env=environment(**variables),
        text=True,
    )
    assert output.index("test_first") < output.index("test_living")
    costs = read_costs(tmp_path / BY_TEST)
    assert costs["test_children.py::test_living"] > 0.15
    assert costs["test_children.py::test_awaited"] > 0.15
    assert "test_dear.py" not in read_costs(tmp_path / BY_FILE)


def test_every_file_with_a_cost_exists():
    assert [name for name in read_costs(ROOT / BY_FILE) if not (ROOT / name).exists()] == []
