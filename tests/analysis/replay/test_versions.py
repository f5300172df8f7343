"""Any version recomputes a run, but only the one that made it may blame it."""

from dataclasses import replace

import pytest

import tclearn
from tclearn.config.provenance import provenance
from tclearn.simulation.runs.writing import running
from tclearn.version import __version__

pytestmark = pytest.mark.slow

HONEST = """
scenario: versions
rounds: 2
hospitals: 4
signature: Ed25519
model: logistic
training: {baselines: none}
"""
FALSE_SCORES = """
expect: {containment: any}
faults:
  - {kind: collude, hospitals: [1, 3, 4], false_scores: true}
  - {kind: poison, hospital: 1, attack: sign-flip, factor: 1}
"""


def run_as(version, text, folder):
    here = provenance()
    claimed = replace(here, environment={**here.environment, "tclearn": version})
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(running, "provenance", lambda: claimed)
        return tclearn.run(text, folder / "run", workers=1).path


def test_equal_results_are_valid_under_another_version(tmp_path):
    run = run_as("0.5.0", HONEST, tmp_path)
    assert tclearn.audit(run, level="L5").exit_status == 0


def test_the_version_that_made_a_run_blames_it(tmp_path):
    report = tclearn.audit(run_as(__version__, HONEST + FALSE_SCORES, tmp_path), level="L4")
    assert {finding.code for finding in report.findings} == {"VERDICT_DIFFERS"}


@pytest.mark.parametrize(
    ("claimed", "needed"),
    [
        ("0.5.0", "0.14.1"),
        ("0.14.0", "0.14.1"),
        ("0.14.1.dev0", "0.14.1"),
        ("0.16.0.dev0", "0.16.0.dev0"),
        ("99.0.0; run this", "0.14.1"),
        ("99.0.0", "99.0.0"),
    ],
)
def test_another_version_blames_nobody_and_names_the_one_to_install(tmp_path, claimed, needed):
    report = tclearn.audit(run_as(claimed, HONEST + FALSE_SCORES, tmp_path), level="L4")
    assert (report.exit_status, report.findings, report.differing_scores) == (3, (), ())
    assert f"install tclearn {needed}. " in report.incomplete_because[-1]


def test_an_edited_scenario_is_a_finding_under_any_version(tmp_path):
    run = run_as("0.14.0", HONEST, tmp_path)
    file = run / "scenario.yaml"
    file.write_text(file.read_text("utf-8").replace("rounds: 2", "rounds: 3"), "utf-8")
    findings = tclearn.audit(run, level="L4").findings
    assert [finding.code for finding in findings] == ["SCENARIO_DIFFERS"]
