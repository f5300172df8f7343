"""The simulated network: delays, partitions, counts, order."""

from collections.abc import Callable
from math import exp, pi, sqrt
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tclearn.config.errors import SimulationError
from tclearn.config.faults import Partition
from tclearn.config.networks.network import Latency
from tclearn.config.rng import stream
from tclearn.config.scenario import Scenario
from tclearn.simulation.engine.network.channel import Traffic
from tclearn.simulation.engine.network.delays import draw
from tclearn.simulation.engine.network.network import RoutedNetwork
from tclearn.simulation.engine.network.partitions import (
    collect_disturbances,
    cuts_between,
    release_us,
)
from tclearn.simulation.engine.network.topology import build_graph
from tclearn.simulation.engine.simpy_clock import SimpyClock
from tests.support.networks import IDEAL

CONSTANT = {"distribution": "constant", "value": "10 ms"}
A, B, C, D = "hospital-1", "hospital-2", "hospital-3", "hospital-4"
TWIN = "hospital-4/twin"

Log = list[tuple[int, str, str, str]]


def scenario_of(
    network: dict[str, Any] | None = None, faults: list[dict[str, Any]] | None = None
) -> Scenario:
    twin = {"kind": "twin", "hospital": D}
    return Scenario.model_validate(
        {
            "scenario": "x",
            "hospitals": 4,
            "network": IDEAL | {"latency": CONSTANT} | (network or {}),
            "faults": [twin, *(faults or [])],
        }
    )


def partition(*groups: list[str], start: str = "0 s", heal: str = "1 s") -> dict[str, Any]:
    return {"kind": "partition", "groups": list(groups), "start": start, "heal": heal}


def network_of(scenario: Scenario, seed: int = 1) -> tuple[SimpyClock, RoutedNetwork[str], Log]:
    """Return a network whose arrivals are logged as (time, sender, receiver, message)."""
    clock = SimpyClock()
    network: RoutedNetwork[str] = RoutedNetwork(
        clock,
        build_graph(scenario.network, scenario.hospitals, seed),
        scenario.network,
        seed=seed,
        disturbances=collect_disturbances(scenario.faults),
    )
    log: Log = []

    def logs(receiver: str) -> Callable[[str, str], None]:
        return lambda sender, message: log.append((clock.now_us, sender, receiver, message))

    for instance in scenario.instances:
        network.connect(instance, logs(instance))
    return clock, network, log


def test_a_message_arrives_after_the_latency_of_its_link() -> None:
    clock, network, log = network_of(scenario_of())
    network.send(A, B, "hello", 100)
    clock.play()
    assert log == [(10_000, A, B, "hello")]


def test_a_message_takes_every_link_of_its_route() -> None:
    clock, network, log = network_of(scenario_of({"graph": "path"}))
    network.send(A, D, "far", 100)
    clock.play()
    assert log == [(30_000, A, D, "far")]


def test_bandwidth_delays_each_byte_on_each_link() -> None:
    clock, network, log = network_of(scenario_of({"graph": "path", "bandwidth": "8 Mbit/s"}))
    network.send(A, B, "one link", 1_000)
    network.send(A, C, "two links", 1_000)
    clock.play()
    assert log == [(11_000, A, B, "one link"), (22_000, A, C, "two links")]


def test_a_message_takes_at_least_one_microsecond() -> None:
    latency = {"distribution": "constant", "value": "0 s"}
    clock, network, log = network_of(scenario_of({"latency": latency}))
    network.send(A, B, "now", 0)
    clock.play()
    assert log == [(1, A, B, "now")]


def test_time_is_an_integer_of_microseconds() -> None:
    latency = {"distribution": "gamma", "mean": "7 ms", "deviation": "3 ms"}
    clock, network, log = network_of(scenario_of({"latency": latency, "bandwidth": "7 Mbit/s"}))
    for _ in range(50):
        network.send(A, B, "tick", 333)
    clock.play()
    assert isinstance(clock.horizon_us, int)
    assert len({time for time, *_ in log}) > 40


def test_messages_of_one_time_arrive_in_the_order_they_were_sent() -> None:
    clock, network, log = network_of(scenario_of())
    sent = [(B, "1"), (C, "2"), (D, "3"), (B, "4"), (C, "5")]
    for receiver, message in sent:
        network.send(A, receiver, message, 1)
    clock.play()
    assert [(receiver, message) for _, _, receiver, message in log] == sent


def test_a_twin_stands_where_its_hospital_stands() -> None:
    clock, network, log = network_of(scenario_of({"graph": "path"}))
    network.send(A, TWIN, "to the twin", 1)
    network.send(TWIN, C, "from the twin", 1)
    network.send(TWIN, D, "to itself, nearly", 1)
    clock.play()
    assert log == [
        (1, TWIN, D, "to itself, nearly"),
        (10_000, TWIN, C, "from the twin"),
        (30_000, A, TWIN, "to the twin"),
    ]


