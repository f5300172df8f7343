"""Sets that do not leak: by patient and by site; features made ready by what is public."""

import re
from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tclearn.fl.data import (
    BySite,
    Dataset,
    Division,
    Fractions,
    Iid,
    Partition,
    Preparation,
    Quantity,
    build_cohort,
    check_disjoint,
    divide,
)
from tclearn.fl.data.dataset import FOR_T, FREE
from tclearn.fl.data.patient_groups import find_repeated_rows
from tclearn.fl.data.splits import count_site_patients
from tclearn.fl.errors import DataError, LeakError, SpecError, SplitError

FRACTIONS = Fractions(200_000, 250_000, 200_000)


def visits(
    patient_count: int, site_count: int = 1, seed: int = 0, *, known: bool = True
) -> Dataset:
    """Patients of one to four visits each, at a site each."""
    rng = np.random.default_rng(seed)
    patients = np.repeat(np.arange(patient_count), rng.integers(1, 5, patient_count))
    values = rng.normal(size=(len(patients), 3))
    names = tuple(f"site {number}" for number in range(site_count))
    return Dataset(
        "visits",
        values,
        patients % 2,
        ("a", "b", "c"),
        ("well", "ill"),
        {},
        patients // 2 % site_count,
        names,
        patients if known else None,
    )


