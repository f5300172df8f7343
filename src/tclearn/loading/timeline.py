"""Distributes the split data of a scenario over its rounds: arrivals, drift and withdrawals.

A "block" here is a batch of records that arrive together, not a block of the ledger.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from tclearn.config.errors import DataMismatchError
from tclearn.config.rng import stream
from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import PPM
from tclearn.datasets.tables.patient_ids import TableIds
from tclearn.fl.data import Dataset, Division, Preparation, build_cohort, fit_on_division
from tclearn.fl.data.arrivals import (
    apply_drift,
    blocks_by_date,
    blocks_by_rate,
    first_block,
    format_day,
)
from tclearn.fl.data.dataset import Labels, Rows
from tclearn.fl.data.expert_sets import expert_rows
from tclearn.fl.data.patient_groups import group_patients
from tclearn.fl.data.timeline import NEVER, Calendar, RecordSet, Timeline
from tclearn.fl.errors import DataError
from tclearn.fl.row_counts import RowCounts

from .consent import PatientIndex, assign_hospitals, withdrawal_rounds


def assign_blocks(scenario: Scenario, dataset: Dataset, division: Division, seed: int) -> Labels:
    """Return the number of the batch of records (block) in which each row arrives, int64[n]."""
    section, calendar = scenario.data.arrivals, _calendar(scenario)
    if section is None or calendar is None:
        return np.zeros(len(dataset), np.int64)
    first_fraction = section.first_ppm / PPM
    if dataset.days is not None:
        return blocks_by_date(dataset.days, first_fraction, section.blocks_per_year)
    if section.rate_ppm is None:
        later_fraction = (1 - first_fraction) / max(1, calendar.arrived(scenario.rounds) - 1)
    else:
        later_fraction = section.rate_ppm / PPM / section.blocks_per_year
    shift, rng = section.drift.population_ppm / PPM, stream(seed, "arrivals")
    return blocks_by_rate(
        group_patients(dataset), division, (first_fraction, later_fraction), shift, rng
    )


def build_timeline(
    scenario: Scenario,
    dataset: Dataset,
    division: Division,
    ids: TableIds | None,
    preparation: Preparation,
    seed: int,
) -> Timeline:
    """Build the `Timeline`: each set's records, with when they arrive and when they are withdrawn.

    Without `ids`, patients are numbered from 1.

    Features are scaled by the first block alone: later ones are unknown at the start.

    Raises:
        DataError: A list of ids cannot be read, or the first block has no value of a column.
        DataMismatchError: A list names an unknown patient, or a set would be empty.
    """
    section, calendar = scenario.data.arrivals, _calendar(scenario)
    blocks = assign_blocks(scenario, dataset, division, seed)
    # Patients who share an image stay in one set, but each withdraws alone.
    patients = group_patients(dataset, join_copies=False).of_rows
    ids = ids or TableIds((patients + 1).astype(np.str_))
    hospital_numbers = assign_hospitals(dataset, division, patients)
    index = PatientIndex(patients, ids, blocks, hospital_numbers, dataset.sites)
    rounds, remarks = withdrawal_rounds(scenario, index, calendar, seed)
    first = first_block(division, blocks)
    division, experts = _separate_experts(scenario, division, group_patients(dataset).of_rows, seed)
    _check_first_block(scenario, first_block(division, blocks), rounds)
    fitted = fit_on_division(dataset, first, preparation)
    drift = 0.0 if section is None else section.drift.scanner / section.blocks_per_year
    direction = stream(seed, "drift").normal(size=(2, len(fitted.names)))

    def records(rows: Rows) -> RecordSet:
        features = fitted.lazy_features(rows)
        if drift:
            features = apply_drift(features[:], blocks[rows].astype(np.float64) * drift, direction)
        gaps = dataset.gaps(rows).mean(axis=1)
        return RecordSet(
            samples=dataset.samples(rows, features, gaps),
            ids=ids.of_rows[rows],
            blocks=blocks[rows],
            withdrawn_from=rounds[rows],
            filled=1 - gaps,
        )

    test_set = records(division.test_rows)
    return Timeline(
        first=build_cohort(dataset, first, preparation),
        train=tuple(records(hospital.train) for hospital in division.hospitals),
        local=tuple(records(hospital.local) for hospital in division.hospitals),
        global_set=records(division.global_rows),
        test_set=replace(test_set, samples=dataset.as_test_set(test_set.samples)),
        calendar=calendar,
        experts=tuple(map(records, experts)),
        used=section is None or section.used,
        remarks=remarks,
    )


def remark_on_late_rows(
    scenario: Scenario, dataset: Dataset, timeline: Timeline, rows: RowCounts
) -> Iterator[str]:
    """Explain how many rows would arrive after the last round, and how many rounds they need."""
    if not rows.never_arrived or not timeline.used or timeline.calendar is None:
        return
    sets = (*timeline.train, *timeline.local, timeline.global_set, timeline.test_set)
    needed = timeline.calendar.first_round(
        max(int(subset.blocks.max(initial=0)) for subset in sets)
    )
    cause = "data.arrivals.rate needs"
    if (days := dataset.days) is not None:
        cause = f"the dates from {format_day(days.min())} to {format_day(days.max())} need"
    yield (
        f"{rows.never_arrived} of {len(dataset)} rows never arrive: {cause} {needed} rounds, and "
        f"the run has {scenario.rounds}"
    )


def _calendar(scenario: Scenario) -> Calendar | None:
    section = scenario.data.arrivals
    return None if section is None else Calendar(section.rounds_per_year, section.blocks_per_year)


def _separate_experts(
    scenario: Scenario, division: Division, patients: Labels, seed: int
) -> tuple[Division, Sequence[Rows]]:
    """Return the split without the experts' patients, and those patients' rows by hospital."""
    fraction_ppm, rng = scenario.data.expert_fraction_ppm, stream(seed, "experts")
    if not fraction_ppm:
        return division, ()
    hospitals, experts = [], []
    for rows in division.hospitals:
        train = rows.train
        try:
            is_expert = expert_rows(patients[train], fraction_ppm, rng)
        except DataError as error:
            raise DataMismatchError(("data", "expert_fraction"), str(error)) from None
        hospitals.append(rows._replace(train=train[np.flatnonzero(~is_expert)]))
        experts.append(train[np.flatnonzero(is_expert)])
    return replace(division, hospitals=tuple(hospitals)), experts


def _check_first_block(scenario: Scenario, first: Division, rounds: Labels) -> None:
    """Check that the first block leaves no set empty: later ones may never be committed."""
    for name, rows in _needed_sets(scenario, first):
        if not len(rows):
            raise DataMismatchError(
                ("data", "arrivals", "first"), f"{name} would start empty; raise it"
            )
        if (rounds[rows] != NEVER).all():
            what = f"{name} would lose every patient that it starts with"
            raise DataMismatchError(("withdraw",), f"{what}; withdraw fewer, or start with more")


def _needed_sets(scenario: Scenario, division: Division) -> Iterator[tuple[str, Rows]]:
    yield "G", division.global_rows
    for hospital, (train, local) in zip(scenario.hospitals, division.hospitals, strict=True):
        yield f"the training set of {hospital}", train
        if scenario.data.local_fraction_ppm:
            yield f"the L of {hospital}", local
