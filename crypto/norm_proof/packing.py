"""Arrays of integers as bits: residues packed, Gaussian integers in Golomb-Rice codes.

Either code is canonical: a decoded value has no other encoding. A Golomb-Rice code has the sign and
the low bits of all entries first, then the high bits in unary, ended by a zero each.

Source: docs/spec/norm-proof.md.
"""

import math
from dataclasses import dataclass
from fractions import Fraction

import numpy as np

from ..errors import ProofError
from .residues import Ints


@dataclass(frozen=True, slots=True)
class Response:
    """The parameters of the Golomb-Rice code of one response, an array of Gaussian integers."""

    shape: tuple[int, ...]
    """The shape of the array."""
    low_bits: int
    """The number of low bits of an entry, which are stored in binary; the rest is in unary."""
    entry_max: int
    """The largest absolute value."""
    norm2_max: int
    """The largest squared norm."""

    @property
    def count(self) -> int:
        """The number of entries of the array."""
        return math.prod(self.shape)

    @property
    def low_size(self) -> int:
        """Bytes of signs and low bits."""
        return _count_bytes(self.count * (self.low_bits + 1))

    @property
    def size_max(self) -> int:
        """The size of the longest code of an array within the norm bound, in bytes."""
        # By Cauchy-Schwarz, the magnitudes add up to at most sqrt(count * norm2_max).
        unary = self.count + (math.isqrt(self.count * self.norm2_max) >> self.low_bits)
        return self.low_size + _count_bytes(unary)


def _count_bytes(bit_count: int) -> int:
    """Return the number of bytes needed for a number of bits."""
    return (bit_count + 7) // 8


def low_bits_for(variance: Fraction) -> int:
    """Return the number of low bits that keeps a code short: log2(0.8 sigma), rounded down."""
    return math.isqrt(math.floor(variance * 16 / 25)).bit_length() - 1


def pack(values: Ints, bits: int) -> bytes:
    """Return non-negative integers of a fixed width, at most 57 bits, packed in sequence."""
    # Eight integers fill a row of `bits` bytes. Its spare bytes leave room for the last word.
    groups = np.zeros((values.size // 8 + 1, 8), np.uint64)
    groups.reshape(-1)[: values.size] = values.reshape(-1)
    rows = np.zeros((len(groups), bits + 8), np.uint8)
    for index in range(8):
        start, shift = divmod(index * bits, 8)
        words = np.ndarray((len(rows),), "<u8", rows, start, rows.strides[:1])
        words |= groups[:, index] << np.uint64(shift)  # a view, so this writes into `rows`
    return rows[:, :bits].tobytes()[: _count_bytes(values.size * bits)]


def unpack(data: bytes, count: int, bits: int) -> Ints:
    """Return the integers int64[count] that were packed.

    Raises:
        ProofError: The last bits are not zeros.
    """
    # Eight integers fill a row of `bits` bytes. A word starts at each byte, so words overlap.
    row_count = count // 8 + 1
    padded = data.ljust(row_count * bits + 8, b"\0")
    words = np.ndarray((row_count, bits), "<i8", padded, strides=(bits, 1))
    starts, shifts = np.divmod(np.arange(8) * bits, 8)
    integers: Ints = ((words[:, starts] >> shifts) & ((1 << bits) - 1)).reshape(-1)
    if integers[count:].any():
        raise ProofError("expected zeros up to the last byte, found a one")
    return integers[:count]


def encode_response(code: Response, array: Ints) -> bytes:
    """Return the Golomb-Rice code of an array of integers."""
    flat = array.reshape(-1)
    magnitudes = np.abs(flat)
    high = magnitudes >> code.low_bits
    low = magnitudes & ((1 << code.low_bits) - 1)
    sign = (flat < 0).astype(np.int64) << code.low_bits
    unary = np.ones(int(high.sum()) + flat.size, np.uint8)
    unary[np.cumsum(high + 1) - 1] = 0  # a zero ends each entry
    return pack(low | sign, code.low_bits + 1) + np.packbits(unary, bitorder="little").tobytes()


def decode_response(code: Response, data: bytes) -> Ints:
    """Return the array whose code this is.

    Raises:
        ProofError: The bytes are not a canonical code.
    """
    words = unpack(data[: code.low_size], code.count, code.low_bits + 1)

    # The high bits of an entry are the number of ones before its zero.
    unary = np.unpackbits(np.frombuffer(data, np.uint8, offset=code.low_size), bitorder="little")
    stops = np.flatnonzero(unary == 0)[: code.count]
    if stops.size < code.count:
        raise ProofError(f"expected {code.count} entries, found {stops.size}")
    end = int(stops[-1]) + 1
    if unary.size - end >= 8 or unary[end:].any():
        raise ProofError("expected the end after the last entry, found more")
    high = np.diff(stops, prepend=-1) - 1
    if int(high.max()) > code.entry_max >> code.low_bits:
        raise ProofError(f"expected entries of {code.entry_max} at most, found a larger one")

    magnitudes = (high << code.low_bits) + (words & ((1 << code.low_bits) - 1))
    signs = words >> code.low_bits
    if (signs > magnitudes).any():
        raise ProofError("expected zero without a sign, found a negative zero")
    entries: Ints = (magnitudes * (1 - 2 * signs)).reshape(code.shape)
    return entries
