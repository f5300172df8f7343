"""The trust graph of a run, with its Byzantine, convicted and excluded hospitals."""

from collections.abc import Mapping, Sequence
from math import cos, pi, sin
from typing import Final

from tclearn.config.faults import Crash, Poison
from tclearn.config.quorum_sets import declared_quorum_sets
from tclearn.config.scenario import Scenario
from tclearn.consensus.quorums.sets import QuorumSet, nodes_of
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.parts import Role, Table
from tclearn.ledger.audit.attribution import ProvenFault
from tclearn.simulation.adversaries import lying_hospitals, stopping_hospitals

from .blocks import ReplicaBlocks, find_excluded
from .chart import Graph, GraphNode, Symbol

FORCES_MAX: Final = 150
"""The most nodes with a force-directed layout; more are placed on a circle."""
EDGES_MAX: Final = 12_000
"""The most lines of the drawing."""

_KINDS: Final[Mapping[str, tuple[str, Role, Symbol]]] = {
    "convicted": ("proven faulty", "rejected", "cross"),
    "excluded": ("excluded by a quorum", "undecided", "square"),
    "quarantined": ("quarantined", "undecided", "square"),
    "lies": ("Byzantine", "rejected", "diamond"),
    "poisons": ("poisons its updates", "local", "diamond"),
    "stops": ("stops or crashes", "neutral", "square"),
    "honest": ("follows the protocol", "global", "circle"),
}
"""The styles of hospitals; the first that applies is used."""


def trust_chart(
    scenario: Scenario,
    expanded: Scenario,
    replica: ReplicaBlocks | None,
    charged: Sequence[ProvenFault],
) -> Graph:
    """Draw the trust graph of a scenario.

    Args:
        expanded: The scenario with every split expanded into faults.
        replica: The source of exclusions and quarantines; None if no replica can be read.
        charged: The hospitals that the audit proves faulty.
    """
    hospitals = scenario.founders
    quorum_sets = declared_quorum_sets(scenario.protocol, hospitals)
    excluded, quarantined = find_excluded(replica)
    crashed = {fault.hospital for fault in expanded.faults if isinstance(fault, Crash)}
    sets = {
        "convicted": {each.node for each in charged},
        "excluded": excluded.keys(),
        "quarantined": quarantined.keys(),
        "lies": lying_hospitals(expanded.faults),
        "poisons": {fault.hospital for fault in expanded.faults if isinstance(fault, Poison)},
        "stops": stopping_hospitals(expanded.faults) | crashed,
    }
    number = {hospital: index for index, hospital in enumerate(hospitals)}
    edges = tuple(
        (number[hospital], number[other])
        for hospital in hospitals
        for other in dict.fromkeys(nodes_of(quorum_sets[hospital]))
        if other != hospital and other in number
    )[:EDGES_MAX]
    places = _places(hospitals, edges, _groups(hospitals, quorum_sets))
    points = []
    for hospital, (x, y) in zip(hospitals, places, strict=True):
        kind = next((name for name, nodes in sets.items() if hospital in nodes), "honest")
        words, role, symbol = _KINDS[kind]
        notes = [f"trusts {_words(quorum_sets[hospital])}"]
        notes += [f"{_KINDS[name][0]}" for name, nodes in sets.items() if hospital in nodes]
        notes += [f"excluded for {excluded[hospital]}"] if hospital in excluded else []
        notes += [f"quarantined: {quarantined[hospital]}"] if hospital in quarantined else []
        notes += [f"the audit: {each.code}" for each in charged if each.node == hospital]
        points.append(GraphNode(hospital, x, y, words, role, symbol, "\n".join(notes)))
    return Graph(
        "trust",
        "Trust graph",
        f"A line joins a hospital with the members of its quorum set. {_rule(scenario)}",
        tuple(points),
        edges,
    )


