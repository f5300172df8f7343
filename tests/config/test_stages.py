"""A file is checked in stages. No refusal invents a mistake, and together they name all."""

import json
import random
from copy import deepcopy

import pytest
import yaml

from tclearn.analysis.quorums.yaml_files import read_yaml_trust
from tclearn.config.errors import ScenarioError
from tclearn.config.parsing.document import at, matches, read_document
from tclearn.loading.scenario import parse
from tests.support.campaign import stride
from tests.support.studies import planned

pytestmark = pytest.mark.slow

STUDY = """study: x
scenario:
  hospitals: 7
  protocol: {name: pbft, quorum: 5}
  tags: {country: {be: [1, 2]}}
  network: {latency: 20 ms}
  faults:
    - {kind: delay, hospital: [5, 6], extra: 1 s}
    - {kind: crash, hospital: 7}
sweep:
  rounds: [1, 2]
  network.loss: [0, 0.1]
verdicts: {good: 0.9}
faulty:
  count: [1, 2]
  fault: {kind: silence}
question: {kind: rate, of: halt}
replications: 10
"""

MISTAKES = {
    3: ("hospitals", "nodes"),
    4: ("quorum: 5", "quorum: 9"),
    5: ("[1, 2]", "[1, 12]"),
    6: ("20 ms", "20"),
    8: ("delay", "tamper"),
    9: ("7", "8"),
    11: ("rounds", "slots"),
    12: ("0.1", "10"),
    13: ("good", "accept_good"),
    15: ("2", "20"),
    16: ("silence", "silent"),
    17: ("halt", "liveness"),
    18: ("10", "many"),
}
"""By its line, a change that makes the study invalid."""


def load(text):
    return planned(text) if text.startswith("study") else parse(f"scenario: x\n{text}", "x.yaml")


def refuse(text):
    with pytest.raises(ScenarioError) as caught:
        load(text)
    return str(caught.value).splitlines()


@pytest.mark.parametrize("seed", range(12))
def test_successive_refusals_name_exactly_the_lines_with_a_mistake(seed):
    chosen = random.Random(seed).sample(sorted(MISTAKES), 1 + seed % 9)
    left = set(chosen)
    while left:
        lines = STUDY.splitlines()
        for number in left:
            lines[number - 1] = lines[number - 1].replace(*MISTAKES[number])
        named = {int(message.split(":")[1]) for message in refuse("\n".join(lines))}
        assert named <= left
        left -= named


@pytest.mark.parametrize(
    ("text", "paths"),
    [
        ("hospitals: seven\nfaults: [{kind: crash, hospital: 7}]", ["hospitals"]),
        ("rounds: x\nfaults: [{kind: silence, hospital: 1, from_round: 20}]", ["rounds"]),
        ("training: odd\nselection: {}", ["training.scheme"]),
        ("nodes: [a, b]\nfaults: [{kind: crash, hospital: 2}]", ["nodes"]),
        ("seed: x\nepochs: 3\nnetwork.latency: 20", ["seed", "epochs", "network.latency"]),
    ],
)
def test_a_stage_reports_all_its_mistakes_but_none_of_their_consequences(text, paths):
    assert [message.split(": ")[1] for message in refuse(text)] == paths


@pytest.mark.parametrize(
    ("text", "hints"),
    [
        ("protocol: {timeout: 1 s}", {"timeout": "round_timeout"}),
        ("faults: [{kind: poison, hospital: 1, attack: scale}]", {"scale": "scaling"}),
        ("protection: {aggregation: none}", {"none": "clear"}),
        ("training: {scheme: fedavg, clients_per_round: 0.5}", {"clients_per_round": "fraction"}),
        (
            "study: x\ngrid: {latency: [1 ms, 2 ms]}\nmetrics: {kind: probability, of: safety}",
            {
                "grid": "sweep",
                "latency": "network.latency",
                "metrics": "question",
                "probability": "rate",
                "safety": "agreement",
            },
        ),
        (
            (
                "study: x\nverdicts: {accept_good: 0.9}\nquestion: {kind: rate, of: accepted}\n"
                "faulty:\n  fault:\n    kind: reject"
            ),
            {
                "accept_good": "good",
                "accepted": "accepted_rate",
                "kind: reject": "kind: bias\n    verdict: reject",
            },
        ),
        (
            "study: x\nfidelity: protocol\nsweep: {question.of: [fork, containment]}",
            {"fidelity: protocol": "fidelity: full"},
        ),
    ],
)
def test_the_hints_lead_to_a_file_that_loads(text, hints):
    left = dict(hints)
    while left:
        message = "".join(refuse(text))
        given = [
            guess
            for guess, hint in left.items()
            if all(line.strip() in message for line in hint.splitlines())
        ]
        assert given
        for guess in given:
            text = text.replace(guess, left.pop(guess))
    load(text)


@pytest.mark.parametrize(
    "text", ["weights: {1: 2}", "protocol: {stake: [2, 1]}", "hospitals: [{name: a, weight: 2}]"]
)
def test_weighted_votes_are_refused_with_the_analysis_as_their_only_alternative(text):
    (message,) = refuse(text)
    assert "tclearn quorums" in message
    assert "faulty.by" not in message


def test_the_advised_file_weighs_votes():
    (message,) = refuse("weights: {1: 2}")
    line = message.partition("such as ")[2].partition(", which")[0]
    graph = read_yaml_trust(read_document(line, "x.yaml", "scenario"))
    assert graph.quorum_sets["b"].validators == ("a", "a", "b", "c")


def test_the_example_for_the_fault_of_a_study_names_no_hospital():
    (message,) = refuse(STUDY.replace("silence", "delay"))
    study = planned(STUDY.replace("silence", "delay, " + message.partition("example: ")[2]))
    assert study.families[0].task.fault["kind"] == "delay"


@pytest.mark.campaign
def test_a_garbled_study_is_planned_or_refused_with_its_place():
    study = yaml.safe_load(STUDY)
    keys = "nodes quorum faulty scenario type kind hospitals a.b protocol.name grid of fault 0 . f"
    values = [3, "", "crash", "none", True, [], {}, [[1]], [{"kind": []}], {"kind": {}}, ["a", 1]]
    for seed in range(0, 400, stride(20, 2)):
        rng, tree = random.Random(seed), deepcopy(study)
        for _ in range(3):
            paths = [path for depth in range(1, 5) for path in matches(tree, ("*",) * depth)]
            *above, key = rng.choice(paths)
            section = at(tree, above)
            if isinstance(section, dict) and rng.random() < 0.5:
                section[rng.choice(keys.split())] = section.pop(key)
            else:
                section[key] = deepcopy(rng.choice(values))
        messages = []
        try:
            planned(json.dumps(tree))
        except ScenarioError as error:
            messages = str(error).split("\n")
        assert all(message.startswith("x.yaml") for message in messages), seed
