"""Candidates for the coalition's model, and the proposal to end the run."""

from dataclasses import dataclass
from typing import Annotated

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from .data_blocks import DataStatement
from .model import ModelFile
from .scalars import Positive


@dataclass(frozen=True, slots=True)
class UpdateEntry:
    """One hospital's contribution to a candidate."""

    author: NodeId
    """The hospital that trained it."""
    update: Digest
    """Digest of the update."""
    sample_count: Positive
    """Training samples behind it: its weight in the mean, unless norms are proven."""
    proof: Digest | None = None
    """SHA-256 of its norm proof; None if the genesis requires none."""
    data: DataStatement | None = None
    """The records that it was trained on; None if the genesis does not keep data in blocks."""


@dataclass(frozen=True, slots=True)
class ModelCandidate:
    """A model put to the vote."""

    model: ModelFile
    """The candidate's weights."""
    base: Digest
    """Tensor digest of the model it was trained from."""
    scheme: str
    """``sequential`` or ``fedavg``."""
    global_score: int
    """The proposer's score on G, in millionths; every validator recomputes it."""
    updates: tuple[Annotated[UpdateEntry, list], ...]
    """The aggregated updates, sorted by author."""
    total: Digest | None = None
    """SHA-256 of the file that opens the sum of the commitments; None without proofs."""
    collection: Digest | None = None
    """Core hash of the collection whose masked updates were summed; None if the leader sees
    individual updates."""
    short_count: int | None = None
    """Authors that report an update below an adaptive bound; None if the bound is fixed."""


@dataclass(frozen=True, slots=True)
class EndCandidate:
    """The proposal to end the run."""

    final_height: Positive
    """Height of the end block."""
    accepted_count: int
    """Models accepted."""
    model: Digest
    """Tensor digest of the final model."""
