"""Candidates for the coalition's model, and the proposal to end the run.

A `ModelCandidate` is the body of a block that proposes a new model. It lists the updates from which
the leader built the model, and refers to large files by their SHA-256.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Annotated

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from .committee import NOBODY, SHEET, Invitation, Sheet
from .data_blocks import DataStatement
from .guide import GuidedStep
from .model import ModelFile
from .scalars import INTEGER_MAX, Positive


@dataclass(frozen=True, slots=True)
class UpdateEntry:
    """One hospital's contribution to a candidate."""

    author: NodeId
    """The hospital that trained the update."""
    update: Digest
    """Digest of the update."""
    sample_count: Positive
    """The number of training samples. It is the update's weight in the mean, unless norms are
    proven."""
    proof: Digest | None = None
    """The SHA-256 of the update's norm proof; None if the genesis requires none."""
    data: DataStatement | None = None
    """The commitment to the training records; None if the genesis does not keep data in blocks."""


@dataclass(frozen=True, slots=True)
class Submission:
    """What a leader states about one update that it received in plaintext."""

    author: NodeId
    """The hospital that trained the update."""
    file: Digest
    """SHA-256 of the update as it was sent. That file is private, unlike a block's other files."""
    cost: Annotated[int, range(-INTEGER_MAX, INTEGER_MAX + 1)] | None = None
    """The update's cost on the shared validation set G, in millionths, by which loss-based
    filtering ranks it; None without that filtering, or if the update was rejected outright."""


@dataclass(frozen=True, slots=True)
class ModelCandidate:
    """A model put to the vote."""

    model: ModelFile
    """The candidate's weights."""
    base: Digest
    """The tensor digest of the model that the candidate was trained from."""
    scheme: str
    """The training scheme: ``sequential`` or ``fedavg``."""
    global_score: int
    """The proposer's score on the shared validation set G, in millionths; validators recompute
    it."""
    updates: tuple[Annotated[UpdateEntry, list], ...]
    """The aggregated updates, sorted by author."""
    total: Digest | None = None
    """The SHA-256 of the file with the sum of the updates, which can be checked against their
    commitments; None without norm proofs."""
    collection: Digest | None = None
    """Core hash of the collection whose masked updates were summed; None if the leader sees
    individual updates."""
    short_count: int | None = None
    """How many authors report an update below an adaptive bound; None if the bound is fixed."""
    left_out: tuple[Annotated[UpdateEntry, list], ...] = ()
    """The updates that were submitted and not aggregated, sorted by author."""
    submitted: tuple[Annotated[Submission, list], ...] = ()
    """A `Submission` for each of `entries`; empty unless updates are filtered, ranked or robustly
    aggregated."""
    guide: GuidedStep | None = None
    """The length of the guided step (`ledger.format.guide`); None if the genesis has no guide."""
    sheets: tuple[Annotated[Sheet, SHEET], ...] = ()
    """The hospitals' scores of the updates, which the aggregation rules received; sorted by
    scorer."""
    invited: Invitation = NOBODY
    """The hospitals that the aggregation rules have chosen for the next round."""

    @property
    def entries(self) -> tuple[UpdateEntry, ...]:
        """All updates that the candidate lists, aggregated or not, sorted by author."""
        return tuple(sorted((*self.updates, *self.left_out), key=lambda entry: entry.author))

    @property
    def costs(self) -> Mapping[NodeId, int]:
        """The cost of each update that was ranked."""
        return {update.author: update.cost for update in self.submitted if update.cost is not None}

    @property
    def outranked(self) -> frozenset[NodeId]:
        """The authors that loss-based filtering left out; this is not misconduct."""
        return frozenset(entry.author for entry in self.left_out).intersection(self.costs)

    @property
    def admitted(self) -> tuple[UpdateEntry, ...]:
        """The updates that were aggregated, or were left out only by loss-based filtering."""
        refused = self.refused
        return tuple(entry for entry in self.entries if entry.author not in refused)

    @property
    def refused(self) -> tuple[NodeId, ...]:
        """The authors whose updates did not pass the filter, sorted."""
        costs = self.costs
        return tuple(entry.author for entry in self.left_out if entry.author not in costs)


@dataclass(frozen=True, slots=True)
class EndCandidate:
    """The proposal to end the run."""

    final_height: Positive
    """Height of the end block."""
    accepted_count: int
    """The number of accepted models, including those that were withdrawn later."""
    model: Digest
    """Tensor digest of the final model."""
