"""Routes around crashed hospitals, for networks in which a crashed hospital relays nothing.

Messages take the best route around the hospitals that are down. Where there is none, the crashes
act as a partition that holds messages.
"""

from collections.abc import Iterator, Sequence
from itertools import permutations
from typing import TYPE_CHECKING, NamedTuple

from tclearn.config.faults import Crash, Partition, hospital_of

from .topology import Route, Routes

if TYPE_CHECKING:
    import networkx as nx


class _Period(NamedTuple):
    """A time in which the same hospitals are up."""

    start_us: int
    end_us: int | None
    routes: Routes
    islands: Sequence[set[str]]
    """The groups of running hospitals that can reach each other."""


class Detours:
    """The routes of a graph over time, as hospitals crash and recover."""

    def __init__(self, graph: "nx.Graph[str]", crashes: Sequence[Crash]) -> None:
        import networkx as nx

        changes_us = {at or 0 for crash in crashes for at in (crash.at_us, crash.recover_us)}
        starts_us = sorted({0, *changes_us})
        self._periods: list[_Period] = []
        """The periods of constant routes, in order and without gaps, from time 0. The last has no
        end."""
        for start_us, end_us in zip(starts_us, [*starts_us[1:], None], strict=True):
            down = {crash.hospital for crash in crashes if crash.period.covers(start_us)}
            running = graph.subgraph(set(graph) - down)
            islands = sorted(nx.connected_components(running), key=min)
            self._periods.append(_Period(start_us, end_us, Routes(running), islands))

    def between(self, sender: str, receiver: str) -> list[tuple[int, Route]]:
        """Return each route of a pair, with the time from which new messages take it."""
        changes: list[tuple[int, Route]] = []
        since_us = 0
        for period in self._periods:
            if not any({sender, receiver} <= island for island in period.islands):
                continue  # the messages of this period wait for the next route
            route = period.routes.between(sender, receiver)
            if not changes or changes[-1][1] != route:
                changes.append((since_us, route))
            since_us = period.end_us or 0
        return changes

    def routes_during(
        self, sender: str, receiver: str, start_us: int, end_us: int | None
    ) -> Iterator[Route]:
        """Yield the routes that connect a pair between two times; an end of None means for ever."""
        for period in self._periods:
            is_earlier = period.end_us is not None and period.end_us <= start_us
            is_later = end_us is not None and end_us <= period.start_us
            is_connected = any({sender, receiver} <= island for island in period.islands)
            if is_connected and not (is_earlier or is_later):
                yield period.routes.between(sender, receiver)

    def partitions(self, instances: Sequence[str]) -> tuple[Partition, ...]:
        """Return the partitions of `instances` that arise while crashed hospitals relay nothing."""
        return tuple(
            Partition.model_construct(
                kind="partition",
                groups=tuple(
                    tuple(instance for instance in instances if hospital_of(instance) in island)
                    for island in period.islands
                ),
                start_us=period.start_us,
                heal_us=period.end_us,
                drop=False,
            )
            for period in self._periods
            if len(period.islands) > 1
        )


def find_relays(graph: "nx.Graph[str]") -> set[str]:
    """Return the hospitals that lie on the route between two others."""
    routes = Routes(graph)
    return {relay for pair in permutations(graph, 2) for relay, _ in routes.between(*pair)[1:]}
