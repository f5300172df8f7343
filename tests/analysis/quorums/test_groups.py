"""Any tag groups hospitals: for failures, for proposals, and for the headline of the page."""

import json
from dataclasses import replace
from itertools import combinations

import pytest

from tclearn.analysis.quorums.errors import TrustError
from tclearn.analysis.quorums.files import read_trust_file
from tclearn.analysis.quorums.graph import TrustGraph, TrustNode, list_group_members
from tclearn.analysis.quorums.inputs import read_hospital_groups, scenario_trust
from tclearn.analysis.quorums.report import ForkingGroups, analyse
from tclearn.analysis.quorums.suggest import Requirements, suggest
from tclearn.config.rng import stream
from tclearn.consensus.quorums.analysis import never
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.loading.scenario import parse
from tclearn.reports.quorum_graph import _verdict
from tests.support.program import called

COUNTRIES = {name: [f"{name}-{n}" for n in range(1, 5)] for name in ("be", "fr", "de")}
HOSPITALS = [hospital for hospitals in COUNTRIES.values() for hospital in hospitals]
VENDORS = {"acme": HOSPITALS[::2], "be": HOSPITALS[1::2]}


def write(quorum=8, **tags):
    tree = {"scenario": "s", "hospitals": HOSPITALS, "protocol": {"quorum": quorum}, "tags": tags}
    return json.dumps(tree)


def graph_of(quorum=8, **tags):
    return scenario_trust(parse(write(quorum, **tags), "s.yaml"))


@pytest.mark.parametrize("tag", ["org", "organisation", "organization"])
@pytest.mark.parametrize("word", ["org", "organisation", "Organization"])
def test_every_spelling_of_organisation_finds_every_other(tag, word):
    assert list_group_members(graph_of(**{tag: COUNTRIES}).groups(word)) == COUNTRIES


def test_an_untagged_hospital_is_no_member_of_a_group_with_its_name():
    graph = graph_of(land={"fr-1": COUNTRIES["be"], "de-1": COUNTRIES["de"]})
    groups = list_group_members(graph.groups("land"))
    alone = [[hospital] for hospital in COUNTRIES["fr"]]
    assert list(groups.values()) == [COUNTRIES["be"], *alone, COUNTRIES["de"]]
    assert list(groups) == ["fr-1", "fr-1 (no land)", "fr-2", "fr-3", "fr-4", "de-1"]


@pytest.mark.parametrize("text", ["fr,de", "land=fr, land = de", "Land=fr,de", "de,fr-1,fr"])
def test_the_groups_of_any_tag_can_fail(text):
    graph = graph_of(land=COUNTRIES, vendor=VENDORS)
    assert graph.find([text]) == {*COUNTRIES["fr"], *COUNTRIES["de"]}


@pytest.mark.parametrize("text", ["lnad=fr", "land=fra"])
def test_a_mistyped_group_is_corrected_with_its_tag(text):
    with pytest.raises(TrustError, match="did you mean 'land=fr'"):
        graph_of(land=COUNTRIES).find([text])


def test_a_group_of_two_tags_needs_its_tag():
    graph = graph_of(land=COUNTRIES, vendor=VENDORS)
    with pytest.raises(TrustError, match="land=be or vendor=be"):
        graph.find(["be"])
    assert graph.find(["vendor=be"]) == set(VENDORS["be"])


@pytest.mark.parametrize(
    ("tags", "options"),
    [
        ({"country": COUNTRIES}, []),
        ({"vendor": VENDORS, "org": COUNTRIES}, []),
        ({"org": VENDORS, "country": COUNTRIES}, ["--merge-by", "country"]),
    ],
)
def test_a_proposal_survives_each_group(tags, options, tmp_path):
    file = tmp_path / "s.yaml"
    file.write_text(write(**tags), "utf-8")
    required = "--survive-organisations", "1", "--lying", "1"
    _, stdout, _ = called("quorums", "suggest", str(file), *required, *options, "--json")
    assert json.loads(stdout)["proposal"]["quorum_set"]["threshold"] == 8


def test_a_proposal_does_not_guess_among_several_tags(tmp_path):
    file = tmp_path / "s.yaml"
    file.write_text(write(country=COUNTRIES, vendor=VENDORS), "utf-8")
    with pytest.raises(TrustError, match="--merge-by country or --merge-by vendor"):
        read_hospital_groups(str(file), None, None, needs_groups=True)
    assert len(read_hospital_groups(str(file), None, None, needs_groups=False).members) == 12


