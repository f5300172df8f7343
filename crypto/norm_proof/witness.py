"""Builds the prover's secret input, with slack values that turn norm bounds into equations.

The *witness* is the prover's secret. An *opening* is a committed vector with its randomness, and
the *centre* is a public vector that is subtracted from it. The *slack* is the four integers whose
squares fill the gap to a bound.

Four integers per layer fill its squared norm up to B^2 (Lagrange), so that the statement is an
equation; four more do so for the randomness. They have a commitment t_a of their own under another
matrix: sums of commitments to values never open anything about slack.

Source: docs/spec/norm-proof.md.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np

from ..errors import ProofError
from .commitment import Centre, Opening, collect, layer_norms2
from .inequalities import HalfSpace, slack_norms2
from .matrices import Matrices, vectors
from .opening import open_slack
from .parameters import RANDOM, Params
from .residues import Ints, squared_norm
from .ring import Hat, N
from .sampling import Stream, commitment_randomness, four_squares


@dataclass(frozen=True, slots=True, eq=False)
class Witness:
    """The prover's witness. Everything except t_a is secret."""

    blocks: Ints = field(repr=False)
    """x_i = (g_i | r'_i | r''_i | a | its randomness), int64[R, columns, 256]."""
    hats: Hat = field(repr=False)
    """The transforms of `blocks`, complex[128, columns, R]."""
    t_a: Ints = field(repr=False)
    """The commitment to the slack, residues int64[kappa, 256]."""
    within: Sequence[HalfSpace] = ()
    """Public: the inequalities that the slack is for."""


def make_witness(
    matrices: Matrices,
    opening: Opening,
    around: Centre | None,
    stream: Stream,
    within: Sequence[HalfSpace] = (),
) -> Witness:
    """Return the witness that the opening is within the bounds.

    Raises:
        ProofError: The opening exceeds a bound; the message does not say by how much.
    """
    params = matrices.params
    values = collect(params, opening.payload)
    if around is not None:
        values = values - collect(params, around.blocks)
    slack = []
    norms2 = layer_norms2(params, values)
    for number, (layer, norm2) in enumerate(zip(params.layers, norms2, strict=True)):
        if norm2 > layer.bound**2:
            raise ProofError(f"layer {number}: expected a norm of {layer.bound} at most, not more")
        slack.append(four_squares(stream, layer.bound**2 - norm2))
    slack.append(randomness_slack(opening, stream))
    for number, space in enumerate(within):
        margin = space.margin(values)
        if margin < 0:
            raise ProofError(f"half-space {number}: expected a vector inside it")
        slack += [four_squares(stream, part) for part in slack_norms2(params, number, margin)]
    return fill(matrices, opening.payload, around, slack, stream, within)


def randomness_slack(opening: Opening, stream: Stream) -> tuple[int, int, int, int]:
    """Return four integers that fill the squared norm of the randomness up to its bound.

    Raises:
        ProofError: The squared norm is above the bound.
    """
    params = opening.params
    spare = params.block_randomness2 - squared_norm(opening.payload[:, params.width :])
    if spare < 0:
        raise ProofError("expected a commitment with shorter randomness")
    return four_squares(stream, spare)


def fill(
    matrices: Matrices,
    payload: Ints,
    around: Centre | None,
    slack: Sequence[Sequence[int]],
    stream: Stream,
    within: Sequence[HalfSpace] = (),
) -> Witness:
    """Assemble a witness from a payload and given slack values, without checking the norms.

    Args:
        payload: int64[R, m + 16, 256].
        around: The centre.
        slack: Four integers for each layer and the randomness, then twelve for each inequality.
        stream: The randomness of their commitment.
        within: The inequalities.
    """
    params = matrices.params
    blocks = np.zeros((params.blocks, params.columns, N), np.int64)
    blocks[:, : params.payload] = payload
    if around is not None:
        blocks[:, : params.width] -= around.blocks
    # Only the last block holds slack: one ring element for each four integers.
    end = params.payload + params.equations
    blocks[-1, params.payload : end, :4] = slack
    blocks[-1, end:] = _slack_randomness(params, stream)
    hats = vectors(blocks)
    t_a = open_slack(matrices, hats[:, :, -1:], blocks[-1], split=False)
    return Witness(blocks, hats, t_a, within)


def _slack_randomness(params: Params, stream: Stream) -> Ints:
    """Draw the randomness of the commitment to the slack, within its share of the bound."""
    limit = params.randomness2 / (params.blocks + 1)
    while True:
        randomness = commitment_randomness(stream, (RANDOM, N))
        if squared_norm(randomness) <= limit:
            return randomness
