"""Seals inside images: signatures that are embedded in the pixels.

Removing one restores the originals bit for bit, and every changed pixel is noticed.

Source: Ni, Shi, Ansari and Su, "Reversible data hiding" (IEEE Transactions on Circuits and Systems
for Video Technology 16, 2006), on the differences between neighbours: differences of 0 carry a bit
each, larger ones make room.
"""

import zlib
from typing import Final

import numpy as np
from numpy.typing import NDArray

from tclearn.crypto.digest import sha256
from tclearn.crypto.encoding import Value
from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.envelope import sign_value, verify_value
from tclearn.crypto.keys.signature import PrivateKey, PublicKey
from tclearn.fl.errors import DataSignatureError

from .images import Images

_EMBEDDED: Final = "tclearn/image-seal/v1"
_SIGNATURE_SIZE: Final = 64
_LENGTH_SIZE: Final = 4
_WHITE: Final = 255


def embed_signature(images: Images, key: PrivateKey) -> Images:
    """Return images that carry the signature of their originals.

    Raises:
        DataSignatureError: The images have no room for the signature.
    """
    return _embed(images, sign_value(key, _EMBEDDED, _content(images)))


def verify_and_restore(images: Images, signer: PublicKey) -> Images:
    """Return the originals of signed images, bit for bit.

    Raises:
        DataSignatureError: A pixel was changed, or the signer did not sign them.
    """
    changed = DataSignatureError(
        f"the images have changed since the {signer} sealed them, or carry no seal"
    )
    try:
        original, signature = _extract(images)
        verify_value(signer, _EMBEDDED, _content(original), signature)
        again = _embed(original, signature)
    except SignatureError, DataSignatureError:
        raise changed from None
    # This comparison covers the pixels that carry no bit of the signature.
    if not np.array_equal(again, images):
        raise changed
    return original


def _content(images: Images) -> list[Value]:
    return [list(images.shape), sha256(np.ascontiguousarray(images).tobytes())]


def _embed(images: Images, signature: bytes) -> Images:
    """Embed a signature, and the data to undo that, in pairs of equal neighbouring pixels."""
    left, right = _pairs(images)
    white = right == _WHITE  # cannot be raised, so these are recorded and restored
    lowered = np.where(white, _WHITE - 1, right)
    white_map = zlib.compress(np.packbits(white).tobytes(), 9)
    payload = len(white_map).to_bytes(_LENGTH_SIZE) + white_map + signature
    carries = lowered == left
    bits = np.unpackbits(np.frombuffer(payload, dtype=np.uint8))
    capacity_bits = int(carries.sum())
    if len(bits) > capacity_bits:
        raise DataSignatureError(
            f"the images have room for {capacity_bits} bits, and their seal has {len(bits)}; "
            "seal more images at once, or a detached seal"
        )
    carried = np.zeros(capacity_bits, dtype=np.uint8)
    carried[: len(bits)] = bits
    moved = lowered + (lowered > left)
    moved[carries] += carried
    result = images.copy()
    _pairs(result)[1][...] = moved
    return result


def _extract(images: Images) -> tuple[Images, bytes]:
    """Undo `_embed`; the result is arbitrary for images without a signature."""
    left, right = _pairs(images)
    differences = right.astype(np.int16) - left
    bits = np.packbits((differences == 1)[(differences == 0) | (differences == 1)]).tobytes()
    size = _LENGTH_SIZE + int.from_bytes(bits[:_LENGTH_SIZE])
    original = images.copy()
    restored = right - (differences > 0)
    try:
        unpacker = zlib.decompressobj()
        white_map = unpacker.decompress(bits[_LENGTH_SIZE:size], right.size // 8 + 1)
        white = np.unpackbits(np.frombuffer(white_map, dtype=np.uint8), count=right.size)
    except zlib.error, ValueError:
        raise DataSignatureError("the images carry no seal") from None
    restored[white.reshape(right.shape) == 1] = _WHITE
    _pairs(original)[1][...] = restored
    return original, bits[size : size + _SIGNATURE_SIZE]


def _pairs(images: Images) -> tuple[NDArray[np.uint8], NDArray[np.uint8]]:
    """Return views of the left and right pixel of each pair; an odd last column is unpaired."""
    even = images.shape[2] // 2 * 2
    return images[:, :, 0:even:2], images[:, :, 1:even:2]
