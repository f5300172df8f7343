"""An audit names the leader of a false proposal, and does not suspect those who rejected it."""

from dataclasses import replace

import pytest

import tclearn
from tclearn.config.provenance import provenance
from tclearn.crypto.digest import sha256
from tclearn.simulation.coalition.aggregation import clear
from tclearn.simulation.coalition.hospital import validation
from tclearn.simulation.coalition.learning.combination.building import build_model
from tclearn.simulation.coalition.learning.combination.flaws import Flaw
from tclearn.simulation.runs.reading import inputs

pytestmark = pytest.mark.slow

GUIDED = """
scenario: guided
rounds: 2
hospitals: 4
model: logistic
training: {scheme: fedavg, epochs: 1, baselines: none}
signature: Ed25519
proof: {guide: root}
"""


def misstate_second_step(plan, state, *arguments, **options):
    built = build_model(plan, state, *arguments, **options)
    if state.round_count != 1:
        return built
    return replace(built, guided_step=replace(built.guided_step, factor_ppm=500_000))


def audit_edited(folder, build=build_model, find_flaw=validation.find_flaw):
    """Run an edited program, and audit that run with other sources."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(clear, "build_model", build)
        patch.setattr(validation, "find_flaw", find_flaw)
        tclearn.run(GUIDED, folder / "run", workers=1)
    with pytest.MonkeyPatch.context() as patch:
        here = replace(provenance(), sources=sha256(b"the auditor's"))
        patch.setattr(inputs, "provenance", lambda: here)
        return tclearn.audit(folder / "run", level="L5")


def test_a_rejected_false_guide_names_its_leader_and_clears_the_quorum(tmp_path):
    report = audit_edited(tmp_path, misstate_second_step)
    remarks = " ".join(report.not_ruled_out)
    assert (report.judgement, report.findings) == ("INCOMPLETE", ())  # no simulation cheats so
    assert "hospital-2 proposed a guided step of 0.5 times" in remarks
    assert "sound model" not in remarks


def test_an_accepted_false_guide_is_a_finding_about_its_leader(tmp_path):
    report = audit_edited(tmp_path, misstate_second_step, lambda *_: None)
    assert {(finding.code, finding.height) for finding in report.findings} == {("MEAN_DIFFERS", 2)}
    assert "hospital-2" in report.findings[0].found


def test_a_quorum_that_invents_a_flaw_gets_no_leader_named(tmp_path):
    report = audit_edited(tmp_path, find_flaw=lambda *_: Flaw.SUM)
    remarks = " ".join(report.not_ruled_out)
    assert report.judgement == "INCOMPLETE"
    assert "proposed a" not in remarks
    assert "sound model" in remarks
