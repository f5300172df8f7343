"""Runs and studies on slow, measured and failing networks."""

import json
import re

import pytest

from tclearn.loading.scenario import parse
from tclearn.studies.threshold.designs import design_model_study
from tests.support.program import summary, tclearn

pytestmark = pytest.mark.slow

SMALL = {
    "hospitals": ["a", "b", "c", "d"],
    "rounds": 2,
    "signature": "Ed25519",
    "data": "breast-cancer",
    "model": "logistic",
    "training": {"scheme": "fedavg", "epochs": 1, "baselines": "none"},
    "validation": {"epsilon_global": "100 %", "epsilon_local": "100 %"},
}
SLOW = {"model": {"kind": "mlp", "hidden": [256, 256]}, "network": {"bandwidth": "500 kbit/s"}}
HASTY = {"protocol": {"proposal_timeout": "4 s"}}


def run(folder, out, **keys):
    """Return the number of accepted models, and the warnings."""
    (folder / "s.yaml").write_text(json.dumps({"scenario": "s", **SMALL, **keys}))
    tclearn("run", "s.yaml", "--workers", "1", "--out", out, cwd=folder)
    stated = summary(folder / out)
    return stated["accepted"], " ".join(stated.get("warnings", ()))


def test_a_short_timeout_gets_a_warning_whose_value_helps(tmp_path):
    accepted, warnings = run(tmp_path, "short", **SLOW, **HASTY)
    assert accepted == 0
    enough = re.search(r"proposal_timeout=(\d+ s)", warnings)[1]
    assert run(tmp_path, "long", **SLOW, protocol={"proposal_timeout": enough}) == (2, "")


def test_a_crashed_hub_relays_with_a_warning_or_not_at_all(tmp_path):
    def crashing(hospital, out, **network):
        crash = {"kind": "crash", "hospital": hospital, "at": "0 s"}
        return run(tmp_path, out, network={"graph": "star", **network}, faults=[crash])

    accepted, warnings = crashing("a", "hub")
    assert accepted == 1
    assert "routes led through a even during a crash" in warnings
    assert "routes" not in crashing("d", "leaf")[1]
    assert crashing("a", "down", relays_when_crashed=False)[0] == 0
    assert "separated {b} from {c} from {d}" in (tmp_path / "down/run.json").read_text()


def test_a_run_names_what_it_leaves_unused_in_a_graph(tmp_path):
    nodes = "".join(f'node [ id {at} label "{name}" ] ' for at, name in enumerate("abcd"))
    edges = "".join(f"edge [ source 0 target {at} dist 150 capacity 9 ] " for at in (1, 2, 3))
    (tmp_path / "links.gml").write_text(f"graph [ {nodes}{edges}]")
    _, warnings = run(tmp_path, "r", network={"graph": "links.gml"})
    assert "3 of 3 links follow network.bandwidth, and not the graph file's capacity" in warnings
    assert summary(tmp_path / "r")["simulated_us"] < 200_000


def test_a_run_keeps_its_measured_latencies_for_the_audit(tmp_path):
    (tmp_path / "pings.csv").write_text("rtt,a,b,c\nb,10\nc,20,30\nd,40,50,60")
    network = {"latencies": "pings.csv", "uplinks": {"a": "1 Mbit/s"}}
    assert run(tmp_path, "r", network=network)[0] == 2
    (tmp_path / "pings.csv").unlink()
    assert tclearn("audit", "r", "--level", "L5", cwd=tmp_path).returncode == 0


def test_a_slot_that_the_vote_timeout_ends_does_not_cost_the_next_ones(tmp_path):
    faults = [
        {"kind": "delay", "hospital": ["b", "c", "d"], "extra": "8 s", "until_round": 1},
    ]
    protocol = {"name": "majority", "proposal_timeout": "10 min", "vote_timeout": "1 s"}
    assert run(tmp_path, "r", rounds=3, protocol=protocol, faults=faults)[0] == 2


@pytest.mark.parametrize("written", [{}, HASTY])
def test_on_slow_links_both_fidelities_give_the_same_score(tmp_path, written):
    def study(fidelity):
        keys = {
            "study": "links",
            "fidelity": fidelity,
            "scenario": SMALL | SLOW | written,
            "question": {"kind": "mean", "of": "test_score"},
            "replications": 2,
        }
        (tmp_path / "s.yaml").write_text(json.dumps(keys))
        done = tclearn("study", "s.yaml", "--workers", "1", "--out", fidelity, cwd=tmp_path)
        results = json.loads((tmp_path / fidelity / "results.json").read_text())
        return results["cells"][0]["estimate"]["value"], done.stdout

    score, text = study("learning")
    assert score == study("full")[0]
    assert ("protocol.proposal_timeout" in text) == bool(written)


@pytest.mark.parametrize(("written", "fidelity"), [({}, "learning"), (HASTY, "full")])
def test_threshold_takes_full_runs_where_messages_may_be_late(written, fidelity):
    scenario = parse(json.dumps({"scenario": "s"} | SMALL | SLOW | written), "s.yaml")
    assert design_model_study(scenario, (), "3 %", 1)["fidelity"] == fidelity


@pytest.mark.parametrize("when", [{"heal": "30 s"}, {"from_round": 1}])
def test_a_run_says_that_relayed_messages_passed_a_partition(tmp_path, when):
    partition = {"kind": "partition", "groups": [["b"], ["a", "c", "d"]], **when}
    _, warnings = run(tmp_path, "r", rounds=1, network={"graph": "path"}, faults=[partition])
    assert "from a to c over the link a - b" in warnings
