"""The analysis of a trust graph as one HTML file: its answers, and its quorum sets as a picture.

The *core* is the nodes that belong to some minimal quorum. A *blocking set* can halt the network by
failing, and a *splitting set* can fork it by lying.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from tclearn.analysis.quorums.capture import tabulate_capture
from tclearn.analysis.quorums.graph import TrustNode
from tclearn.analysis.quorums.report import QuorumAnalysis
from tclearn.analysis.quorums.words import describe_analysis, describe_forking_groups
from tclearn.consensus.quorums.analysis import Minimum
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.parts import Table

from .charts.chart import ChartNode, NodeKind, QuorumChart
from .page.document import render
from .page.parts import Page, PageSection, Verdict
from .page.trust_player import NODES_MAX, TrustPart

_KINDS: Final = (
    NodeKind("in a smallest splitting set of the core", "rejected", "cross"),
    NodeKind("in a smallest blocking set", "undecided", "diamond"),
    NodeKind("in the core", "global", "circle"),
    NodeKind("in some quorum", "neutral", "square"),
    NodeKind("in no quorum", "faint", "triangle"),
)
"""The styles of nodes; the first that applies is used."""

_TOO_SLOW: Final = "The time limit was reached."


def render_quorum_page(report: QuorumAnalysis) -> str:
    """Return an analysis of quorum sets as an HTML page."""
    facts = (
        ("nodes", str(len(report.graph.members))),
        ("smallest blocking set", _size(report.blocking)),
        ("smallest splitting set", _size(report.splitting_whole)),
    )
    words = "An inner box counts as one entry. The core comes first."
    answers = tuple((sentence,) for sentence in describe_analysis(report))
    section = PageSection(
        "trust",
        "Trust graph",
        "",
        (Table(("",), answers, key="answers", title="Answers"), _chart_quorum_sets(report, words)),
    )

    sections = [_build_player(report), section]
    if report.capture is not None:
        sections.insert(0, PageSection("voters", "Voters", "", (tabulate_capture(report.capture),)))
    return render(
        Page(
            kicker="tclearn · quorums",
            title=Path(report.graph.source).name,
            verdict=_verdict(report),
            facts=facts,
            sections=tuple(filter(None, sections)),
        )
    )


def _build_player(report: QuorumAnalysis) -> PageSection | None:
    """The interactive view of faults in the core; None if the core is empty or too large."""
    core = [member.node for member in report.graph.members if member.node in report.core]
    if not 1 <= len(core) <= NODES_MAX:
        return None
    names = report.graph.names()
    sets = {node: report.graph.quorum_sets[node] for node in core}
    part = TrustPart(
        names={node: names[node] for node in core},
        quorum_sets={
            node: quorum_set for node, quorum_set in sets.items() if quorum_set is not None
        },
        kinds=tuple((node_kind.name, node_kind.role) for node_kind in _KINDS[:3]),
        kind={node: _kind(report, node) for node in core},
        groups={
            tag: {node: groups[node] for node in core} for tag, groups in report.groupings.items()
        },
    )
    words = (
        "Click a node of the core once to crash it, twice to make it Byzantine. Colours show one "
        "smallest set of each kind; others of the same size may exist."
    )
    return PageSection("try", "Crashed and Byzantine nodes", words, (part,))


def _verdict(report: QuorumAnalysis) -> Verdict:
    """Return the headline: the worst finding; good only if no node or group can fork alone."""
    if not report.has_quorum:
        return Verdict("bad", "There is no quorum", "The network cannot decide.")
    if report.intersection is None:
        return Verdict("unsure", "Quorum intersection is undecided", _TOO_SLOW)
    if not report.intersection:
        return Verdict("bad", "Two quorums are disjoint", "They can decide differently.")

    if report.capture is not None:
        lottery = report.capture.lottery
        reason = f"{lottery.halting} of its voters can halt it, and {lottery.forking} can fork it."
        return Verdict("warning", "A committee decides each block", reason)

    # Intersection protects only if one of the shared nodes is honest.
    splitting = report.splitting_whole
    if splitting.members is not None and len(splitting.members) == 1:
        (node,) = splitting.members
        reason = f"Every two quorums share a node, but {report.graph.names()[node]} may be the one."
        return Verdict("warning", "One node can fork the network", reason)
    if report.forking_groups.by_tag:
        tag = next(iter(report.forking_groups.by_tag))
        reason = " ".join(["Every two quorums share a node.", *describe_forking_groups(report)])
        return Verdict("warning", f"One {tag} can fork the network", reason)

    if not report.forking_groups.complete or (splitting.lower is not None and splitting.lower < 2):
        return Verdict("unsure", "One node or group may be able to fork the network", _TOO_SLOW)
    tried = " or ".join(["node", *report.groupings])
    return Verdict(
        "good", "Every two quorums share a node", f"No single {tried} can fork the network."
    )


def _size(minimum: Minimum) -> str:
    if minimum.upper is None:
        return "none" if minimum.proved else "undecided"
    return str(minimum.upper) if minimum.proved else f"at most {minimum.upper}"


def _chart_quorum_sets(report: QuorumAnalysis, about: str) -> QuorumChart:
    names = report.graph.names()
    members = sorted(
        report.graph.members,
        key=lambda candidate: (
            candidate.node not in report.core,
            candidate.node not in report.satisfiable,
        ),
    )
    tags = report.graph.tags
    box_tag = report.graph.organisation_tag or next(iter(report.graph.declared_tags), "")
    nodes = {
        member.node: ChartNode(
            names[member.node],
            _KINDS[_kind(report, member.node)],
            _note(member, tags),
            member.attributes.get(box_tag, ""),
        )
        for member in members
    }
    return QuorumChart(
        key="trust",
        title="Quorum sets",
        about=about,
        nodes=nodes,
        quorum_sets=report.graph.quorum_sets,
    )


def _kind(report: QuorumAnalysis, node: NodeId) -> int:
    sets = (
        report.splitting.members or frozenset(),
        report.blocking.members or frozenset(),
        report.core,
        report.satisfiable,
    )
    return next((number for number, nodes in enumerate(sets) if node in nodes), len(sets))


def _note(member: TrustNode, tags: Sequence[str]) -> str:
    shown = [str(member.node)] if member.node != member.name else []
    present_keys = (key for key in tags if key in member.attributes)
    return "\n".join([*shown, *(f"{key}: {member.attributes[key]}" for key in present_keys)])
