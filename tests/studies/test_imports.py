"""A study of agreement loads no needless library, in its workers or in its coordinator."""

import subprocess
import sys

import pytest

from tests.support.places import ROOT

pytestmark = pytest.mark.slow

SCRIPT = """
import sys
from pathlib import Path
import tclearn.osutil.engines.local
from tests.support.studies import SMALL, Here, planned, run
study = planned(SMALL, "sweep.hospitals=[4]", *sys.argv[2:])
assert run(study, Here(), Path(sys.argv[1]))["as_expected"]
print(*sys.modules)
"""


@pytest.mark.parametrize(
    ("settings", "needed"),
    [
        (["scenario.network={tcp: false, uplink: unlimited}"], set()),
        ([], {"networkx"}),  # TCP runs on a graph of links
    ],
    ids=["ideal", "default"],
)
def test_a_study_of_agreement_loads_no_needless_library(tmp_path, settings, needed):
    words = [sys.executable, "-c", SCRIPT, str(tmp_path), *settings]
    loaded = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    heavy = {"torch", "pandas", "networkx", "sklearn", "scipy.stats"}
    assert heavy & set(loaded.split()) <= needed
