"""What TCP adds to a transfer: packet headers, slow start, and a window that random loss limits.

A sender transmits one window of segments (a *flight*) per round trip. No constant is fitted; they
are Linux's defaults on Ethernet.

Sources: slow start and its restart as in RFC 5681, sections 3.1 and 4.1, with the initial window of
RFC 6928. Loss: M. Mathis, J. Semke, J. Mahdavi, T. Ott, The macroscopic behavior of the TCP
congestion avoidance algorithm, CCR 27(3), 1997.
"""

from math import inf, sqrt
from typing import Final

SEGMENT_BYTES: Final = 1448
"""The payload of a full packet."""
HEADER_BYTES: Final = 66
"""The headers of Ethernet, IPv4 and TCP with timestamps."""
INITIAL_WINDOW: Final = 10
"""The segments of the first flight."""
_TIMEOUT_MIN_US: Final = 200_000
"""The retransmission timeout exceeds the round-trip time by this much."""
_WINDOW_MAX: Final = 2**30 // SEGMENT_BYTES
"""The largest window that TCP can announce, in segments (RFC 7323)."""


def count_segments(size_bytes: int) -> int:
    """Return the number of packets of a message."""
    return -(-size_bytes // SEGMENT_BYTES) or 1


def add_headers(size_bytes: int) -> int:
    """Return the bytes that a message takes on a link."""
    return size_bytes + HEADER_BYTES * count_segments(size_bytes)


def limit_window(loss: float) -> int:
    """Return the segments per round trip that a connection sustains if it loses packets."""
    return min(_WINDOW_MAX, round(sqrt(1.5 / loss))) if loss else _WINDOW_MAX


def count_round_trips(segment_count: int, loss: float) -> int:
    """Return how many round trips the last of some segments waits on a new connection."""
    window_max = limit_window(loss)
    left, window, round_trips = segment_count, INITIAL_WINDOW, 0
    while window < min(left, window_max):
        left, window, round_trips = left - window, 2 * window, round_trips + 1
    return round_trips + (left - 1) // window_max


class Connection:
    """The congestion window of one direction between two instances."""

    def __init__(self, round_trip_us: int, loss: float) -> None:
        """`loss` is the probability that the route loses a packet."""
        self._round_trip_us = round_trip_us
        self._window_max = limit_window(loss)
        self._window_min = min(INITIAL_WINDOW, self._window_max)
        self.restart(-inf)

    def restart(self, time_us: float) -> None:
        """Reset the connection to its initial window at `time_us`, with nothing left to send."""
        self._window = self._window_min
        """The segments that the current flight may have."""
        self._used = 0
        """The segments that the current flight has so far."""
        self._flight_us = time_us
        """When the current flight began."""
        self.busy_until_us = time_us
        """When the last bit so far leaves the sender, who keeps this up to date."""

    def split(self, ready_us: float, size_bytes: int) -> list[tuple[float, int]]:
        """Split a message into flights (one per round trip), as (earliest start, wire bytes)."""
        if ready_us >= self._flight_us + (self._round_trip_us if self._used else 0):
            self._begin_flight(ready_us)
            idle_us = ready_us - self.busy_until_us
            if self._window > self._window_min and idle_us > 0:
                halvings = int(idle_us // (self._round_trip_us + _TIMEOUT_MIN_US))
                self._window = max(self._window_min, self._window >> halvings)

        flights = []
        left = count_segments(size_bytes)
        left_bytes = add_headers(size_bytes)
        while (room := self._window - self._used) < left:
            if room:
                flight_bytes = room * (SEGMENT_BYTES + HEADER_BYTES)
                flights.append((max(ready_us, self._flight_us), flight_bytes))
                left, left_bytes, self._used = left - room, left_bytes - flight_bytes, self._window
            self._begin_flight(self._flight_us + self._round_trip_us)
        self._used += left
        flights.append((max(ready_us, self._flight_us), left_bytes))
        return flights

    def _begin_flight(self, time_us: float) -> None:
        # As in Linux, the window grows only to twice what the sender has used of it.
        if 2 * self._used > self._window:
            self._window = min(2 * self._used, self._window_max)
        self._flight_us, self._used = time_us, 0
