"""The questions of Mazières' paper on SCP, asked of files with only quorum sets or slices."""

import json
import random
from itertools import combinations

import pytest

from tclearn.analysis.quorums.core_scenario import core_scenario
from tclearn.analysis.quorums.faulty import analyse_faulty
from tclearn.analysis.quorums.inputs import load_trust_graph
from tclearn.analysis.quorums.report import analyse
from tclearn.analysis.quorums.words import describe_analysis, describe_intactness
from tclearn.config.errors import ScenarioError
from tclearn.consensus.quorums.analysis import never
from tclearn.loading.scenario import parse
from tests.support.program import one_object, tclearn

pytestmark = pytest.mark.slow

TIERS = """
quorum_sets:
  v1, v2, v3, v4: {threshold: 3, validators: [v1, v2, v3, v4]}
  v5, v6, v7, v8: {threshold: 2, validators: [v1, v2, v3, v4]}
  v9, v10: {threshold: 2, validators: [v5, v6, v7, v8]}
"""
CRASH = "{scenario: s, hospitals: 7, faults: [{kind: crash, hospital: 7, at: 0 s}]}"


def read(folder, text):
    (folder / "trust.yaml").write_text(text, "utf-8")
    return load_trust_graph(str(folder / "trust.yaml"))


def ask(folder, text, *options):
    read(folder, text)
    return one_object(tclearn("quorums", "trust.yaml", "--json", *options, cwd=folder).stdout)


def subsets(nodes):
    return [frozenset(some) for size in range(len(nodes) + 1) for some in combinations(nodes, size)]


def list_quorums(slices, deleted=frozenset()):
    return [
        nodes
        for nodes in subsets(slices.keys() - deleted)[1:]
        if all(any(set(members) <= nodes | deleted for members in slices[node]) for node in nodes)
    ]


def intersects_despite(slices, deleted):
    return all(first & second for first, second in combinations(list_quorums(slices, deleted), 2))


@pytest.mark.parametrize("seed", range(30))
def test_drawn_slices_get_the_answers_of_the_definitions(tmp_path, seed):
    rng, names = random.Random(seed), "abcde"
    slices = {
        node: [[node, *rng.sample(names, rng.randint(1, 3))] for _ in range(3)] for node in names
    }
    graph, everyone = read(tmp_path, json.dumps({"slices": slices})), frozenset(names)
    quorums = list_quorums(slices)
    available = [everyone, *(everyone - quorum for quorum in quorums)]
    dsets = [nodes for nodes in available if intersects_despite(slices, nodes)]
    for faulty in subsets(names):
        answer = analyse_faulty(graph, faulty, never)
        assert answer.befouled == everyone.intersection(*(dset for dset in dsets if faulty <= dset))
        assert answer.intact == everyone - answer.befouled
        assert answer.is_dset == (answer.befouled in dsets)
        assert answer.is_dset or not intersects_despite(slices, frozenset())
        assert (answer.disjoint is None) == intersects_despite(slices, faulty)
        live = (quorum for quorum in quorums if not quorum & faulty)
        assert answer.blocked == everyone.difference(faulty, *live)


def test_two_liars_of_the_middle_tier_befoul_the_leaves_and_two_crashes_do_not(tmp_path):
    assert ask(tmp_path, TIERS, "--faulty", "v5,v6")["befouled"] == ["v10", "v5", "v6", "v9"]
    assert ask(tmp_path, TIERS, "--faulty", "v1", "--without", "v5,v6")["befouled"] == ["v1"]


def test_a_node_that_never_had_a_quorum_is_not_blamed_on_the_faulty_ones(tmp_path):
    graph = read(tmp_path, "slices: {a: [a], b: [a, b], c: [c, unknown]}")
    answer = analyse_faulty(graph, frozenset("a"), never)
    assert (answer.blocked, answer.unsatisfiable) == ({"b", "c"}, {"c"})


def test_no_node_is_called_intact_after_the_time_limit(tmp_path):
    assert analyse_faulty(read(tmp_path, TIERS), frozenset({"v5"}), lambda: True) is None


def test_the_splitting_sets_outside_the_core_are_listed(tmp_path):
    report = analyse(read(tmp_path, TIERS), lambda: never)
    assert (report.splitting_sets.count, report.splitting_sets_whole.count) == (6, 12)
    assert "any 2 of v5, v6, v7, v8" in describe_analysis(report)[-1]


