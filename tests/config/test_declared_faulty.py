"""By default, a robust rule expects as many attackers as the ledger tolerates."""

import pytest

from tclearn.loading.scenario import parse, resolved_yaml
from tclearn.simulation.coalition.bootstrap import bootstrap

ROBUST = "scenario: s\nhospitals: 10\nmodel: logistic\ntraining: fedavg\ncombination: {}\n"


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ([], 3),
        (["hospitals=9"], 2),
        (["hospitals=3"], 1),
        (["combination.declared_faulty=0"], 0),
        (["combination.rules=[krum]", "hospitals=7"], 1),  # one update may be absent
        (["combination.rules=[krum]", "hospitals=8"], 2),
        (["combination.rules=[bulyan]"], 1),
        (["combination.rules=[bulyan]", "hospitals=12"], 2),
        (["combination.rules=[bucketing, median]"], 2),
        (["combination={rules: [multi-krum], arguments: {keep: 7}}"], 2),
        (["combination={rules: [multi-krum], arguments: {keep: 9.0}}"], 1),
        (["combination={rules: [bucketing, multi-krum], arguments: {keep: 6}}", "hospitals=14"], 1),
        (["training.fraction=50 %"], 2),
        (["notices=[{kind: leave, hospital: 10, from_round: 1}]"], 2),
    ],
)
def test_the_least_default_follows_the_members_and_fits_the_rules(settings, expected):
    scenario = parse(ROBUST, "s.yaml", overrides=settings)
    assert bootstrap(scenario).plan.combination.faulty == expected
    assert parse(resolved_yaml(scenario), "s.yaml") == scenario


@pytest.mark.parametrize(
    ("settings", "update_count", "member_count", "expected"),
    [
        (["combination.rules=[multi-krum]", "hospitals=7"], 7, 7, 2),
        (["combination.rules=[multi-krum]", "hospitals=7"], 6, 7, 1),
        (["combination={rules: [multi-krum], declared_faulty: 1}", "hospitals=7"], 7, 7, 1),
        (["combination.rules=[bulyan]", "hospitals=11"], 11, 11, 2),
        (["combination.rules=[bulyan]", "hospitals=11"], 10, 11, 1),
        (["combination={rules: [multi-krum], arguments: {keep: 7}}"], 10, 10, 3),
        (["combination={rules: [multi-krum], arguments: {keep: 8}}"], 10, 10, 2),
        (["notices=[{kind: leave, hospital: 10, from_round: 9}]"], 10, 10, 3),
        (["notices=[{kind: leave, hospital: 10, from_round: 9}]"], 9, 9, 2),
    ],
)
def test_a_round_with_enough_updates_expects_more(settings, update_count, member_count, expected):
    combination = bootstrap(parse(ROBUST, "s.yaml", overrides=settings)).plan.combination
    assert combination.count_faulty(update_count, (member_count - 1) // 3) == expected


@pytest.mark.parametrize(
    ("combination", "expected"),
    [
        ("none", "held"),
        ("{}", "any"),
        ("{rules: median}", "any"),
        ("{rules: [clip, trimmed-mean]}", "any"),
        ("{rules: [bulyan]}", "any"),
        ("{rules: [multi-krum]}", "held"),
    ],
)
def test_a_rule_that_ranks_each_weight_promises_no_containment(combination, expected):
    scenario = parse(ROBUST, "s.yaml", overrides=[f"combination={combination}"])
    assert scenario.expect.containment == expected
    strict = resolved_yaml(scenario).replace(f"containment: {expected}", "containment: held")
    assert parse(strict, "s.yaml").expect.containment == "held"


def test_a_defence_added_to_a_file_of_an_earlier_release_gets_the_default_of_today():
    stored = resolved_yaml(parse(ROBUST, "s.yaml", overrides=["combination=none"]))
    earlier = stored.replace("semantics: 14", "semantics: 13")
    assert earlier != stored
    assert parse(earlier, "s.yaml", overrides=["combination={}"]).faulty_min == 3
