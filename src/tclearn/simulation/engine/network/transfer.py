"""Computes a message's transfer time from TCP's window, the uplink, the route and the downlink.

A message travels in *flights*: the bursts that TCP sends, one per round trip. Without TCP, the
whole message is one flight.
"""

from collections.abc import Sequence
from copy import copy
from dataclasses import dataclass, replace
from math import ceil, inf
from typing import Final, TypeAlias

from .access_link import AccessLink
from .tcp import Connection

Loads: TypeAlias = tuple[tuple[int, int], ...]
"""Pairs (factor, bandwidth); each delays a message by size x factor / bandwidth microseconds."""

Flight: TypeAlias = tuple[float, float, int]
"""When the first and the last bit would arrive over a route without latency, and the bytes."""

Departure: TypeAlias = tuple[float, float, list[Flight]]
"""When the last bit of a message leaves, the time that the route's bandwidths add, its flights."""

_PIECE_BYTES: Final = 16_000
"""A flight that trickles in books the downlink in pieces of this size, and leaves gaps between."""
_PIECES_MAX: Final = 64
"""The most pieces of one flight; a larger flight has larger pieces."""


def load_us(loads: Loads, size_bytes: int) -> float:
    """Return the time that the bandwidths of a route add to a message."""
    time_us = 0.0
    for factor, bandwidth in loads:
        time_us += size_bytes * factor / bandwidth
    return time_us


@dataclass(frozen=True, slots=True)
class Transfer:
    """Everything that limits the rate from one instance to another, on one route."""

    loads: Loads = ()
    """The bandwidths of the route's links."""

    uplink: AccessLink | None = None
    """The link that the sender's channels share."""

    downlink: AccessLink | None = None
    """The link that the receiver's channels share."""

    connection: Connection | None = None
    """The state of TCP; None without it."""

    crashes_us: Sequence[int] = ()
    """The times at which the sender crashes, ascending; it loses what has not left by then."""

    latency_us: int = 0
    """The mean latency of the route."""

    def depart(self, now_us: int, ready_us: int, size_bytes: int) -> Departure | None:
        """Send a message from `ready_us` on; return None if the sender crashes before it left."""
        crash_us = inf
        if self.crashes_us:
            crash_us = next((at_us for at_us in self.crashes_us if at_us >= now_us), inf)
        departure = self._book_flights(now_us, ready_us, size_bytes, crash_us)
        if departure[0] <= crash_us:
            return departure
        if self.connection is not None:
            self.connection.restart(crash_us + 1)  # so the messages behind it are lost too
        return None

    def arrive(
        self, now_us: int, flights: Sequence[Flight], delay_us: float, earliest_us: float
    ) -> float:
        """Return when a message has passed the downlink; 0 if there is none.

        Each flight gets there `delay_us` after its own times, but not before `earliest_us`.
        """
        downlink, done_us = self.downlink, 0.0
        if downlink is None:
            return done_us
        for first_us, last_us, size_bytes in flights:
            piece_count = 1
            if size_bytes > _PIECE_BYTES and last_us - first_us > downlink.duration_us(size_bytes):
                piece_count = min(ceil(size_bytes / _PIECE_BYTES), _PIECES_MAX)
            for piece in range(piece_count):
                piece_us = first_us + delay_us + piece * (last_us - first_us) / piece_count
                ready_us = max(piece_us, earliest_us, done_us)
                _, done_us = downlink.book(now_us, ready_us, size_bytes / piece_count)
        return done_us

    def estimate_us(self, now_us: int, size_bytes: int) -> int:
        """Return the time that a message would take apart from its latency, if it were sent now."""
        trial = replace(
            self,
            uplink=self.uplink and self.uplink.copy(),
            downlink=self.downlink and self.downlink.copy(),
            connection=copy(self.connection),
        )
        left_us, route_us, flights = trial._book_flights(now_us, now_us, size_bytes, inf)
        done_us = trial.arrive(now_us, flights, self.latency_us, now_us) - self.latency_us
        return round(max(left_us - now_us + route_us, done_us - now_us))

    def _book_flights(
        self, now_us: int, ready_us: int, size_bytes: int, crash_us: float
    ) -> Departure:
        connection, uplink, loads = self.connection, self.uplink, self.loads
        parts = connection.split(ready_us, size_bytes) if connection else [(ready_us, size_bytes)]
        flights = []
        left_us: float = ready_us
        route_us = 0.0
        for release_us, flight_bytes in parts:
            first_us = last_us = max(release_us, left_us)
            if uplink is not None:
                first_us, last_us = uplink.book(now_us, first_us, flight_bytes, crash_us)
            if loads:  # the route may still be busy with the flight before
                route_us = max(0.0, route_us - (last_us - left_us)) + load_us(loads, flight_bytes)
            left_us = last_us
            flights.append((first_us, last_us + route_us, flight_bytes))
        if connection is not None and left_us > connection.busy_until_us:
            connection.busy_until_us = left_us
        return left_us, route_us, flights
