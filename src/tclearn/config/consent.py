"""Finds the patients that a scenario's `withdraw` selects. No message here quotes an id."""

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from tclearn.fl.data import Dataset, Division
from tclearn.fl.data.dataset import Labels, Rows
from tclearn.fl.data.patient_ids import canonical_id, ids_in_list
from tclearn.fl.data.timeline import NEVER, Calendar, PatientIds

from .errors import MisfitError
from .rng import stream
from .scenario import Scenario
from .units import PPM
from .withdrawals import Withdrawal


@dataclass(frozen=True, slots=True, eq=False, repr=False)
class PatientIndex:
    """What a withdrawal needs to know of each row of a data set."""

    patients: Labels
    """Its patient's number, from 0."""
    ids: PatientIds
    blocks: Labels
    homes: Labels
    """The number of its patient's hospital."""


def assign_hospitals(dataset: Dataset, division: Division, patients: Labels) -> Labels:
    """The hospital of each row. Patients of G and T are dealt to the hospitals of their site."""
    homes = np.full(len(dataset), -1, np.int64)
    for number, (train, local) in enumerate(division.hospitals):
        homes[train] = homes[local] = number
    sites = np.zeros_like(homes) if dataset.sites is None else dataset.sites
    for site in np.unique(sites):
        there, public = (
            np.unique(homes[(sites == site) & (homes >= 0)]),
            (sites == site) & (homes < 0),
        )
        homes[public] = there[patients[public] % len(there)] if len(there) else 0
    return homes


def withdrawal_rounds(
    scenario: Scenario, index: PatientIndex, calendar: Calendar | None, seed: int
) -> Labels:
    """The first round without consent for each row, or `NEVER`.

    Raises:
        DataError: A list cannot be read.
        MisfitError: It names an unknown patient.
    """
    rounds = np.full(len(index.patients), NEVER, np.int64)
    for number, each in sorted(enumerate(scenario.withdraw), key=lambda pair: pair[1].from_round):
        home = None if each.hospital is None else scenario.hospitals.index(each.hospital)
        if each.fraction_ppm is None:
            chosen = _find_listed(scenario, number, index, home)
        else:
            arrived = 1 if calendar is None else calendar.arrived(each.from_round)
            current = (index.blocks < arrived) & (rounds == NEVER)
            pool = np.unique(index.patients[current & (home is None or index.homes == home)])
            count = -(-len(pool) * each.fraction_ppm // PPM)
            chosen = stream(seed, "withdraw", number).permutation(pool)[:count]
        rounds[np.isin(index.patients, chosen) & (rounds == NEVER)] = each.from_round
    return rounds


def listed_ids(withdrawal: Withdrawal, column: str | None) -> Iterator[tuple[str, str]]:
    """Yield the place and the id of each patient that a withdrawal names.

    Raises:
        DataError: Its file cannot be read.
    """
    if (file := withdrawal.file) is not None:
        for line, patient in ids_in_list(file, column):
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
    for each in scenario.withdraw:
        if each.fraction_ppm is None:
            ids = {patient for _, patient in listed_ids(each, scenario.data.patient)}
            lists.setdefault(str(each.hospital), []).append(sorted(ids))
    return lists


def _find_listed(scenario: Scenario, number: int, index: PatientIndex, home: int | None) -> Rows:
    """The patients of a list. Where several sites use an id, it means the hospital's own."""
    patients_by_id: dict[str, list[int]] = {}
    for row in np.unique(index.patients, return_index=True)[1].tolist():
        patients_by_id.setdefault(str(index.ids[row]), []).append(row)
    chosen, column, path = [], scenario.data.patient, ("withdraw", number, "patients")
    for place, patient in listed_ids(scenario.withdraw[number], column):
        rows = patients_by_id.get(patient, [])
        if not rows:
            expected = (
                f"one id per line, or a column '{column}'"
                if column
                else f"1 to {len(patients_by_id)}"
            )
            raise MisfitError(path, f"{place} names no patient of the data; expected {expected}")
        if scenario.data.partition == "by-site" and scenario.data.wards == 1:
            rows = [row for row in rows if index.homes[row] == home]
            if not rows:
                raise MisfitError(path, f"{place} names no patient of this hospital's site")
        if len(rows) > 1:
            advice = "use one hospital per site, or ids that are unique"
            raise MisfitError(path, f"{place} names patients in several files; {advice}")
        chosen += rows
    if not chosen:  # as after a failed export
        raise MisfitError(path, "the list has no id; fill it, or remove this withdrawal")
    return index.patients[chosen]
