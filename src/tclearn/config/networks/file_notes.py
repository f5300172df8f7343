"""Notes on attributes in network files that the simulation ignores or interprets differently.

The meanings of Shadow's attributes are those of its "Network Graph Specification".
"""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from tclearn.fl.columns.missing_values import as_number
from tclearn.formatting.humanize import abbreviate_names

from ..errors import sanitise_input
from .delay_files import read_times
from .delay_tables import count_trips
from .latency_tables import read_trip_count
from .network import LinkSection, Lognormal, NetworkSection
from .network_files import (
    HOST_BANDWIDTHS,
    label_node,
    list_delay_files,
    name_nodes,
    parse_graph,
    read_graph,
    supported_attributes,
)
from .physical_links import LENGTH_HINT, SPEED_HINT

if TYPE_CHECKING:
    import networkx as nx

_NAMES_SHOWN_MAX: Final = 12

_TRAFFIC_ATTRIBUTES: Final = re.compile(
    r"bandwidth|uplink|downlink|throughput|rate$|latenc|delay|rtt|jitter|loss|queue|buffer",
    re.IGNORECASE,
)
"""Matches the attributes that a user expects to have an effect, as opposed to colours or
countries."""
_SHADOW_ATTRIBUTES: Final = frozenset({*HOST_BANDWIDTHS, "bandwidth_up", "bandwidth_down"})
"""The node attributes that identify a graph written for the Shadow simulator, version 2 or
later."""


def note_network_files(network: NetworkSection, hospitals: Sequence[str]) -> Iterator[str]:
    """Yield all notes on how the files of a network are read."""
    if (path := network.graph_file) is not None:
        graph = parse_graph(path)
        links = [edge.link for edge in read_graph(path, hospitals, network)]
        yield from _describe_unused(graph, links, network)
        yield from _describe_ignored(graph, path)
        yield from _describe_shadow(graph, links, path)
        yield from _describe_node_order(graph, path, hospitals)
    yield from _describe_assumed_one_way(network, hospitals)


def _describe_ignored(graph: "nx.Graph[Any]", path: Path) -> Iterator[str]:
    """Yield notes on the traffic attributes of nodes and edges that the simulation ignores."""
    defaults = graph.graph.get("node_default")  # those of GraphML's keys
    nodes = (*graph.nodes.values(), defaults if isinstance(defaults, dict) else {})
    node_keys = {key for node in nodes for key in node} - _list_host_limits(graph)
    edge_keys: set[str] = set()
    for keys in set(map(tuple, graph.edges.values())):
        read = supported_attributes(dict.fromkeys(keys), str(path))
        # Without a latency, a round trip is read, or else `_describe_unused` names it.
        trips = [key for key in keys if count_trips([key]) and "latency" not in read]
        edge_keys |= {*keys} - {*read.values(), *trips}

    for part, unread, advice in (
        ("nodes", node_keys, "network.uplinks and network.downlinks limit a hospital's rates"),
        ("edges", edge_keys, "an edge may have latency, jitter, loss and bandwidth"),
    ):
        if names := [
            sanitise_input(key) for key in sorted(unread) if _TRAFFIC_ATTRIBUTES.search(key)
        ]:
            listing = abbreviate_names(names, _NAMES_SHOWN_MAX)
            yield f"the simulation ignores {listing} of the {part} in {path.name}; {advice}"


def _list_host_limits(graph: "nx.Graph[Any]") -> set[str]:
    return {key for node in graph.nodes.values() for key in HOST_BANDWIDTHS if key in node}


def _describe_shadow(
    graph: "nx.Graph[Any]", links: Sequence[LinkSection], path: Path
) -> Iterator[str]:
    """Yield a note for each attribute that means something else to Shadow."""
    if all(_SHADOW_ATTRIBUTES.isdisjoint(node) for node in graph.nodes.values()):
        return
    if limits := sorted(_list_host_limits(graph)):
        yield (
            f"{path.name} has {' and '.join(limits)}, which in Shadow all messages of a host "
            "share; here each message gets the whole rate, or that of its edge, so set "
            "network.uplinks and network.downlinks for shared limits"
        )
    if any(as_number(str(edge.get("latency"))) for edge in graph.edges.values()):
        yield (
            f"a latency without a unit in {path.name} counts in milliseconds, but in seconds for "
            "Shadow; write its unit"
        )
    if any(isinstance(link.latency, Lognormal) for link in links):
        yield f"the jitter in {path.name} makes delays vary, whereas Shadow ignores it"


def _describe_unused(
    graph: "nx.Graph[Any]", links: Sequence[LinkSection], network: NetworkSection
) -> Iterator[str]:
    """Yield a note if a graph file has lengths or speeds that some links do not use."""
    parts = (*graph.nodes.values(), *graph.edges.values())
    keys = sorted({str(key) for attributes in parts for key in attributes})
    latency_key = "latency" if network.regions is None else "regions"
    for hint, key, count in (
        (LENGTH_HINT, latency_key, sum(link.latency is None for link in links)),
        (SPEED_HINT, "bandwidth", sum(link.bandwidth_bits_per_s is None for link in links)),
    ):
        hinted = sanitise_input(", ".join(filter(hint.search, keys)))
        if hinted and count:
            yield (
                f"{count} of {len(links)} links follow network.{key}, "
                f"and not the graph file's {hinted}"
            )


def _describe_node_order(
    graph: "nx.Graph[Any]", path: Path, hospitals: Sequence[str]
) -> Iterator[str]:
    """Yield a note if file order maps a numbered node to a hospital with another number."""
    pairs = []
    for node, hospital in name_nodes(graph, path, hospitals).items():
        label = label_node(graph, node)
        numbers = re.findall(r"0*(\d+)", label)
        own_number = re.fullmatch(r"hospital-0*(\d+)", hospital)
        if numbers and own_number and numbers[-1] != own_number[1]:
            pairs.append(f"node '{sanitise_input(label)}' is {hospital}")
    if pairs:
        yield (
            f"the hospitals take the nodes of {path.name} in the order of the file: "
            f"{abbreviate_names(pairs, _NAMES_SHOWN_MAX)}; to choose, name each node like its "
            "hospital"
        )


def _describe_assumed_one_way(network: NetworkSection, hospitals: Sequence[str]) -> Iterator[str]:
    """Yield a note on the files that do not say whether their times are round trips."""
    trip_counts = {path: read_times(path)[1] for path in dict.fromkeys(list_delay_files(network))}
    if network.latencies is not None:
        path = Path(network.latencies)
        trip_counts[path] = read_trip_count(path, hospitals)
    if names := [path.name for path, count in trip_counts.items() if count is None]:
        yield (
            f"the times in {', '.join(names)} were read as one-way delays; a heading with 'rtt' "
            "halves them, and one with 'one way' confirms them"
        )
