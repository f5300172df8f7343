"""The parts of a network that can agree: satisfiable nodes, and components with a quorum.

Every minimal quorum lies in one strongly connected component of the trust graph, among the nodes
that some quorum contains (Lachowski 2019). Two components with a quorum each are two disjoint
quorums; so almost every analysis is about one component, the *core*.
"""

from collections.abc import Mapping

from .fbas import (
    Fbas,
    TrustStructure,
    bits,
    closure,
    lowest_bit,
    named_nodes,
    restrict,
    restrict_fbas,
)


def satisfiable(fbas: Fbas) -> Fbas:
    """The network of those nodes that some quorum contains."""
    return restrict_fbas(fbas, closure(fbas.trust, fbas.trust.members))


def core(fbas: Fbas) -> Fbas:
    """The network of the components that contain a quorum; empty if there is none."""
    mask = 0
    for component in quorum_components(fbas.trust):
        mask |= component
    return restrict_fbas(fbas, mask)


def quorum_components(trust: TrustStructure) -> tuple[int, ...]:
    """The greatest quorum of each strongly connected component that has one, by lowest node."""
    satisfiable_trust = restrict(trust, closure(trust, trust.members))
    quorums = (closure(trust, component) for component in _components(satisfiable_trust))
    return tuple(sorted(filter(None, quorums), key=lowest_bit))


def _components(trust: TrustStructure) -> list[int]:
    """The strongly connected components of the graph in which a node points to those it names."""
    successors: dict[int, int] = {}
    for level, owners in trust.demands:
        targets = named_nodes(level)
        for index in bits(owners):
            successors[index] = targets
    return _tarjan(successors)


def _tarjan(successors: Mapping[int, int]) -> list[int]:
    """Strongly connected components as masks, by Tarjan's algorithm without recursion.

    `successors` maps the position of each node to the mask of the nodes that it points to.
    """
    order: dict[int, int] = {}
    lowlink: dict[int, int] = {}
    stack: list[int] = []
    on_stack = 0
    seen = 0
    components: list[int] = []
    for root in successors:
        if root in order:
            continue
        path = [root]
        while path:
            node = path[-1]
            if node not in order:
                order[node] = len(order)
                lowlink[node] = order[node]
                seen |= 1 << node
                stack.append(node)
                on_stack |= 1 << node
            unvisited = successors[node] & ~seen
            if unvisited:
                path.append(next(bits(unvisited)))
                continue

            # All successors are done. A node that reaches no earlier one is a component's root.
            path.pop()
            for successor in bits(successors[node] & on_stack):
                lowlink[node] = min(lowlink[node], lowlink[successor])
            if lowlink[node] == order[node]:
                component = 0
                while not component & (1 << node):
                    component |= 1 << stack.pop()
                on_stack &= ~component
                components.append(component)
    return components