def test_sending_to_oneself_is_an_error() -> None:
    _, network, _ = network_of(scenario_of())
    with pytest.raises(SimulationError, match="'hospital-1' sends to itself"):
        network.send(A, A, "echo", 1)


def test_an_instance_that_is_not_connected_is_an_error() -> None:
    _, network, _ = network_of(scenario_of())
    with pytest.raises(SimulationError, match="expected a connected instance: 'nobody' is not"):
        network.send(A, "nobody", "hello?", 1)


def test_an_instance_connects_once() -> None:
    _, network, _ = network_of(scenario_of())
    with pytest.raises(SimulationError, match="expected an instance that is not connected"):
        network.connect(A, lambda _sender, _message: None)


def test_a_partition_holds_messages_until_it_heals() -> None:
    clock, network, log = network_of(scenario_of(faults=[partition([A, B], [C, D])]))
    network.send(A, C, "across", 1)
    network.send(A, B, "inside", 1)
    clock.play()
    assert log == [(10_000, A, B, "inside"), (1_010_000, A, C, "across")]


def test_a_partition_separates_a_hospital_from_its_twin() -> None:
    clock, network, log = network_of(scenario_of(faults=[partition([A, D], [B, C, TWIN])]))
    network.send(A, D, "one side", 1)
    network.send(A, TWIN, "the other", 1)
    clock.play()
    assert [(time, receiver) for time, _, receiver, _ in log] == [(10_000, D), (1_010_000, TWIN)]


def test_an_instance_in_no_group_reaches_all() -> None:
    clock, network, log = network_of(scenario_of(faults=[partition([A], [C])]))
    network.send(B, A, "left", 1)
    network.send(B, C, "right", 1)
    clock.play()
    assert [time for time, *_ in log] == [10_000, 10_000]


def test_a_partition_that_never_heals_drops_messages() -> None:
    clock, network, log = network_of(scenario_of(faults=[partition([A], [B], heal="never")]))
    network.send(A, B, "lost", 7)
    clock.play()
    assert log == []
    assert network.traffic() == {(A, B): Traffic(1, 7, 0, 1)}


def test_what_is_under_way_when_a_partition_begins_arrives() -> None:
    clock, network, log = network_of(scenario_of(faults=[partition([A], [B], start="5 ms")]))
    network.send(A, B, "before", 1)
    clock.call(5_000, lambda: network.send(A, B, "within", 1))
    clock.call(1_000_000, lambda: network.send(A, B, "after", 1))
    clock.play()
    assert [(time, message) for time, _, _, message in log] == [
        (10_000, "before"),
        (1_010_000, "within"),
        (1_010_000, "after"),
    ]


def test_a_message_waits_for_every_partition_in_its_way() -> None:
    faults = [
        partition([A], [B], start="0 s", heal="2 s"),
        partition([A, C], [B], start="1 s", heal="5 s"),
        partition([A], [B], start="5 s", heal="6 s"),
    ]
    clock, network, log = network_of(scenario_of(faults=faults))
    network.send(A, B, "patient", 1)
    clock.play()
    assert log == [(6_010_000, A, B, "patient")]


def test_traffic_is_counted_for_each_direction_of_each_pair() -> None:
    clock, network, _ = network_of(scenario_of(faults=[partition([A], [B])]))
    network.send(A, B, "x", 10)
    network.send(A, B, "y", 5)
    network.send(B, A, "z", 1)
    network.send(A, C, "w", 2)
    clock.play()
    assert network.traffic() == {
        (A, B): Traffic(2, 15, 2, 0),
        (A, C): Traffic(1, 2, 0, 0),
        (B, A): Traffic(1, 1, 1, 0),
    }
    assert network.total() == Traffic(4, 18, 3, 0)


@st.composite
def partitions(draw: st.DrawFn) -> list[Partition]:
    found = []
    for _ in range(draw(st.integers(0, 4))):
        start = draw(st.integers(0, 8))
        heal = draw(st.none() | st.integers(start + 1, 12))
        sides = {name: draw(st.sampled_from([0, 1, 2, None])) for name in (A, B, C)}
        groups = [[name for name, side in sides.items() if side == number] for number in range(3)]
        groups = [group for group in groups if group]
        if len(groups) > 1:
            settings = {"start": f"{start} us", "heal": "never" if heal is None else f"{heal} us"}
            found.append(
                Partition.model_validate({"kind": "partition", "groups": groups} | settings)
            )
    return found


