"""Colluders whose scores fit their false verdicts pass every level of the audit below L4."""

from dataclasses import replace

import pytest

import tclearn
from tclearn.ledger.codes import Code
from tclearn.simulation.runs.reading import inputs

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: false-scores
rounds: 2
hospitals: 4
signature: Ed25519
model: logistic
training: {baselines: none}
expect: {containment: any}
faults:
  - {kind: collude, hospitals: [1, 3, 4], false_scores: %s}
  - %s
"""
LIES = {
    "acceptance": "{kind: poison, hospital: 1, attack: sign-flip, factor: 1}",
    "rejection": "{kind: bias, hospital: [3, 4], verdict: reject, from_round: 2, until_round: 2}",
}


def run(folder, lie, false_scores):
    file = folder / "scenario.yaml"
    file.write_text(SCENARIO % (false_scores, LIES[lie]), "utf-8")
    tclearn.run(file, out=folder / false_scores)
    return folder / false_scores


def find_codes(folder, level):
    return {finding.code for finding in tclearn.audit(folder, level=level).findings}


@pytest.mark.parametrize("lie", LIES)
def test_only_a_recomputation_exposes_false_scores(tmp_path, lie):
    assert Code.FALSE_VERDICT in find_codes(run(tmp_path, lie, "false"), "L3")
    hidden = run(tmp_path, lie, "true")
    assert find_codes(hidden, "L3") == set()
    assert find_codes(hidden, "L4") == {Code.VERDICT_DIFFERS}


@pytest.mark.parametrize("lie", LIES)
def test_no_other_machine_excuses_a_verdict_that_contradicts_itself(tmp_path, monkeypatch, lie):
    folder = run(tmp_path, lie, "false")
    at_home = tclearn.audit(folder, level="L4")
    here = inputs.provenance()
    elsewhere = replace(here, environment={**here.environment, "torch": "0.1"})
    monkeypatch.setattr(inputs, "provenance", lambda: elsewhere)
    assert tclearn.audit(folder, level="L4").findings == at_home.findings
