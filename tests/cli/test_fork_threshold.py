"""`quorums` and `compare` give the fork threshold of the scenario's protocol."""

import json

import pytest

from tclearn.analysis.assessment.design_facts import list_design_facts
from tclearn.loading.scenario import parse
from tclearn.studies.bounds.quorums import quorums_of
from tests.support.program import called
from tests.support.unlike_trust import any_of, store_run, write_scenario

pytestmark = pytest.mark.slow

SETS = {
    "default": any_of(5, "abcdefg"),
    "b": any_of(3, "abcf"),
    "c": any_of(3, "acdf"),
    "e": any_of(5, "bcdefg"),
    "f": any_of(5, "abcdef"),
    "g": any_of(5, "acdefg"),
}
"""Under SCP, a and c can fork these hospitals by announcing false quorum sets."""
THRESHOLDS = [("scp", 2), ("pbft", 4), ("majority", 4)]


def coalition(protocol):
    return {"hospitals": [*"abcdefg"], "protocol": {"name": protocol, "quorum_sets": SETS}}


def ask_quorums(file, *options):
    status, out, err = called("quorums", file, *options, "--json")
    assert status == 0, err
    return json.loads(out)


@pytest.mark.parametrize(("protocol", "threshold"), THRESHOLDS)
def test_every_answer_of_quorums_follows_the_protocol(tmp_path, protocol, threshold):
    text = write_scenario(**coalition(protocol))
    assert quorums_of(parse(text, "coalition.yaml")).fewest_splitting == threshold  # as in studies
    file = tmp_path / "coalition.yaml"
    file.write_text(text, "utf-8")

    report = ask_quorums(file)
    assert report["smallest"]["splitting"]["upper"] == threshold
    assert report["minimal"]["splitting"]["size_min"] == threshold
    assert ask_quorums(file, "--only", "split")["smallest"]["upper"] == threshold
    assert bool(ask_quorums(file, "--faulty", "a,c")["disjoint_quorums"]) == (protocol == "scp")


@pytest.mark.parametrize(("protocol", "threshold"), [*THRESHOLDS, ("PBFT", 4)])
def test_a_file_with_only_a_protocol_is_analysed_under_it(tmp_path, protocol, threshold):
    file = tmp_path / "protocol.yaml"
    file.write_text(json.dumps({"protocol": coalition(protocol)["protocol"]}), "utf-8")
    answer = ask_quorums(file, "--only", "split")
    assert (answer["smallest"]["upper"], answer["remarks"]) == (threshold, [])


def test_a_file_with_an_unknown_protocol_is_analysed_under_scp_with_a_remark(tmp_path):
    file = tmp_path / "protocol.yaml"
    file.write_text(json.dumps({"protocol": coalition("pbtf")["protocol"]}), "utf-8")
    answer = ask_quorums(file, "--only", "split")
    assert answer["smallest"]["upper"] == 2
    assert ["pbtf" in remark for remark in answer["remarks"]] == [True]


@pytest.mark.parametrize(("protocol", "threshold"), THRESHOLDS[:2])
def test_compare_counts_the_attackers_and_groups_for_the_protocol(tmp_path, protocol, threshold):
    tags = {"site": {f"site-{name}": [name] for name in "abcdefg"}}
    run = store_run(tmp_path, **coalition(protocol), rounds=1, tags=tags)
    facts = {name: value for name, _, value in list_design_facts(run, None, ["site"])}
    assert facts["liars to fork"] == facts["groups to fork (site)"] == threshold


@pytest.mark.parametrize(("protocol", "is_weakened"), [("scp", True), ("pbft", False)])
def test_a_run_warns_of_a_new_quorum_set_only_if_it_weakens_its_protocol(
    tmp_path, protocol, is_weakened
):
    keys = coalition(protocol)
    keys["protocol"]["quorum_sets"] = {"default": SETS["default"]}
    request = {"kind": "trust", "hospital": "b", "from_round": 1, "quorum_sets": {"b": SETS["b"]}}
    run = store_run(tmp_path, **keys, rounds=2, notices=[request])
    assert any("against forks" in warning for warning in run.facts.warnings or ()) == is_weakened
