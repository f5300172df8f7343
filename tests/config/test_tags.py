"""Tags of hospitals, quorums by number, partitions of rounds: what a file says with few words."""

from typing import Any

import pytest

from tclearn.analysis.quorums.inputs import scenario_trust
from tclearn.config.errors import ScenarioError
from tclearn.config.faults import Firewall, Partition, Silence
from tclearn.config.scenario import Scenario
from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tclearn.crypto.keys.identity import NodeId
from tclearn.loading.scenario import parse, resolved_yaml
from tclearn.simulation.adversaries import expand_faults

TAGGED = """\
scenario: x
hospitals: [aachen, berlin, lille, lyon, paris]
rounds: 3
tags:
  country: {germany: [aachen, berlin], france: [lille, lyon, paris]}
protocol:
  rule: quorum-sets
  quorum_sets: {default: {threshold: 4, validators: [country=germany, country=france]}}
faults:
  - {kind: silence, hospital: country=germany, from_round: 3}
  - {kind: partition, groups: [[country=germany], [country=france]], from_round: 2, until_round: 2}
"""


def test_a_tag_names_all_its_hospitals() -> None:
    scenario = parse(TAGGED, "x.yaml")
    first, second, cut = scenario.faults
    assert isinstance(first, Silence)
    assert isinstance(second, Silence)
    assert (first.hospital, second.hospital) == ("aachen", "berlin")
    assert isinstance(cut, Partition)
    assert cut.groups == (("aachen", "berlin"), ("lille", "lyon", "paris"))
    trusted = declared_quorum_sets(scenario.protocol, scenario.hospitals)[NodeId("lille")]
    assert trusted.validators == scenario.hospitals
    assert set(scenario_trust(scenario).groups("country").values()) == {"germany", "france"}
    assert parse(resolved_yaml(scenario), "again.yaml") == scenario


def test_a_partition_of_rounds_stops_their_messages_both_ways() -> None:
    walls = [
        each for each in expand_faults(parse(TAGGED, "x.yaml")).faults if isinstance(each, Firewall)
    ]
    assert {(len(each.senders), len(each.receivers)) for each in walls} == {(2, 3), (3, 2)}
    assert {(each.from_round, each.until_round, each.drop) for each in walls} == {(2, 2, False)}


@pytest.mark.parametrize(
    ("before", "after", "message"),
    [
        (
            "hospital: country=germany",
            "hospital: country=germoney",
            (
                "x.yaml:10: faults.0.hospital: no hospital has the tag 'country=germoney'; "
                "did you mean 'country=germany'?"
            ),
        ),
        (
            "from_round: 2, until_round: 2",
            "from_round: 7",
            "x.yaml:11: faults.1.from_round: expected a round of the run, at most 3, found 7",
        ),
        (
            "from_round: 2, until_round: 2",
            "from_round: 2, heal: 3 s",
            (
                "x.yaml:11: faults.1.heal: a partition lasts for a time or for rounds, not both; "
                "remove one"
            ),
        ),
        (
            "france: [lille, lyon, paris]",
            "france: [lille, lyon, berlin]",
            "x.yaml:5: tags.country.france.2: 'berlin' already has the country 'germany'",
        ),
    ],
)
def test_what_tags_and_rounds_cannot_be_is_one_sentence(
    before: str, after: str, message: str
) -> None:
    with pytest.raises(ScenarioError) as caught:
        parse(TAGGED.replace(before, after), "x.yaml")
    assert str(caught.value).splitlines()[0] == message


@pytest.mark.parametrize(
    ("protocol", "threshold"),
    [({"rule": "3/4"}, 7), ({"rule": "1/2"}, 5), ({"rule": "2/3"}, 6), ({"quorum": 7}, 7)],
)
def test_a_quorum_is_a_number_or_more_than_a_share(
    protocol: dict[str, Any], threshold: int
) -> None:
    scenario = Scenario.model_validate({"scenario": "x", "hospitals": 8, "protocol": protocol})
    sets = declared_quorum_sets(scenario.protocol, scenario.hospitals)
    assert {each.threshold for each in sets.values()} == {threshold}


@pytest.mark.parametrize(
    ("protocol", "message"),
    [
        (
            "{quorum: 6}",
            "quorum: expected at most 5 (all hospitals), found 6: no quorum is possible",
        ),
        (
            "{rule: 5/4}",
            "rule: expected a share below 1, found 5/4: a quorum cannot exceed all hospitals",
        ),
        ("{rule: quorum}", "quorum: missing; give the quorum size, such as 4"),
        (
            "{rule: majority, quorum: 4}",
            "quorum: cannot be combined with a rule, found 'majority'; remove one",
        ),
    ],
)
def test_a_rule_that_no_quorum_can_meet_is_refused(protocol: str, message: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        parse(f"scenario: x\nprotocol: {protocol}\n", "x.yaml")
    assert str(caught.value) == f"x.yaml:2: protocol.{message}"
