"""Commitments to blocks of patient records. `ledger.data_commitments` has their rules.

A *data block* is a batch of records that arrived at a hospital together; it is not a block of the
ledger. The ledger holds only its salted Merkle root and rounded counts, which reveal no patient.
Source: docs/spec/ledger-format.md; Macq 2021 (learning sets are blocks of data, committed before
use).
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Annotated, Final, Protocol

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.merkle import leaf_hash, merkle_root

from .codec import codec
from .scalars import Positive

COUNT_STEP: Final = 10
"""Counts of rows and patients are rounded up to a multiple of this."""
DATA_BLOCKS_MAX: Final = 512
"""The maximum number of data blocks of one hospital, or of the shared validation set G."""
SALT_SIZE: Final = 16
"""Bytes of the salt of a leaf."""


@dataclass(frozen=True, slots=True)
class DataBlock:
    """The commitment to a batch of patient records that arrived together, as they were then."""

    number: Annotated[int, range(DATA_BLOCKS_MAX)]
    """The block's position in its data set; 0 for the block in the genesis."""
    root: Digest
    """The `salted_root` of its records."""
    rows: int
    """The number of rows, rounded up to tens."""
    patients: int
    """The number of patients, rounded up to tens."""
    quality: Annotated[int, range(101)] | None
    """The data quality as the owner rates it, in percent; None with differential privacy."""


@dataclass(frozen=True, slots=True)
class DataStatement:
    """A hospital's commitment to its training data, which it signs with each update."""

    root: Digest
    """The `salted_root` of the records behind the update, with new salts in every round."""
    new: tuple[Annotated[DataBlock, list], ...] = ()
    """Blocks that have arrived. Only later updates may be trained on them."""
    global_votes: tuple[Annotated[DataBlock, list], ...] = ()
    """The blocks that the hospital votes to add to the shared validation set G."""


DATA_STATEMENT = codec(DataStatement)


@dataclass(frozen=True, slots=True)
class FirstBlocks:
    """The initial data blocks, which the genesis records."""

    hospitals: Mapping[NodeId, Annotated[DataBlock, list]]
    """The training records of each hospital, including those that join later."""
    global_set: Annotated[DataBlock, "global", list]
    """The first block of the shared validation set G."""
    rounds_per_year: Positive | None = None
    """The number of rounds in a simulated year; None if the coalition has no calendar."""
    random_salts: bool = False
    """Whether the hospitals draw their salts at random; otherwise they derive from the seed."""
    withdrawals: Mapping[NodeId, Digest] | None = None
    """By hospital, a keyed digest of its withdrawal lists, even if it has no such list; None if the
    ledger's format does not record them."""
    sets: Digest | None = None
    """A keyed digest of all records that will ever arrive, after preprocessing; None if the
    ledger's format does not record it."""


def rounded_count(count: int) -> int:
    """Round a count up to a multiple of `COUNT_STEP`, so that the ledger hides the exact one."""
    return -(-count // COUNT_STEP) * COUNT_STEP


class RecordKeeping(Protocol):
    """The settings of a run, such as its scenario or its training plan."""

    @property
    def keeps_blocks(self) -> bool:
        """Whether records arrive or are withdrawn during the run."""


def disclosed_row_count(count: int, settings: RecordKeeping) -> int:
    """A number of rows as a run may disclose it, in the ledger or anywhere else.

    If records arrive or are withdrawn, it is rounded, because the change of an exact count would
    reveal single patients.
    """
    return rounded_count(count) if settings.keeps_blocks else count


def salted_root(records: Iterable[tuple[Digest, str]], salts: bytes) -> Digest:
    """The Merkle root over records, each a digest and a patient's id, with one salt for each."""
    leaves = [
        leaf_hash(salts[index * SALT_SIZE : (index + 1) * SALT_SIZE] + record + patient.encode())
        for index, (record, patient) in enumerate(records)
    ]
    return merkle_root(leaves)
