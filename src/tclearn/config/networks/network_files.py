"""Reads the links of a network from GraphML or GML, and checks the files that a network names.

An error is a message with the file, the line or link, and the expected and the found value.
Irrelevant attributes, such as the colours of a drawing, are ignored.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from difflib import get_close_matches
from itertools import islice, pairwise
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final
from xml.etree import ElementTree

from tclearn.crypto.keys.identity import NodeId
from tclearn.datasets.files.encodings import recognise_unicode
from tclearn.text import fold_text, split_words

from ..errors import ScenarioError, sanitise_input
from ..inputs.input_files import read_bytes, read_file
from ..inputs.pinning import file_input
from ..mistakes import Path as YamlPath
from ..names.hints import suggestion
from ..names.site_names import hospital_name
from ..schema import units
from .delay_files import read_delays
from .delay_tables import count_trips
from .delay_units import choose_unit, find_unit_column
from .latency_tables import read_latencies
from .network import (
    DELAYS_SUFFIXES,
    EDGES_MAX,
    GRAPH_SUFFIXES,
    Constant,
    Edge,
    Empirical,
    Latency,
    LinkSection,
    Lognormal,
    NetworkSection,
)
from .network_checks import find_absent_links, problems_in_edges
from .physical_links import Attributes, propagation_us, speed_bits_per_s

if TYPE_CHECKING:
    import networkx as nx

GRAPH_SIZE_MAX: Final = 32 * 2**20
"""The largest graph, in bytes."""

_TAGS_MAX: Final = 400_000
"""The most tags in GraphML. It allows for `EDGES_MAX` links with a latency each. Parsers need about
a thousand bytes per tag."""

_WORDS_MAX: Final = 1_000_000
"""The most words in GML, for the same number of links."""

_GML_WORD: Final = re.compile(r"[^\s\[\]]+")

_GML_GRAPH: Final = re.compile(r"^[ \t]*graph\s*\[", re.MULTILINE)

_GML_MANTISSA: Final = re.compile(r'"[^"]*"|#.*|(?<![\w.])(\d+)(?=[eE][+-]?\d)')
"""A string, a comment, or a whole number before an exponent."""

_XML_ENCODING: Final = re.compile(rb"""\s*<\?xml[^>]*encoding=["']([\w-]+)""")

_ATTRIBUTES: Final = {
    **dict.fromkeys(("latency", "delay"), "latency"),
    **dict.fromkeys(("loss", "packet loss", "packetloss", "loss rate"), "loss"),
    "jitter": "jitter",
    "bandwidth": "bandwidth",
}
"""The supported attributes of an edge, by their `tclearn.text.fold_text` names."""

_TRIP_WORDS: Final = frozenset(
    {"rtt", "srtt", "avgrtt", "ping", "round", "trip", "roundtrip", "one", "way", "oneway"}
    | {"time", "delay", "latency", "avg", "average", "mean", "median"}
)
"""The words allowed in the name of a typical delay; they exclude `rtt_max` and `ping_count`."""

HOST_BANDWIDTHS: Final = ("host_bandwidth_up", "host_bandwidth_down")
"""Attributes of a node in the graphs of the Shadow simulator."""


_DEFAULTS: Final = NetworkSection()


def read_graph(
    path: Path, hospitals: Sequence[str], network: NetworkSection = _DEFAULTS
) -> tuple[Edge, ...]:
    """Read the links of the hospitals from a GraphML or GML file.

    A node names its hospital by its attribute ``name``, or else by its id (GraphML) or label (GML).
    An edge may have a ``latency`` (a number of ms, or text such as ``50 ms``), a ``jitter`` (its
    standard deviation, which makes it lognormal), a ``loss`` and a ``bandwidth``; in GraphML, the
    default of such a key applies to every edge without a value. A name may carry its unit, as in
    ``delay (s)``. Self-loops are skipped: a hospital sends nothing to itself. Of parallel links,
    that with the least latency and then the highest bandwidth is kept. Lengths and link speeds
    stand in for a latency and a bandwidth that neither the edge nor the `network` gives. An ``rtt``
    is twice the latency.

    Raises:
        ScenarioError: The file is not such a graph.
    """
    graph = parse_graph(path)
    if graph.is_directed():
        raise ScenarioError(f"{path}: expected an undirected graph, found a directed one")
    if graph.number_of_edges() > EDGES_MAX:
        raise ScenarioError(f"{path}: expected at most {EDGES_MAX} edges, found more")
    names = name_nodes(graph, path, hospitals)
    parallel: dict[tuple[str, str], list[LinkSection]] = {}
    for *ends, attributes in graph.edges(data=True):
        first, second = sorted(names[end] for end in ends)
        if first != second:
            nodes = [graph.nodes[end] for end in ends]
            link = _read_link(attributes, nodes, network, f"{path}: {first} - {second}")
            parallel.setdefault((first, second), []).append(link)
    edges = tuple(
        Edge(NodeId(first), NodeId(second), min(links, key=_slowness))
        for (first, second), links in sorted(parallel.items())
    )
    for _, message in problems_in_edges(edges, hospitals):
        raise ScenarioError(f"{path}: {message}")
    return edges


