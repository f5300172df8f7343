"""Commitments to a vector of integers: t_i = A1 g_i + A2' r'_i + r''_i modulo q, block by block.

Commitments add up: the sum of commitments opens to the sum of vectors, which is what the sum check
of an aggregate relies on. Binding rests on module SIS for short openings, hiding on module LWE.

Source: docs/spec/norm-proof.md.
"""

from dataclasses import dataclass, field
from typing import Final

import numpy as np

from ..digest import Digest
from ..errors import ProofError
from .hashing import hash_parts
from .matrices import Matrices, apply, public_matrices, split_vectors, vectors
from .parameters import BOUND_MAX, LAMBDA, RANDOM, Params
from .residues import Ints, describe_array, is_ints, largest, modulo, squared_norm
from .ring import Hat, N
from .sampling import Stream, commitment_randomness
from .wire import encode_commitment

RANDOMNESS_SIZE: Final = 32
"""Secret bytes that a prover needs for each commitment and for each proof."""

CENTRE_ENTRY_MAX: Final = 2**26
"""The exclusive bound on the magnitude of the entries of a committed vector, a `Centre`, or the
normal vector of an inequality."""


@dataclass(frozen=True, slots=True, eq=False)
class Opening:
    """A commitment and its opening; everything except the commitment is secret."""

    params: Params
    """The parameters of the commitment."""
    commitment: bytes = field(repr=False)
    """The commitments to all blocks, as they are sent."""
    residues: Ints = field(repr=False)
    """The commitments to all blocks as residues, int64[R, kappa, 256]."""
    payload: Ints = field(repr=False)
    """Secret: (g_i | r'_i | r''_i), int64[R, m + 16, 256]. What is encrypted or masked."""


@dataclass(frozen=True, slots=True, eq=False)
class Centre:
    """A public reference vector v, for proving that the committed vector g is close to it.

    The proof then bounds the norm of g - v.
    """

    params: Params
    """The parameters of the proofs that use this centre."""
    digest: Digest
    """The digest of the values."""
    blocks: Ints = field(repr=False)
    """The values, int64[R, m, 256]."""
    image: Ints = field(repr=False)
    """A1 v_i modulo q, int64[R, kappa, 256]: the shift of a commitment from g to g - v."""


def commit(params: Params, values: Ints, randomness: bytes) -> Opening:
    """Commit to a vector.

    Args:
        params: The number of values and their layout.
        values: int64[d], below 2^26; only `prove` checks their norm.
        randomness: 32 fresh secret bytes.

    Raises:
        ProofError: The values are not such a vector.
    """
    placed = place(params, checked_values(params, values))
    key = hash_parts("commit", checked_randomness(randomness), params.tag, placed)
    payload = np.empty((params.blocks, params.payload, N), np.int64)
    payload[:, : params.width] = placed
    payload[:, params.width :] = short_randomness(params, Stream(key))
    return commit_payload(params, payload)


def commit_payload(params: Params, payload: Ints) -> Opening:
    """Commit to a payload: the values followed by their randomness, int64[R, m + 16, 256]."""
    # Around a centre, entries can be so large that products are exact only limb by limb.
    needs_limbs = largest(payload) > BOUND_MAX
    hats = split_vectors(payload) if needs_limbs else vectors(payload)
    residues = commit_blocks(public_matrices(params), hats, payload, split=needs_limbs)
    return Opening(params, encode_commitment(residues), residues, payload)


def centre(params: Params, values: Ints) -> Centre:
    """Prepare a public vector v for proofs that bound the distance from it, once for all.

    Args:
        values: int64[d], below 2^26.

    Raises:
        ProofError: The values are not such a vector.
    """
    blocks = place(params, checked_values(params, values))
    matrix = public_matrices(params).a[:, :, : params.width]
    image = apply(matrix, split_vectors(blocks), split=True)
    return Centre(
        params, hash_parts("centre", params.tag, blocks), blocks, image.transpose(1, 0, 2)
    )


def check_centre(params: Params, around: Centre | None) -> None:
    """Check that a centre was made for these parameters.

    Raises:
        ProofError: The centre was made for other parameters.
    """
    if around is not None and around.params != params:
        raise ProofError(f"centre: expected one for {params}, found one for {around.params}")


def shift_commitments(residues: Ints, around: Centre | None) -> Ints:
    """Turn commitments to g into ones to g - v, for the centre v: int64[R, kappa, 256]."""
    if around is None:
        return residues
    return modulo(residues - around.image)


def commit_blocks(matrices: Matrices, hats: Hat, payload: Ints, *, split: bool = False) -> Ints:
    """Commit to each block x_i with the public matrix: A x_i, residues int64[R, kappa, 256].

    Args:
        hats: complex[128, >= m + 16, R], transforms of the blocks, or [..., 2 R] by limbs.
        payload: int64[R, >= m + 16, 256], the blocks.
        split: Whether the transforms are those of limbs.
    """
    inner = matrices.params.width + LAMBDA
    products = apply(matrices.a, hats[:, :inner], split=split).transpose(1, 0, 2)
    return modulo(products + payload[:, inner : inner + products.shape[1]])


def short_randomness(params: Params, stream: Stream) -> Ints:
    """Return the randomness of all blocks, int64[R, 16, 256], within the bound that is proven."""
    shape = (params.blocks, RANDOM, N)
    while True:
        randomness = commitment_randomness(stream, shape)
        if squared_norm(randomness) <= params.block_randomness2:
            return randomness


def place(params: Params, values: Ints) -> Ints:
    """Lay values int64[d] out in blocks int64[R, m, 256]: every layer is spread over all blocks.

    Layers are padded with zeros to whole ring elements in every block.
    """
    blocks = np.zeros((params.blocks, params.width, N), np.int64)
    start = 0
    column = 0
    for layer, width in zip(params.layers, params.widths, strict=True):
        padded = np.zeros(params.blocks * width * N, np.int64)
        padded[: layer.length] = values[start : start + layer.length]
        blocks[:, column : column + width] = padded.reshape(params.blocks, width, N)
        start += layer.length
        column += width
    return blocks


def collect(params: Params, blocks: Ints) -> Ints:
    """Undo `place`: read the vector int64[d] from its blocks int64[R, >= m, 256]."""
    layers = []
    column = 0
    for layer, width in zip(params.layers, params.widths, strict=True):
        layers.append(blocks[:, column : column + width].reshape(-1)[: layer.length])
        column += width
    return np.concatenate(layers)


def layer_norms2(params: Params, values: Ints) -> tuple[int, ...]:
    """Return the squared norm of each layer of values int64[d]."""
    ends = np.cumsum([layer.length for layer in params.layers])[:-1]
    return tuple(squared_norm(part) for part in np.split(values, ends))


def checked_values(params: Params, values: Ints) -> Ints:
    """Return the values after checking that they are int64[d], each below 2^26.

    Raises:
        ProofError: The values have the wrong type, shape or magnitude.
    """
    if not is_ints(values, (params.length,)):
        raise ProofError(f"expected values int64[{params.length}], found {describe_array(values)}")
    if largest(values) >= CENTRE_ENTRY_MAX:
        raise ProofError(f"expected values below {CENTRE_ENTRY_MAX}, found {largest(values)}")
    return values


def checked_randomness(randomness: bytes) -> bytes:
    """Return secret randomness after checking its type and size.

    Raises:
        ProofError: The randomness is not 32 bytes; the message does not show it.
    """
    if type(randomness) is not bytes or len(randomness) != RANDOMNESS_SIZE:
        raise ProofError(f"expected {RANDOMNESS_SIZE} bytes of randomness")
    return randomness
