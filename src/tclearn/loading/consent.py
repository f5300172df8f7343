"""Finds the patients that a scenario's `withdraw` selects. No message here quotes an id.

G is the shared validation set, and T the test set.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from tclearn.config.errors import DataMismatchError
from tclearn.config.inputs.pinning import file_input
from tclearn.config.mistakes import Path
from tclearn.config.rng import stream
from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import PPM
from tclearn.config.schema.withdrawals import Withdrawal
from tclearn.datasets.cells.codes import without_leading_zeros
from tclearn.datasets.tables.patient_ids import TableIds, canonical_id, ids_in_list
from tclearn.fl.data import Dataset, Division
from tclearn.fl.data.dataset import Labels, Rows
from tclearn.fl.data.timeline import NEVER, Calendar


@dataclass(frozen=True, slots=True, eq=False, repr=False)
class PatientIndex:
    """The per-row arrays of a data set that are needed to resolve withdrawals."""

    patients: Labels
    """The number of each row's patient, from 0."""
    ids: TableIds
    blocks: Labels
    hospital_numbers: Labels
    """The number of the hospital that each row's patient belongs to."""
    sites: Labels | None


def assign_hospitals(dataset: Dataset, division: Division, patients: Labels) -> Labels:
    """Return each row's hospital. Patients of G and T are spread over their site's hospitals."""
    hospital_numbers = np.full(len(dataset), -1, np.int64)
    for number, (train, local) in enumerate(division.hospitals):
        hospital_numbers[train] = hospital_numbers[local] = number
    sites = np.zeros_like(hospital_numbers) if dataset.sites is None else dataset.sites
    for site in np.unique(sites):
        site_hospitals, public = (
            np.unique(hospital_numbers[(sites == site) & (hospital_numbers >= 0)]),
            (sites == site) & (hospital_numbers < 0),
        )
        hospital_numbers[public] = (
            site_hospitals[patients[public] % len(site_hospitals)] if len(site_hospitals) else 0
        )
    return hospital_numbers


