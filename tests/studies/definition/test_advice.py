"""A study that follows the advice of a note is accepted, and no longer gets that note."""

import json
import re

import pytest
import yaml

from tclearn.config.notes.conditions import LEFT_OUT
from tclearn.studies.estimation.summary import summarise_rows
from tests.support.studies import planned

pytestmark = pytest.mark.slow

HALT = "question.of: halt\n"
SCORE = "question: {kind: mean, of: test_score}\n"
SHARE = "question: {kind: mean, of: accepted_rate}\n"
FORK = "question: {kind: threshold, of: fork, adversaries: [split, guided]}\n"

UNSIMULATED = {
    "training": {"epochs": 2},
    "data": "ageing",
    "recall": {},
    "ledger": {"checkpoint_every": 2},
}
QUESTIONS = [
    HALT,
    SCORE,
    SHARE,
    FORK,
    "question: {kind: mean, of: latency_us}",
    "question.of: accept",
    HALT + "question.spare_timeouts: 2",
    HALT + "faulty: {count: 1, fault: split, incentives: {gain: 9, bribe: 1}}",
    HALT + "expect: [{of: views, at_most: 1}]",
    SHARE + "verdicts.good: 0.9",
    SHARE + "faulty: {count: 1, fault: equivocate}",
]


def plan_keys(keys):
    return planned(json.dumps({"study": "x", **keys}))


def test_each_part_that_a_fidelity_leaves_out_is_tried():
    for condition in (condition for table in LEFT_OUT.values() for condition in table):
        assert UNSIMULATED.keys() & {key.partition(".")[0] for key in condition.keys.split()}


@pytest.mark.parametrize("question", QUESTIONS)
@pytest.mark.parametrize("key", UNSIMULATED)
def test_the_advice_on_a_key_that_is_not_simulated_ends_in_one_step(question, key):
    keys = {**yaml.safe_load(question), key: UNSIMULATED[key]}
    study = plan_keys(keys)
    assert study.notes or study.study.fidelity != "protocol"
    for note in study.notes:
        if advised := re.search(r"'fidelity: (\w+)'", note):
            keys["fidelity"] = advised[1]
        else:
            del keys[key]
        assert plan_keys(keys).notes == ()


@pytest.mark.parametrize(("question", "fidelity"), [(SHARE, "learning"), (HALT, "full")])
def test_the_cheapest_fidelity_with_the_metric_is_advised(question, fidelity):
    (note,) = planned(f"study: x\n{question}training.epochs: 2").notes
    assert f"'fidelity: {fidelity}'" in note


FEDSGD = "training: {scheme: fedavg, steps: 1, batch_size: all}\nsweep: {hospitals: [4, 5]}\n"
LENIENT = SHARE + "verdicts.poisoned: 0.5\n"
BUCKETS = (
    SCORE + "training: fedavg\ncombination: {rules: [bucketing, median], declared_faulty: 2}\n"
)
UNLIKE_TRUST = """
protocol.name: pbft
quorum_sets.default: {threshold: 3, validators: [1, 2, 3, 4]}
quorum_sets.5: {threshold: 2, validators: [1, 2]}
"""
REMEDIES = [
    # The study; words of its note; the lines that follow them, in which null removes a key.
    (LENIENT, "kind poison", "faults: [{attack: sign-flip, hospital: 1}]"),
    (LENIENT, "verdicts.good", "verdicts.poisoned: null\nverdicts.good: 0.5"),
    (FORK + "faults: [{kind: crash, hospital: 1}]", "name them alone", FORK.replace("split, ", "")),
    (
        HALT + "network: ring\nfaulty: {count: 1, fault: crash}",
        "with false",
        "network.relays_when_crashed: false",
    ),
    (SCORE + FEDSGD, "with 0 %", "data.local_fraction: 0 %"),
    (HALT + UNLIKE_TRUST, "'protocol.name: scp'", "protocol.name: scp"),
    (BUCKETS, "more hospitals", "hospitals: 12"),
    (BUCKETS, "arguments.size", "combination.arguments.size: 1"),
    (
        HALT + "scenario.expect: fork",
        "own 'expect'",
        "scenario.expect: null\nexpect: [{of: fork, at_least: 1}]",
    ),
    (
        "question: {kind: quantile, of: views}\nquestion.level: 0.9",
        "'quantile'",
        "question.level: null\nquestion.quantile: 0.9",
    ),
    (
        (
            "question: {kind: threshold, of: model}\ndata: {partition: quantity, alpha: 5}\n"
            "faulty.fault: sign-flip\nfaulty.placement: last"
        ),
        "remove it",
        "faulty.placement: null",
    ),
    (
        HALT + "quorum: 4\nsweep: {a: {b: {protocol: {name: pbft}}}}",
        "dotted key such as protocol.name",
        "sweep: {a: {b: {protocol.name: pbft}}}",
    ),
]


@pytest.mark.parametrize(("lines", "words", "remedy"), REMEDIES)
def test_the_remedy_of_a_note_is_accepted_and_removes_it(lines, words, remedy):
    keys = yaml.safe_load(lines)
    (note,) = (note for note in plan_keys(keys).notes if words in note)
    changed = keys | yaml.safe_load(remedy)
    assert (
        note
        not in plan_keys({key: changed[key] for key in changed if changed[key] is not None}).notes
    )


def test_an_overruled_override_is_shown_its_axis():
    text = f"study: x\n{HALT}sweep: {{protocol.name: [scp, majority]}}"
    (note,) = planned(text, "protocol=pbft").notes
    assert planned(text, note.rpartition("--set ")[2].replace("…", "pbft")).notes == ()


def test_a_ranking_against_poisoners_of_random_size_is_told_enough_seeds():
    text = (
        f"study: x\n{SCORE}training: fedavg\ndata: {{partition: quantity, alpha: 5}}\n"
        "sweep: {combination.rules: [mean, median]}\nfaulty: {count: 1, fault: sign-flip}\n"
    )
    sampling = {"T": {"origin": "generated", "patients": 100, "other_patients": 400}}

    def read_rows(cell):
        scores = range(int(cell.id[:4]), 10**6, 1000)[: cell.replications]
        return [{"test_score": score, "sampling": sampling} for score in scores]

    (note,) = summarise_rows(planned(text + "replications: 5"), read_rows).notes
    assert summarise_rows(planned(text + note.split("'")[-2]), read_rows).notes == []


@pytest.mark.parametrize(
    ("lines", "key"),
    [
        (FORK, "question"),
        ("question.of: judgement", "question"),
        (SHARE + "verdicts.good: 0.9", "verdicts"),
        (SHARE + "expect: [{of: views, at_most: 1}]", "expect"),
    ],
)
def test_a_study_that_cannot_train_is_told_which_key_prevents_it(lines, key):
    (note,) = planned(f"study: x\ntraining.epochs: 2\n{lines}").notes
    assert f"'{key}'" in note


def test_one_note_names_all_keys_that_share_its_advice():
    (note,) = planned(f"study: x\n{HALT}model: logistic\ntraining.epochs: 2").notes
    assert {"model", "training"} <= set(note.split()[:3])
