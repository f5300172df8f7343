"""The hash H and the stream of bytes behind every challenge: SHAKE-256 with a label.

The proof is non-interactive: its random *challenges* are hashes of the prover's earlier messages.

Long streams (the projections, the matrices, the masks) are stretched from 32 bytes of SHAKE-256 by
AES-256. A pseudorandom stream suffices, because the prover's values are fixed before the seed that
tests them is drawn. In the ideal cipher model, where seeds count as queries, the soundness error
grows by a factor below 1 + 2^-90.

The arguments of H are length-prefixed, so different arguments never give the same input; arrays
are their entries as int64, least significant byte first. Shapes follow from the parameters, which
are hashed first.

Source: docs/spec/norm-proof.md; FIPS 202.
"""

import hashlib
from typing import Final, TypeAlias

import numpy as np

from ..digest import DIGEST_SIZE, Digest
from ..prg import SEED_SIZE, expand_seed
from .residues import Q_BITS, Ints, Q
from .versions import LATEST, Edition

Part: TypeAlias = "bytes | Ints"
"""An input of the hash."""

_SPARE_RESIDUES: Final = 8


def hash_parts(label: str, *parts: Part, edition: Edition = LATEST) -> Digest:
    """Return H(label, parts): 32 bytes."""
    state = hashlib.shake_256(edition.domain + _frame(label.encode()))
    for part in parts:
        data = part if isinstance(part, bytes) else np.ascontiguousarray(part, dtype="<i8").data
        state.update(memoryview(data).nbytes.to_bytes(8, "little"))
        state.update(data)
    return Digest(state.digest(DIGEST_SIZE))


def expand_bytes(label: str, seed: bytes, size: int, edition: Edition = LATEST) -> bytes:
    """Return ``size`` bytes that follow from a label and a seed."""
    state = hashlib.shake_256(edition.domain + b"xof/" + _frame(label.encode()) + _frame(seed))
    if size <= edition.hashed_max:
        return state.digest(size)
    return expand_seed(state.digest(SEED_SIZE), size)


def uniform_residues(
    label: str, seed: bytes, shape: tuple[int, ...], edition: Edition = LATEST
) -> Ints:
    """Return uniform residues modulo q, int64[shape], by rejection."""
    count = int(np.prod(shape))
    batches: list[Ints] = []
    missing = count
    attempt = 0
    while missing > 0:
        # A draw is refused with probability 2^-47: the second attempt is a formality.
        data = expand_bytes(f"{label}/{attempt}", seed, 8 * (missing + _SPARE_RESIDUES), edition)
        draws = np.frombuffer(data, dtype="<u8") & np.uint64((1 << Q_BITS) - 1)
        batches.append(draws[draws < Q].astype(np.int64))
        missing -= batches[-1].size
        attempt += 1
    if batches:
        return np.concatenate(batches)[:count].reshape(shape)
    return np.empty(shape, np.int64)


def _frame(data: bytes) -> bytes:
    return len(data).to_bytes(8, "little") + data
