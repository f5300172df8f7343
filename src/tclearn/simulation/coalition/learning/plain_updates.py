"""Updates in plaintext, and how they are read from the files that their authors sent."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TypeAlias

import numpy as np
import torch
from numpy.typing import NDArray

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.models.model import ModelSpec
from tclearn.fl.update import Delta, Update, stack_deltas, update_digest
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.candidate import UpdateEntry
from tclearn.ledger.format.norm import check_committed, check_total, decode_proof_file

from .norms import Norm


@dataclass(frozen=True, slots=True, eq=False)
class PlainUpdate(Update):
    """An update that its receiver can read."""

    integers: NDArray[np.int64] | None = field(default=None, kw_only=True, repr=False)
    """The quantised update that is proven, int64[n_params]; None without proofs."""

    @property
    def node(self) -> NodeId:
        """The update's author."""
        return NodeId(self.author)


def stack_updates(updates: Sequence[PlainUpdate]) -> torch.Tensor:
    """The updates as rows, float32[n, n_params]."""
    return stack_deltas([update.delta for update in updates])


def keep_finite(updates: Sequence[PlainUpdate]) -> list[PlainUpdate]:
    """The updates whose values are all finite."""
    return [update for update in updates if update.delta.is_finite]


def name_updates(updates: Sequence[PlainUpdate]) -> tuple[tuple[str, int, Digest], ...]:
    """Return a small cache key for some updates: author, row count and digest of each."""
    return tuple((update.author, update.sample_count, update.delta.digest) for update in updates)


def read_update(
    spec: ModelSpec, norm: Norm | None, entry: UpdateEntry, file: bytes, proof: bytes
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
        return read_delta(spec, entry, file)
    proven = decode_proof_file(proof)
    check_committed(norm.rule, entry, proven)
    integers = check_total(norm.rule, (proven.commitment,), file)
    delta = Delta(norm.update_of(integers))
    return PlainUpdate(entry.author, delta, entry.sample_count, integers=integers)


def read_delta(spec: ModelSpec, entry: UpdateEntry, sent: bytes | Delta) -> PlainUpdate:
    """Read an update that has no proof; raises as `read_update`."""
    delta = Delta.from_file(spec, sent) if isinstance(sent, bytes) else sent
    update = PlainUpdate(entry.author, delta, entry.sample_count)
    actual = update_digest(update)
    if actual != entry.update:
        raise Violation(Code.BAD_UPDATE, f"an update of {entry.update.hex()}", actual.hex())
    return update


SentUpdates: TypeAlias = tuple[tuple[UpdateEntry, bytes, bytes], ...]
"""The entry, the file and the proof file of each update that travels with a draft."""


class LastUpdates:
    """A cache of the decoded updates of the most recently read proposal.

    Every hospital needs them when the draft arrives, and again to validate it.
    """

    def __init__(self) -> None:
        self._read_from: tuple[ModelSpec, Norm | None, SentUpdates] | None = None
        """The arguments that gave `_updates`; a failed reading changes neither."""
        self._updates: tuple[PlainUpdate, ...] = ()

    def read(
        self, spec: ModelSpec, norm: Norm | None, sent: SentUpdates
    ) -> tuple[PlainUpdate, ...]:
        """`read_update` for each update, unless exactly these were read last."""
        if (spec, norm, sent) != self._read_from:
            self._updates = tuple(read_update(spec, norm, *update) for update in sent)
            self._read_from = (spec, norm, sent)
        return self._updates

    def clear(self) -> None:
        """Free the memory of the updates."""
        self._read_from = None
        self._updates = ()
