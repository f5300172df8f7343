"""The results of analysing a trust graph, each question with its own time limit."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from types import MappingProxyType
from typing import Final, Literal

from tclearn.config.capture import CaptureRisks, list_capture_risks
from tclearn.consensus.quorums.analysis import (
    Deadline,
    Fbas,
    GroupAnalysis,
    Minimum,
    SetFamily,
    UndecidedError,
    analyse_groups,
    can_split,
    core,
    disjoint_quorums,
    minimal_blocking_sets,
    minimal_quorums,
    minimal_splitting_sets,
    minimum_blocking_set,
    minimum_quorum,
    minimum_splitting_set,
    satisfiable,
)
from tclearn.crypto.keys.identity import NodeId

from .graph import TrustGraph, list_group_members

Question = Literal["intersection", "quorum", "halt", "split"]
"""The questions that can be asked alone."""

_SEARCHES: Final[Mapping[Question, Callable[[Fbas, Deadline], Minimum]]] = MappingProxyType(
    {
        "quorum": minimum_quorum,
        "halt": minimum_blocking_set,
        "split": minimum_splitting_set,
    }
)

NewDeadline = Callable[[], Deadline]
"""Returns a deadline for one question, starting now."""

QUESTION_COUNT = 11
"""The maximum number of questions that `analyse` asks, which share the time limit."""

_LISTED_NODES_MAX: Final = 24
"""The largest network whose splitting sets are also listed beyond its core."""


@dataclass(frozen=True, slots=True)
class ForkingGroups:
    """The groups of several nodes that can each split the network alone."""

    by_tag: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """The names of the groups, for each tag that has any."""
    complete: bool = True
    """Whether every group was tried in time."""


@dataclass(frozen=True, slots=True)
class QuorumAnalysis:
    """The answers to all questions about a trust graph."""

    graph: TrustGraph
    """The nodes and quorum sets that were analysed."""
    failed: frozenset[NodeId]
    """Nodes that are assumed to have failed."""
    satisfiable: frozenset[NodeId]
    """The nodes that some quorum contains."""
    core: frozenset[NodeId]
    """The nodes of the strongly connected components that contain a quorum."""
    intersection: bool | None
    """Whether every two quorums share a node; None if the time limit was reached."""
    disjoint: tuple[frozenset[NodeId], frozenset[NodeId]] | None
    """Two disjoint quorums, if any."""
    quorum: Minimum
    """A smallest quorum."""
    blocking: Minimum
    """A smallest blocking set."""
    splitting: Minimum
    """A smallest splitting set within the core."""
    splitting_whole: Minimum
    """A smallest splitting set among all satisfiable nodes."""
    quorums: SetFamily
    """The minimal quorums."""
    blocking_sets: SetFamily
    """The minimal blocking sets."""
    splitting_sets: SetFamily
    """The minimal splitting sets within the core."""
    groups: Mapping[NodeId, str] | None
    """The group of each node, if nodes were merged."""
    merged: GroupAnalysis | None
    """The minimal sets of groups."""
    forking_groups: ForkingGroups = field(default_factory=ForkingGroups)
    """The groups of any tag that can split the satisfiable nodes alone."""
    splitting_sets_whole: SetFamily | None = None
    """The minimal splitting sets among all satisfiable nodes; `complete` does not consider them.

    None if all those nodes are in the core, or if there are too many nodes.
    """
    capture: CaptureRisks | None = None
    """With `protocol.voters`, the chances that attackers capture a committee by lot, which
    elections and stake can change. The other answers then concern the first block."""

    @property
    def has_quorum(self) -> bool:
        """Whether the network has a quorum."""
        return bool(self.core)

    @property
    def groupings(self) -> dict[str, Mapping[NodeId, str]]:
        """The group of each node by each tag; the one by which nodes were merged comes first."""
        by_tag: dict[str, Mapping[NodeId, str]] = {
            tag: self.graph.groups(tag) for tag in self.graph.tags
        }
        if self.groups is None:
            return by_tag
        merged_tag = next((tag for tag in by_tag if by_tag[tag] == self.groups), "group")
        return {merged_tag: self.groups, **by_tag}

    @property
    def top_tier(self) -> frozenset[NodeId]:
        """The union of the minimal quorums."""
        return self.quorums.nodes

    @property
    def complete(self) -> bool:
        """Whether every question was answered in time."""
        smallest = (self.quorum, self.blocking, self.splitting, self.splitting_whole)
        families = [self.quorums, self.blocking_sets, self.splitting_sets]
        if self.merged is not None:
            families += [self.merged.quorums, self.merged.blocking, self.merged.splitting]
        return (
            self.intersection is not None
            and all(minimum.proved for minimum in smallest)
            and all(family.complete for family in families)
        )


def analyse(
    graph: TrustGraph,
    deadline: NewDeadline,
    failed: frozenset[NodeId] = frozenset(),
    groups: Mapping[NodeId, str] | None = None,
) -> QuorumAnalysis:
    """Answer all questions about a trust graph.

    Args:
        deadline: The time limit of one question.
        failed: Crashed nodes: they are in no quorum, and count towards no threshold.
        groups: The group of each node, to analyse groups as well.
    """
    fbas = graph.fbas(without=failed)
    satisfiable_fbas, core_fbas = satisfiable(fbas), core(fbas)
    intersection, disjoint = _check_intersection(core_fbas, deadline())
    analysis = QuorumAnalysis(
        graph=graph,
        failed=failed,
        satisfiable=satisfiable_fbas.members,
        core=core_fbas.members,
        intersection=intersection,
        disjoint=disjoint,
        quorum=minimum_quorum(core_fbas, deadline()),
        blocking=minimum_blocking_set(core_fbas, deadline()),
        splitting=minimum_splitting_set(core_fbas, deadline()),
        splitting_whole=minimum_splitting_set(satisfiable_fbas, deadline()),
        quorums=minimal_quorums(core_fbas, deadline()),
        blocking_sets=minimal_blocking_sets(core_fbas, deadline()),
        splitting_sets=minimal_splitting_sets(core_fbas, deadline()),
        groups=groups,
        merged=None if groups is None else analyse_groups(core_fbas, groups, deadline()),
        capture=None if graph.scenario is None else list_capture_risks(graph.scenario),
    )
    forking_groups = _find_forking_groups(analysis, satisfiable_fbas, deadline())
    analysis = replace(analysis, forking_groups=forking_groups)
    if len(analysis.core) < len(analysis.satisfiable) <= _LISTED_NODES_MAX:
        family = minimal_splitting_sets(satisfiable_fbas, deadline())
        analysis = replace(analysis, splitting_sets_whole=family)
    return analysis


def _find_forking_groups(analysis: QuorumAnalysis, fbas: Fbas, deadline: Deadline) -> ForkingGroups:
    """Find the groups, under every tag, whose nodes can fork the network without help."""
    liars_min = analysis.splitting_whole.lower
    if not analysis.intersection or liars_min is None:
        return ForkingGroups()  # it forks without any group, or never
    by_tag: dict[str, list[str]] = {}
    try:
        for tag, groups in analysis.groupings.items():
            for name, nodes in list_group_members(groups).items():
                if len(nodes) >= max(2, liars_min) and can_split(fbas, nodes, deadline):
                    by_tag.setdefault(tag, []).append(name)
    except UndecidedError:
        return ForkingGroups(by_tag, complete=False)
    return ForkingGroups(by_tag)


@dataclass(frozen=True, slots=True)
class QuorumAnswer:
    """The answer to one question."""

    question: Question
    core: frozenset[NodeId]
    """The nodes of the strongly connected components that contain a quorum."""
    intersection: bool | None = None
    """Whether every two quorums share a node; None if undecided in time, or not asked."""
    disjoint: tuple[frozenset[NodeId], frozenset[NodeId]] | None = None
    """Two disjoint quorums, if any."""
    smallest: Minimum | None = None
    """The smallest set that was asked for; a splitting set may split any satisfiable nodes."""
    splitting_core: Minimum | None = None
    """If a splitting set was asked for, a smallest one within the core."""
    satisfiable: frozenset[NodeId] = frozenset()
    """If a splitting set was asked for, the nodes that some quorum contains."""

    @property
    def settled(self) -> bool:
        """Whether the question was answered in time."""
        return self.intersection is not None if self.smallest is None else self.smallest.proved

    @property
    def bad(self) -> bool:
        """Whether the network is already halted or split."""
        if not self.core or self.disjoint is not None:
            return True
        return self.question == "split" and self.smallest == Minimum(frozenset(), 0)


def ask(
    graph: TrustGraph,
    question: Question,
    deadline: Deadline,
    failed: frozenset[NodeId] = frozenset(),
) -> QuorumAnswer:
    """Ask one question about a trust graph; the arguments are those of `analyse`."""
    fbas = graph.fbas(without=failed)
    core_fbas = core(fbas)
    if question == "intersection":
        return QuorumAnswer(question, core_fbas.members, *_check_intersection(core_fbas, deadline))
    in_core = _SEARCHES[question](core_fbas, deadline)
    if question != "split":
        return QuorumAnswer(question, core_fbas.members, smallest=in_core)

    # Every quorum contains one of the core, but fewer liars may split the nodes around it.
    whole = satisfiable(fbas)
    is_all_core = whole.members == core_fbas.members
    return QuorumAnswer(
        question,
        core_fbas.members,
        smallest=in_core if is_all_core else minimum_splitting_set(whole, deadline),
        splitting_core=in_core,
        satisfiable=whole.members,
    )


def _check_intersection(
    fbas: Fbas, deadline: Deadline
) -> tuple[bool | None, tuple[frozenset[NodeId], frozenset[NodeId]] | None]:
    try:
        disjoint = disjoint_quorums(fbas, deadline)
    except UndecidedError:
        return None, None
    return disjoint is None, disjoint
