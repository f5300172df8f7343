"""``import tclearn``: what the command does, for notebooks and scripts."""

import subprocess
import sys
from pathlib import Path

import pytest

import tclearn
from tclearn.config.errors import ScenarioError
from tclearn.ledger.audit import Judgement
from tests.support.program import environment


@pytest.mark.slow
def test_a_run_is_made_opened_and_audited(tmp_path: Path) -> None:
    folder = tmp_path / "run"
    settings = (
        "rounds=1",
        "hospitals=4",
        "faults=[]",
        "signature=Ed25519",
        "model={kind: logistic}",
    )
    run = tclearn.run("quickstart", folder, settings=settings, seed=5)
    assert run.summary["seed"] == 5
    assert tclearn.load_run(folder).summary == run.summary
    assert tclearn.audit(folder).judgement is Judgement.VALID


@pytest.mark.slow
def test_a_study_is_carried_out_and_gone_on_with(tmp_path: Path) -> None:
    folder = tmp_path / "study"
    settings = ("sweep={hospitals: [4]}", "expect=[]", "replications=10")
    first = tclearn.study("round-latency", folder, settings=settings, workers=1)
    again = tclearn.study("round-latency", folder, settings=settings, workers=1)
    assert first.summary == again.summary


def test_faults_of_the_user_are_exceptions(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match="no-such"):
        tclearn.run("no-such", tmp_path / "run")


def test_the_import_is_light() -> None:
    code = "import sys, tclearn; assert not {'torch', 'pandas', 'numpy'} & set(sys.modules)"
    subprocess.run([sys.executable, "-c", code], check=True, env=environment())