def withdrawal_rounds(
    scenario: Scenario, index: PatientIndex, calendar: Calendar | None, seed: int
) -> tuple[Labels, tuple[str, ...]]:
    """The first round without consent for each row, or `NEVER`; and remarks on the lists.

    Raises:
        DataError: A list cannot be read.
        DataMismatchError: A list of withdrawals names an unknown patient.
    """
    rounds = np.full(len(index.patients), NEVER, np.int64)
    remarks: list[str] = []
    for number, withdrawal in sorted(
        enumerate(scenario.withdraw), key=lambda pair: pair[1].from_round
    ):
        hospital_number = (
            None if withdrawal.hospital is None else scenario.hospitals.index(withdrawal.hospital)
        )
        if withdrawal.fraction_ppm is None:
            withdrawn = _find_listed(scenario, number, index, hospital_number, remarks)
        else:
            arrived = 1 if calendar is None else calendar.arrived(withdrawal.from_round)
            current = (index.blocks < arrived) & (rounds == NEVER)
            pool = np.unique(
                index.patients[
                    current & (hospital_number is None or index.hospital_numbers == hospital_number)
                ]
            )
            count = -(-len(pool) * withdrawal.fraction_ppm // PPM)
            withdrawn = stream(seed, "withdraw", number).permutation(pool)[:count]
        rounds[np.isin(index.patients, withdrawn) & (rounds == NEVER)] = withdrawal.from_round
    return rounds, tuple(remarks)


def listed_ids(withdrawal: Withdrawal, column: str | None) -> Iterator[tuple[str, str]]:
    """Yield each patient that a withdrawal lists, as (location for error messages, id).

    Raises:
        DataError: Its file cannot be read.
    """
    if (file := withdrawal.file) is not None:
        with file_input(file).unchanged():
            entries = list(ids_in_list(file, column))
        for line, patient in entries:
            yield f"line {line} of {file}", patient
    elif isinstance(withdrawal.patients, tuple):
        for number, patient in enumerate(withdrawal.patients, 1):
            yield f"entry {number}", canonical_id(patient)


def withdrawal_lists(scenario: Scenario) -> dict[str, list[list[str]]]:
    """By hospital, the sorted ids of each of its lists, in the order of the scenario.

    Raises:
        DataError: A list cannot be read.
    """
    lists: dict[str, list[list[str]]] = {}
    for withdrawal in scenario.withdraw:
        if withdrawal.fraction_ppm is None:
            ids = {patient for _, patient in listed_ids(withdrawal, scenario.data.patient_column)}
            lists.setdefault(str(withdrawal.hospital), []).append(sorted(ids))
    return lists


class _Patient(NamedTuple):
    """A patient whom a list may name."""

    id: str
    row: int | None
    """The first row; None if all rows were dropped."""
    is_local: bool
    """False if hospitals are sites, and the patient is not from the site that supplied the list."""


def _find_listed(
    scenario: Scenario,
    number: int,
    index: PatientIndex,
    hospital_number: int | None,
    remarks: list[str],
) -> Rows:
    """Return the numbers of the patients in withdrawal list `number`, and add to `remarks`.

    If several sites use an id, it means the patient of the list's own hospital.
    """
    data, path = scenario.data, ("withdraw", number, "patients")
    by_site = data.partition == "by-site" and data.wards == 1
    similar = defaultdict(list)
    for patient in _list_patients(index, hospital_number if by_site else None):
        similar[without_leading_zeros(patient.id)].append(patient)
    rows, inexact, dropped = [], [], []
    for place, listed in listed_ids(scenario.withdraw[number], data.patient_column):
        entry = canonical_id(listed, as_number=not data.behaviour.reads_codes_as_text)
        candidates = similar.get(without_leading_zeros(entry), [])
        if not candidates:
            count = index.patients.max() + 1
            expected = "one id per line" if data.patient_pattern else f"1 to {count}"
            if data.patient_column:
                expected = f"one id per line, or a column '{data.patient_column}'"
            raise DataMismatchError(
                path, f"{place} names no patient of the data; expected {expected}"
            )
        patient = _choose_patient(entry, candidates, path, place)
        if patient.id != entry:
            inexact.append(place)
        if patient.row is None:
            dropped.append(place)
        else:
            rows.append(patient.row)
    if not rows and not dropped:  # as after a failed export
        raise DataMismatchError(path, "the list has no id; fill it, or remove this withdrawal")
    for places, what in (
        (inexact, "matches an id only up to leading zeros"),
        (dropped, "names a patient whom data.missing.drop_rows has left out already"),
    ):
        more = f", as do {len(places) - 1} more" if len(places) > 1 else ""
        remarks += [f"withdraw.{number}: {place} {what}{more}" for place in places[:1]]
    return index.patients[rows]


def _list_patients(index: PatientIndex, hospital_number: int | None) -> Iterator[_Patient]:
    """Yield all patients of the files; given a hospital, only those of its site are local."""
    ids_with_rows = set()
    for row in np.unique(index.patients, return_index=True)[1].tolist():
        is_local = hospital_number is None or index.hospital_numbers[row] == hospital_number
        patient = _Patient(str(index.ids.of_rows[row]), row, bool(is_local))
        ids_with_rows |= {
            (patient.id, None),
            (patient.id, None if index.sites is None else index.sites[row]),
        }
        yield patient
    local_site = (
        None
        if hospital_number is None or index.sites is None
        else index.sites[index.hospital_numbers == hospital_number][0]
    )
    for patient_id, site in index.ids.dropped:
        if (patient_id, site) not in ids_with_rows:
            yield _Patient(patient_id, None, local_site is None or site in (None, local_site))


def _choose_patient(entry: str, candidates: Sequence[_Patient], path: Path, place: str) -> _Patient:
    """The patient with exactly this id, or else the only one with it up to leading zeros."""
    local_candidates = [candidate for candidate in candidates if candidate.is_local]
    matches = [patient for patient in local_candidates if patient.id == entry] or local_candidates
    if not matches:
        raise DataMismatchError(path, f"{place} names no patient of this hospital's site")
    if len({match.id for match in matches}) > 1:
        advice = "write it with its zeros, and save the column as text"
        raise DataMismatchError(path, f"{place} matches several ids up to leading zeros; {advice}")
    if len(matches) > 1 and any(match.row is not None for match in matches):
        advice = "use one hospital per site, or ids that are unique"
        raise DataMismatchError(path, f"{place} names patients in several files; {advice}")
    return matches[0]
