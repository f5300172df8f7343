"""A run whose last honest hospital rewrites its own folder, in ten ways: it has nobody convicted.

Each way is judged by the program as a user calls it. The normal suite takes one small run; the
campaign takes scenarios of the library. One alone: ``TCLEARN_CAMPAIGN=16 pytest -k NAME``.
"""

import shutil
from pathlib import Path

import pytest

from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.loading.scenario import library
from tclearn.simulation.adversaries import expand_faults, lying_hospitals
from tclearn.simulation.runs.reading.results import load_run
from tests.support.campaign import CAMPAIGN, stride
from tests.support.lying_member import WAYS, Rewritten, another_coalition
from tests.support.program import one_object, tclearn

pytestmark = pytest.mark.slow

SCENARIOS = (
    [entry.name for entry in library()[:: stride(1, 4)]] if CAMPAIGN else ["twin-below-bound"]
)


@pytest.mark.campaign
@pytest.mark.parametrize("name", SCENARIOS)
def test_what_one_hospital_writes_convicts_no_other(library_run, tmp_path: Path, name: str) -> None:
    reference = library_run(name).path
    scenario = load_run(reference).scenario
    lying = lying_hospitals(expand_faults(scenario).faults)
    honest = sorted(
        (each for each in scenario.hospitals if each not in lying), key=natural_sort_key
    )
    revalidated = one_object(
        tclearn("audit", reference, "--level", "L4", "--json", cwd=tmp_path).stdout
    )
    assert {each["node"] for each in revalidated["culprits"]} <= {*lying}
    for number, way in enumerate(WAYS):
        run = tmp_path / f"{number}"
        shutil.copytree(reference, run)
        *others, liar = (each for each in honest if (run / "ledger" / each).is_dir())
        way(Rewritten(run, liar, others))
        audited = tclearn("audit", run, "--json", cwd=tmp_path)
        assert audited.returncode in (1, 3), f"{way.__name__}: {audited.stderr}"
        named = {each["node"] for each in one_object(audited.stdout)["culprits"]}
        assert not named & {*others}, way.__name__
        if way is another_coalition:  # its chain is well-formed
            assert "GENESIS_DIFFERS" in audited.stdout
        shutil.rmtree(run)
