"""Arithmetic modulo the prime p = 2^32 - 5, for masks and masked vectors.

p is 3 modulo 8, so that X^256 + 1 has two factors modulo p and the difference of two challenges of
a norm proof is invertible. With 2^32 instead, an attacker could add 2^31 to all coefficients of an
element: every challenge maps that to zero, and a dispute would clear it.
"""

from collections.abc import Iterable, Iterator
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ..norm_proof.residues import modulo
from ..prg import stream_chunks

P: Final = 2**32 - 5
"""The modulus."""

Words: TypeAlias = NDArray[np.uint32]
"""Residues modulo p, each from 0 to p - 1."""
Ints: TypeAlias = NDArray[np.int64]
"""Signed integers. Each docstring says whether they are reduced modulo p."""

Stream: TypeAlias = tuple[int, bytes]
"""A sign and a 32-byte seed: the seed's pseudorandom words are added (1) or subtracted (-1)."""

_WORD_SIZE = 4
_BLOCK = 2**13
"""Words of each stream that are added up at a time: they stay in the cache."""


def uniform_words(seed: bytes, count: int) -> Words:
    """Expand a 32-byte seed to `count` uniform residues modulo p, by rejection: uint32[count]."""
    return apply_streams(np.zeros(count, np.uint32), [(1, seed)])


def apply_streams(words: Words, streams: Iterable[Stream]) -> Words:
    """Add the pseudorandom streams of seeds to a vector modulo p, each with its sign."""
    size = min(len(words), _BLOCK)
    sources = [(sign, _blocks(seed, size)) for sign, seed in streams]
    masked = np.empty_like(words)
    for start in range(0, len(words), size):
        part = words[start : start + size]
        total = part.astype(np.int64)
        for sign, blocks in sources:
            if sign > 0:
                total += next(blocks)[: len(part)]
            else:
                total -= next(blocks)[: len(part)]
        masked[start : start + size] = modulo(total, P)
    return masked


def _blocks(seed: bytes, size: int) -> Iterator[Words]:
    """Yield the words of a stream that are below p, in blocks."""
    rest: Words = np.empty(0, np.uint32)
    for piece in stream_chunks(seed, _WORD_SIZE * size):
        words = np.frombuffer(piece, "<u4")
        if rest.size or int(words.max()) >= P:  # one word in 2^30 is refused
            words = np.concatenate([rest, words[words < P]])
        if words.size >= size:
            yield words[:size]
            rest = words[size:]
        else:
            rest = words


def residues(values: Ints) -> Words:
    """Return integers modulo p."""
    return modulo(values, P).astype(np.uint32)


def nearest(words: Words) -> Ints:
    """Convert residues modulo p to signed integers between -p/2 and p/2."""
    return np.where(words > P // 2, words - np.int64(P), words)


def add_words(terms: Iterable[Words]) -> Words:
    """Return the sum of 1 to 2^31 vectors of words of one length; more could overflow 64 bits."""
    first, *others = terms
    total = first.astype(np.uint64)
    for term in others:
        total += term
    return modulo(total, P).astype(np.uint32)


def negate_words(words: Words) -> Words:
    """Return the negative of each word modulo p."""
    return np.where(words == 0, words, np.uint32(P) - words).astype(np.uint32, copy=False)


def word_bytes(words: Words) -> bytes:
    """Return words as they are sent and hashed: uint32 little endian."""
    return words.astype("<u4").tobytes()


def read_words(data: bytes, count: int) -> Words | None:
    """Read a number of words; None if the bytes are not that many valid words."""
    if len(data) != _WORD_SIZE * count:
        return None
    words = np.frombuffer(data, "<u4").astype(np.uint32)
    if count and int(words.max()) >= P:
        return None
    return words
