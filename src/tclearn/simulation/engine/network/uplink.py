"""A hospital's uplink: its messages leave one after the other, in the order sent."""

from collections.abc import Sequence
from math import ceil
from typing import Final

MICROBITS: Final = 8_000_000
"""Bits in a byte times microseconds in a second."""


class Uplink:
    """The queue that all messages of one hospital share."""

    def __init__(self, bits_per_s: int, crashes_us: Sequence[int] = ()) -> None:
        """`crashes_us` are the times at which the hospital crashes, which empties the queue."""
        self._bits_per_s = bits_per_s
        self._crashes_us = sorted(crashes_us)
        self._free_us = 0.0
        """When the queue is empty; not rounded, so that many small messages add up exactly."""

    def wait_us(self, now_us: int, size_bytes: int) -> float:
        """Return the time until the last bit of a message would have left."""
        return max(0, self._free_us - now_us) + size_bytes * MICROBITS / self._bits_per_s

    def enqueue(self, now_us: int, size_bytes: int) -> int | None:
        """Return when the last bit of a message has left; None if the hospital crashes first."""
        self._free_us = max(now_us, self._free_us) + size_bytes * MICROBITS / self._bits_per_s
        for crash_us in self._crashes_us:
            if now_us <= crash_us < self._free_us:
                self._free_us = crash_us
                return None
        return ceil(self._free_us)
