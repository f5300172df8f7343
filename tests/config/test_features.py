"""The table of features decides which settings may meet, and the covering set follows it."""

from itertools import combinations
from typing import get_args

import pytest

from tclearn.config.constraints.feature_checks import find_features, opponents_of, providers_of
from tclearn.config.constraints.features import FEATURES
from tclearn.config.errors import ScenarioError
from tclearn.config.needs import NEEDS, Need
from tclearn.config.parsing.grammar import list_schemas
from tclearn.loading.scenario import grammar, parse, parse_document, validate_document
from tests.support.covering import (
    all_pairs,
    allowed_pairs,
    by_choice,
    complete_plainly,
    covering_set,
)
from tests.support.settings import SETTINGS, scenario_text

FEDAVG = "training: {scheme: fedavg}\n"
HIDDEN = FEDAVG + "proof: {norm_bound: 1}\nprotection: {aggregation: %s}\n"


def check(names, folder):
    return validate_document(parse_document(scenario_text(names), "pairs.yaml", folder))


def test_every_need_can_be_unmet_and_every_key_exists():
    assert {*NEEDS} == {*get_args(Need)}
    for need, wording in NEEDS.items():
        assert bool(providers_of(need)) == bool(wording.advice) != bool(opponents_of(need)), need
    for key in (key for feature in FEATURES.values() for key in feature.keys.split()):
        path = tuple(0 if part == "*" else part for part in key.split("."))
        assert list_schemas(path, grammar()), key


@pytest.mark.slow
def test_the_covering_set_holds_every_feature_and_every_allowed_pair():
    assert {pair for names in covering_set() for pair in combinations(names, 2)} == {
        *allowed_pairs()
    }
    used = {feature for setting in SETTINGS.values() for feature in setting.features}
    unused = {"authority", "declared trust", "gpu", "layer bounds", "own check", "stolen key"}
    assert FEATURES.keys() - used == unused


@pytest.mark.slow
def test_its_scenarios_are_accepted_and_have_the_features_that_their_settings_state(tmp_path):
    for names in covering_set():
        stated = {feature for name in names for feature in SETTINGS[name].features}
        assert find_features(check(names, tmp_path)).keys() == stated - {"batch norm"}, names


@pytest.mark.slow
def test_every_other_pair_is_refused(tmp_path):
    refused = {*all_pairs()} - {*allowed_pairs()} - {("batch-norm", "dp-sgd")}  # it needs the model
    for first, second in sorted(refused):
        chosen = complete_plainly(first) | by_choice((second,))
        with pytest.raises(ScenarioError, match=r"needs .*; "):
            check(chosen.values(), tmp_path)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (
            HIDDEN % "masking" + "selection: {}",
            (
                "selection: needs individual updates, which 'masking' rules out: secure "
                "aggregation reveals only their sum; 'selection: none' removes it"
            ),
        ),
        ("admission: {}", "admission: needs the 'fedavg' scheme; set 'training.scheme: fedavg'"),
        (
            HIDDEN % "he-threshold"
            + "faults: [{kind: poison, hospital: last, attack: sign-flip, stolen_key: true}]",
            (
                "protection.aggregation: homomorphic encryption needs a fixed membership, which a "
                "stolen key rules out: the key for sums is dealt only once; remove one of the two"
            ),
        ),
        (
            "training: {device: cuda}\nprivacy: {epsilon: 3}",
            (
                "training.device: a GPU needs ordinary training, which patient-level or "
                "record-level privacy rules out: DP-SGD has its own loop, on the CPU; 'privacy: "
                "none' removes it"
            ),
        ),
        (
            "faults: [{kind: frame, hospital: last, victim: hospital-1}]",
            "'frame' needs the 'fedavg' scheme; set 'training.scheme: fedavg'",
        ),
    ],
)
def test_a_refusal_names_the_need_its_obstacle_and_a_remedy(text, message):
    with pytest.raises(ScenarioError) as refusal:
        parse(f"scenario: mine\n{text}", "mine.yaml")
    assert str(refusal.value).endswith(message)
