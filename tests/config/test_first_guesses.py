"""A first guess at a scenario gets one message, which says what to write."""

import re

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.config.names.vocabulary import KEY_SYNONYMS, SECTION_EXAMPLES, TOPICS
from tclearn.config.parsing.grammar import list_keys
from tclearn.loading.scenario import grammar, parse
from tclearn.studies.definition.source import grammar as study_grammar

SEVEN = "scenario: guess\nhospitals: 7\n"

LINES = {
    "malicious: 2": "faults: [{kind: poison, hospital: [1, 2], attack: sign-flip}]",
    "attackers: [6, 7]": "faults: [{kind: poison",
    "faults: 2": "faults: [{kind: poison",
    "crashes: 1": "faults: [{kind: crash",
    "network: {partitions: []}": "faults: [{kind: partition",
    "consensus: scp": "protocol: scp",
    "consensus: fba": "protocol: scp",
    "fba: true": "protocol: scp",
    "partition: iid": "data.partition: iid",
    "partition: {type: dirichlet}": "data: {partition: dirichlet, alpha: 0.5}",
    "partition: {groups: [[1], [2]]}": "faults: [{kind: partition",
    "aggregator: {name: krum}": "combination: {rules:",
    "validation: off": "validation: none",
    "epochs: 3": "training.epochs: 3",
    "lr: 0.1": "training.learning_rate: 0.1",
    "training: {rounds: 3}": "rounds: 3",
    "aggregation: krum": "combination: {rules:",
    "selection: true": "selection: {}",
    "zkp: true": "proof: {norm_bound: 10}",
    "secure_aggregation: true": "protection: {aggregation: masking}",
    "latency: 50 ms": "network.latency: 50 ms",
    "slices: [[1, 2, 3]]": "protocol.quorum_sets: {default:",
    "quorum_slices: {1: [2]}": "protocol.quorum_sets: {default:",
    "protocol: {slices: [[1, 2]]}": "protocol.quorum_sets: {default:",
    "protocol: {quorum_sets: {threshold: 5}}": "protocol.quorum_sets: {default:",
    "protocol: {quorum_sets: [[1, 2]]}": "protocol.quorum_sets: {default:",
    "encryption: true": "protection: {aggregation: he-threshold}",
    "outage: {hospital: 3}": "faults: [{kind: crash",
    "regions: [eu, us]": "network.regions: {preset: europe}",
    "network: {regions: [eu, us]}": "network.regions: {preset: europe}",
}
"""Guesses whose message ends with a whole line, and how that line begins."""

HINTS = {
    "num_byzantine: 2": "faults: [{kind: split",
    "protocol: {name: fba}": "did you mean 'scp'?",
    "clients: 7": "did you mean 'hospitals'?",
    "numRounds: 3": "did you mean 'rounds'?",
    "data: {name: breast-cancer}": "did you mean 'source'?",
    "model: {type: mlp}": "write 'kind: mlp' instead of 'type'",
    "protection: {aggregation: homomorphic}": "'he-threshold'? That also needs 'training.",
    "aggregation: he-single-key": "and 'proof.guide: root', write protection.",
    "guide: root": "together with 'training.scheme: fedavg', write proof.",
    "protection: homomorphic": "did you mean 'he-threshold'?",
    "training.weighting: uniform": "'weight_decay'",
    "training: fedavg\ncombination.norm: 5": "known names: rules",
    "privacy: false": "write privacy: none",
    "network: false": "leave the key out",
    "faults: [{kind: outage, hospital: 3}]": "did you mean 'crash'?",
    "faults: [{kind: silence, count: 2}]": "'hospital: [1, 2]'",
    "faults: [{kind: silence, hospital: 6, 7}]": "a list, such as [6, 7]",
    "faults: [{hospital: 5,6,7, kind: silence}]": "a list, such as [6, 7]",
    "faults: [crash]": "for example: {kind: crash",
    "faults: [{kind: poison, hospital: [6, 7], attack: noise}]": "did you mean 'gaussian'?",
    "faults: [{kind: poison, hospital: [6, 7], attack: a-little}]": "needs the 'fedavg' scheme",
    "faults: [{kind: silence, hospital: 6-7}]": "a list, such as [1, 2, 3]",
    "faults: [{kind: silence, hospital: [0, 8]}]": "the numbers 1 to 7 (and 1 more",
    "faults: [{kind: silence, hospital: [7, last]}]": "'hospital-7' is listed twice",
    "faults: [{kind: silence, hospital: []}]": "expected 1 to 1000 hospitals, found 0",
    "faults: [{kind: silence, hospital: true}]": "found true",
    "faults: [{kind: crash, hospital: 3, round: 2}]": "a crash takes times",
    "faults: [{kind: crash, hospital: 3, time: 2 s}]": "did you mean 'at'? 'at': The time",
    "faults: [{kind: poison, hospital: 3, attack: label-flip, to: 7}]": "attack: missed-class",
    "faults: [{kind: poison, hospital: 3, attack: sign-flip, from: 7}]": "mean 'from_round'?",
    "client_fraction: 50 %": "write training.fraction: 50 %",
    "validation: {checks: none}": "write []",
    "faults: [{kind: partition, groups: [1, 2, 3], heal: 1 s}]": "groups: [[1, 2], [3, 4]]",
    "faults: [{kind: partition, groups: [[h1, h2], [h3]], heal: 1 s}]": "names: hospital-1,",
    "review: {conflicts: {1: [2], hospital-1: [3]}}": "'hospital-1' is listed twice",
}


