"""Review of tables from sums, and the patients that are set aside for experts."""

from dataclasses import asdict, replace

import numpy as np
import pytest

from tclearn.fl.data import Cohort, Samples, Share
from tclearn.fl.data.expert_sets import with_expert_sets
from tclearn.fl.data.review_sums import find_defects, is_well_formed, table_sums


def drawn(seed, count=200):
    generator = np.random.default_rng(seed)
    rare = generator.random(count) < 0.03
    features = np.column_stack([generator.normal(size=(count, 6)), rare, np.ones(count)])
    return Samples(features.astype(np.float32), np.arange(count) % 2)


G = drawn(0)
OTHERS = [table_sums(drawn(seed), G) for seed in (1, 2, 3)]


def with_value(samples, rows, value):
    features = samples.features.copy()
    features[rows, 0] = value
    return replace(samples, features=features)


SPOILED = {
    "gaps": lambda block: replace(block, gaps=np.arange(200) % 2),
    "outliers": lambda block: with_value(block, slice(4), 9),
    "duplicates": lambda block: block.take(np.arange(200) % 120),
    "drift": lambda block: with_value(block, slice(None), -2),  # as after a change of unit
}


@pytest.mark.parametrize("defect", SPOILED)
def test_each_defect_is_found_and_no_other(defect):
    found = find_defects(table_sums(SPOILED[defect](drawn(9)), G), OTHERS, G)
    assert {name for name, share in asdict(found).items() if share} == {defect}
    assert found.score == 1 - getattr(found, defect)


@pytest.mark.parametrize("seed", range(10, 20))
def test_a_clean_block_passes_whatever_one_other_hospital_reports(seed):
    false = table_sums(with_value(drawn(4), slice(None), 1e9), G)
    assert find_defects(table_sums(drawn(seed, 30), G), [*OTHERS, false], G).score == 1


def test_a_shift_of_the_whole_coalition_is_no_drift():
    own, *others = (table_sums(SPOILED["drift"](drawn(seed)), G) for seed in range(5, 9))
    assert find_defects(own, others, G).drift == 0


def test_equal_rows_of_a_coarse_table_are_no_duplicates():
    coarse = replace(G, features=(G.features > 0).astype(np.float32))
    assert table_sums(coarse, coarse).duplicate_count == 0


def test_sums_over_few_patients_are_withheld():
    assert table_sums(replace(G, patients=np.arange(200) % 10), G).moments
    assert not table_sums(replace(G, patients=np.arange(200) % 9), G).moments


@pytest.mark.parametrize(
    "change",
    [{"row_count": 0}, {"gap_ppm": -1}, {"moments": b"x"}, {"moments": b"\xff" * 128}],
)
def test_impossible_sums_are_recognised(change):
    assert is_well_formed(OTHERS[0], 8)
    assert not is_well_formed(replace(OTHERS[0], **change), 8)


def test_no_row_of_an_experts_patient_is_trained_on():
    share = Share(replace(G, patients=np.arange(200) % 50), G)
    cohort = with_expert_sets(
        Cohort("", (), (), G, (share,), G, G), 400_000, np.random.default_rng(1)
    )
    train, (cases,) = cohort.shares[0].train, cohort.expert_sets
    assert (len(train), len(cases)) == (120, 80)
    assert set(train.patients).isdisjoint(cases.patients)