def _slowness(link: LinkSection) -> tuple[float, int]:
    """The sort key of links: by latency, then by highest bandwidth; no latency sorts last."""
    match link.latency:
        case Constant(value_us=mean_us) | Lognormal(mean_us=mean_us):
            return mean_us, -(link.bandwidth_bits_per_s or 0)
        case _:
            return inf, -(link.bandwidth_bits_per_s or 0)


def check_files(network: NetworkSection, hospitals: Sequence[str]) -> tuple[YamlPath, str] | None:
    """Read every file that a network names.

    Returns:
        The YAML path and the error of the first invalid file, or None.
    """
    current_path: YamlPath = ("network", "graph")
    try:
        if network.graph_file is not None:
            edges = read_graph(network.graph_file, hospitals, network)
            if absent := next(find_absent_links(network, (edge[:2] for edge in edges)), None):
                return absent
        if network.latencies is not None:
            current_path = ("network", "latencies")
            read_latencies(Path(network.latencies), hospitals)
        for path, latency in latencies_in(network):
            current_path = path
            if isinstance(latency, Empirical) and latency.file is not None:
                read_delays(Path(latency.file))
    except ScenarioError as error:
        return current_path, str(error)
    return None


def adapt_to_graph_file(network: NetworkSection, hospitals: Sequence[str]) -> NetworkSection:
    """Return the network without its default uplink if a graph file gives every link a rate."""
    file = network.graph_file
    return network if file is None else network.adapt_uplink(read_graph(file, hospitals, network))


def files_in(network: NetworkSection) -> list[Path]:
    """Return every file that a network section names."""
    files = (network.graph_file, network.latencies, *list_delay_files(network))
    return [Path(file) for file in files if file]


def list_delay_files(network: NetworkSection) -> Iterator[Path]:
    """Yield the file of each empirical latency."""
    for _, latency in latencies_in(network):
        if isinstance(latency, Empirical) and latency.file:
            yield Path(latency.file)


def latencies_in(network: NetworkSection) -> list[tuple[YamlPath, Latency]]:
    """Return every latency of a network section with its YAML path."""
    latencies: list[tuple[YamlPath, Latency]] = [(("network", "latency"), network.latency)]
    if network.before_gst is not None and network.before_gst.latency is not None:
        latencies.append((("network", "before_gst", "latency"), network.before_gst.latency))
    for key, edges in network.listed_edges.items():
        for index, edge in enumerate(edges):
            latency = edge.link.latency
            if latency is not None:
                suffix = ("latency",) if isinstance(edge.own, LinkSection) else ()
                latencies.append((("network", key, index, 2, *suffix), latency))
    return latencies


def parse_graph(path: Path) -> "nx.Graph[Any]":
    """Return a graph file with all its attributes, or raise `ScenarioError`."""
    suffix = path.suffix.lower()
    with file_input(path).unchanged():
        try:
            return _parse_gml(path) if suffix == ".gml" else _parse_graphml(path)
        except ScenarioError:
            raise
        except Exception as error:  # networkx raises whatever its parsers raise
            reason = sanitise_input((str(error) or type(error).__name__).splitlines()[0])
            raise ScenarioError(f"{path}: not {suffix[1:].upper()}: {reason}") from None


def _parse_gml(path: Path) -> "nx.Graph[Any]":
    import networkx as nx  # heavy; most scenarios name no file

    text = read_file(path, str(path), GRAPH_SIZE_MAX)
    if next(islice(_GML_WORD.finditer(text), _WORDS_MAX, None), None):
        raise ScenarioError(f"{path}: expected at most {_WORDS_MAX} words, found more")

    # Published files have parallel links without declaring them, which networkx refuses.
    text = _GML_GRAPH.sub(r"\g<0> multigraph 1 ", text, count=1)
    # igraph writes 1e-05. Without a point, networkx reads 1, and a key `e`.
    text = _GML_MANTISSA.sub(lambda match: f"{match[1]}.0" if match[1] else match[0], text)
    graph: nx.Graph[Any] = nx.parse_gml(text, label=None)  # type: ignore[call-overload]  # stub
    return graph


