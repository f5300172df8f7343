"""A form with one meaning gives the same scenario in a file, on an axis and as an override."""

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.loading.scenario import parse, resolved_yaml
from tclearn.studies.definition import source
from tclearn.studies.storage.identity import compute_identity
from tests.support import study_files
from tests.support.studies import planned

pytestmark = pytest.mark.slow

STUDY = "study: x\nquestion: {of: halt}\n"
CONSTANT = "{distribution: constant, value: 20 ms}"
POISON = "faults: [{kind: poison, hospital: [1, 2], attack: sign-flip}]"
SETS = "{a: {threshold: 1, validators: [b]}, b: {threshold: 2, validators: [a, b]}}"

FORMS = {
    "quorum: 3": "protocol: {quorum: 3}",
    "quorum: 3/4": "protocol: {rule: 3/4}",
    f"quorum_sets: {SETS}": f"hospitals: [a, b]\nprotocol: {{quorum_sets: {SETS}}}",
    "protocol: PBFT": "protocol: {name: pbft}",
    "hospitals: [A, B]": "hospitals: [a, b]",
    "training: fedavg": "training: {scheme: fedavg}",
    "network: ring": "network: {graph: ring}",
    "network.regions: world": "network: {regions: {preset: world}}",
    "network.latency: 20 ms": f"network: {{latency: {CONSTANT}}}",
    "network.links: [[1, 2, 20 ms]]": f"network: {{links: [[1, 2, {CONSTANT}]]}}",
    "validation.checks: global": "validation: {checks: [global]}",
    "model: {kind: mlp, hidden: 16}": "model: {kind: mlp, hidden: [16]}",
    "faults: {kind: crash, hospital: 1}": "faults: [{kind: crash, hospital: 1, at: 0 s}]",
    "faults: [{kind: split, hospital: 2}]": "faults: [{kind: split, hospitals: [2]}]",
    "faults: [{kind: sign_flip, hospitals: [1, 2]}]": POISON,
    "faults: [{attack: sign-flip, hospital: [1, 2]}]": POISON,
    "faults: [{kind: partition, groups: [[1], [2]], start: 0}]": (
        "faults: [{kind: partition, groups: [[1], [2]], heal: never}]"
    ),
    "expect: fork": "expect: {agreement: violated}",
}


def load(lines, *overrides):
    return parse(f"scenario: x\n{lines}", "x.yaml", overrides=overrides)


@pytest.mark.parametrize(("short", "full"), FORMS.items())
def test_a_short_form_is_read_alike_everywhere(short, full):
    expected = load(full)
    assert resolved_yaml(load(short)) == resolved_yaml(expected)
    assert load("", short.replace(": ", "=", 1)) == expected
    for lines in (f"scenario: {{{short}}}", f"sweep: {{axis: {{label: {{{short}}}}}}}"):
        assert planned(STUDY + lines).families[0].task.scenario == expected


@pytest.mark.parametrize(
    ("short", "full"),
    [
        ("quorum: 3\nscenario: {protocol: pbft}", "scenario: {protocol: {name: pbft, quorum: 3}}"),
        ("scenario: quickstart", "base: quickstart"),
        ("scenario: {replications: 3}", "replications: 3"),
        ("sweep: {hospitals: 4}", "sweep: {hospitals: [4]}"),
        ("sweep: {network: {loss: [0, 0.1]}}", "sweep: {network.loss: [0, 0.1]}"),
        ("sweep: {faulty: [1]}\nfaulty.fault: crash", "faulty: {count: 1, fault: {kind: crash}}"),
        ("sweep: {hospitals: [[a, b]]}", "sweep: {hospitals: {'a, b': {hospitals: [a, b]}}}"),
    ],
)
def test_a_study_is_stored_in_its_full_spelling(short, full):
    first, second = (source.parse(STUDY + lines, "x.yaml") for lines in (short, full))
    assert source.resolved(first) == source.resolved(second)


@pytest.mark.parametrize(
    "axis",
    [
        "quorum: [3, 3/4]",
        "network.latency: [1 ms, 2 ms]",
        "scenario.hospitals: [4, 5]",
        "faulty.fault: [crash, split]",
    ],
)
def test_a_stored_axis_of_short_forms_gives_the_same_cells(axis):
    study = planned(f"{STUDY}sweep: {{{axis}}}")
    assert len(study.families) == 2
    assert compute_identity(planned(study_files.resolved_yaml(study.file))) == compute_identity(
        study
    )


def test_an_override_replaces_the_other_spelling_of_its_key():
    (fault,) = load("faults: [{kind: crash, hospital: 1}]", "faults.0.hospitals=[2]").faults
    assert fault.hospital == "hospital-2"


def test_the_value_of_a_tag_may_have_capitals():
    lines = "tags: {country: {BE: [2]}}\nfaults: [{kind: crash, hospital: country=BE}]"
    assert load(lines).faults[0].hospital == "hospital-2"


@pytest.mark.parametrize(
    ("lines", "place"),
    [
        ("faults: [{kind: crash, hospitals: 2}]", "faults.0.hospitals"),
        ("faults: [{kind: split, hospitals: 2}]", "faults.0.hospitals"),
        ("quorum_sets: {default: {threshold: 1, validators: 4}}", "validators"),
        ("network.latency: 20", "network.latency"),
        ("protocol: {quorum: 3}\nquorum: 4", "x.yaml:3: quorum"),
        ("combination.rules: clip, mean", "combination.rules"),
        ("model.kind: mlp\nmodel.hidden: 8, 4", "model.hidden"),
        ("nodes: 4", "nodes"),
    ],
)
def test_two_meanings_and_synonyms_are_refused(lines, place):
    with pytest.raises(ScenarioError, match=f"{place}: "):
        load(lines)
