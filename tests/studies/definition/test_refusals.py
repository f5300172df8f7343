"""Each contradiction in a study is refused at its key, and the nearest sound study is not."""

import pytest

from tclearn.config.errors import ScenarioError
from tests.support.studies import planned

pytestmark = pytest.mark.slow

STUDY = """
study: x
scenario: {hospitals: 4, rounds: 1, tags: {land: {north: [1, 2], south: [3, 4]}}}
faulty: {fault: silence}
question: {of: halt}
"""
MEAN = "question={kind: mean, of: messages}"
SEARCH = "question={kind: threshold, of: fork, adversaries: [split]}"
CHANCE = "faulty.chance=10 %"
PRECISION = "replications={precision: 5 %}"
PRICES = "faulty.incentives={gain: 9, bribe: 1}"

CONTRADICTIONS = [
    # The overrides of a sound study; the one that spoils it; the refused key.
    (["faulty.by=land"], "faulty.by=city", "faulty.by"),
    ([SEARCH], "faulty.by=land", "faulty.by"),
    ([SEARCH], "fidelity=full", "question.adversaries"),
    ([MEAN], "question.of=attack_cost", "question.of"),
    ([PRICES], "fidelity=full", "faulty.incentives"),
    ([], "faulty.population=9", "faulty.population"),
    ([CHANCE, "faulty.population=4"], "faulty.population=3", "faulty.population"),
    ([CHANCE, "faulty.population=4"], "faulty.by=land", "faulty.population"),
    ([CHANCE], "faulty.count=1", "faulty.count"),
    ([CHANCE], "question.kind=threshold", "faulty.chance"),
    ([], "faulty.count=[1, 1]", "faulty.count"),
    (["faulty.count=theory"], "faulty.fault=equivocate", "faulty.count"),
    ([], "faulty.fault={roles: [[{kind: silence}]]}", "faulty.fault.roles"),
    ([], "faulty.fault=partition", "faulty.fault.kind"),
    ([], "faulty.fault.from_round=2", "faulty.fault.from_round"),
    (["question.spare_timeouts=1"], "fidelity=full", "question.spare_timeouts"),
    (["question.is=violated"], "question.is=held", "question.is"),
    (["question.of=accepted_rate"], "question.is=violated", "question.is"),
    (["question.of=accepted_rate"], PRECISION, "replications"),
    ([], "question.against={faulty: 0}", "question.against"),
    (
        [MEAN, "sweep.rounds=[1, 2]", "question.against={rounds: 2}"],
        "question.against={rounds: 3}",
        "question.against.rounds",
    ),
    ([PRECISION], "replications_where=[{where: {faulty: 0}, count: 2}]", "replications_where"),
    ([PRECISION, "replications.at_most=20"], "replications.at_most=19", "replications.at_most"),
    (["verdicts.good=0.9"], "calibration=a.yaml", "calibration"),
    ([], "sweep.question.of=[views, accused]", "question.of"),
    ([], "sweep={a: {b: 3}}", "sweep.a"),
    ([], "sweep={a: {'': {}}}", "sweep.a"),
    ([], f"sweep.rounds={list(range(1, 1002))}", "sweep.rounds"),
    ([], f"sweep={ {name: {'label': {}} for name in 'abcdefghi'} }", "sweep"),
    ([], "sweep={network.loss: [0], network: {loss: [0.1]}}", "sweep.network.loss"),
    ([], "expect=[{where: 3, at_most: 1}]", "expect.0.where"),
    ([], "expect=[{where: {faulty: []}, at_most: 1}]", "expect.0.where"),
    ([], "expect=[{at_most: true}]", "expect.0.at_most"),
    ([], "expect=[{means: theory}]", "expect.0.means"),
    ([MEAN], "expect=[{rates: theory}]", "expect.0.rates"),
    ([SEARCH], "expect=[{thresholds: {}}]", "expect.0.thresholds"),
]


@pytest.mark.parametrize(
    ("sound", "spoiler", "key"), CONTRADICTIONS, ids=[key for *_, key in CONTRADICTIONS]
)
def test_a_contradiction_is_refused_at_its_key(sound, spoiler, key):
    assert planned(STUDY, *sound).families
    with pytest.raises(ScenarioError) as caught:
        planned(STUDY, *sound, spoiler)
    assert {".".join(map(str, mistake.path)) for mistake in caught.value.mistakes} == {key}


@pytest.mark.parametrize(("fidelity", "of"), [("protocol", "messages"), ("learning", "test_score")])
def test_a_fault_that_no_cell_has_must_be_well_formed_but_need_not_fit(fidelity, of):
    study = f"""
study: s
fidelity: {fidelity}
scenario: {{hospitals: 4, rounds: 1}}
faulty: {{count: [0], fault: {{kind: poison, attack: ATTACK}}}}
question: {{kind: mean, of: {of}}}
"""
    with pytest.raises(ScenarioError, match=r"faulty\.fault\.attack.*a-little"):
        planned(study.replace("ATTACK", "alie"))
    assert planned(study.replace("ATTACK", "zeros, forges: true")).families[0].counts == (0,)
