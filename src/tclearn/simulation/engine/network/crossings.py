"""Finds the routes that cross a partition or firewall without being stopped by it.

Such a fault looks only at a message's sender and receiver. On a graph in which hospitals relay
messages, a route between two unaffected hospitals can therefore use a link that the fault should
have cut.
"""

from collections.abc import Iterator, Sequence
from itertools import permutations, product
from typing import TYPE_CHECKING

from tclearn.config.faults import Crash, Firewall, Partition, hospital_of

from .partitions import cuts_between, firewalls_between
from .relays import Detours
from .topology import Link

if TYPE_CHECKING:
    import networkx as nx


def find_crossings(
    graph: "nx.Graph[str]",
    instances: Sequence[str],
    fault: Partition | Firewall,
    crashes: Sequence[Crash],
) -> Iterator[tuple[str, str, Link]]:
    """Yield (sender, receiver, link) where an unaffected pair is routed over a link that is cut.

    `crashes` are those that take a relay down.
    """
    # Twins share their links, so a link is cut only if it is cut for both.
    open_pairs = {
        (hospital_of(sender), hospital_of(receiver))
        for sender, receiver in product(instances, repeat=2)
        if not _stops(fault, sender, receiver)
    }
    start_us, end_us = (
        (fault.start_us, fault.heal_us) if isinstance(fault, Partition) else (0, None)
    )
    detours = Detours(graph, crashes)
    for sender, receiver in permutations(graph, 2):
        if (sender, receiver) in open_pairs:
            for route in detours.routes_during(sender, receiver, start_us, end_us):
                yield from ((sender, receiver, link) for link in route if link not in open_pairs)


def _stops(fault: Partition | Firewall, sender: str, receiver: str) -> bool:
    if isinstance(fault, Partition):
        return bool(cuts_between([fault], sender, receiver))
    return bool(firewalls_between([fault], sender, receiver))