def _parse_graphml(path: Path) -> "nx.Graph[Any]":
    import networkx as nx

    data = read_bytes(path, str(path), GRAPH_SIZE_MAX)
    if data.count(b"<") > _TAGS_MAX:
        raise ScenarioError(f"{path}: expected at most {_TAGS_MAX} tags, found more")
    # The XML parser lacks Asian code pages, and editors leave a declaration that no longer holds.
    declared = _XML_ENCODING.match(data)
    text = data.decode(recognise_unicode(data) or (declared[1].decode() if declared else "utf-8"))
    root = ElementTree.fromstring(text.lstrip())  # noqa: S314 (the parser that networkx uses)
    if len(root.findall(".//{*}graph")) > 1:
        raise ScenarioError(f"{path}: expected one graph, found several")  # the rest would be lost

    # Only in text does networkx accept a file that lacks the namespace of GraphML.
    graph: nx.Graph[Any] = nx.parse_graphml(ElementTree.tostring(root, encoding="unicode"))
    defaults = _edge_defaults(root)
    for *_, attributes in graph.edges(data=True):
        attributes.update(defaults | attributes)
    return graph


def _edge_defaults(root: ElementTree.Element) -> dict[str, str]:
    """Return the defaults of GraphML keys for edges; networkx omits those declared for `all`."""
    return {
        key.get("attr.name", ""): default
        for key in root.iterfind("{*}key")
        if key.get("for", "all") in ("edge", "all") and (default := key.findtext("{*}default"))
    }


def label_node(graph: "nx.Graph[Any]", node: object) -> str:
    """Return what the file calls a node."""
    attributes = graph.nodes[node]
    return str(attributes.get("name", attributes.get("label", node)))


def name_nodes(graph: "nx.Graph[Any]", path: Path, hospitals: Sequence[str]) -> dict[Any, str]:
    """Return the hospital of each node; each hospital is one node.

    The second node named `london` is `london-2`. Hospitals that have only numbers take the nodes in
    the order of the file.
    """
    names: dict[Any, str] = {}
    counts: Counter[str] = Counter()
    for node in graph:
        label = label_node(graph, node)
        name = label if label in hospitals else hospital_name(label) or label
        counts[name] += 1
        names[node] = name if counts[name] == 1 else f"{name}-{counts[name]}"
    are_numbered = all(re.fullmatch(r"hospital-\d+", hospital) for hospital in hospitals)
    if are_numbered and counts.keys().isdisjoint(hospitals):
        if len(names) != len(hospitals):
            raise ScenarioError(
                f"{path}: expected a node for each of {len(hospitals)} hospitals, "
                f"found {len(names)}; write 'hospitals: {len(names)}'"
            )
        return dict(zip(names, hospitals, strict=True))
    for node, name in names.items():
        if name not in hospitals:
            repeated = "; a repeated name gets a number, so add this one to 'hospitals'"
            advice = suggestion(name, hospitals) if name in counts else repeated
            raise ScenarioError(
                f"{path}: node '{sanitise_input(str(node))}': unknown hospital "
                f"'{sanitise_input(name)}'{advice}"
            )
    ordered = sorted(names.values())
    for first, second in pairwise(ordered):
        if first == second:
            raise ScenarioError(f"{path}: two nodes are named '{first}'")
    for hospital in hospitals:
        if hospital not in ordered:
            raise ScenarioError(
                f"{path}: expected a node for each hospital, found none for '{hospital}'"
            )
    return names


def supported_attributes(attributes: Mapping[str, Any], place: str) -> dict[str, str]:
    """Return the name in the file of each supported attribute.

    Raises:
        ScenarioError: A name seems misspelled, or two names are synonyms.
    """
    supported: dict[str, str] = {}
    for key in attributes:
        name, _ = units.split_unit(str(key))
        attribute = _ATTRIBUTES.get(fold_text(name))
        if attribute is None:
            for near in get_close_matches(fold_text(name), _ATTRIBUTES.values(), n=1, cutoff=0.8):
                raise ScenarioError(
                    f"{place}: {sanitise_input(key)}: unknown key; did you mean '{near}'?"
                )
        elif key == attribute or attribute not in attributes:
            if attribute in supported:
                raise ScenarioError(
                    f"{place}: {sanitise_input(key)}: a second {attribute}; keep one"
                )
            supported[attribute] = key
    return supported


