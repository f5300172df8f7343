"""What people write in a first study works, or is answered with the line to write."""

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.studies.definition.source import parse, resolved
from tests.support.studies import planned

RATE = "question: {of: termination}\n"


@pytest.mark.parametrize(
    ("lines", "fidelity"),
    [
        ("question: {kind: mean, of: test_score}", "learning"),
        ("sweep: {question.of: [test_score, final_loss]}", "learning"),
        ("sweep: {asked: {score: {question: {kind: mean, of: test_score}}}}", "learning"),
        ("question: {kind: mean, of: test_score}\nfidelity: full", "full"),
        ("question: {kind: mean, of: messages}", "protocol"),
        (RATE, "protocol"),
    ],
)
def test_a_question_that_needs_training_gets_it(lines, fidelity):
    assert resolved(parse(f"study: x\n{lines}", "x.yaml"))["fidelity"] == fidelity


@pytest.mark.parametrize(
    ("lines", "advice"),
    [
        (RATE + "sweep: {heal: [1 s, 2 s]}", "'faults.0.heal'"),
        (RATE + "network.retransmit: false", "'never'"),
        (RATE + "quorum_sets: {default: [[1, 2]]}", "threshold: 3, validators"),
        ("question: {kind: p95, of: messages}", "'quantile: 99 %'"),
        ("question: {kind: threshold, of: accept}", "bias, verdict: accept"),
        ("question: {kind: rate, of: model}", "'test_score'.*margin"),
        ("question: {kind: difference, of: views}\nsweep: {quorum: [3, 4]}", "{quorum: 3}"),
        (RATE + "training: {scheme: FedProx}", "training.prox"),
        (RATE + "network.latency: {min: 1 ms, max: 2 ms}", "lognormal, normal, uniform"),
        (RATE + "combination.rules: [{krum: 2}]", r"rules: \[median\]"),
        (RATE + "protocol: HotStuff", "examples/hotstuff.py:Linear"),
        (RATE + "sweep: {protocol: [tendermint]}", "examples/tendermint.py"),
        ("question: {kind: mean, of: decided}", "'two_thirds_us'"),
        (RATE + "verdicts.bad: 0.3", "'poisoned'.*'good'"),
        (RATE + "privacy.noise_multiplier: 5", "follows from.*'privacy.epsilon'"),
        (RATE + "data.ignore: [id]", "data.columns.drop"),
        (RATE + "data.partition: {kind: dirichlet}", "data.partition: dirichlet"),
        (RATE + "faulty: {count: 1, fault: crash, placement: followers}", "'last'"),
        (RATE + "seeds: 5", "'replications'"),
        (RATE + "seeds: [1, 2, 3]", "'replications'"),
        (RATE + "sweep: {seeds: [1, 2]}", "replications: 20"),
        ("question: {kind: mean, of: test_loss}", "'final_loss'.* G"),
        ("question: {kind: mean, of: accuracy}", "'test_score'"),
        ("question: {kind: accuracy}", "of: test_score"),
        ("question: accuracy", "of: test_score"),
        ("question: {kind: fork}", "of: fork"),
        ("question: {kind: mean, of: test_score}\nfidelity: protocol", "fidelity: learning"),
        (RATE + "faulty: {share: 30 %}", "chance: 30 %"),
        (RATE + "faulty.share: 30 %", "chance: 30 %"),
        (RATE + "sweep: {faulty.share: [0.1, 0.3]}", "chance: 30 %"),
        (RATE + "faulty: {fault: {kind: fork}}", "'split'"),
        (RATE + "scenario: {faults: [{kind: fork}]}", "'split'"),
    ],
)
def test_a_guess_leads_to_the_right_key(lines, advice):
    with pytest.raises(ScenarioError, match=advice):
        planned(f"study: x\n{lines}")


@pytest.mark.parametrize(
    ("axis", "against"),
    [
        ("faulty.count: [0, 1]", "faulty.count: 0"),
        ("sweep: {faulty.count: [0, 1]}", "faulty.count: 0"),
        ("sweep: {faulty.count: [0, 1]}", "faulty: 0"),
        ("sweep: {side: {calm: {faulty.count: 0}, hit: {faulty.count: 1}}}", "side: calm"),
        ("faulty.count: 1\nsweep: {quorum: [3, 4]}", "protocol.quorum: 3"),
        ("faulty.count: 1\nsweep: {protocol.name: [scp, pbft]}", "protocol: scp"),
    ],
)
def test_a_difference_finds_its_reference_in_any_spelling(axis, against):
    question = f"question: {{kind: difference, of: views, against: {{{against}}}}}"
    study = planned(f"study: x\nfaulty.fault: silence\n{question}\n{axis}")
    first, second = (cell.id for family in study.families for cell in family.cells())
    assert study.references == {first: first, second: first}
