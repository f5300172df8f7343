"""The shortcuts at start-up change nothing but the time."""

import subprocess
import sys
from importlib.util import find_spec

import pytest
from typer.testing import CliRunner

from tclearn.cli.app import app
from tclearn.cli.startup import SHORTCUTS, build_app_for
from tclearn.osutil.gc_tuning import THRESHOLDS
from tests.support.program import called, one_object


@pytest.mark.parametrize("name", SHORTCUTS)
def test_a_shortcut_answers_as_the_whole_program_does(name):
    for words in ([name, "-h"], [name, "--unknown"]):
        part, whole = (CliRunner().invoke(each, words) for each in (build_app_for(words), app))
        assert build_app_for(words) is not app
        assert (part.exit_code, part.output) == (whole.exit_code, whole.output)


def test_the_command_configures_the_collector_and_the_import_does_not():
    code = """
import atexit, gc, sys
before = gc.get_threshold(), gc.get_freeze_count()
import tclearn.cli.app
assert (gc.get_threshold(), gc.get_freeze_count()) == before
atexit.register(lambda: print(gc.get_threshold()[0], gc.get_freeze_count() > before[1]))
tclearn.main()
"""
    output = subprocess.check_output([sys.executable, "-c", code, "--version"], text=True)
    assert output.splitlines()[-1] == f"{THRESHOLDS[0]} True"


@pytest.mark.parametrize(("given", "expected"), [(None, "1"), ("3", "3")])
def test_the_command_gives_numpy_one_thread_unless_told_otherwise(monkeypatch, given, expected):
    monkeypatch.delenv("OPENBLAS_NUM_THREADS", raising=False)
    if given:
        monkeypatch.setenv("OPENBLAS_NUM_THREADS", given)
    code = """
import atexit, os, sys, tclearn
atexit.register(lambda: print(os.environ["OPENBLAS_NUM_THREADS"], "numpy" in sys.modules))
tclearn.main()
"""
    output = subprocess.check_output([sys.executable, "-c", code, "--version"], text=True)
    assert output.splitlines()[-1] == f"{expected} False"


def test_the_quick_doctor_loads_no_library_and_says_so(tmp_path, monkeypatch):
    (tmp_path / "simpy.py").write_text("raise ImportError('broken')")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    status, text, _ = called("doctor", "--quick")
    assert (status, "ready" in text, "loading was not tested" in text) == (0, False, True)
    assert one_object(called("doctor", "--quick", "--json")[1])["loaded"] is False


def test_imported_objects_are_frozen_and_later_garbage_is_collected():
    code = """
import gc, weakref
from tclearn.osutil.gc_tuning import collect_rarely
collect_rarely()
import asyncio
gc.collect()
frozen = gc.get_freeze_count()
cycle = lambda: None
cycle.itself, alive = cycle, weakref.ref(cycle)
del cycle
gc.collect()
print(frozen > 10_000, alive())
"""
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "True None\n"


@pytest.mark.skipif(not find_spec("triton"), reason="only torch for GPUs brings triton")
@pytest.mark.parametrize("last", ["gc.collect()", "pass"])
def test_the_compiler_of_torch_reports_no_leaks_at_the_exit(last):
    code = f"""
import gc
from tclearn.osutil.gc_tuning import collect_rarely
collect_rarely()
import triton
{last}
"""
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")


def test_doctor_points_to_the_page_of_pytorch_and_names_no_address(monkeypatch):
    monkeypatch.setattr("tclearn.cli.doctor.find_import_failures", lambda _: {"torch": "broken"})
    status, text, _ = called("doctor")
    advice = " ".join(text.partition("torch cannot be loaded")[2].partition("\n\n")[0].split())
    assert (status, '"Get Started"' in advice, "://" in advice) == (2, True, False)


@pytest.mark.slow
def test_a_run_on_built_in_data_loads_no_library_for_tables(tmp_path):
    code = """
import atexit, sys, tclearn
atexit.register(lambda: print(sorted({"chardet", "pandas", "pyarrow", "scipy"} & set(sys.modules))))
tclearn.main()
"""
    words = [sys.executable, "-c", code, "run", "quickstart", "--set", "proof=none"]
    assert subprocess.check_output(words, cwd=tmp_path, text=True).splitlines()[-1] == "[]"
