"""Updates in plaintext, and how they are read from the files that their authors sent."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TypeAlias

import numpy as np
from numpy.typing import NDArray

from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.model import ModelSpec
from tclearn.fl.update import Update, delta_from_bytes, update_digest_from_bytes
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.candidate import UpdateEntry
from tclearn.ledger.format.norm import NormRule, check_committed, check_total, decode_proof_file

from .norms import Norm

Opener: TypeAlias = Callable[[NormRule, tuple[bytes, ...], bytes], NDArray[np.int64]]
"""`check_total`, or a cache of it."""


@dataclass(frozen=True, slots=True, eq=False)
class PlainUpdate(Update):
    """An update that its receiver can read."""

    integers: NDArray[np.int64] | None = field(default=None, kw_only=True, repr=False)
    """The quantised update that is proven, int64[n_params]; None without proofs."""

    @property
    def node(self) -> NodeId:
        """Its author."""
        return NodeId(self.author)


def read_update(
    spec: ModelSpec,
    norm: Norm | None,
    entry: UpdateEntry,
    file: bytes,
    proof: bytes,
    open_commitment: Opener = check_total,
) -> PlainUpdate:
    """Read the update of an entry, and check that it is the one that the entry commits to.

    Args:
        norm: The quantisation of the round; None without proofs.
        file: The delta or, with proofs, the opening of its commitment.
        proof: The proof file, which has the commitment. It is not verified here.

    Raises:
        UpdateError: The file is no update of this model.
        Violation: It is another update.
    """
    if norm is None:
        delta = delta_from_bytes(spec, file)
        actual = update_digest_from_bytes(entry.author, entry.sample_count, file)
        if actual != entry.update:
            raise Violation("BAD_UPDATE", f"an update of {entry.update.hex()}", actual.hex())
        return PlainUpdate(entry.author, delta, entry.sample_count)
    proven = decode_proof_file(proof)
    check_committed(norm.rule, entry, proven)
    integers = open_commitment(norm.rule, (proven.commitment,), file)
    delta = norm.update_of(integers)
    return PlainUpdate(entry.author, delta, entry.sample_count, integers=integers)