def _read_link(
    attributes: Attributes, nodes: Sequence[Attributes], network: NetworkSection, place: str
) -> LinkSection:
    """Read an edge; without a bandwidth of its own it has the lowest of its two hosts."""
    hosts = [node[key] for node in nodes for key in HOST_BANDWIDTHS if node.get(key)]
    supported, key = supported_attributes(attributes, place), ""
    try:
        mean = jitter = loss = None
        if (key := "latency") in supported:
            mean = _read_delay_us(attributes, supported[key])
        if (key := "jitter") in supported:
            jitter = _read_delay_us(attributes, supported[key])
        if (key := "loss") in supported:
            loss = _read_loss(_join_unit(attributes, supported[key]))
        key = "bandwidth"
        limits = [_join_unit(attributes, supported[key])] if key in supported else hosts
        bandwidth = min(map(_read_bandwidth, limits), default=None)
    except ScenarioError as error:
        raise ScenarioError(f"{place}: {key}: {error}") from None
    if mean is None:
        mean = _read_trip_us(attributes)
    if mean is None and network.regions is None and network.latency == _DEFAULTS.latency:
        mean = propagation_us(attributes, *nodes)
    if bandwidth is None and network.bandwidth_bits_per_s is None:
        bandwidth = speed_bits_per_s(attributes)
    if jitter is not None and not mean:
        raise ScenarioError(f"{place}: jitter: requires a latency above zero")
    return LinkSection.model_construct(
        latency=_read_latency(mean, jitter), loss_ppm=loss, bandwidth_bits_per_s=bandwidth
    )


def _join_unit(attributes: Attributes, key: str) -> str:
    """Return the value of an attribute with the unit in its name."""
    return f"{attributes[key]}{units.split_unit(key)[1]}"


def _read_delay_us(attributes: Attributes, key: str) -> int:
    """Return the edge attribute `key` as a time in microseconds.

    The edge's `unit` attribute applies only if it is a time unit, since it may also be that of a
    length or a speed.
    """
    unit_at = find_unit_column([*attributes])
    edge_unit = None if unit_at is None else units.time_unit(str([*attributes.values()][unit_at]))
    return units.parse_delay(str(attributes[key]), edge_unit or choose_unit(key))


def _read_trip_us(attributes: Attributes) -> int | None:
    """Return the one-way latency from an attribute such as `rtt`, or None. Halve round trips."""
    for key in sorted(attributes):
        name, unit = units.split_unit(key)
        trip_count = count_trips([name])
        # `rtt_min` is the least of several pings, and no typical time.
        if trip_count and split_words(name) <= _TRIP_WORDS and unit.lower() != "min":
            with suppress(ScenarioError):  # a ping may have failed; `file_notes` counts these
                return _read_delay_us(attributes, key) // trip_count
    return None


def _read_loss(text: str) -> int:
    """Return a loss in millionths; a measured one may have more digits."""
    with suppress(ValueError):
        if 0 <= float(text) <= 1:
            return round(float(text) * units.PPM)
    return units.parse_fraction(text)


def _read_latency(mean_us: int | None, jitter_us: int | None) -> Latency | None:
    if mean_us is None:
        return None
    if not jitter_us:
        return Constant.model_construct(distribution="constant", value_us=mean_us)
    return Lognormal.model_construct(
        distribution="lognormal", mean_us=mean_us, deviation_us=jitter_us
    )


def _read_bandwidth(value: object) -> int:
    bandwidth = units.parse_bandwidth(str(value))
    if bandwidth == 0:
        raise ScenarioError("expected more than zero")
    return bandwidth


FILE_SUFFIXES: Final[Mapping[YamlPath, tuple[str, ...]]] = {
    ("network", "graph"): GRAPH_SUFFIXES,
    ("network", "graph", "*", 2, "file"): DELAYS_SUFFIXES,
    ("network", "graph", "*", 2, "latency", "file"): DELAYS_SUFFIXES,
    ("network", "links", "*", 2, "file"): DELAYS_SUFFIXES,
    ("network", "links", "*", 2, "latency", "file"): DELAYS_SUFFIXES,
    ("network", "latencies"): DELAYS_SUFFIXES,
    ("network", "latency", "file"): DELAYS_SUFFIXES,
    ("network", "before_gst", "latency", "file"): DELAYS_SUFFIXES,
}
"""The fields of a network that may contain the path of a file, each with its suffixes; ``*`` is any
entry of a list.
"""
