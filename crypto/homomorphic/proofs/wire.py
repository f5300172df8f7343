"""The bytes of a proof: the seed of its challenges, then its responses in words of 32 bits.

Every string of the right length is the one encoding of some proof. A word cannot exceed W / 2, so
the encoding itself enforces the bound on z.
"""

from typing import Final

import numpy as np

from ...digest import DIGEST_SIZE
from ...errors import HomomorphicError
from ...norm_proof import Params
from ...norm_proof.ring import N
from ...norm_proof.sampling import Stream
from ..negacyclic import Ints
from ..parameters import DEGREE, ROWS, Packing

_WORD: Final = np.dtype("<i4")

KNOWLEDGE_SIZE: Final = DIGEST_SIZE + _WORD.itemsize * ROWS * DEGREE
"""The bytes of a proof of knowledge, for any number of ciphertexts."""


def content_size(packing: Packing, params: Params) -> int:
    """Return the bytes of a proof of content, whose responses are as long as one block."""
    value_count = params.payload * N
    word_count = value_count + packing.block_ciphertext_count(value_count) * DEGREE
    return DIGEST_SIZE + _WORD.itemsize * word_count


def encode_proof(seed: bytes, *responses: Ints) -> bytes:
    """Return a proof as it is sent."""
    return seed + b"".join(response.astype(_WORD).tobytes() for response in responses)


def decode_proof(proof: bytes, size: int) -> tuple[bytes, Ints]:
    """Return the seed of a proof, and all entries of its responses.

    Raises:
        HomomorphicError: The proof does not have `size` bytes.
    """
    if len(proof) != size:
        raise HomomorphicError(f"expected a proof of {size} bytes, found {len(proof)}")
    return proof[:DIGEST_SIZE], np.frombuffer(proof, _WORD, offset=DIGEST_SIZE).astype(np.int64)


def draw_masks(stream: Stream, count: int) -> Ints:
    """Draw a proof's masks: int64[count, 8192], uniform over the signed 32-bit integers."""
    words = np.frombuffer(stream.take(_WORD.itemsize * count * DEGREE), _WORD)
    return words.astype(np.int64).reshape(count, DEGREE)
