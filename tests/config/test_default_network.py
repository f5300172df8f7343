"""The default network, the keys that change it, and the files and searches that do not use it."""

import json

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.config.networks.network import IDEAL_NETWORK
from tclearn.loading.scenario import parse, resolve_scenario, resolved_yaml, scenario_digest
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.run import run_trial
from tclearn.simulation.consensus_only.text import from_text, to_text
from tclearn.simulation.consensus_only.trial import build_trial
from tclearn.simulation.runs.stored.recorded import read_run_scenario

MBIT = 10**6
FAST = {"bandwidth": "1 Gbit/s"}


def load_network(network, folder=None, **keys):
    tree = {"scenario": "x", "hospitals": list("abc"), "network": network, **keys}
    return parse(json.dumps(tree), "x.yaml", folder)


def list_rates(network):
    """The uplink and the downlink of the hospitals a and b, in Mbit/s."""
    rates = (of(name) for name in "ab" for of in (network.uplink_of, network.downlink_of))
    return [rate and rate // MBIT for rate in rates]


@pytest.mark.parametrize(
    ("keys", "rates"),
    [
        ({}, [100] * 4),
        ({"tcp": False}, [100] * 4),
        ({"uplink": "5 Mbit/s"}, [5] * 4),
        ({"uplink": "unlimited"}, [None] * 4),
        ({"downlink": "5 Mbit/s"}, [100, 5, 100, 5]),
        ({"uplinks": {"a": "5 Mbit/s"}}, [5, 5, 100, 100]),
        ({"uplinks": {"a": "5 Mbit/s"}, "downlink": "9 Mbit/s"}, [5, 9, 100, 9]),
        ({"uplinks": {"a": "5 Mbit/s"}, "downlinks": {"a": "9 Mbit/s"}}, [5, 9, 100, 100]),
        (FAST, [None] * 4),
        (FAST | {"uplink": "5 Mbit/s"}, [5] * 4),
        ({"graph": [["a", "b", FAST], ["b", "c", FAST]]}, [None] * 4),
        ({"graph": [["a", "b", FAST], ["b", "c"]], "links": [["c", "b", FAST]]}, [None] * 4),
        ({"graph": [["a", "b", FAST], ["b", "c"]]}, [100] * 4),
        ({"links": [["a", "b", {"bandwidth": "1 Mbit/s"}]]}, [100] * 4),
    ],
)
def test_a_hospital_has_100_mbit_each_way_unless_a_rate_is_given(keys, rates):
    network = load_network(keys).network
    assert list_rates(network) == list_rates(network.settle()) == rates


@pytest.mark.parametrize(("last", "rate"), [('bandwidth "1 Gbit/s"', None), ("", 100)])
def test_a_graph_file_with_all_bandwidths_gets_no_further_limit(tmp_path, last, rate):
    nodes = " ".join(f'node [ id {at} label "{name}" ]' for at, name in enumerate("abc"))
    edges = f'edge [ source 0 target 1 bandwidth "1 Gbit/s" ] edge [ source 1 target 2 {last} ]'
    (tmp_path / "net.gml").write_text(f"graph [ {nodes} {edges} ]")
    assert list_rates(load_network({"graph": "net.gml"}, tmp_path).network) == [rate] * 4


@pytest.mark.parametrize(
    ("keys", "has_tcp"),
    [
        ({}, True),
        ({"loss": "5 %"}, True),
        ({"order": "fifo"}, True),
        (FAST, True),
        ({"tcp": False}, False),
    ],
)
def test_only_its_own_key_turns_tcp_off(keys, has_tcp):
    assert load_network(keys).network.tcp is has_tcp


AGAINST_TCP = [("reordering", "1 %"), ("retransmit", "never"), ("order", "free")]


@pytest.mark.parametrize(("key", "value"), AGAINST_TCP)
def test_a_key_that_tcp_rules_out_is_refused_until_tcp_is_off(key, value):
    for text in "scenario: x", resolved_yaml(load_network({})):
        with pytest.raises(ScenarioError, match=rf"network\.{key}: .*network\.tcp"):
            parse(text, "x.yaml", overrides=[f"network.{key}={value}"])
    assert not load_network({key: value, "tcp": False}).network.tcp


@pytest.mark.parametrize(("key", "value"), AGAINST_TCP)
def test_a_stored_run_in_which_such_a_key_turned_tcp_off_keeps_its_digest(tmp_path, key, value):
    scenario = load_network({key: value, "tcp": False})
    tree = resolve_scenario(scenario)
    tree["network"]["tcp"] = "auto"
    (tmp_path / "scenario.yaml").write_text(json.dumps(tree))
    stored = read_run_scenario(tmp_path)
    assert (stored.network.tcp, scenario_digest(stored)) == (False, scenario_digest(scenario))


def test_the_defaults_of_a_stored_scenario_follow_later_changes():
    settings = ["network.uplink=5 Mbit/s"]
    network = parse(resolved_yaml(load_network({})), "x.yaml", overrides=settings).network
    assert list_rates(network) == [5] * 4


def test_a_digest_depends_on_the_network_and_not_on_its_spelling():
    spelled = {"tcp": True, "uplink": "100 Mbit/s", "downlink": "100 Mbit/s"}
    networks = {}, spelled, {"tcp": False, "uplink": "unlimited"}, dict(IDEAL_NETWORK)
    default, written, short, ideal = (scenario_digest(load_network(keys)) for keys in networks)
    assert default == written != short == ideal


def test_a_run_from_before_downlinks_and_tcp_has_neither(tmp_path):
    tree = resolve_scenario(load_network({"uplink": "5 Mbit/s"}))
    del tree["network"]["tcp"], tree["network"]["downlink"], tree["network"]["order"]
    (tmp_path / "scenario.yaml").write_text(json.dumps(tree))
    network = read_run_scenario(tmp_path).network
    assert (network.tcp, list_rates(network)) == (False, [5, None, 5, None])


def test_a_search_keeps_only_the_limits_that_the_user_chose():
    assert not load_network({}).network.idealise().has_queues
    network = load_network({"tcp": True, "uplink": "5 Mbit/s"}).network.idealise()
    assert (network.tcp, list_rates(network)) == (True, [5, None, 5, None])


def test_the_text_of_a_trial_names_every_network_but_the_ideal_one():
    ideal, default = (build_trial(load_network(keys)) for keys in (dict(IDEAL_NETWORK), {}))
    assert "network" not in json.loads(to_text(ideal))
    for trial in ideal, default:
        assert from_text(to_text(trial)).network == trial.network


def test_crashes_that_leave_no_quorum_end_a_trial_as_a_certain_halt():
    crash = {"kind": "crash", "hospital": ["b", "c"], "at": "0 s"}
    outcome = run_trial(build_trial(load_network({}, protocol="pbft", faults=[crash])))
    assert outcome.findings[Property.TERMINATION].status == "violated"
    assert outcome.message_count < 100
