"""The memberships that `tclearn threshold` attacks, and its advice on quorums."""

import pytest

from tclearn.loading.scenario import parse
from tclearn.studies.definition.theory import family_theory
from tclearn.studies.threshold.designs import design_ledger_study, design_short_runs, plan_study
from tclearn.studies.threshold.failed_changes import describe_untried
from tclearn.studies.threshold.ledger_thresholds import ACTIVE_ATTACK, find_quorum_change
from tclearn.studies.threshold.memberships import Members, list_memberships
from tclearn.studies.threshold.result import Tolerance

pytestmark = pytest.mark.slow

FIVE = """
scenario: five
hospitals: [a, b, c, d, e]
rounds: 2
signature: Ed25519
model: {kind: logistic}
training: {epochs: 1, baselines: none}
"""
ROTATION = "{kind: rotate, hospital: b, from_round: 1}"
DECLARED = """
protocol: {rule: quorum-sets, quorum_sets: {default: {threshold: 4, validators: [a, b, c, d, e]}}}
"""


def fork_theory(text):
    """The hospitals that fork each membership in theory, by its number of members."""
    scenario = parse(text, "five")
    planned = plan_study(design_ledger_study(scenario, list_memberships(scenario)))
    forks = [each for each in planned.families if each.axes["failure"] == "fork"]
    return [(each.size, family_theory(each).broken) for each in forks]


@pytest.mark.parametrize(
    ("more", "expected"),
    [
        ("notices: [{kind: join, hospital: e, from_round: 2}]", [(4, 2), (5, 3)]),
        ("notices: [{kind: leave, hospital: a, from_round: 2}]", [(5, 3), (4, 2)]),
        ("notices: [{kind: join, hospital: e, from_round: 2, against: [a, b, c]}]", [(4, 2)]),
        (
            "notices: [{kind: leave, hospital: a, from_round: 2}, " + ROTATION + "]",
            [(5, 3), (4, 2)],
        ),
        (
            DECLARED + "notices: [{kind: trust, hospital: a, from_round: 2,"
            " quorum_sets: {a: {threshold: 3, validators: [a, b, c, d, e]}}}]",
            [(5, 3), (5, 2)],
        ),
        (  # the others still name the hospital that has left
            DECLARED + "notices: [{kind: leave, hospital: e, from_round: 2,"
            " quorum_sets: {a: {threshold: 3, validators: [a, b, c, d]}}}]",
            [(5, 3), (4, None)],
        ),
    ],
)
def test_the_ledger_is_studied_with_each_membership_that_takes_effect(more, expected):
    assert fork_theory(FIVE + more) == expected


def test_the_ledger_is_also_studied_without_a_change_that_may_fail():
    swap = "[{kind: join, hospital: e, from_round: 1}, {kind: leave, hospital: a, from_round: 2}]"
    *planned, failed = list_memberships(parse(f"{FIVE}notices: {swap}", "five"))
    assert [len(each.keys["hospitals"]) for each in planned] == [4, 5, 4]
    assert failed.name == "3 members after a failure of the join of e"
    assert failed.keys["hospitals"] == ["b", "c", "d"]


@pytest.mark.parametrize(("count", "is_noted"), [(10, False), (11, True)])
def test_untried_combinations_of_failed_changes_are_noted(count, is_noted):
    kinds = (["leave", "join"] * count)[:count]
    changes = ", ".join(f"{{kind: {each}, hospital: e, from_round: 1}}" for each in kinds)
    note = describe_untried(parse(f"{FIVE}notices: [{changes}]", "five"))
    assert ("only 1024 combinations" in note) == is_noted


def test_declared_quorum_sets_are_also_studied_without_an_earlier_change():
    changes = ", ".join(
        f"{{kind: trust, hospital: {name}, from_round: 1,"
        f" quorum_sets: {{{name}: {{threshold: {count}, validators: [a, b, c, d, e]}}}}}}"
        for name, count in (("a", 5), ("b", 3))
    )
    memberships = list_memberships(parse(f"{FIVE}{DECLARED}notices: [{changes}]", "five"))
    sets = [each.keys["protocol"]["quorum_sets"] for each in memberships]
    thresholds = [(each["a"]["threshold"], each["b"]["threshold"]) for each in sets]
    assert thresholds == [(4, 4), (5, 4), (5, 3), (4, 3)]


def test_members_that_need_another_hospital_as_a_relay_are_linked_directly():
    ring = "network: {graph: [[a, b], [b, e], [e, c], [c, d]]}\n"
    scenario = parse(FIVE + ring + "notices: [{kind: join, hospital: e, from_round: 2}]", "five")
    founders, everybody = list_memberships(scenario)
    assert founders.name == "4 members from block 1, all linked"
    assert len(everybody.keys["network"]["graph"]) == 4
    (stand_in,) = design_short_runs(scenario, founders, [{"kind": "split"}], 1, "A fork.")
    assert stand_in.hospitals == ("a", "b", "c", "d")


@pytest.mark.parametrize(
    ("protocol", "attack", "breaks", "advised"),
    [
        ("{rule: majority}", "equivocation", 1, ("protocol.rule=two-thirds",)),
        ("{name: authority, authority: a}", "silence", 1, ("protocol={}",)),
        ("{name: majority, rule: majority}", ACTIVE_ATTACK, 1, ("protocol={}", "protocol=pbft")),
        (
            "{quorum_sets: {default: {threshold: 3, validators: [a, b, c, d, e]}}}",
            "equivocation",
            1,
            ("protocol.rule=two-thirds",),
        ),
        ("{name: scp}", "silence", 2, None),
    ],
)
def test_other_quorums_are_advised_only_if_they_tolerate_more(protocol, attack, breaks, advised):
    scenario = parse(f"{FIVE}protocol: {protocol}", "five")
    weakest = Tolerance(tolerated=breaks - 1, breaks=breaks, attack=attack)
    change = find_quorum_change(scenario, weakest)
    assert (change and change.settings) == advised


def test_the_study_of_the_ledger_keeps_the_tags_of_its_members():
    text = "scenario: s\nhospitals: [a, b, c, d, e]\ntags: {owner: {x: [a, b], y: [c, d], z: [e]}}"
    scenario = parse(text, "s.yaml")
    (founders,) = list_memberships(scenario)
    later = Members("later", {**founders.keys, "hospitals": ["a", "b", "c", "d"]})
    for memberships, owners in ([founders], "xyz"), ([founders, later], "xy"):
        family = plan_study(design_ledger_study(scenario, memberships)).families[-1]
        assert list(family.task.scenario.tags["owner"]) == list(owners)
