"""A hospital's uplink or downlink, whose rate all its messages share.

A transfer books the link when it is sent, for the earliest free time after its first bit gets
there. Later transfers fill the gaps between the bookings, so the link never idles while bits wait
for it. A message thus needs no event of the clock apart from its delivery.
"""

from bisect import bisect_left, bisect_right
from math import inf
from typing import Final, Self

MICROBITS: Final = 8_000_000
"""Bits in a byte times microseconds in a second."""


class AccessLink:
    """The times at which one direction of a hospital's connection to the network is busy."""

    def __init__(self, bits_per_s: int) -> None:
        self._bits_per_s = bits_per_s
        self._edges_us: list[float] = []
        """The start and the end of each busy period in turn, ascending. They are not rounded, so
        that many small messages add up exactly."""

    def copy(self) -> Self:
        """Return a link with the same bookings, on which a transfer can be tried out."""
        link = type(self)(self._bits_per_s)
        link._edges_us = self._edges_us.copy()
        return link

    def duration_us(self, size_bytes: float) -> float:
        """Return the time for which some bytes occupy the link."""
        return size_bytes * MICROBITS / self._bits_per_s

    def book(
        self, now_us: int, ready_us: float, size_bytes: float, cutoff_us: float = inf
    ) -> tuple[float, float]:
        """Reserve the link for a transfer from `ready_us`; return when its first and last bit pass.

        A transfer that would end after `cutoff_us` occupies the link only until then.
        """
        edges = self._edges_us
        if edges and edges[1] < now_us:
            del edges[: bisect_left(edges, now_us) // 2 * 2]  # the periods that are over

        # An odd index lies inside a busy period, and an even one in the gap before a period.
        index = bisect_right(edges, ready_us)
        first_us = time_us = edges[index] if index % 2 else ready_us
        index += index % 2
        left_us = self.duration_us(size_bytes)
        while index < len(edges) and time_us + left_us > edges[index]:
            left_us -= edges[index] - time_us
            time_us = edges[index + 1]
            index += 2
        last_us = time_us + left_us

        # The link is now busy throughout, so one period replaces all that the transfer touches.
        end_us = min(last_us, cutoff_us)
        if first_us < end_us:
            low, high = bisect_left(edges, first_us), bisect_right(edges, end_us)
            edges[low:high] = (first_us, end_us)[low % 2 : 2 - high % 2]
        return first_us, last_us
