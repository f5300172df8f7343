"""The sum check: does a decrypted sum open the sum of the commitments?

The ciphertexts are added up in public and some party decrypts the sum. If the result opens the sum
of the commitments and is as short as it must be, it *is* the sum of vectors that each were proven
to be within the bounds, whoever decrypted it: decryption and addition are checked as well.
Hospitals that collude can only shift values between each other.

Source: docs/spec/norm-proof.md.
"""

from collections.abc import Sequence
from typing import Final

import numpy as np

from ..errors import ProofError
from .commitment import Centre, check_centre, collect, shift_commitments
from .matrices import apply, public_matrices, split_vectors
from .parameters import BOUND_MAX, KAPPA, LAMBDA, Params
from .residues import Ints, describe_array, is_ints, largest, modulo, squared_norm
from .ring import N
from .wire import decode_commitment

MEMBERS_MAX: Final = 4096
"""The maximum number of terms in a sum, which keeps its entries below 2^27."""


def check_sum(
    params: Params,
    commitments: Sequence[bytes],
    total: Ints,
    *,
    around: Centre | None = None,
) -> Ints:
    """Check a sum of payloads against the commitments to its terms.

    Args:
        commitments: One for each term, as they were sent.
        total: The decrypted sum of payloads (g_i | r'_i | r''_i), int64[R, m + 16, 256].
        around: The centre that the proofs were about, if there was one.

    Returns:
        The sum of the vectors, int64[d].

    Raises:
        ProofError: The check fails.
    """
    check_centre(params, around)
    members = len(commitments)
    if not 1 <= members <= MEMBERS_MAX:
        raise ProofError(f"expected 1 to {MEMBERS_MAX} commitments, found {members}")
    shape = (params.blocks, params.payload, N)
    if not is_ints(total, shape):
        raise ProofError(
            f"sum of payloads: expected int64{list(shape)}, not {describe_array(total)}"
        )
    residues = _sum_of_residues(params, commitments, around)
    rest = total if around is None else _subtract_centres(total, around, members)
    _check_lengths(params, rest, members)

    # Commit to the sum. The last columns of A are an identity, so r'' is simply added.
    inner = params.width + LAMBDA
    matrices = public_matrices(params)
    opened = apply(matrices.a, split_vectors(rest[:, :inner]), split=True).transpose(1, 0, 2)
    if not np.array_equal(modulo(opened + rest[:, inner:]), residues):
        raise ProofError("sum of payloads: expected it to open the sum of the commitments")
    return collect(params, total)


def encode_payload(payload: Ints) -> bytes:
    """Return a payload, or a sum of some, as bytes: int64 little endian, row by row."""
    return payload.astype("<i8").tobytes()


def decode_payload(params: Params, data: bytes) -> Ints:
    """Read a payload, or a sum of some, int64[R, m + 16, 256].

    Raises:
        ProofError: The payload has the wrong size.
    """
    shape = (params.blocks, params.payload, N)
    expected = 8 * shape[0] * shape[1] * shape[2]
    if len(data) != expected:
        raise ProofError(f"payload: expected {expected} bytes, found {len(data)}")
    return np.frombuffer(data, "<i8").reshape(shape).astype(np.int64)


def _sum_of_residues(params: Params, commitments: Sequence[bytes], around: Centre | None) -> Ints:
    """Add up commitments, each shifted to its vector minus the centre: int64[R, kappa, 256]."""
    total = np.zeros((params.blocks, KAPPA, N), np.int64)
    for commitment in commitments:
        total = modulo(total + shift_commitments(decode_commitment(params, commitment), around))
    return total


def _subtract_centres(total: Ints, around: Centre, members: int) -> Ints:
    """Subtract the public centre vector from a sum of payloads, once for each term."""
    # Larger entries could overflow in the subtraction.
    if largest(total) >= 2**62:
        raise ProofError("sum of payloads: expected shorter entries")
    rest = total.copy()
    rest[:, : around.blocks.shape[1]] -= members * around.blocks
    return rest


def _check_lengths(params: Params, total: Ints, members: int) -> None:
    """Check that the norms are possible for a sum of this many terms.

    Each bound follows from an equation of the proofs, by the triangle inequality.
    """
    # The entries come first, because norms and products are exact only for bounded entries.
    if largest(total) > members * BOUND_MAX:
        raise ProofError("sum of payloads: expected shorter entries")
    start = 0
    for number, (layer, width) in enumerate(zip(params.layers, params.widths, strict=True)):
        # Include the entries after the values: the proof covers them too, so they may be nonzero.
        if squared_norm(total[:, start : start + width]) > (members * layer.bound) ** 2:
            raise ProofError(f"sum of payloads: expected a shorter sum in layer {number}")
        start += width
    if squared_norm(total[:, params.width :]) > members**2 * params.randomness2:
        raise ProofError("sum of payloads: expected shorter randomness")