@pytest.mark.parametrize("question", [(), ("--only", "split"), ("--faulty", "1")])
def test_a_crash_is_mentioned_as_long_as_it_is_ignored(tmp_path, question):
    (remark,) = ask(tmp_path, CRASH, *question)["remarks"]
    assert remark.endswith("--without hospital-7")
    assert ask(tmp_path, CRASH, *question, "--without", "last")["remarks"] == []


@pytest.mark.parametrize(
    "text",
    [
        "slices: {1: [1, 2], 2: [[1, 2]]}",
        "{scenario: s, quorum_sets: {default: {threshold: 2, validators: [1, 2]}}}",
    ],
)
def test_numbers_name_nodes(tmp_path, text):
    assert list(analyse(read(tmp_path, text), lambda: never).quorums) == [{"1", "2"}]


@pytest.mark.parametrize(("validators", "count"), [("[a, b]", 2), ("[1, 2]", 5)])
def test_a_scenario_without_hospitals_has_the_default_ones_if_they_fit(tmp_path, validators, count):
    sets = f"{{default: {{threshold: 2, validators: {validators}}}}}"
    assert len(read(tmp_path, f"scenario: s\nprotocol: {{quorum_sets: {sets}}}").members) == count


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("slices: {}", "found 0"),
        ("slices: [a]", "found a list"),
        ("slices: {a: []}", "at least one node"),
        ("slices: {a: [a, [b]]}", "expected a list"),
        ("slices: {a: [a], 'a, b': [b]}", "a twice"),
        ("{slices: {a: [a]}, faulty: [a]}", "no other key"),
        ("quorum_slices: {a: [a]}", "or `slices"),
        ("quorum_sets: {a: {threshold: 1, nodes: [a]}}", "mean 'validators'"),
        ("quorum_sets: {a: {threshold: 1, validators: [a], weight: 4}}", "once for each vote"),
        ("quorum_sets: {a: {threshold: 1, inner_sets: [{weights: [4]}]}}", "once for each vote"),
        ("quorum_sets: {default: {threshold: 2, validators: {a: 2}}}", "once for each vote"),
        ("{slices: {a: [a]}, stake: {a: 4}}", "once for each vote"),
        ("quorums: [[a, b], [a, c]]", "slices: {default"),
    ],
)
def test_a_wrong_file_is_refused_with_its_cause(tmp_path, text, cause):
    with pytest.raises(ScenarioError, match=cause):
        read(tmp_path, text)


def test_overlapping_slices_are_not_written_as_a_scenario_that_would_be_refused(tmp_path):
    graph = read(tmp_path, "slices: {default: [[a, b], [a, c]]}")
    with pytest.raises(ScenarioError, match="not simulated"):
        core_scenario(analyse(graph, lambda: never))


def test_a_slice_that_is_dropped_from_a_scenario_may_overlap(tmp_path):
    graph = read(tmp_path, "slices: {'a, b': [[a, b], [a, unknown]]}")
    assert parse(core_scenario(analyse(graph, lambda: never)), "core.yaml").hospitals == ("a", "b")


def test_the_default_slices_are_the_quorums_of_the_fano_plane(tmp_path):
    lines = [[str((start + step) % 7) for step in (0, 1, 3)] for start in range(7)]
    report = analyse(read(tmp_path, f"slices: {{default: {lines}}}"), lambda: never)
    assert set(report.quorums) == set(map(frozenset, lines))


def test_an_analysed_scenario_needs_no_name(tmp_path):
    assert analyse(read(tmp_path, "{hospitals: 5, quorum: 3}"), lambda: never).quorums.count == 10


@pytest.mark.parametrize("faulty", [{"v5"}, {"v5", "v6", "v7"}])
def test_nodes_that_never_had_a_quorum_are_not_named_as_victims(tmp_path, faulty):
    graph = read(tmp_path, TIERS + "  watcher: {threshold: 1, validators: [gone]}")
    answer = analyse_faulty(graph, frozenset(faulty), never)
    lines = describe_intactness(answer, graph.names())
    assert "watcher" in answer.befouled
    assert "watcher" not in "".join(lines)
    assert "also 1 node" in lines[1]
    assert ("v9, v10" in lines[-1]) == (len(faulty) == 3)
