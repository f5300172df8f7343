"""A run says how it read the files of its network, and which routes a partition leaves open."""

import json

import networkx as nx
import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.runs.measurements.network_warnings import warn_of_network
from tests.support.places import ROOT

ALONE = {"kind": "partition", "groups": [["b"], ["a", "c", "d"]]}
OUTAGE = ALONE | {"heal": "30 s"}


def warn(folder, network, hospitals=("a", "b", "c", "d"), faults=()):
    keys = {"scenario": "s", "hospitals": hospitals, "network": network, "faults": faults}
    return " ".join(warn_of_network(parse(json.dumps(keys), "s.yaml", folder), 10**7, 2))


@pytest.mark.parametrize(
    ("fault", "is_crossed"),
    [
        (OUTAGE, True),
        (ALONE | {"from_round": 2}, True),
        ({"kind": "firewall", "senders": ["a"], "receivers": ["b"]}, True),
        (OUTAGE | {"groups": [["a", "b"], ["c", "d"]]}, False),
        (OUTAGE | {"start": "20 s"}, False),
        (ALONE | {"from_round": 3}, False),
    ],
)
def test_a_route_over_a_cut_link_is_named(tmp_path, fault, is_crossed):
    warnings = warn(tmp_path, {"graph": "path"}, faults=[fault])
    assert "from a to c over the link a - b" in warnings if is_crossed else not warnings


@pytest.mark.parametrize(("recover", "is_crossed"), [("5 s", True), ("30 s", False)])
def test_no_route_leads_through_a_relay_that_is_down(tmp_path, recover, is_crossed):
    crash = {"kind": "crash", "hospital": "b", "at": "0 s", "recover": recover}
    network = {"graph": "path", "relays_when_crashed": False}
    assert bool(warn(tmp_path, network, faults=[OUTAGE, crash])) == is_crossed


@pytest.mark.parametrize("heading", ["Source", "rtt", "one way (ms)"])
def test_times_are_called_one_way_unless_the_file_says_what_they_are(tmp_path, heading):
    matrix = (ROOT / "tests/cases/inputs/matrix-reading-unsaid/times.csv").read_text()
    (tmp_path / "times.csv").write_text(matrix.replace("Source", heading))
    (tmp_path / "list.csv").write_text(f"{heading}\n5\n")
    empirical = {"distribution": "empirical", "file": "list.csv"}
    for network in ({"latencies": "times.csv"}, {"latency": empirical}):
        warnings = warn(tmp_path, network, ["ghent", "liege", "mons", "namur"])
        assert ("read as one-way" in warnings) == (heading == "Source")


@pytest.mark.parametrize(
    ("nodes", "words"),
    [
        ([4, 2, 3, 1], "node '4' is hospital-1, node '1' is hospital-4;"),
        (["n0", "n1", "n2", "n3"], "node 'n0' is hospital-1"),
        ([1, 2, 3, 4], ""),
        ([f"Hospital {number}" for number in (4, 2, 3, 1)], ""),
    ],
)
def test_a_node_with_another_number_than_its_hospital_is_named(tmp_path, nodes, words):
    nx.write_graphml(nx.path_graph(nodes), tmp_path / "net.graphml")
    warnings = warn(tmp_path, {"graph": "net.graphml"}, 4)
    assert words in warnings if words else not warnings
