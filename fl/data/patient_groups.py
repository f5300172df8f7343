"""Groups rows by patient, the unit of every split.

Without patient ids each row is a patient, and byte-identical rows count as one. Copies of an
image always stay together, and so do the patients who share one.
"""

from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from .dataset import Dataset, Labels, Rows
from .mapped import row_blocks

REPEATS_MAX = 0.1
"""The largest share of identical rows that still counts as duplicates.

Above it, identical rows are taken for different patients. Before a new run, the user has to confirm
that unless chance explains them.
"""


class PatientGroups(NamedTuple):
    """The patients of a data set. If each has one row, a patient's number is that row's index."""

    of_rows: Rows
    """The patient of each row."""
    labels: Labels
    """The stratum of each patient: their class, or the rank of their rarest class."""
    sites: Labels
    """The index of each patient's site."""
    reserved: Labels
    """The set for which the file reserves each patient: `FREE` (none), `FOR_G` or `FOR_T`."""
    are_mixed: bool = False
    """Whether some patient has rows of several classes, and is stratified by the rarest of them."""
    are_ranked: bool = False
    """Whether the strata are ranks, from the commonest class to the rarest."""


def group_patients(dataset: Dataset, *, join_copies: bool = True) -> PatientGroups:
    """Find the patients, numbered in the order in which they first appear.

    Args:
        join_copies: Whether named patients who share an image count as one.
    """
    patient_ids = find_repeated_rows(dataset) if dataset.patients is None else dataset.patients
    if join_copies and dataset.patients is not None and dataset.originals is not None:
        patient_ids = _join_patients(dataset.patients, dataset.originals)
    _, first, of_rows = np.unique(patient_ids, return_index=True, return_inverse=True)
    order = np.argsort(np.argsort(first))
    of_rows = order[of_rows].astype(np.int64)
    count, zeros = len(first), np.zeros(len(dataset), dtype=np.int64)
    labels, sites, reserved = (np.zeros(count, dtype=np.int64) for _ in range(3))
    np.maximum.at(labels, of_rows, dataset.labels)
    may_rank = dataset.stratifies_by_rarest and dataset.targets is None
    are_mixed = may_rank and bool((labels[of_rows] != dataset.labels).any())
    # The order of the strata decides ties in rounding and the direction of a drift.
    are_ranked = are_mixed or (may_rank and dataset.has_alphabetical_classes)
    if are_ranked:
        labels = _rank_by_rarest_class(dataset.labels, of_rows)
    np.maximum.at(sites, of_rows, zeros if dataset.sites is None else dataset.sites)
    row_reserved = zeros if dataset.reserved is None else dataset.reserved.astype(np.int64)
    np.maximum.at(reserved, of_rows, row_reserved)
    return PatientGroups(of_rows, labels, sites, reserved, are_mixed, are_ranked)


def count_patients_by_class(labels: Labels, of_rows: Rows) -> Labels:
    """Count the patients with a row of each class, given each row's class and patient."""
    class_count = labels.max() + 1
    return np.bincount(np.unique(of_rows * class_count + labels) % class_count)


def find_patient_classes(labels: Labels, of_rows: Rows) -> Labels:
    """Return the class of each patient or, for one with rows of several classes, the rarest."""
    rarest_first = np.argsort(count_patients_by_class(labels, of_rows)[labels], kind="stable")
    _, first = np.unique(of_rows[rarest_first], return_index=True)
    return labels[rarest_first[first]]


def _rank_by_rarest_class(labels: Labels, of_rows: Rows) -> Labels:
    """Return the rank of each patient's rarest class, which a set is the likeliest to lack.

    The commonest class has rank 0. The order of the rows breaks ties, so names do not matter.
    """
    classes, first_rows, class_of_rows = np.unique(labels, return_index=True, return_inverse=True)
    patient_counts = count_patients_by_class(labels, of_rows)[classes]
    class_ranks = np.argsort(np.lexsort((first_rows, -patient_counts)))
    ranks = np.zeros(of_rows.max() + 1, np.int64)
    np.maximum.at(ranks, of_rows, class_ranks[class_of_rows])
    return ranks


def _join_patients(patients: Labels, originals: Rows) -> Labels:
    """Give one number to all patients who are connected by copies of images."""
    joined = patients.copy()
    for row in np.flatnonzero(patients != patients[originals]).tolist():
        if joined[row] != joined[originals[row]]:
            joined[joined == joined[row]] = joined[originals[row]]
    return joined


def find_repeated_rows(dataset: Dataset) -> Rows:
    """Return for each row the index of the first identical row at its site.

    If identical rows are common, each row gets its own index: they are then different patients of
    whom little was measured. Copies of an image always count, at any site.
    """
    if dataset.originals is not None:
        return dataset.originals
    count = len(dataset)
    first_equal = np.arange(count, dtype=np.int64)
    # Equal rows have equal hashes. Only those whose hash another row has are compared in full.
    hashes = hash_rows(dataset.measurements, dataset.labels, dataset.sites)
    repeat_share = (np.diff(np.sort(hashes)) == 0).sum() / max(1, count)
    if not 0 < repeat_share <= 2 * REPEATS_MAX:  # collisions cannot explain so many
        return first_equal
    _, of_hashes, counts = np.unique(hashes, return_inverse=True, return_counts=True)
    suspect = np.flatnonzero(counts[of_hashes] > 1)
    sites = np.zeros(count, np.int64) if dataset.sites is None else dataset.sites
    parts = (dataset.measurements[suspect], dataset.labels[suspect, None], sites[suspect, None])
    cells = np.hstack([np.ascontiguousarray(part).view(np.uint8) for part in parts])
    whole = cells.view(np.dtype((np.void, cells.shape[1]))).reshape(-1)
    _, first, inverse, counts = np.unique(
        whole, return_index=True, return_inverse=True, return_counts=True
    )
    if (counts[inverse] > 1).sum() / count > REPEATS_MAX:
        return first_equal
    first_equal[suspect] = suspect[first[inverse]]
    return first_equal


def hash_rows(rows: npt.NDArray[Any], *more_columns: Labels | None) -> npt.NDArray[np.uint64]:
    """Return a hash of each row, uint64[n]: a randomly weighted sum."""
    rng = np.random.default_rng(0)
    weights = rng.integers(0, 2**64, rows.shape[1], dtype=np.uint64)
    hashes = np.zeros(len(rows), np.uint64)
    for block in row_blocks(len(rows), 8 * rows.shape[1]):
        words = rows[block].view(f"u{rows.dtype.itemsize}").astype(np.uint64)
        words ^= words >> 32  # a whole number has only high bits, which a product would lose
        hashes[block] = np.einsum("rc,c->r", words, weights)
    for codes in more_columns:
        if codes is not None:
            hashes += codes.astype(np.uint64) * rng.integers(2**64, dtype=np.uint64)
    return hashes


def repeat_count(dataset: Dataset) -> int:
    """Return how many rows duplicate an earlier row, and are therefore kept in the same set."""
    if dataset.patients is not None and dataset.originals is None:
        return 0
    return len(dataset) - int(np.count_nonzero(np.bincount(find_repeated_rows(dataset))))


def rows_of(units: PatientGroups, chosen: Rows) -> Rows:
    """Return the rows of some patients, in the order of the data set."""
    return np.flatnonzero(np.isin(units.of_rows, chosen)).astype(np.int64)
