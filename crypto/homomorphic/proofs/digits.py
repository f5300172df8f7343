"""Rounding and rejection sampling for the proofs about ciphertexts, as in ML-DSA.

A proof hashes only high digits, and rejects responses that would depend on the secret.

An *image* is a pair (w_0, w_1) modulo q. The prover's image is that of its mask. The verifier's
differs from it by the errors of the ciphertexts, which change only the low digits.

Source: docs/spec/ciphertext-proofs.md.
"""

from collections.abc import Iterator

from ...norm_proof.residues import largest, modulo
from ..negacyclic import Ints, multiply_elementwise
from ..parameters import ERROR_VARIANCE, TERNARY_VARIANCE, WIDTH, primes, rejection_margin


def high_digits(images: Ints, factor: int) -> Iterator[Ints]:
    """Yield the high digits of ciphertext-shaped pairs (w_0, w_1), which a proof hashes.

    They determine `factor` w_0 up to q_0 q_1, and w_1 up to W.

    Args:
        images: Residues in (-q, q), int64[count, 2, 3, 8192].
        factor: t to remove the plaintext from w_0, or 1 to keep it.
    """
    for w_0, w_1 in images:
        yield _top_digit(w_0, factor)
        low = modulo(w_1[0], primes()[0]) & (WIDTH - 1)
        for residues, q in zip(w_1, primes(), strict=True):
            yield modulo(residues - low, q)


def respond(masks: Ints, images: Ints, shifts: Ints, weight: int) -> Ints | None:
    """Return the response z = y + sum c_j u_j; None if rejection sampling refuses the masks.

    Args:
        masks: y, int64[count, 8192], uniform in [-W/2, W/2).
        images: The images of the masks, int64[count, 2, 3, 8192].
        shifts: sum c_j (u_j, e_1j), int64[count, 2, 8192].
        weight: The monomials of all c_j in one such sum.
    """
    # A response near the end of its range would show the sign of its shift.
    responses = masks + shifts[:, 0]
    if largest(responses) >= WIDTH // 2 - rejection_margin(TERNARY_VARIANCE, weight):
        return None

    # The error must not carry into the high digits. The test reads the verifier's image, which
    # follows from z; a test of the prover's own image would reveal something about the error.
    q = primes()[0]
    margin = rejection_margin(ERROR_VARIANCE, weight)
    seen = modulo(images[:, 1, 0] - shifts[:, 1], q)
    low = seen & (WIDTH - 1)
    may_carry = largest(low - WIDTH // 2) >= WIDTH // 2 - margin
    may_wrap = largest(seen) >= q - margin
    if may_carry or may_wrap:
        return None
    return responses


def _top_digit(residues: Ints, factor: int) -> Ints:
    """Return x - (x mod q_0 q_1) modulo q_2, for x = `factor` times int64[3, 8192]."""
    q_0, q_1, q_2 = primes()
    x_0, x_1, x_2 = (
        multiply_elementwise(row, factor, q) for row, q in zip(residues, primes(), strict=True)
    )
    # Garner's algorithm: x mod q_0 q_1 is x_0 + q_0 middle.
    middle = multiply_elementwise(x_1 - x_0, pow(q_0, -1, q_1), q_1)
    return modulo(x_2 - x_0 - multiply_elementwise(middle, q_0, q_2), q_2)
