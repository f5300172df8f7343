"""The three uses from end to end, at a size that `make test` can afford."""

from tests.support.program import one_object, tclearn

SCENARIO = """
scenario: four
hospitals: 4
rounds: 2
model: logistic
faults: [{kind: poison, attack: sign-flip, hospital: 2}]
"""
STUDY = """
study: halt
fidelity: protocol
scenario: {rounds: 1}
sweep: {hospitals: [4, 7]}
faulty: {fault: {kind: silence}}
question: {kind: threshold, of: termination}
replications: 3
"""


def test_a_scenario_is_run_audited_and_replayed(tmp_path):
    (tmp_path / "four.yaml").write_text(SCENARIO)
    assert tclearn("run", "four.yaml", "--out", "run", cwd=tmp_path).returncode == 0
    audit = tclearn("audit", "run", "--json", cwd=tmp_path)
    assert one_object(audit.stdout)["verdict"] == "VALID"
    assert tclearn("replay", "run", cwd=tmp_path).returncode == 0


def test_a_study_finds_that_a_third_of_the_hospitals_halt_the_ledger(tmp_path):
    (tmp_path / "halt.yaml").write_text(STUDY)
    study = tclearn("study", "halt.yaml", "--workers", "1", "--json", cwd=tmp_path)
    thresholds = one_object(study.stdout)["thresholds"]
    assert [(row["hospitals"], row["interval"][1]) for row in thresholds] == [(4, 2), (7, 3)]
