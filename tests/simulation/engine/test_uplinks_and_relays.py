"""Messages queue for their sender's uplink, and go around a hospital that relays nothing."""

import pytest

from tclearn.config.scenario import Scenario
from tclearn.simulation.engine.network import open_network, resolve_links
from tclearn.simulation.engine.simpy_clock import SimpyClock
from tests.support.networks import IDEAL

NAMES = "abcdefghijkl"


def arrivals(sent, faults=(), count=5, **keys):
    """Broadcast 1000 bytes for each (ms, sender, receivers); return (ms, receiver) of each copy."""
    keys = {"latency": {"distribution": "constant", "value": "10 ms"}, **keys}
    scenario = Scenario.model_validate(
        {
            "scenario": "x",
            "hospitals": list(NAMES[:count]),
            "network": IDEAL | keys,
            "faults": list(faults),
        }
    )
    clock, log = SimpyClock(), []
    links = resolve_links(scenario.network, scenario.hospitals, 1, scenario.faults)
    network = open_network(clock, links)
    for name in scenario.hospitals:
        network.connect(name, lambda *_, name=name: log.append((clock.now_us / 1000, name)))
    for time_ms, sender, receivers in sent:
        clock.call(1000 * time_ms, network.broadcast, sender, tuple(receivers), None, 1000)
    clock.play()
    return log


def crash(hospital, at, recover="never"):
    return {"kind": "crash", "hospital": hospital, "at": at, "recover": recover}


@pytest.mark.parametrize("peers", [NAMES[1:2], NAMES[1:4], NAMES[1:]])
def test_the_kth_copy_of_a_broadcast_arrives_after_k_times_its_size_over_the_rate(peers):
    queued = arrivals([(0, "a", peers)], count=12, uplink="1 Mbit/s")
    assert queued == [(10 + 8 * k, peer) for k, peer in enumerate(peers, 1)]
    apart = arrivals([(0, "a", peers)], count=12, bandwidth="1 Mbit/s")
    assert apart == [(18, peer) for peer in peers]


def test_a_later_message_waits_and_an_idle_uplink_saves_nothing_up():
    sent = [(0, "a", "b"), (1, "a", "c"), (100, "a", "d")]
    assert arrivals(sent, uplink="1 Mbit/s") == [(18, "b"), (26, "c"), (118, "d")]


@pytest.mark.parametrize("graph", ["complete", "star", [["a", "b"], ["a", "c"]]])
@pytest.mark.parametrize(
    ("own", "times"),
    [
        ({"distribution": "constant", "value": "70 ms"}, [70, 170]),
        ({"bandwidth": "1 Mbit/s"}, [18, 118]),
        ({"loss": "100 %"}, []),
    ],
)
def test_one_link_differs_in_both_directions_and_no_other_does(graph, own, times):
    sent = [(0, "a", "bc"), (100, "b", "a")]
    log = arrivals(sent, count=3, graph=graph, links=[["b", "a", own]], retransmit="never")
    assert log == [(10, "c"), *zip(times, "ba", strict=False)]


def test_the_latency_of_one_link_replaces_the_measured_one(tmp_path):
    table = tmp_path / "times.csv"
    table.write_text(",a,b,c\na,0,1,2\nb,1,0,3\nc,2,3,0", "utf-8")
    links = [["a", "b", {"distribution": "constant", "value": "70 ms"}]]
    log = arrivals([(0, "a", "bc"), (100, "b", "a")], count=3, latencies=str(table), links=links)
    assert log == [(2, "c"), (70, "b"), (170, "a")]


def test_each_hospital_has_its_own_uplink():
    own = {"a": "100 kbit/s", "b": "unlimited"}
    log = arrivals([(0, each, "e") for each in "abcd"], uplink="1 Mbit/s", uplinks=own)
    assert [time for time, _ in log] == [10, 18, 18, 90]
    assert arrivals([(0, "a", "e")], uplinks=own) == [(90, "e")]


def test_a_crash_empties_the_queue():
    sent, faults = [(0, "a", "bcde"), (22, "a", "e")], [crash("a", "20 ms", "21 ms")]
    assert arrivals(sent, faults, uplink="1 Mbit/s") == [(18, "b"), (26, "c"), (40, "e")]


@pytest.mark.parametrize(
    ("relays", "recover", "times"),
    [(True, "never", [20, 120]), (False, "never", [20]), (False, "1 s", [20, 1020])],
)
def test_a_star_waits_for_a_hub_that_relays_nothing(relays, recover, times):
    sent, faults = [(0, "b", "c"), (100, "b", "c")], [crash("a", "50 ms", recover)]
    log = arrivals(sent, faults, graph="star", relays_when_crashed=relays)
    assert [time for time, _ in log] == times


def test_a_ring_takes_the_long_way_and_waits_while_that_is_cut_too():
    faults = [crash("b", "100 ms", "400 ms"), crash("e", "200 ms", "300 ms")]
    sent = [(time, "a", "c") for time in (0, 100, 200, 400)]
    log = arrivals(sent, faults, graph="ring", relays_when_crashed=False)
    assert [time for time, _ in log] == [20, 130, 330, 420]


def test_a_measured_pair_takes_no_detour_and_follows_its_file(tmp_path):
    file, sent = tmp_path / "times.csv", [(0, "a", "c"), (0, "c", "a")]
    for time in (90, 900):
        file.write_text(f"from,to,latency\na,b,1\nb,c,1\na,c,{time}\nc,a,70")
        assert arrivals(sent, count=3, latencies=str(file)) == [(70, "a"), (time, "c")]
