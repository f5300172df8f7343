"""Upper estimates of the time that messages take, from which automatic timeouts are derived.

The estimates cover the slowest route, and all delays except those rarer than one in a million
(`RARE`).
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from itertools import permutations
from math import ceil, hypot, prod, sqrt
from typing import Final, NamedTuple

from tclearn.config.faults import Fault
from tclearn.config.networks.network import NetworkSection
from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import DURATION_MAX_US, PPM
from tclearn.crypto.keys.algorithm import Algorithm

from . import Links, can_lose, resolve_links
from .access_link import MICROBITS
from .channel import RETRIES_MAX, backoff_us, final_loss
from .delays import RARE, LinkLatency, load_latency, mean_us, rare_delay_us
from .relays import Detours
from .tcp import add_headers, count_round_trips, count_segments
from .topology import Routes, latency_over

STATEMENT_COUNT: Final = 12
"""The messages from a hospital to each peer in a slot: verdict, votes, checkpoint, cosignature."""
BALLOT_MESSAGES: Final = 4
"""The number of consecutive message delays that a ballot or a view takes."""
LAG_MESSAGES: Final = 3
"""The number of message delays by which one hospital may learn of a decision after another."""
_FIELDS_BYTES: Final = 500
"""The size of a statement or of a block's entry, without its signature."""
_SECOND_US: Final = 1_000_000


@dataclass(frozen=True, slots=True, kw_only=True)
class NetworkBounds:
    """Worst-case latency, bandwidth and loss over all routes, once the network has stabilised."""

    mean_us: int
    """The mean latency."""
    tail_us: float
    """The amount by which a rare, long delay exceeds the mean."""
    route_us_per_byte: float
    """The time for one byte over all links of a route."""
    uplink_us_per_byte: float
    """The time for one byte over an uplink."""
    downlink_us_per_byte: float
    """The time for one byte over a downlink."""
    has_tcp: bool
    """Whether messages have headers and wait for TCP's window."""
    loss: float
    """The probability that one transmission is lost."""
    resending_us: int
    """The delay that a rare series of losses adds to a message."""
    final_loss: float
    """The probability that a message is lost together with its retransmissions."""

    def latency_us(self, message_count: int) -> int:
        """The total latency of consecutive messages; their tails add like standard deviations."""
        return ceil(message_count * self.mean_us + sqrt(message_count) * self.tail_us)

    def transfer_us(self, size_bytes: int, receiver_count: int = 1, sender_count: int = 1) -> int:
        """The time until the last of some simultaneous messages is through, without latency.

        A hospital sends `receiver_count` of them, and receives `sender_count`.
        """
        us_per_byte = self.route_us_per_byte + receiver_count * self.uplink_us_per_byte
        sending_us = ceil(self._wire_bytes(size_bytes) * us_per_byte)
        return sending_us + self.receiving_us(size_bytes, sender_count) + self.window_us(size_bytes)

    def receiving_us(self, size_bytes: int, message_count: int) -> int:
        """The time for which some messages of one size occupy a downlink."""
        return ceil(message_count * self._wire_bytes(size_bytes) * self.downlink_us_per_byte)

    def window_us(self, size_bytes: int, message_count: int = 1) -> int:
        """The time for which consecutive messages of one size wait for TCP's window."""
        if not self.has_tcp:
            return 0
        segment_count = message_count * count_segments(size_bytes)
        return 2 * self.mean_us * count_round_trips(segment_count, self.loss)

    def _wire_bytes(self, size_bytes: int) -> int:
        return add_headers(size_bytes) if self.has_tcp else size_bytes


class _Link(NamedTuple):
    latency: LinkLatency
    bits_per_s: int | None
    loss_ppm: int


def bound_scenario_network(scenario: Scenario, faults: Sequence[Fault] = ()) -> NetworkBounds:
    """Return `bound_network` for a scenario, with the detours that some faults cause."""
    section, hospitals = scenario.network, scenario.hospitals
    has_own_links = section.regions or section.latencies or section.links
    # If every route is one link of the same kind, a pair stands for all, which may be a million.
    ends = hospitals[:2] if section.graph == "complete" and not has_own_links else hospitals
    return bound_network(resolve_links(section, ends, scenario.seed, faults), hospitals)


def bound_network(links: Links, hospitals: Sequence[str]) -> NetworkBounds:
    """Estimate the slowest route of a network, without partitions and adversarial delays."""
    section = links.section
    routes = set(_list_routes(links)) or {()}
    tail_of = cache(lambda latency: rare_delay_us(latency) - mean_us(latency))
    draw_count = 2 if section.reordering_ppm else 1
    uplinks = filter(None, map(section.uplink_of, hospitals))
    downlinks = filter(None, map(section.downlink_of, hospitals))
    delivery_probability = min(prod(1 - link.loss_ppm / PPM for link in route) for route in routes)
    return NetworkBounds(
        mean_us=draw_count * max(sum(mean_us(link.latency) for link in route) for route in routes),
        tail_us=draw_count
        * max(hypot(*(tail_of(link.latency) for link in route)) for route in routes),
        route_us_per_byte=max(
            sum(MICROBITS / link.bits_per_s for link in route if link.bits_per_s)
            for route in routes
        ),
        uplink_us_per_byte=max((MICROBITS / rate for rate in uplinks), default=0),
        downlink_us_per_byte=max((MICROBITS / rate for rate in downlinks), default=0),
        has_tcp=section.tcp,
        loss=1 - delivery_probability,
        resending_us=_resending_us(section, 1 - delivery_probability),
        final_loss=final_loss(1 - delivery_probability, section.retransmit_us),
    )


def is_reliable(scenario: Scenario) -> bool:
    """Whether every route delivers its messages in the end, but for a rare one."""
    if can_lose(scenario.network, scenario.hospitals):
        return False
    return bound_scenario_network(scenario).final_loss <= RARE


def estimate_statement_size(scenario: Scenario) -> int:
    """The bytes of a signed statement."""
    return Algorithm(scenario.signature).signature_size + _FIELDS_BYTES


def round_up_to_seconds(time_us: int) -> int:
    """The next whole number of seconds, in microseconds."""
    return -(-time_us // _SECOND_US) * _SECOND_US


def _list_routes(links: Links) -> Iterator[tuple[_Link, ...]]:
    """Yield the links of every route that a message may take."""
    section, graph = links.section, links.graph
    if graph is None:
        yield (_Link(load_latency(section.latency), None, section.loss_ppm),)
        return
    properties = {
        (first, second): _Link(
            latency_over(graph, (first, second)), edge["bandwidth_bits_per_s"], edge["loss_ppm"]
        )
        for first, edges in graph.adjacency()
        for second, edge in edges.items()
    }
    routes = Routes(graph)
    detours = None if section.relays_when_crashed else Detours(graph, links.disturbances.crashes)
    for pair in permutations(graph, 2):
        yield tuple(properties[link] for link in routes.between(*pair))
        for _, detour in detours.between(*pair) if detours else ():
            yield tuple(properties[link] for link in detour)


def _resending_us(section: NetworkSection, loss: float) -> int:
    """The total wait for all likely retransmissions; longer than any run if losses are final."""
    if section.retransmit_us is None:
        return DURATION_MAX_US if loss else 0
    likely = (retries for retries in range(RETRIES_MAX) if loss ** (retries + 1) > RARE)
    return sum(backoff_us(section.retransmit_us, retries) for retries in likely)
