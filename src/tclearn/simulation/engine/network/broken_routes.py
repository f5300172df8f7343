"""Finds the pairs of hospitals that cannot reach each other although no fault names them.

This happens if their route has a *dead* link, which loses every message, or depends on a crashed
hospital to relay messages. Runs use it to explain lost rounds.
"""

from collections.abc import Sequence

from tclearn.config.faults import Partition

from . import Links
from .relays import Detours
from .topology import Link, is_dead


class BrokenRoutes:
    """Finds the routes that a dead link or a crashed relay breaks, to explain lost rounds."""

    def __init__(self, links: Links) -> None:
        graph = links.graph
        edges = {} if graph is None else graph.edges
        self.dead_links: list[Link] = [link for link, edge in edges.items() if is_dead(edge)]
        """The links that lose every message, each in one direction."""
        self._dead = {frozenset(link): link for link in self.dead_links}
        crashes = () if links.section.relays_when_crashed else links.disturbances.crashes
        self._detours = None
        """Finds detours for broken routes; None if no route can break."""
        if graph is not None and (crashes or self.dead_links):
            self._detours = Detours(graph, crashes)

    def list_separations(self, instances: Sequence[str]) -> tuple[Partition, ...]:
        """The partitions that arise because crashed hospitals relay nothing."""
        return () if self._detours is None else self._detours.partitions(instances)

    def find_dead_link(self, sender: str, receiver: str, time_us: int) -> Link | None:
        """The first dead link on the route between two hospitals at some time, if it has one."""
        if self._detours is None or not self._dead:
            return None
        routes = self._detours.routes_during(sender, receiver, time_us, time_us + 1)
        crossed = (frozenset(link) for route in routes for link in route)
        return next((self._dead[ends] for ends in crossed if ends in self._dead), None)
