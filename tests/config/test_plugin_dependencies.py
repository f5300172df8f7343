"""Work is resumed only with the modules that its custom code imported from outside its folder."""

import json
import sys
from importlib import invalidate_caches

import pytest

from tclearn.config.user_code.plugin_dependencies import describe_dependencies, find_changed
from tclearn.config.user_code.plugins import read_sources
from tclearn.ledger.errors import StoreError
from tclearn.loading.scenario import load
from tclearn.osutil.directories import Fit
from tclearn.studies.definition.plan import plan
from tclearn.studies.running import run_study
from tclearn.studies.threshold.directory import (
    RECORD_FILE,
    ThresholdDirectory,
    describe_measurement,
)
from tests.support import study_files
from tests.support.interruption import read_files, resume, stop_at_height
from tests.support.own_code import allowed
from tests.support.studies import Here

RULE = "def combine(updates, faulty):\n    import near\n    return near.FACTOR * updates.mean(0)"
FILES = {
    "code/rule.py": RULE,
    "code/near.py": "import json, numpy, far_library\nfrom far_lab.steps.sizes import FACTOR",
    "lib/far_lab/__init__.py": "",
    "lib/far_lab/steps/sizes.py": "from ..units import ONE\nFACTOR = ONE",
    "lib/far_lab/units.py": "ONE = 1",
    "lib/far_lab/plots.py": "",
    "site-packages/far_library.py": "",
    "site-packages/far_library-1.dist-info/METADATA": "Name: far-library\nVersion: 1",
    "site-packages/far_library-1.dist-info/top_level.txt": "far_library",
}
UNITS = "lib/far_lab/units.py"
SETTINGS = {
    "hospitals": 4,
    "rounds": 3,
    "signature": "Ed25519",
    "model": "logistic",
    "training": {"scheme": "fedavg", "baselines": "none"},
    "combination": {"rules": ["code/rule.py"]},
}


def forget_modules():
    for name in [name for name in sys.modules if name.startswith("far_")]:
        del sys.modules[name]
    invalidate_caches()


@pytest.fixture
def write(tmp_path, monkeypatch):
    """Writes a file of the project; what follows imports it like a new process."""

    def write_file(name, text):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        forget_modules()

    for name, text in FILES.items():
        write_file(name, text)
    write_file("s.yaml", json.dumps({"scenario": "s", **SETTINGS}))
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    monkeypatch.syspath_prepend(tmp_path / "lib")
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    yield write_file
    forget_modules()


def describe(folder):
    with allowed():
        return describe_dependencies(read_sources([str(folder / "code/rule.py")]))


@pytest.mark.parametrize(
    ("file", "text", "changed"),
    [
        (UNITS, "ONE = 2", ["far_lab.units"]),
        ("lib/far_lab/__init__.py", "import os", ["far_lab"]),
        ("lib/far_lab/plots.py", "import os", []),
        ("code/near.py", FILES["code/near.py"] + "\n", []),
        (
            "site-packages/far_library-1.dist-info/METADATA",
            "Name: far-library\nVersion: 2",
            ["far_library"],
        ),
    ],
)
def test_only_imported_modules_and_libraries_count(write, tmp_path, file, text, changed):
    before = describe(tmp_path)
    write(file, text)
    assert find_changed(before, describe(tmp_path)) == changed
    assert "far_lab" not in sys.modules


@pytest.mark.parametrize("file", ["code/rule.py", "code/near.py", UNITS])
def test_what_a_file_imports_only_as_a_script_does_not_count(write, tmp_path, file):
    before = describe(tmp_path)
    write(file, FILES[file] + '\nif __name__ == "__main__":\n    import far_lab.plots')
    assert describe(tmp_path).keys() == before.keys()


@pytest.mark.slow
def test_a_module_is_found_where_the_code_itself_looks(write, tmp_path):
    insert = f"import sys\nsys.path.insert(0, {str(tmp_path / 'other')!r})\n"
    write("code/rule.py", insert + "def combine():\n    import far_library, far_absent")
    write("other/far_library.py", "import far_second")
    write("other/far_second.py", "")
    assert [*describe(tmp_path)] == ["far_library", "far_second"]


@pytest.mark.slow
def test_a_run_is_resumed_only_with_its_own_modules(write, tmp_path):
    with allowed():
        cut = stop_at_height(load(str(tmp_path / "s.yaml")), tmp_path / "cut")
    files = read_files(cut)
    write("site-packages/far_library-1.dist-info/METADATA", "Name: far-library\nVersion: 2")
    with allowed(), pytest.raises(StoreError, match="far_library"):
        resume(cut)
    assert read_files(cut) == files
    write("site-packages/far_library-1.dist-info/METADATA", "Name: far-library\nVersion: 1")
    (tmp_path / UNITS).unlink()
    forget_modules()
    with allowed(), pytest.raises(StoreError, match=r"far_lab\.units.*PYTHONPATH"):
        resume(cut)
    write(UNITS, FILES[UNITS])
    with allowed():
        assert resume(cut).status == "finished"


@pytest.mark.slow
def test_a_resumed_study_computes_again_the_cells_whose_modules_changed(write, tmp_path):
    def run_in(out, **options):
        with allowed():
            planned = plan(study_files.load(tmp_path / "study.yaml"))
            run_study(planned, tmp_path / out, engine=Here(), **options)
        return (tmp_path / out / "results.csv").read_bytes()

    study = {"study": "s", "scenario": {**SETTINGS, "rounds": 1}, "replications": 2}
    study |= {"fidelity": "learning", "question": {"kind": "mean", "of": "test_score"}}
    study["sweep"] = {"combination.rules.0": ["median", "code/rule.py"]}
    write("study.yaml", json.dumps(study))
    before = run_in("out")
    write(UNITS, "ONE = -30")
    assert run_in("out", resume=True) == run_in("new") != before


@pytest.mark.slow
def test_a_threshold_is_resumed_only_with_its_own_modules(write, tmp_path):
    def measure():
        with allowed():
            return describe_measurement(
                load(str(tmp_path / "s.yaml")), "5 %", None, None, quick=True
            )

    out = tmp_path / "out"
    write(f"out/{RECORD_FILE}", json.dumps(measure()))
    assert ThresholdDirectory(out).compare(measure()) is Fit.EQUAL
    write(UNITS, "ONE = 2")
    assert "far_lab.units" in ThresholdDirectory(out).compare(measure())