@pytest.mark.parametrize("sizes", ["be=4,fr=4,de=4", "BE = 4; fr=4 de=4,"])
def test_organisations_may_have_names(sizes):
    assert read_hospital_groups(None, sizes, None, needs_groups=True).members == COUNTRIES


@pytest.mark.parametrize("sizes", ["be=4,BE=3", "be=0", "=4", "be=", "ф=4", "", "be=201"])
def test_unusable_names_and_sizes_are_refused(sizes):
    with pytest.raises(TrustError):
        read_hospital_groups(None, sizes, None, needs_groups=True)


def test_no_proof_lets_quorums_share_a_negative_number():
    proof = suggest({"all": HOSPITALS[:4]}, Requirements(failing=3)).impossible
    assert "share none" in proof
    assert "At least 7 hospitals" in proof


def write_two_camps(folder, set_key, inner_key):
    """Write two disjoint quorums, which only the inner sets show."""
    nodes = [
        {
            "publicKey": node,
            set_key: {"threshold": 1, inner_key: [{"threshold": 2, "validators": list(camp)}]},
        }
        for camp in ("ab", "cd")
        for node in camp
    ]
    (folder / "nodes.json").write_text(json.dumps(nodes), "utf-8")
    return folder / "nodes.json"


@pytest.mark.parametrize("set_key", ["quorumSet", "quorum_set", "qset"])
@pytest.mark.parametrize("key", ["innerQuorumSets", "inner_quorum_sets", "innerSets", "inner_sets"])
def test_inner_sets_count_in_every_spelling(set_key, key, tmp_path):
    analysis = analyse(read_trust_file(write_two_camps(tmp_path, set_key, key)), lambda: never)
    assert set(analysis.disjoint) == {frozenset("ab"), frozenset("cd")}


def test_an_unknown_list_in_a_quorum_set_is_refused(tmp_path):
    with pytest.raises(TrustError, match="a list in 'children'"):
        read_trust_file(write_two_camps(tmp_path, "quorumSet", "children"))


@pytest.mark.parametrize(
    ("quorum", "tags", "without", "state"),
    [
        (9, {"land": COUNTRIES}, [], "good"),
        (8, {}, [], "good"),
        (8, {"land": COUNTRIES}, [], "warning"),
        (9, {"land": COUNTRIES, "vendor": VENDORS}, [], "warning"),
        (9, {"land": COUNTRIES}, ["de"], "bad"),
        (6, {}, [], "bad"),
    ],
)
def test_a_design_is_good_only_if_no_group_can_fork_it(quorum, tags, without, state):
    graph = graph_of(quorum, **tags)
    analysis = analyse(graph, lambda: never, graph.find(without))
    assert _verdict(analysis).state == state
    untried = replace(analysis, forking_groups=ForkingGroups(complete=False))
    assert _verdict(untried).state != "good"


def test_a_design_that_one_hospital_can_fork_is_not_good():
    graph = scenario_trust(parse("{scenario: s, hospitals: 5, protocol: {quorum: 3}}", "s.yaml"))
    assert _verdict(analyse(graph, lambda: never)).state == "warning"


def subsets(nodes):
    return (set(each) for size in range(len(nodes) + 1) for each in combinations(nodes, size))


def forks(sets, alive, liars):
    """Whether two disjoint sets of correct nodes are each satisfied with the help of the liars."""
    quorums = [
        nodes
        for nodes in subsets(alive - liars)
        if nodes
        and all(
            len((nodes | liars) & set(sets[node].validators)) >= sets[node].threshold
            for node in nodes
        )
    ]
    return any(first.isdisjoint(second) for first, second in combinations(quorums, 2))


@pytest.mark.slow
def test_the_forking_groups_are_those_of_brute_force():
    rng, nodes = stream(1, "forking groups"), list("abcdefg")
    outcomes = set()
    for _ in range(60):
        sets = {}
        for node in nodes:
            trusted = {node, *map(str, rng.choice(nodes, rng.integers(4, 8), replace=False))}
            sets[node] = QuorumSet(len(trusted) - int(rng.integers(3)), tuple(sorted(trusted)))
        members = [TrustNode(node, node, {"country": str(rng.integers(3))}) for node in nodes]
        graph = TrustGraph("drawn", tuple(members), sets)
        analysis = analyse(graph, lambda: never)
        if not analysis.intersection:
            continue
        for name, group in list_group_members(graph.groups("country")).items():
            can_fork = any(forks(sets, set(nodes), liars) for liars in subsets(group))
            is_named = name in analysis.forking_groups.by_tag.get("country", ())
            assert is_named == (can_fork and len(group) > 1)
            outcomes.add(is_named)
    assert outcomes == {True, False}
