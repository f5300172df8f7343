"""A study gets the cheapest fidelity that answers its question about its scenario."""

import pytest

from tclearn.config.errors import ScenarioError
from tests.support.studies import Here, planned, run
from tests.support.study_files import resolved_yaml

pytestmark = pytest.mark.slow

SHARE = "question: {kind: mean, of: accepted_rate}\n"
SCORE = "question: {kind: mean, of: test_score}\n"
POISON = "faults: [{attack: sign-flip, hospital: 5}]\n"
AVERAGED = SHARE + "training: fedavg\n"


@pytest.mark.parametrize(
    ("lines", "fidelity"),
    [
        (SHARE + POISON, "protocol"),
        (SHARE + POISON + "validation: none", "learning"),
        (SHARE + POISON + "base: fedavg", "learning"),
        (SHARE + "sweep: {validation.epsilon_global: [0 %, 5 %]}", "learning"),
        (SHARE + "sweep: {training: [fedavg, sequential]}", "protocol"),
        (SHARE + "data.partition: dirichlet\nsweep: {data.alpha: [1, 10]}", "learning"),
        (SHARE + "sweep: {ledger.checkpoint_every: [1, 2]}", "protocol"),
        (AVERAGED + POISON, "learning"),
        (AVERAGED + "faulty: {count: [0, 1], fault: sign-flip}", "learning"),
        (AVERAGED + "faulty: {chance: 10 %, fault: sign-flip}", "learning"),
        (AVERAGED + "faulty: {count: 0, fault: sign-flip}", "protocol"),
        (AVERAGED + "faulty: {count: 1, fault: {kind: bias, verdict: reject}}", "protocol"),
        (AVERAGED + POISON + "fidelity: protocol", "protocol"),
        (AVERAGED + POISON + "verdicts.poisoned: 5 %", "protocol"),
        (AVERAGED + POISON + "sweep: {verdicts.poisoned: [0, 0.5]}", "protocol"),
        (AVERAGED + POISON + "expect: [{of: halt, at_most: 0 %}]", "full"),
        (AVERAGED + POISON + "expect: [{of: views, at_most: 1}]", "protocol"),
        (POISON + "question.of: halt\nsweep: {training: [fedavg, sequential]}", "protocol"),
        (SCORE + "faulty: {count: 1, fault: crash}", "learning"),
        (SCORE + "faulty: {count: 1, fault: {attack: sign-flip, claims: 2}}", "full"),
        (SCORE + "sweep: {a: {b: {}, c: {recall: {}}}}", "full"),
        ("question: {kind: mean, of: accused}", "full"),
        ("question: {kind: threshold, of: model}\nfaulty.fault: sign-flip", "learning"),
    ],
)
def test_the_question_and_the_scenario_choose_the_fidelity(lines, fidelity):
    study = planned(f"study: x\n{lines}")
    assert {family.task.fidelity for family in study.families} == {fidelity}
    assert planned(resolved_yaml(study.file)).study.fidelity == fidelity


def test_a_named_fidelity_that_is_too_low_is_refused_with_the_cause():
    with pytest.raises(ScenarioError, match=r"'claims'.*'fidelity: full'"):
        planned(f"study: x\nfidelity: learning\n{SCORE}{POISON}", "faults.0.claims=2")


def test_poison_that_agreement_alone_cannot_see_is_noted():
    study = planned(f"study: x\nbase: fedavg\nfidelity: protocol\n{SHARE}{POISON}")
    assert [note.partition(":")[0] for note in study.notes] == ["fidelity"]


@pytest.mark.parametrize(("failure", "honest_ppm"), [("accept", 0), ("reject", 1_000_000)])
def test_a_failure_of_votes_overrules_unanimous_hospitals(failure, honest_ppm):
    text = f"study: x\nquestion.of: {failure}\nexpect: [{{of: {failure}, at_most: 0 %}}]"
    study = planned(text)
    (family,) = study.families
    assert (family.question.of, family.question.status, study.notes) == (
        "judgement",
        "violated",
        (),
    )
    assert family.task.good_ppm == family.task.poisoned_ppm == honest_ppm
    assert planned(resolved_yaml(planned(text, "verdicts.asked=true").file)).families
    for setting in (
        f"verdicts.good={int(not honest_ppm)}",
        "verdicts.good=0.5",
        "verdicts.poisoned=0.5",
        "verdicts.asked=false",
        "question.of=halt",
    ):
        with pytest.raises(ScenarioError):
            planned(text, setting)


@pytest.mark.parametrize(
    "lines",
    [
        "question.of: model",
        "question: {kind: threshold, of: model}\nfidelity: protocol",
        "question.kind: threshold\nsweep: {question.of: [halt, model]}",
    ],
)
def test_a_study_that_cannot_ask_for_the_model_is_given_one_that_can(lines):
    with pytest.raises(ScenarioError) as caught:
        planned(f"study: x\nfaulty.fault: silence\n{lines}")
    (mistake,) = caught.value.mistakes
    advised = mistake.sentence[mistake.sentence.index("{") : mistake.sentence.rindex("}") + 1]
    question = planned(advised).families[0].question
    assert (question.of, question.margin_ppm) == ("test_score", 30_000)


def test_an_unknown_metric_of_a_study_with_a_model_gets_the_metrics_of_learning():
    with pytest.raises(ScenarioError, match="trigger_rate"):
        planned("study: x\nmodel: logistic\nquestion: {kind: mean, of: backdoor_rate}")


def test_a_halt_loses_a_good_model_but_adopts_no_bad_one(tmp_path):
    study = planned(
        "study: x\nscenario: {hospitals: 4, rounds: 1, protocol: pbft}\nreplications: 1\n"
        "sweep: {question.of: [accept, reject]}\nfaulty: {count: 2, fault: silence}\n"
        "expect: [{of: accept, at_most: 0 %}, {rates: theory}]"
    )
    results = run(study, Here(), tmp_path)
    assert [cell["estimate"]["value"] for cell in results["cells"]] == [0, 1]
    assert results["as_expected"]
