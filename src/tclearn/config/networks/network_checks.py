"""Cross-field checks of a network and its faults.

Each function yields its errors as pairs of a YAML path and a message.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from ..errors import sanitise_input
from ..mistakes import Path, Problem
from ..names.hints import suggest_known
from ..names.name_checks import unknown_hospital
from .network import (
    DELAYS_SUFFIXES,
    Constant,
    Edge,
    Empirical,
    Gamma,
    Latency,
    LinkSection,
    Lognormal,
    NetworkSection,
    Normal,
    RegionsSection,
    Uniform,
    list_shape_links,
)
from .region_presets import region_preset


def problems_in_network(network: NetworkSection, hospitals: Sequence[str]) -> Iterator[Problem]:
    """Check the latencies, the degree of a regular graph and that edges connect the hospitals."""
    yield from _problems_in_latency(("network", "latency"), network.latency)
    yield from _problems_in_delivery(network)
    if network.regions is not None:
        yield from _problems_in_regions(network.regions, hospitals)
    own_rates = {"uplinks": network.uplinks_bits_per_s, "downlinks": network.downlinks_bits_per_s}
    for key, rates in own_rates.items():
        for hospital in rates:
            yield from unknown_hospital(("network", key, hospital), hospital, frozenset(hospitals))
    yield from _problems_in_measured_pairs(network)
    path: Path = ("network", "degree")
    degree, count = network.degree, len(hospitals)
    if network.graph != "random-regular":
        if degree is not None:
            yield path, "applies to graph 'random-regular' only; remove it"
    elif degree is None:
        yield path, "missing; graph 'random-regular' needs one, such as 4"
    elif degree >= count:
        yield path, f"expected fewer than the {count} hospitals, found {degree}"
    elif degree * count % 2:
        yield path, f"expected an even number with {count} hospitals, found {degree}"
    if not isinstance(network.graph, str):
        yield from problems_in_edges(network.graph, hospitals)
    if network.links:
        yield from _problems_in_links(network, hospitals)


def _problems_in_links(network: NetworkSection, hospitals: Sequence[str]) -> Iterator[Problem]:
    """Check the entries of `network.links`, and that each is a link of the graph.

    If the graph is in a file, its links are looked up later, when the file is read.
    """
    path: Path = ("network", "links")
    for index, edge in enumerate(network.links):
        if edge.own is None:
            yield (*path, index), "says nothing about the link; add an entry such as {loss: 30 %}"
    if problems := list(_problems_in_each_edge(path, network.links, hospitals)):
        yield from problems
    elif network.graph == "random-regular":
        yield path, "the links of graph 'random-regular' change with the seed; choose another graph"
    elif not isinstance(network.graph, str):
        yield from find_absent_links(network, (edge[:2] for edge in network.graph))
    elif network.graph_file is None:
        yield from find_absent_links(network, list_shape_links(network.graph, hospitals))


def find_absent_links(
    network: NetworkSection, pairs: Iterable[tuple[str, str]]
) -> Iterator[Problem]:
    """Yield the entries of `links` that are not among the linked pairs of the graph."""
    linked = set(pairs)
    for index, (first, second, _) in enumerate(network.links):
        if linked.isdisjoint([(first, second), (second, first)]):
            yield (
                ("network", "links", index),
                f"the graph does not link '{first}' and '{second}'; name two neighbours",
            )


def _problems_in_measured_pairs(network: NetworkSection) -> Iterator[Problem]:
    if network.latencies is None:
        return
    path: Path = ("network", "latencies")
    if not network.latencies.lower().endswith(DELAYS_SUFFIXES):
        found = sanitise_input(network.latencies)
        yield (
            path,
            f"expected a path that ends in one of {', '.join(DELAYS_SUFFIXES)}, found '{found}'",
        )
    if network.graph != "complete":
        yield path, "measured pairs take no route over a graph; remove this or 'graph'"
    if network.regions is not None:
        yield path, "'regions' gives latencies too; remove one of them"


def _problems_in_delivery(network: NetworkSection) -> Iterator[Problem]:
    """Check the keys for loss, stabilisation time and message order."""
    if network.retransmit_us == 0:
        yield ("network", "retransmit"), "expected more than zero, or never"
    elif network.tcp and network.retransmit_us is None:
        yield ("network", "retransmit"), "TCP sends lost packets again; remove this or 'tcp'"
    if network.order == "fifo" and network.reordering_ppm:
        yield ("network", "reordering"), "requires order 'free', found 'fifo'"
    elif network.tcp and network.reordering_ppm:
        yield ("network", "reordering"), "TCP delivers messages in order; remove this or 'tcp'"
    before = network.before_gst
    if network.gst_us is None:
        if before is not None:
            yield ("network", "before_gst"), "requires 'gst'; give one or remove it"
    elif before is None or (before.latency is None and before.loss_ppm is None):
        yield ("network", "before_gst"), "missing; give the latency or the loss before 'gst'"
    if before is not None and before.latency is not None:
        yield from _problems_in_latency(("network", "before_gst", "latency"), before.latency)


def _problems_in_regions(section: RegionsSection, hospitals: Sequence[str]) -> Iterator[Problem]:
    hospital_names = frozenset(hospitals)
    regions = region_preset(section.preset).regions
    for hospital, region in section.places.items():
        path: Path = ("network", "regions", "places", hospital)
        yield from unknown_hospital(path, hospital, hospital_names)
        if region not in regions:
            yield (
                path,
                f"unknown region '{sanitise_input(region)}'; {suggest_known(region, regions)}",
            )


def problems_in_edges(edges: Sequence[Edge], hospitals: Sequence[str]) -> Iterator[Problem]:
    """Check that edges join known hospitals, each pair once, and connect them all."""
    path: Path = ("network", "graph")
    yield from _problems_in_each_edge(path, edges, hospitals)

    neighbours: dict[str, set[str]] = {hospital: set() for hospital in hospitals}
    for first, second, _ in edges:
        if first in neighbours and second in neighbours:
            neighbours[first].add(second)
            neighbours[second].add(first)
    reached = _find_reachable(neighbours, hospitals[0])
    if unreachable := [hospital for hospital in hospitals if hospital not in reached]:
        advice = "add an edge, or list only the links that differ under 'network.links'"
        yield path, f"no path leads from '{hospitals[0]}' to '{unreachable[0]}'; {advice}"


def _problems_in_each_edge(
    path: Path, edges: Sequence[Edge], hospitals: Sequence[str]
) -> Iterator[Problem]:
    hospital_names = frozenset(hospitals)
    linked: set[frozenset[str]] = set()
    for index, edge in enumerate(edges):
        edge_path = (*path, index)
        unknown = [
            problem
            for end, name in enumerate((edge.first, edge.second))
            for problem in unknown_hospital((*edge_path, end), name, hospital_names)
        ]
        yield from unknown
        if isinstance(edge.own, LinkSection):
            if edge.own.latency is not None:
                yield from _problems_in_latency((*edge_path, 2, "latency"), edge.own.latency)
        elif edge.own is not None:
            yield from _problems_in_latency((*edge_path, 2), edge.own)
        if unknown:
            continue
        ends = frozenset((edge.first, edge.second))
        if edge.first == edge.second:
            yield edge_path, f"links '{edge.first}' with itself; remove it"
        elif ends in linked:
            yield edge_path, f"links '{edge.first}' and '{edge.second}' again; remove it"
        linked.add(ends)


def _find_reachable(neighbours: Mapping[str, set[str]], start: str) -> set[str]:
    reached, frontier = {start}, [start]
    while frontier:
        new = neighbours[frontier.pop()] - reached
        reached |= new
        frontier.extend(new)
    return reached


def _problems_in_latency(path: Path, latency: Latency) -> Iterator[Problem]:
    match latency:
        case Uniform():
            if latency.low_us > latency.high_us:
                yield (*path, "high"), "expected at least as much as 'low'"
        case Lognormal() | Gamma():
            if latency.mean_us == 0:
                yield (*path, "mean"), f"expected more than zero for a {latency.distribution}"
        case Empirical(delays_us=delays, file=file):
            if (delays is None) == (file is None):
                actual = "neither" if delays is None else "both"
                yield path, f"expected 'delays' or 'file', found {actual}"
            if file is not None and not file.lower().endswith(DELAYS_SUFFIXES):
                ends = f"one of {', '.join(DELAYS_SUFFIXES)}"
                yield (
                    (*path, "file"),
                    f"expected a path that ends in {ends}, found '{sanitise_input(file)}'",
                )
        case Constant() | Normal():
            pass