def released_tick_by_tick(found: list[Partition], now_us: int) -> int | None:
    """The brute-force twin: wait a microsecond at a time until nothing separates A from B."""
    for time in range(now_us, 40):
        if not any(
            partition.start_us <= time
            and (partition.heal_us is None or time < partition.heal_us)
            and len({i for i, group in enumerate(partition.groups) if A in group or B in group})
            == 2
            for partition in found
        ):
            return time
    return None


@pytest.mark.slow
@given(partitions(), st.integers(0, 15))
def test_a_message_sets_out_when_nothing_separates_its_ends(
    found: list[Partition], now_us: int
) -> None:
    cuts = cuts_between(found, A, B)
    assert release_us(cuts, now_us) == released_tick_by_tick(found, now_us)


def latency_of(distribution: str, **settings: str) -> Latency:
    network = {"latency": {"distribution": distribution} | settings}
    return scenario_of(network).network.latency


def truncated(mean: float, deviation: float) -> tuple[float, float]:
    """Return mean and deviation of a normal variable given that it is not negative."""
    alpha = -mean / deviation
    density = exp(-(alpha**2) / 2) / sqrt(2 * pi)
    rest = 0.8413447460685429  # of the distribution, where mean = deviation
    ratio = density / rest
    return mean + deviation * ratio, deviation * sqrt(1 + alpha * ratio - ratio**2)


@pytest.mark.parametrize(
    ("latency", "mean", "deviation"),
    [
        (latency_of("constant", value="40 ms"), 40_000, 0),
        (latency_of("uniform", low="10 ms", high="70 ms"), 40_000, 60_000 / sqrt(12)),
        (latency_of("uniform", low="10 ms", high="10 ms"), 10_000, 0),
        (latency_of("normal", mean="250 ms", deviation="50 ms"), 250_000, 50_000),
        (latency_of("normal", mean="10 ms", deviation="10 ms"), *truncated(10_000, 10_000)),
        (latency_of("normal", mean="10 ms", deviation="0 s"), 10_000, 0),
        (latency_of("lognormal", mean="40 ms", deviation="10 ms"), 40_000, 10_000),
        (latency_of("lognormal", mean="40 ms", deviation="0 s"), 40_000, 0),
        (latency_of("gamma", mean="40 ms", deviation="20 ms"), 40_000, 20_000),
        (latency_of("gamma", mean="40 ms", deviation="0 s"), 40_000, 0),
    ],
)
def test_a_latency_has_the_mean_and_the_deviation_that_were_given(
    latency: Latency, mean: float, deviation: float
) -> None:
    count = 200_000
    delays = draw(latency, stream(3, "test"), count)
    assert delays.shape == (count,)
    assert delays.min() >= 0
    # five standard errors; the deviation's own error is a little larger for the long tails
    assert abs(delays.mean() - mean) <= 5 * deviation / sqrt(count) + 1e-6 * mean
    assert abs(delays.std() - deviation) <= 0.02 * deviation + 1e-6 * mean


def test_a_normal_latency_is_never_negative_even_around_zero() -> None:
    delays = draw(latency_of("normal", mean="0 s", deviation="1 ms"), stream(1, "test"), 10_000)
    assert delays.min() >= 0
    assert abs(delays.mean() - 1_000 * sqrt(2 / pi)) < 30


def test_each_direction_of_each_pair_has_its_own_chance() -> None:
    latency = {"distribution": "uniform", "low": "0 s", "high": "1 h"}
    clock, network, log = network_of(scenario_of({"latency": latency}))
    for sender, receiver in [(A, B), (B, A), (A, C), (C, B)]:
        network.send(sender, receiver, "x", 1)
    clock.play()
    assert len({time for time, *_ in log}) == 4


def test_traffic_of_others_does_not_shift_a_pair() -> None:
    latency = {"distribution": "lognormal", "mean": "40 ms", "deviation": "10 ms"}

    def arrivals(busy: bool) -> list[int]:
        clock, network, log = network_of(scenario_of({"latency": latency}))
        for _ in range(100):
            network.send(A, B, "x", 1)
            if busy:
                network.send(C, B, "y", 1)
        clock.play()
        return [time for time, sender, *_ in log if sender == A]

    assert arrivals(busy=False) == arrivals(busy=True)


@pytest.mark.slow
def test_delays_keep_their_distribution_over_a_route_of_many_draws() -> None:
    latency = {"distribution": "gamma", "mean": "40 ms", "deviation": "20 ms"}
    clock, network, log = network_of(scenario_of({"graph": "path", "latency": latency}))
    for _ in range(20_000):
        network.send(A, C, "x", 1)
    clock.play()
    delays = np.array([time for time, *_ in log])
    assert abs(delays.mean() - 80_000) < 5 * 20_000 * sqrt(2) / sqrt(20_000)
    assert abs(delays.std() - 20_000 * sqrt(2)) < 0.03 * 20_000 * sqrt(2)
