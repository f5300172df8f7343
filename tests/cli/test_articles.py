"""The commands that a reader of the two articles types."""

import json
from dataclasses import replace

import pytest

from tclearn import load_run
from tclearn.analysis.assessment.run_measurements import measure
from tclearn.analysis.assessment.security_scores import score_security
from tclearn.fl.training.numerics import pin
from tclearn.simulation.runs.summary_parts.part import WireBytes
from tests.support.program import tclearn

pytestmark = pytest.mark.slow

pin()  # outside `tclearn`, which restores the environment: workers must see the same one


def settings(*given):
    return [word for each in given for word in ("--set", each)]


def test_a_joint_key_is_never_shown_without_its_limit(tmp_path) -> None:
    small = settings(
        "rounds=1", "faults=[]", "hospitals=4", "model={kind: logistic}", "training.baselines=none"
    )
    limit = "at most 1 attacker among 4 members"
    done = tclearn("run", "joint-key", *small, "--out", "r", "--verbose", cwd=tmp_path)
    assert limit in done.stdout
    assert "up to 1 colluder," in done.stdout.partition("\nprivacy ")[2]
    assert "decrypt 0 of the 3 other updates" in done.stdout
    assert limit in tclearn("sees", "r", cwd=tmp_path).stdout
    assert "up to 1 colluder" in tclearn("principles", "r", cwd=tmp_path).stdout

    measured = replace(measure(load_run(tmp_path / "r")), wire=WireBytes(100, 25, 50))
    found = {each.name: each for each in score_security(measured)}
    assert found["gradient privacy"].value == 1
    assert found["channel confidentiality"].value == 0.75, "the wire counts, and not the setting"
    assert found["long-term security"].value == 0.5
    assert "did not measure" in score_security(replace(measured, wire=None))[-1].sentence

    # Up to 0.7.0, a run proved no ciphertext and stated no number.
    path = tmp_path / "r" / "run.json"
    summary = json.loads(path.read_text())
    del summary["cheats"]["colluders_max"]
    path.write_text(json.dumps(summary))
    old = load_run(tmp_path / "r")
    assert "not from a member that cheats" in measure(old).readers.limit
    assert {each.name: each.value for each in score_security(measure(old))}["gradient privacy"] == 0
