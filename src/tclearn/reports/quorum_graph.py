"""A trust graph as a picture in one HTML file.

The core is on the inner ring, the other nodes of a quorum on the next, the rest outside. Neighbours
on a ring belong to one organisation. A line joins a node with the nodes of its quorum set.
"""

from collections.abc import Iterator
from math import cos, pi, sin
from pathlib import Path
from typing import Final

from tclearn.analysis.quorums.graph import ORGANISATION, TrustNode
from tclearn.analysis.quorums.report import QuorumAnalysis
from tclearn.analysis.quorums.words import describe_analysis
from tclearn.consensus.quorums.analysis import Minimum
from tclearn.consensus.quorums.sets import nodes_of
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.parts import Role, Table

from .chart import Graph, GraphNode, Symbol
from .document import render
from .page_parts import Page, PageSection, Verdict
from .trust_player import NODES_MAX, TrustPart

LINES_MAX: Final = 20_000
"""The most lines in a picture; those from the core come first."""

_KINDS: Final[tuple[tuple[str, Role, Symbol], ...]] = (
    ("in a smallest splitting set", "rejected", "cross"),
    ("in a smallest blocking set", "undecided", "diamond"),
    ("in the core", "global", "circle"),
    ("in some quorum", "neutral", "circle"),
    ("in no quorum", "faint", "circle"),
)
"""The styles of nodes; the first that applies is used."""


def render_quorum_page(report: QuorumAnalysis) -> str:
    """Render an analysis as a page.

    Raises:
        ReportError: vl-convert is not installed.
    """
    facts = (
        ("nodes", str(len(report.graph.members))),
        ("smallest blocking set", _size(report.blocking)),
        ("smallest splitting set", _size(report.splitting)),
    )
    words = "A line joins a node with the members of its quorum set."
    answers = tuple((each,) for each in describe_analysis(report))
    section = PageSection(
        "trust",
        "Trust graph",
        words,
        (_graph(report), Table(("",), answers, key="answers", title="Answers")),
    )
    played = _build_player(report)
    return render(
        Page(
            "tclearn · quorums",
            Path(report.graph.source).name,
            "",
            "",
            _verdict(report),
            facts,
            (section,) if played is None else (played, section),
            (),
        )
    )


def _build_player(report: QuorumAnalysis) -> PageSection | None:
    """The interactive view of faults in the core; None if the core is empty or too large."""
    core = {each.node: each.attributes for each in report.graph.members if each.node in report.core}
    if not 1 <= len(core) <= NODES_MAX:
        return None
    names = report.graph.names()
    sets = {node: report.graph.quorum_sets[node] for node in core}
    part = TrustPart(
        {node: names[node] for node in core},
        {node: quorum_set for node, quorum_set in sets.items() if quorum_set is not None},
        tuple((words, role) for words, role, _ in _KINDS[:3]),
        {node: _kind(report, node) for node in core},
        {
            key: {node: attributes[key] for node, attributes in core.items() if key in attributes}
            for key in (ORGANISATION, "country", "isp")
            if any(key in attributes for attributes in core.values())
        },
    )
    words = (
        "Click a node of the core once to crash it, twice to make it Byzantine. Colours show one "
        "smallest set of each kind; others of the same size may exist."
    )
    return PageSection("try", "Crashed and Byzantine nodes", words, (part,))


def _verdict(report: QuorumAnalysis) -> Verdict:
    match report.intersection:
        case True:
            return Verdict(
                "good",
                "Every two quorums share a node",
                "Without Byzantine nodes, no two nodes decide differently.",
            )
        case False:
            return Verdict("bad", "Two quorums are disjoint", "They can decide differently.")
        case None:
            return Verdict(
                "unsure", "Quorum intersection is undecided", "The time limit was reached."
            )


def _size(minimum: Minimum) -> str:
    return "undecided" if minimum.members is None else str(len(minimum.members))


def _graph(report: QuorumAnalysis) -> Graph:
    names = report.graph.names()
    members = {each.node: each for each in report.graph.members}
    places = dict(_places(report))
    points = tuple(
        GraphNode(names[node], x, y, *_KINDS[_kind(report, node)], note=_note(members[node]))
        for node, (x, y) in places.items()
    )
    number = {node: index for index, node in enumerate(places)}
    return Graph("trust", "", "", points, tuple(_edges(report, number))[:LINES_MAX])


def _kind(report: QuorumAnalysis, node: NodeId) -> int:
    sets = (
        report.splitting.members or frozenset(),
        report.blocking.members or frozenset(),
        report.core,
        report.satisfiable,
    )
    return next((number for number, nodes in enumerate(sets) if node in nodes), len(sets))


def _places(report: QuorumAnalysis) -> Iterator[tuple[NodeId, tuple[float, float]]]:
    """Positions on three rings, grouped by organisation."""
    rings: list[list[TrustNode]] = [[], [], []]
    for each in report.graph.members:
        ring = 0 if each.node in report.core else 1 if each.node in report.satisfiable else 2
        rings[ring].append(each)
    for radius, ring_members in zip((1.0, 1.8, 2.4), rings, strict=True):
        ring_members.sort(key=lambda each: (each.attributes.get(ORGANISATION, ""), each.name))
        for number, each in enumerate(ring_members):
            angle = 2 * pi * number / len(ring_members)
            yield each.node, (radius * cos(angle), radius * sin(angle))


def _edges(report: QuorumAnalysis, number: dict[NodeId, int]) -> Iterator[tuple[int, int]]:
    for each in sorted(report.graph.members, key=lambda each: each.node not in report.core):
        quorum_set = report.graph.quorum_sets[each.node]
        for other in dict.fromkeys(nodes_of(quorum_set)) if quorum_set else ():
            if other in number and other != each.node:
                yield number[each.node], number[other]


def _note(member: TrustNode) -> str:
    shown = [str(member.node)] if member.node != member.name else []
    present_keys = (key for key in (ORGANISATION, "country", "isp") if key in member.attributes)
    return "\n".join([*shown, *(f"{key}: {member.attributes[key]}" for key in present_keys)])