def refuse(text: str) -> list[str]:
    with pytest.raises(ScenarioError) as caught:
        parse(text, "guess.yaml")
    return str(caught.value).splitlines()


def load_line(line: str):
    """Load a line with the settings that defences and masks need."""
    needed = ["training.scheme=fedavg", *(["proof.norm_bound=1"] if "protection" in line else [])]
    return parse(SEVEN + line, "second.yaml", overrides=needed)


@pytest.mark.slow
@pytest.mark.parametrize(("guess", "beginning"), LINES.items())
def test_a_guess_gets_one_message_with_a_line_that_loads(guess, beginning):
    (message,) = refuse(SEVEN + guess)
    line = message.partition("write ")[2].removeprefix("a line such as ")
    assert line.startswith(beginning)
    assert load_line(line).name == "guess"


@pytest.mark.slow
@pytest.mark.parametrize(("guess", "hint"), HINTS.items())
def test_a_guess_gets_one_message_with_its_hint(guess, hint):
    (message,) = refuse(SEVEN + guess)
    assert hint in message


@pytest.mark.slow
@pytest.mark.parametrize(
    ("guess", "hint", "further_key"),
    [
        ("data: {partition: non-iid}", "did you mean 'dirichlet'?", "data.alpha"),
        ("epochs: many", "the key is training.epochs", "training.epochs"),
        ("training: {clients_per_round: 3}", "did you mean 'fraction'?", "training.fraction"),
        ("clients_per_round: 3", "the key is training.fraction", "training.fraction"),
    ],
)
def test_a_guess_gets_its_hint_and_then_the_mistake_behind_it(guess, hint, further_key):
    first, second = refuse(SEVEN + guess)
    assert hint in first
    assert second.startswith(f"guess.yaml:3: {further_key}: ")


@pytest.mark.parametrize("keys", ["missed-class, called: a", "backdoor, called: a"])
def test_a_faulty_attack_gets_an_example_of_the_same_attack(keys):
    (message,) = refuse(SEVEN + f"faults: [{{kind: poison, hospital: 1, attack: {keys}}}]")
    (fault,) = load_line(f"faults: [{message.partition('example: ')[2]}]").faults
    assert fault.attack == keys.partition(",")[0]


@pytest.mark.parametrize("guess", ["encryption: true", "secure_aggregation: true"])
def test_hidden_updates_take_one_refusal(guess):
    (message,) = refuse(SEVEN + guess)
    lines = [*message.split("'")[1::2], message.partition("such as ")[2]]
    assert parse(SEVEN + "\n".join(lines), "second.yaml").protection.aggregation != "clear"


@pytest.mark.parametrize("mode", ["he-threshold", "he-single-key", "masking"])
def test_a_mode_of_aggregation_learns_all_its_needs_in_one_refusal(mode):
    guess = f"{SEVEN}protection: {{aggregation: {mode}}}"
    advised = re.findall(r"; (?:set|add) '(.+?): (.+?)'", "\n".join(refuse(guess)))
    overrides = [f"{key}={value}" for key, value in advised]
    assert parse(guess, "second.yaml", overrides=overrides).protection.aggregation == mode


@pytest.mark.parametrize(
    "entries",
    ["validators: all", "members: [1, 2]", "validators: [1, {threshold: 1, validators: [2, 3]}]"],
)
def test_a_guessed_quorum_set_gets_an_example_that_loads(entries):
    line = "protocol: {quorum_sets: {default: %s}}"
    (message,) = refuse(SEVEN + line % f"{{threshold: 2, {entries}}}")
    example = message.partition("example: ")[2]
    assert load_line(line % example).protocol.quorum_sets["default"].inner_sets


def test_quorum_sets_choose_their_rule():
    sets = "quorum_sets: {default: {threshold: 3, validators: [1, 2, 3, 4]}}"
    assert load_line(f"protocol: {{{sets}}}") == load_line(
        f"protocol: {{rule: quorum-sets, {sets}}}"
    )


def test_a_misnamed_key_is_not_also_missing():
    hint = "guess.yaml:1: name: unknown key; did you mean 'scenario'?"
    meaning = "'scenario': The id of the scenario: lower-case letters, digits and hyphens."
    assert refuse("name: mine") == [f"{hint} {meaning}"]


def test_hospitals_with_properties_are_sent_to_tags_and_faults():
    (message,) = refuse("scenario: x\nhospitals: [{name: a}, {name: b, malicious: true}]")
    assert re.findall("under '(.+?)'", message) == ["tags", "faults"]


def test_two_mistakes_get_two_messages_at_the_entries_of_the_file():
    faults = "faults:\n- {kind: delay, hospital: [1, 2, 3]}\n- {kind: delay, hospital: 4}"
    places = [each.partition(": missing")[0] for each in refuse(SEVEN + faults)]
    assert places == ["guess.yaml:4: faults.0.extra", "guess.yaml:5: faults.1.extra"]


@pytest.mark.parametrize("line", sorted({*TOPICS, *map(": ".join, SECTION_EXAMPLES.items())}))
def test_every_example_of_a_message_loads(line):
    assert re.split("[.:]", line)[0] in load_line(line).model_fields_set


def test_synonyms_lead_to_keys_that_exist():
    sections = [grammar(), study_grammar(), *study_grammar()["$defs"].values()]
    assert set(KEY_SYNONYMS) <= set(list_keys(sections))
