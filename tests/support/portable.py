"""Runs in float64, and their replay with the kernels of another processor.

`python -m tests.support.portable` renews the golden chain heads after a change of results.
"""

import json
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tclearn.loading.data import split_cohort
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.learning.architecture import build_architecture
from tclearn.simulation.coalition.learning.setup.precision import is_portable
from tests.support.library_runs import SHORT_FORMS, run_once
from tests.support.places import ROOT
from tests.support.program import environment, summary

CASES = ROOT / "tests" / "cases" / "portable"
HEADS = CASES / "heads.json"
GOLDEN = ("quickstart", "scanners", "survival", "tour")
"""The library scenarios with a golden head. No head covers the sources or the version."""

OTHER_KERNELS = {
    "ATEN_CPU_CAPABILITY": "default",
    "MKL_CBWR": "COMPATIBLE",
    "ONEDNN_MAX_CPU_ISA": "SSE41",
    "OPENBLAS_CORETYPE": "Nehalem",
    "NPY_DISABLE_CPU_FEATURES": "X86_V3 X86_V4 AVX512_ICL AVX512_SPR",
    "GLIBC_TUNABLES": "glibc.cpu.hwcaps=-AVX2,-FMA,-FMA4,-AVX512F",
}
"""With these variables, the libraries compute as on an x86 processor without AVX."""

_CALL_ALL = """
import json, sys
from tests.support.program import called
print(json.dumps({name: called(*words) for name, words in json.load(sys.stdin).items()}))
"""


def computes_portably(name, settings=()):
    """Whether a scenario of the library computes in float64."""
    scenario = load(name, settings)
    return is_portable(scenario, build_architecture(scenario, split_cohort(scenario)))


def call_elsewhere(commands):
    """The status, stdout and stderr of each named command. One process loads torch for all."""
    printed = subprocess.check_output(
        [sys.executable, "-c", _CALL_ALL],
        input=json.dumps(commands, default=str).encode(),
        cwd=ROOT,
        env=environment(**OTHER_KERNELS),
    )
    return json.loads(printed)


def renew_heads():
    heads = {}
    for name in GOLDEN:
        with TemporaryDirectory() as folder:
            run = run_once(name, Path(folder), SHORT_FORMS.get(name, ()))
            heads[name] = summary(run.path)["chain_head"]
    HEADS.write_text(json.dumps(heads, indent=2) + "\n")


if __name__ == "__main__":
    renew_heads()
