"""A short seed stretched to as many bytes as are needed: AES-256 in counter mode.

Five to ten times as fast as SHAKE-256 where the processor has AES instructions, as nearly all have.
A seed serves one purpose: two streams need two derived seeds.

Source: NIST SP 800-38A, section 6.5 (CTR); the counter starts at zero.
"""

from collections.abc import Iterator
from itertools import islice
from typing import Final

from cryptography.hazmat.primitives.ciphers import Cipher
from cryptography.hazmat.primitives.ciphers.algorithms import AES256
from cryptography.hazmat.primitives.ciphers.modes import CTR

SEED_SIZE: Final = 32
"""Bytes of a seed: a key of AES-256."""


_ZEROS: Final = memoryview(bytes(2**20))
"""The zeros that are encrypted to make a stream; allocating them for each stream would take as long
as encrypting them."""


def expand_seed(seed: bytes, size: int) -> bytes:
    """Return the first ``size`` bytes of the stream of a seed of 32 bytes."""
    if size <= len(_ZEROS):
        return next(stream_chunks(seed, size))
    count = -(-size // len(_ZEROS))
    return b"".join(islice(stream_chunks(seed, len(_ZEROS)), count))[:size]


def stream_chunks(seed: bytes, size: int) -> Iterator[bytes]:
    """Yield the endless stream of a seed in pieces of ``size`` bytes, but of 1 MiB at most."""
    encryptor = Cipher(AES256(seed), CTR(bytes(16))).encryptor()
    while True:
        yield encryptor.update(_ZEROS[:size])
