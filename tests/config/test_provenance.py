"""What tells runs apart that may differ, and keeps equal ones equal."""

import subprocess
import sys
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from tclearn.config import provenance
from tclearn.config.provenance import MODULES, PACKAGES, environment, sources
from tclearn.crypto.digest import sha256
from tclearn.simulation.runs.reading.inputs import _compare_environments
from tests.support.engine import MADE_BY, run

pytestmark = pytest.mark.slow

OTHERS = {
    "the same program": MADE_BY,
    "another processor": replace(MADE_BY, environment={"test": "1", "processor": "DEFAULT"}),
    "other sources": replace(MADE_BY, sources=sha256(b"after a commit")),
}


def test_the_program_changes_the_launch_but_neither_chain_nor_trace(tmp_path: Path) -> None:
    first = run(tmp_path / "first", rounds=1)
    for name, made_by in OTHERS.items():
        other = run(tmp_path / name, rounds=1, made_by=made_by)
        assert other.outcome.chain_head == first.outcome.chain_head, name
        assert other.outcome.trace_digest == first.outcome.trace_digest, name
        assert other.coalition.launch_id != first.coalition.launch_id, name


@pytest.fixture
def modules(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Small packages in the place of ours."""
    for name in PACKAGES:
        (tmp_path / name / "inner").mkdir(parents=True)
        (tmp_path / name / "inner" / "module.py").write_text("x = 1\n")
    for name in MODULES:
        (tmp_path / name).touch()
    monkeypatch.setattr(provenance, "_ROOT", tmp_path)
    return tmp_path


@pytest.mark.parametrize(
    ("change", "differs"),
    [
        (lambda root: (root / "fl/inner/module.py").write_text("x = 2\n"), True),
        (lambda root: (root / "fl/inner/module.py").rename(root / "fl/module.py"), True),
        (lambda root: (root / "system.py").write_text("x = 2\n"), True),
        (lambda root: (root / "crypto/more.py").touch(), True),
        (lambda root: (root / "ledger/inner/module.pyc").touch(), False),
        (lambda root: (root / "tests.py").touch(), False),
    ],
)
def test_every_module_counts_and_nothing_else(
    modules: Path, change: Callable[[Path], object], differs: bool
) -> None:
    compute = sources.__wrapped__
    before = compute()
    change(modules)
    assert (compute() != before) is differs


def test_agreement_alone_does_not_depend_on_what_learns() -> None:
    alone, learning = environment(learning=False), environment()
    assert learning.keys() - alone.keys() == {
        "torch",
        "processor",
        "MKL_CBWR",
        "arithmetic",
        "float64",
    }


def test_importing_computes_nothing_with_torch() -> None:
    """torch chooses its kernels at the first computation, which must come after `pin`."""
    script = """
import importlib, pkgutil, torch, tclearn.fl
class Refuse(torch.overrides.TorchFunctionMode):
    def __torch_function__(self, function, types, args=(), kwargs=None):
        raise SystemExit(f"{function} ran on import")
with Refuse():
    for module in pkgutil.walk_packages(tclearn.fl.__path__, "tclearn.fl."):
        importlib.import_module(module.name)
"""
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, check=False)
    assert done.returncode == 0, done.stderr


def test_the_fingerprint_of_float64_counts_only_for_runs_that_state_it() -> None:
    here = {"torch": "2.13", "float64": "ours"}
    assert _compare_environments({"torch": "2.13"}, here) == ()
    assert len(_compare_environments(here | {"float64": "theirs"}, here)) == 1
