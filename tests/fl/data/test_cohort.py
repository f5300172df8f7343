"""The split of a data set over hospitals: nothing lost, nothing twice, nothing leaked."""

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tclearn.config.schema.fields import PART_MAX_PPM
from tclearn.fl.data import (
    Cohort,
    Dataset,
    Dirichlet,
    Fractions,
    Iid,
    Partition,
    Samples,
    breast_cancer,
    build_cohort,
    divide,
    samples_digest,
)
from tclearn.fl.data.partition import SAMPLES_MIN, rebalance_parts
from tclearn.fl.data.splits import LOCAL_SAMPLES_MIN
from tclearn.fl.errors import SpecError, SplitError
from tests.support.one_call import split

PARTITIONS = (Iid(), Dirichlet(0.5))


def numbered(row_count: int, class_count: int = 2) -> Dataset:
    """A data set whose first feature is the number of the row, so that rows can be told apart."""
    numbers = np.arange(row_count)
    features = np.stack([numbers, numbers % 7], axis=1).astype(np.float64)
    names = tuple(f"class {index}" for index in range(class_count))
    return Dataset("numbered", features, numbers % class_count, ("number", "x"), names)


def sets(cohort: Cohort) -> list[Samples]:
    return [cohort.global_set, *(half for s in cohort.shares for half in (s.train, s.local))]


def wdbc(partition: Partition, hospital_count: int = 5, seed: int = 1) -> Cohort:
    return split(
        breast_cancer(), hospital_count, partition, global_ppm=200_000, local_ppm=250_000, seed=seed
    )


@pytest.mark.slow
@settings(deadline=None)
@given(
    row_count=st.integers(20, 400),
    class_count=st.integers(2, 4),
    hospital_count=st.integers(1, 12),
    alpha=st.none() | st.floats(0.001, 1e6),
    global_ppm=st.integers(1, 900_000),
    local_ppm=st.integers(1, 900_000),
    seed=st.integers(0, 2**63 - 1),
)
def test_every_row_lands_in_exactly_one_set_or_the_error_says_which_numbers_to_change(
    row_count: int,
    class_count: int,
    hospital_count: int,
    alpha: float | None,
    global_ppm: int,
    local_ppm: int,
    seed: int,
) -> None:
    dataset = numbered(row_count, class_count)
    partition = Iid() if alpha is None else Dirichlet(alpha)
    try:
        fractions = Fractions(global_ppm, local_ppm)
        division = divide(dataset, hospital_count, partition, fractions, seed)
    except SplitError as error:
        if error.args[0] not in ("hospital_count", "global_ppm"):
            raise
        return
    rows = np.concatenate([each for _, each in division.sets()])
    assert np.sort(rows).tolist() == list(range(row_count))
    assert len(division.hospitals) == hospital_count
    for train, local in division.hospitals:
        assert len(train) >= 1
        assert len(local) >= LOCAL_SAMPLES_MIN
        assert len(train) + len(local) >= SAMPLES_MIN


@pytest.mark.parametrize("partition", PARTITIONS)
def test_features_are_standardised_by_the_mean_and_deviation_of_g(partition: Partition) -> None:
    cohort = wdbc(partition)
    assert cohort.global_set.features.dtype == np.float32
    assert np.allclose(cohort.global_set.features.mean(axis=0), 0, atol=1e-5)
    assert np.allclose(cohort.global_set.features.std(axis=0), 1, atol=1e-5)
    local = cohort.shares[0].local.features
    assert not np.allclose(local.mean(axis=0), 0, atol=1e-3)


@pytest.mark.parametrize("value", [0.0, 0.1, 1e-30, 3e38])
def test_a_column_that_is_constant_in_g_is_centred_and_not_divided(value: float) -> None:
    dataset = numbered(100)
    features = dataset.measurements.copy()
    features[:, 1] = value
    constant = Dataset("c", features, dataset.labels, ("n", "c"), ("a", "b"))
    cohort = split(constant, 2, Iid(), global_ppm=200_000, local_ppm=250_000, seed=1)
    for part in sets(cohort):
        assert np.all(np.abs(part.features[:, 1]) <= abs(value) * 1e-6)


def test_a_large_mean_takes_no_digits_from_what_is_learned() -> None:
    dataset = numbered(100)
    seconds = dataset.measurements + 1_700_000_000  # as float32, 128 apart
    shifted = Dataset("s", seconds, dataset.labels, ("n", "x"), ("a", "b"))
    plain, late = (
        split(each, 2, Iid(), global_ppm=200_000, local_ppm=250_000, seed=1)
        for each in (dataset, shifted)
    )
    for part, other in zip(sets(plain), sets(late), strict=True):
        assert np.allclose(part.features, other.features, atol=1e-6)


def test_what_lies_far_out_is_cut_off_and_makes_no_model_overflow() -> None:
    dataset = numbered(100)
    division = divide(dataset, 2, Iid(), Fractions(200_000, 250_000), seed=1)
    features = dataset.measurements.copy()
    features[:, 1] *= 1e-10
    features[division.hospitals[0].train[0], 1] = 3e38
    extreme = Dataset("e", features, dataset.labels, ("n", "dose"), ("a", "b"))
    cohort = build_cohort(extreme, division)
    assert cohort.shares[0].train.features[0, 1] == 10