@settings(deadline=None, max_examples=40)
@given(
    patient_count=st.integers(150, 300),
    site_count=st.integers(1, 3),
    partition=st.sampled_from([Iid(), Quantity(0.3), BySite(1), BySite(2)]),
    root_ppm=st.integers(0, 100_000),
    seed=st.integers(0, 2**32),
)
def test_no_patient_stands_in_two_sets(
    patient_count: int, site_count: int, partition: Partition, root_ppm: int, seed: int
) -> None:
    dataset = visits(patient_count, site_count, seed)
    count = site_count * partition.wards if isinstance(partition, BySite) else 4
    division = divide(
        dataset, count, partition, Fractions(150_000, 250_000, 150_000, root_ppm), seed
    )
    check_disjoint(dataset, division)
    sets = [rows for _, rows in division.sets()]
    assert np.sort(np.concatenate(sets)).tolist() == list(range(len(dataset)))
    assert dataset.patients is not None
    held = [set(dataset.patients[rows].tolist()) for rows in sets]
    assert sum(map(len, held)) == patient_count
    if isinstance(partition, BySite) and dataset.sites is not None:
        for number, (train, local) in enumerate(division.hospitals):
            assert set(dataset.sites[[*train, *local]]) == {number // partition.wards}


def test_g_and_t_depend_on_neither_the_partition_nor_the_hospitals() -> None:
    dataset = visits(200, 2)
    found = [
        divide(dataset, count, partition, FRACTIONS, 5)
        for count, partition in ((2, BySite()), (7, Iid()), (3, Quantity(1.0)))
    ]
    assert len({each.global_rows.tobytes() for each in found}) == 1
    assert len({each.test_rows.tobytes() for each in found}) == 1


def test_a_leak_is_found_and_named() -> None:
    dataset = visits(100)
    division = divide(dataset, 2, Iid(), FRACTIONS, 1)
    (train, local), other = division.hospitals
    row = int(division.test_rows[0])
    leaky = (train, np.append(local, row)), other
    sets = (division.global_rows, division.test_rows, division.root_rows)
    with pytest.raises(LeakError, match=f"row {row + 1} appears in both T and L 1"):
        check_disjoint(dataset, Division(*sets, leaky))  # type: ignore[arg-type]  # plain pairs do
    assert dataset.patients is not None
    same = np.flatnonzero(dataset.patients == dataset.patients[train[0]])
    while len(same) < 2:  # somebody with two visits
        train = train[1:]
        same = np.flatnonzero(dataset.patients == dataset.patients[train[0]])
    moved = (np.setdiff1d(train, same[:1]), local), other
    sets = (np.append(division.global_rows, same[0]), *sets[1:])
    with pytest.raises(LeakError, match=r"patient of row \d+ appears in both G and train 1"):
        check_disjoint(dataset, Division(*sets, moved))  # type: ignore[arg-type]  # as above


@pytest.mark.parametrize(
    ("count", "partition", "site_count", "problem"),
    [
        (3, BySite(), 2, "hospital_count: expected 2, one for each of site 0, site 1; found 3"),
        (2, BySite(2), 2, "expected 4, 2 for each of site 0, site 1; found 2"),
        (60, BySite(20), 3, "site 'site 0' of visits has 24 patients outside G and T, fewer than"),
    ],
)
def test_sites_that_are_too_few_or_too_small_are_named(
    count: int, partition: Partition, site_count: int, problem: str
) -> None:
    with pytest.raises(SplitError, match=re.escape(problem)):
        divide(visits(120, site_count), count, partition, FRACTIONS, 1)


def gaps(dataset: Dataset) -> Dataset:
    """The same with gaps in the second column and categories in the third."""
    values = dataset.measurements.copy()
    values[::3, 1] = np.nan
    values[:, 2] = np.arange(len(values)) % 3
    values[::7, 2] = np.nan
    names = dataset.feature_names
    return Dataset("gaps", values, dataset.labels, names, dataset.class_names, {2: ("x", "y", "z")})


def test_gaps_are_filled_and_words_are_columns_by_what_g_shows() -> None:
    dataset = gaps(visits(150))
    division = divide(dataset, 3, Iid(), FRACTIONS, 2)
    cohort = build_cohort(dataset, division)
    features = cohort.global_set.features
    assert features.shape[1] == 1 + 2 + 3  # a number, one with an indicator, three categories
    assert np.allclose(features.mean(axis=0), 0, atol=1e-5)
    assert np.allclose(features.std(axis=0), 1, atol=1e-5)
    median = np.nanmedian(dataset.measurements[division.global_rows, 1])
    missing = np.isnan(dataset.measurements[division.global_rows, 1])
    filled = np.where(missing, median, dataset.measurements[division.global_rows, 1])
    assert np.allclose(features[:, 1], (filled - filled.mean()) / filled.std(), atol=1e-5)


def test_what_stands_outside_g_changes_nothing_in_how_features_are_made_ready() -> None:
    dataset = gaps(visits(150))
    division = divide(dataset, 3, Iid(), FRACTIONS, 2)
    values = dataset.measurements.copy()
    values[division.hospitals[1].train] = 1e6
    poisoned = Dataset(
        "gaps", values, dataset.labels, dataset.feature_names, ("well", "ill"), dataset.categories
    )
    for mine, theirs in ((build_cohort(dataset, division), build_cohort(poisoned, division)),):
        assert np.array_equal(mine.test_set.features, theirs.test_set.features)
        assert np.array_equal(mine.shares[0].train.features, theirs.shares[0].train.features)


def test_sums_over_hospitals_give_what_their_rows_together_would() -> None:
    dataset = gaps(visits(150))
    division = divide(dataset, 3, Iid(), FRACTIONS, 2)
    how = Preparation("federated", "mean")
    cohort = build_cohort(dataset, division, how)
    together = np.concatenate([share.train.features for share in cohort.shares])
    assert np.allclose(together.mean(axis=0), 0, atol=1e-5)
    assert np.allclose(together.std(axis=0), 1, atol=1e-5)
    with pytest.raises(SpecError, match="per-hospital sums give no median"):
        Preparation("federated", "median")


def test_a_column_without_a_value_in_g_is_named() -> None:
    dataset = visits(150)
    division = divide(dataset, 3, Iid(), FRACTIONS, 2)
    dataset.measurements[division.global_rows, 1] = np.nan
    with pytest.raises(DataError, match="visits: column 'b' has no value in G; drop it under"):
        build_cohort(dataset, division)


def test_a_site_with_many_test_rows_is_counted_as_it_is_drawn() -> None:
    rows = np.arange(200)
    dataset = Dataset(
        name="folds",
        measurements=rows[:, None].astype(float),
        labels=rows % 2,
        feature_names=("a",),
        class_names=("well", "ill"),
        sites=rows // 100,
        site_names=("north", "south"),
        reserved=np.where(rows < 120, FREE, FOR_T).astype(np.int8),
    )
    division = divide(dataset, 2, BySite(), FRACTIONS, 0)
    assert [len(train) + len(local) for train, local in division.hospitals] == [66, 14]
    assert count_site_patients(dataset, FRACTIONS) == {"north": 66, "south": 14}

    stored = replace(dataset, counts_g_outside_t=False)
    assert count_site_patients(stored, FRACTIONS) == {"north": 80, "south": 0}


@pytest.mark.parametrize("order", "CF")
@pytest.mark.parametrize("level_count", [3, 6, 9, 30])
def test_repeated_rows_are_those_that_a_dictionary_finds(level_count, order):
    rng = np.random.default_rng(level_count)
    values = np.asarray(rng.integers(level_count, size=(300, 3)), np.float64, order)
    values[values == 2] = np.nan
    labels, sites = rng.integers(2, size=(2, 300))
    dataset = Dataset("d", values, labels, "abc", ("0", "1"), sites=sites, site_names=("x", "y"))
    keys = [repr(row) for row in np.column_stack([values, labels, sites]).tolist()]
    are_common = sum(keys.count(key) > 1 for key in keys) > 30
    expected = range(300) if are_common else map(keys.index, keys)
    assert find_repeated_rows(dataset).tolist() == [*expected]