def _rule(scenario: Scenario) -> str:
    protocol = scenario.protocol
    if protocol.authority is not None:
        return f"All hospitals trust only {protocol.authority}."
    match protocol.rule:
        case "majority":
            return "Each hospital requires more than half of all hospitals."
        case "two-thirds":
            return "Each hospital requires more than two thirds of all hospitals."
        case "quorum-sets":
            return "Each hospital declares its own quorum set."
        case "quorum":
            return f"Each hospital requires any {protocol.quorum} hospitals."
        case share:
            return f"Each hospital requires more than {share} of all hospitals."


def _words(quorum_set: QuorumSet) -> str:
    entries = [*quorum_set.validators, *(f"({_words(each)})" for each in quorum_set.inner_sets)]
    shown = ", ".join(entries[:8]) + (f" and {len(entries) - 8} more" if len(entries) > 8 else "")
    return f"{quorum_set.threshold} of {len(entries)}: {shown}"


def quorum_set_table(scenario: Scenario) -> Table:
    """One row for each quorum set, with the hospitals that declare it."""
    owners: dict[str, list[str]] = {}
    quorum_sets = declared_quorum_sets(scenario.protocol, scenario.founders)
    for hospital in scenario.founders:
        owners.setdefault(_words(quorum_sets[hospital]), []).append(hospital)
    everybody = len(owners) == 1 and len(scenario.founders) > 1
    rows = tuple(
        ("everybody" if everybody else ", ".join(names), words) for words, names in owners.items()
    )
    return Table(("hospitals", "quorum set"), rows, key="quorum-sets", title="Quorum sets")


def _groups(
    hospitals: tuple[NodeId, ...], quorum_sets: Mapping[NodeId, QuorumSet]
) -> list[list[int]]:
    """Group hospitals by the inner sets of all quorum sets; other hospitals are alone.

    The result is empty if there are no inner sets, or if they overlap.
    """
    number = {hospital: index for index, hospital in enumerate(hospitals)}
    groups = dict.fromkeys(
        tuple(sorted(number[node] for node in nodes_of(inner) if node in number))
        for quorum_set in quorum_sets.values()
        for inner in quorum_set.inner_sets
    )
    members = [index for group in groups for index in group]
    if not groups or len(members) != len(set(members)):
        return []
    return [*map(list, groups), *([index] for index in number.values() if index not in members)]


def _places(
    hospitals: tuple[NodeId, ...], edges: tuple[tuple[int, int], ...], groups: list[list[int]]
) -> list[tuple[float, float]]:
    """Positions on a circle, by group; without groups, by trust edges if those differ."""
    count = len(hospitals)
    if groups:
        return _lay_out_groups(groups, count)
    circle = [(sin(2 * pi * index / count), cos(2 * pi * index / count)) for index in range(count)]
    alike = len(edges) in (count * (count - 1), count - 1)  # all trust all, or all trust one
    if alike or not 3 <= count <= FORCES_MAX:
        return circle
    import networkx as nx

    graph: nx.Graph[int] = nx.Graph()
    graph.add_nodes_from(range(count))
    graph.add_edges_from(edges)
    start = dict(enumerate(circle))
    positions = nx.spring_layout(graph, pos=start, seed=0, iterations=200, k=2.2 / count**0.5)
    return [(float(positions[index][0]), float(positions[index][1])) for index in range(count)]


def _lay_out_groups(groups: list[list[int]], count: int) -> list[tuple[float, float]]:
    """A small circle for each group, on a large one."""
    places = [(0.0, 0.0)] * count
    small = min(0.34, 1.2 * pi / (2 * len(groups)))
    for at, group in enumerate(groups):
        turn = 2 * pi * at / len(groups)
        radius = small if len(group) > 1 else 0.0
        for index, node in enumerate(group):
            angle = turn + 2 * pi * index / len(group)
            x = sin(turn) + radius * sin(angle)
            places[node] = (x, cos(turn) + radius * cos(angle))
    return places
