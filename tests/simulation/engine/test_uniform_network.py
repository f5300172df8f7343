"""The swift network against the plain one: the same runs, or runs of the same distribution."""

import statistics
from dataclasses import replace
from typing import Any

import pytest

from tclearn.config.errors import SimulationError
from tclearn.config.schema.sections import Protocol
from tclearn.simulation.consensus_only.minimise import trace_lines
from tclearn.simulation.consensus_only.run import run_trial
from tclearn.simulation.consensus_only.trial import PROTOCOLS, Trial
from tclearn.simulation.engine.calendar_clock import CalendarClock
from tclearn.simulation.engine.network import Traffic
from tclearn.simulation.engine.network.partitions import Disturbances, collect_disturbances
from tclearn.simulation.engine.network.uniform import UniformNetwork, supports_uniform
from tests.support.networks import ideal_network
from tests.support.trials import MINUTE_US, coalition, faults, names, run

CONSTANT = {"latency": {"distribution": "constant", "value": "20 ms"}}
CUTS: tuple[dict[str, Any], ...] = (
    {"kind": "twin", "hospital": "h02"},
    {"kind": "crash", "hospital": "h05", "at": "50 ms", "recover": "4 s"},
    {
        "kind": "partition",
        "groups": [["h01", "h02", "h03"], ["h04", "h02/twin"]],
        "start": "10 ms",
        "heal": "1 s",
    },
    {"kind": "partition", "groups": [["h01"], ["h03"]], "heal": "3 s", "drop": True},
)


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["bare", "judged"])
@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.parametrize("said", [(), CUTS])
def test_with_constant_latencies_both_give_the_same_run(
    said: tuple[dict[str, Any], ...], protocol: Protocol, mode: str
) -> None:
    network = ideal_network(CONSTANT)
    trial = Trial(coalition(5), protocol, network, faults(*said), 3, 2, MINUTE_US // 2)
    trial = replace(trial, mode="judged" if mode == "judged" else "bare")
    swift, plain = trace_lines(trial), trace_lines(replace(trial, uniform=False))
    assert swift[0] == plain[0]
    assert swift[1] == plain[1]
    assert len(swift[0]) >= 20


@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.parametrize("early", ["5 ms", "70 ms", "3 s"])
def test_both_give_the_same_run_before_and_after_gst(protocol: Protocol, early: str) -> None:
    before = {"latency": {"distribution": "constant", "value": early}}
    network = ideal_network({**CONSTANT, "gst": "100 ms", "before_gst": before})
    assert supports_uniform(network, Disturbances())
    assert not supports_uniform(network, collect_disturbances(faults(*CUTS)))
    trial = Trial(coalition(5), protocol, network, mode="judged")
    plain = replace(trial, uniform=False)
    assert trace_lines(trial) == trace_lines(plain)
    assert run_trial(trial).latencies == run_trial(plain).latencies


@pytest.mark.slow
@pytest.mark.parametrize(
    "latency",
    [
        {"distribution": "uniform", "low": "10 ms", "high": "50 ms"},
        {"distribution": "normal", "mean": "40 ms", "deviation": "10 ms"},
        {"distribution": "lognormal", "mean": "40 ms", "deviation": "20 ms"},
        {"distribution": "gamma", "mean": "40 ms", "deviation": "20 ms"},
        {"distribution": "empirical", "delays": ["10 ms", "20 ms", "60 ms"]},
    ],
    ids=lambda each: each["distribution"],
)
def test_with_other_latencies_both_give_the_same_distribution(latency: dict[str, Any]) -> None:
    section = ideal_network({"latency": latency})
    means = []
    for swift in (True, False):
        lasts = []
        for seed in range(60):
            trial = Trial(coalition(7), "pbft", section, seed=seed, uniform=swift)
            (latencies,) = run(trial).latencies
            assert latencies.last_us is not None
            lasts.append(latencies.last_us)
        means.append((statistics.mean(lasts), statistics.stdev(lasts) / 60**0.5))
    (one, error), (other, another) = means
    assert abs(one - other) < 4 * (error**2 + another**2) ** 0.5


def test_as_many_messages_get_lost_in_both() -> None:
    section = ideal_network({"loss": "30 %", "retransmit": "never"})
    lost = []
    for swift in (True, False):
        trial = Trial(coalition(13), "majority", section, seed=4, uniform=swift)
        outcome = run(replace(trial, slots=5, time_limit_us=MINUTE_US))
        lost.append(outcome.lost_count / outcome.message_count)
    assert all(abs(fraction - 0.3) < 0.05 for fraction in lost)


@pytest.mark.parametrize(
    "said",
    [
        {"graph": "ring"},
        {"bandwidth": "1 Mbit/s"},
        {"loss": "1 %"},
        {"duplication": "1 %"},
        {"reordering": "1 %"},
        {"order": "fifo"},
        {"downlink": "1 Mbit/s"},
        {"downlinks": {"h01": "1 Mbit/s"}},
        {"tcp": True},
        {"gst": "1 s", "loss": "1 %", "retransmit": "never"},
        {"before_gst": {"loss": "1 %"}, "gst": "1 s"},
        {"regions": {"preset": "europe"}},
    ],
    ids=lambda each: next(iter(each)),
)
def test_what_the_swift_network_does_not_know_it_leaves_to_the_plain_one(
    said: dict[str, Any],
) -> None:
    assert not supports_uniform(ideal_network(said), Disturbances())


def test_firewalls_and_delays_are_left_to_the_plain_network() -> None:
    wall = {"kind": "firewall", "senders": ["h01"], "receivers": ["h02"]}
    slow = {"kind": "delay", "hospital": "h01", "extra": "1 s"}
    assert supports_uniform(ideal_network(), collect_disturbances(faults(*CUTS)))
    assert not supports_uniform(ideal_network(), collect_disturbances(faults(wall)))
    assert not supports_uniform(ideal_network(), collect_disturbances(faults(slow)))


def test_nobody_is_connected_twice() -> None:
    network = UniformNetwork(CalendarClock(), ideal_network(), (), 1)
    network.connect(names(1)[0], lambda *_: None)
    with pytest.raises(SimulationError, match="not connected: 'h01'"):
        network.connect(names(1)[0], lambda *_: None)


@pytest.mark.parametrize("loss", ["0 %", "30 %"])
def test_the_counts_of_traffic_are_what_became_of_the_messages(loss):
    section = ideal_network({**CONSTANT, "loss": loss, "retransmit": "never"})
    cuts = faults(
        {"kind": "partition", "groups": [["h01"], ["h02"]], "start": "100 ms", "heal": "1 s"},
        {"kind": "partition", "groups": [["h01"], ["h03"]], "heal": "200 ms", "drop": True},
    )
    clock, delays = CalendarClock(), {name: [] for name in names(4)}
    network = UniformNetwork(clock, section, cuts, 1)
    for name, seen in delays.items():
        network.connect(name, lambda _, sent_us, seen=seen: seen.append(clock.now_us - sent_us))
    receivers = tuple(names(4)[1:])
    for time_us in range(0, 1_500_000, 10_000):
        clock.call(time_us, network.broadcast, "h01", receivers, time_us, 7)
    clock.play()
    traffic = network.traffic()
    for name in receivers:
        sent, arrived = traffic["h01", name], delays[name]
        assert (sent.message_count, sent.size_bytes) == (150, 7 * 150)
        assert sent.dropped_count == (20 if name == "h03" else 0)
        assert sent.lost_count == 150 - sent.dropped_count - len(arrived)
        assert sent.held_count == sum(each > 20_000 for each in arrived)
        assert (sent.lost_count > 0, sent.held_count > 0) == (loss != "0 %", name == "h02")
    assert network.total() == sum(traffic.values(), start=Traffic())