def test_g_has_the_proportions_of_the_classes() -> None:
    cohort = wdbc(Iid())
    assert len(cohort.global_set) == 113
    # 212 of 569 rows are malignant: 42.1 of 113.
    assert int(cohort.global_set.labels.sum()) == 42


def test_g_depends_on_neither_the_partition_nor_the_number_of_hospitals() -> None:
    digests = {
        samples_digest(wdbc(partition, hospital_count).global_set)
        for partition in PARTITIONS
        for hospital_count in (2, 5, 9)
    }
    assert len(digests) == 1


def test_iid_shares_differ_in_size_by_at_most_one_row() -> None:
    sizes = {len(share.train) + len(share.local) for share in wdbc(Iid(), 7).shares}
    assert max(sizes) - min(sizes) <= 1


def test_l_has_the_proportions_of_the_hospitals_classes_as_far_as_rows_allow() -> None:
    for share in wdbc(Dirichlet(0.5)).shares:
        held = np.concatenate([share.train.labels, share.local.labels])
        exact = held.mean() * len(share.local)
        assert abs(int(share.local.labels.sum()) - exact) <= 1


def test_a_smaller_alpha_gives_more_skewed_hospitals() -> None:
    def skew(alpha: float) -> float:
        spreads = []
        for seed in range(10):
            cohort = wdbc(Dirichlet(alpha), seed=seed)
            spreads.append(np.std([share.train.labels.mean() for share in cohort.shares]))
        return float(np.mean(spreads))

    assert skew(0.3) > skew(3.0) > skew(300.0)


def test_the_largest_parts_of_a_scenario_leave_rows_to_train_on() -> None:
    cohort = split(numbered(200), 2, Iid(), global_ppm=PART_MAX_PPM, local_ppm=PART_MAX_PPM, seed=1)
    assert [len(share.train) for share in cohort.shares] == [1, 1]


def test_the_seed_alone_decides_the_split() -> None:
    one, two, other = (wdbc(Dirichlet(0.5), seed=seed) for seed in (7, 7, 8))
    digests = [[samples_digest(part) for part in sets(cohort)] for cohort in (one, two, other)]
    assert digests[0] == digests[1]
    assert all(a != b for a, b in zip(digests[0], digests[2], strict=True))


@pytest.mark.parametrize("partition", [Iid(), Dirichlet(0.001), Dirichlet(0.1)])
def test_as_many_hospitals_as_have_ten_rows_each_can_be_had_and_no_more(
    partition: Partition,
) -> None:
    shares = wdbc(partition, 45).shares
    assert min(len(share.train) + len(share.local) for share in shares) == SAMPLES_MIN
    with pytest.raises(SplitError, match=r"^hospital_count: expected at most 45 .* found 46$"):
        wdbc(partition, 46)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(30))
def test_no_draw_is_unlucky(seed: int) -> None:
    # Of these, 27, 4 and none could be had while draws were repeated until one was even enough.
    for hospital_count in (8, 10, 12):
        shares = wdbc(Dirichlet(0.1), hospital_count, seed).shares
        sizes = [len(share.train) + len(share.local) for share in shares]
        assert len(sizes) == hospital_count
        assert min(sizes) >= SAMPLES_MIN


def test_rows_are_moved_to_hospitals_that_lack_some_and_to_no_others() -> None:
    generator = np.random.Generator(np.random.PCG64(1))
    parts = [np.arange(start, end) for start, end in ((0, 3), (3, 33), (33, 45), (45, 75))]
    even = rebalance_parts(parts, generator)
    assert sorted(np.concatenate(even).tolist()) == list(range(75))
    assert [len(part) for part in even] == [10, 26, 12, 27]
    assert even[0][:3].tolist() == [0, 1, 2]
    assert even[2].tolist() == parts[2].tolist()


@pytest.mark.parametrize(("ppm", "found"), [(1, "no class"), (10_000, "only class")])
def test_a_g_with_fewer_than_two_classes_is_refused(ppm, found) -> None:
    with pytest.raises(SplitError, match=rf"^global_ppm: G would .* {found}"):
        split(numbered(100), 2, Iid(), global_ppm=ppm, local_ppm=250_000, seed=1)


@pytest.mark.parametrize(
    ("hospital_count", "partition", "global_ppm", "local_ppm", "problem"),
    [
        (0, Iid(), 200_000, 250_000, "hospital_count is 1 to 10000, not 0"),
        (5, Iid(), 0, 250_000, "global_ppm is 1 to 900000 millionths, not 0"),
        (5, Iid(), 200_000, 900_001, "local_ppm is 0 to 900000 millionths, not 900001"),
        (5, Dirichlet(0.0), 200_000, 250_000, r"alpha is 0\.001 to 1000000\.0, not 0\.0"),
        (5, Dirichlet(float("nan")), 200_000, 250_000, "alpha is .* not nan"),
    ],
)
def test_numbers_outside_their_range_are_refused(
    hospital_count: int, partition: Partition, global_ppm: int, local_ppm: int, problem: str
) -> None:
    with pytest.raises(SpecError, match=problem):
        split(
            numbered(100),
            hospital_count,
            partition,
            global_ppm=global_ppm,
            local_ppm=local_ppm,
            seed=1,
        )
