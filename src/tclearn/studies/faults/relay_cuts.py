"""Finds the fewest crashes that cut a hospital off from its quorums, if crashes stop relaying.

On a sparse network graph, hospitals relay each other's messages. A few crashes can then disconnect
the graph (a vertex *cut*), and cause a halt with fewer hospitals than a blocking set has.
"""

from collections.abc import Iterator, Sequence, Set
from itertools import combinations
from typing import TYPE_CHECKING, Final

from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.crypto.keys.identity import NodeId

from ..errors import StudyError

if TYPE_CHECKING:
    import networkx as nx

_SETS_MAX: Final = 50_000
"""The most sets of crashed hospitals that are tried one by one."""


def order_by_cut(
    graph: "nx.Graph[str]", sets: QuorumSets, blocking_count: int
) -> tuple[NodeId, ...] | None:
    """Order all hospitals so that a smallest set whose crash causes a halt comes first.

    The result is None unless that set is smaller than `blocking_count`.

    Raises:
        StudyError: There are too many sets to try.
    """
    cuts = _list_candidates(graph, tuple(sets), blocking_count)
    cut = next((cut for cut in cuts if _halts(graph, sets, set(cut))), None)
    if cut is None:
        return None
    # The crash of the hospital that is cut off would end the halt, and mislead a bisection.
    order = list(cut)
    while running := [name for name in sets if name not in order]:
        halting = (name for name in running if _halts(graph, sets, {*order, name}))
        order.append(next(halting, running[0]))
    return tuple(order)


def _list_candidates(
    graph: "nx.Graph[str]", names: Sequence[NodeId], size_limit: int
) -> Iterator[Sequence[NodeId]]:
    """Yield the sets below a size that may disconnect the graph, the smallest first."""
    import networkx as nx

    # With names as nodes, the choice among equal cuts would depend on PYTHONHASHSEED.
    numbered = nx.relabel_nodes(graph, {name: index for index, name in enumerate(names)})
    smallest = [names[index] for index in sorted(nx.minimum_node_cut(numbered))]
    if len(smallest) < size_limit:
        yield smallest  # it halts, unless each island keeps its quorums or has none anyway
    sizes = range(len(smallest), size_limit)
    for number, cut in enumerate(cut for size in sizes for cut in combinations(names, size)):
        if number == _SETS_MAX:
            raise StudyError(
                f"faulty.placement: the fewest relays that halt {len(names)} hospitals were not "
                f"found; they are at least {len(cut)}: choose another placement"
            )
        yield cut


def _halts(graph: "nx.Graph[str]", sets: QuorumSets, crashed: Set[NodeId]) -> bool:
    """Whether no quorum is running, or a hospital cannot reach any of its running quorums."""
    import networkx as nx

    running = sets.keys() - crashed
    islands = nx.connected_components(graph.subgraph(running))
    quorums = (greatest_quorum(set(map(NodeId, island)), sets) for island in islands)
    deciding = {name for quorum in quorums for name in quorum}
    return not deciding or deciding != greatest_quorum(running, sets)
