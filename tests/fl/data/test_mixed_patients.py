"""Patients who have rows of several classes."""

from itertools import permutations

import numpy as np
import pytest

from tclearn.fl.data import Dataset, Dirichlet, Fractions, Iid, check_disjoint, divide
from tclearn.fl.data.patient_groups import group_patients
from tclearn.fl.errors import SplitError
from tclearn.loading.data import divide_dataset, read_data
from tclearn.loading.scenario import load
from tests.support.old_rules import old_rules_allowed
from tests.support.places import ROOT

PAIRS = ROOT / "tests/cases/inputs/patient-with-both-classes/case.yaml"
FRACTIONS = Fractions(100_000, 200_000, 100_000)


def make_dataset(patients, order="abc"):
    """Each patient is a word, with a letter for the class of each row."""
    labels = np.array([order.index(letter) for letter in "".join(patients)])
    ids = np.repeat(np.arange(len(patients)), [*map(len, patients)])
    return Dataset("d", np.zeros((len(ids), 1)), labels, ["x"], tuple(order), patients=ids)


def test_paired_samples_stay_together_in_every_set():
    scenario = load(PAIRS)
    dataset = read_data(scenario.data)
    division = divide_dataset(scenario, dataset, 1)
    assert np.bincount(dataset.labels[division.global_rows]).tolist() == [30, 30]
    check_disjoint(dataset, division)


@pytest.mark.parametrize("partition", [Iid(), Dirichlet(0.5)])
def test_the_order_of_the_class_names_changes_no_set(partition):
    patients = ["a", "b", "ab", "abb"] * 25 + ["abc"] * 10
    divisions = set()
    for order in permutations("abc"):
        dataset = make_dataset(patients, order)
        division = divide(dataset, 3, partition, FRACTIONS, 1)
        assert set(dataset.labels[division.global_rows]) == {0, 1, 2}
        divisions.add(tuple(tuple(rows) for _, rows in division.sets()))
    assert len(divisions) == 1


def test_no_seed_leaves_g_with_a_single_class():
    dataset = make_dataset(["a"] * 88 + ["bc"] * 8 + ["b", "c"] * 2)
    class_counts = set()
    for seed in range(20):
        try:
            rows = divide(dataset, 1, Iid(), FRACTIONS, seed).global_rows
            class_counts.add(len(set(dataset.labels[rows])))
        except SplitError:
            class_counts.add(None)
    assert class_counts == {2, 3}


def test_a_refusal_counts_patients():
    with pytest.raises(SplitError, match=r"10 of the 100 patients .* only class 'a'"):
        divide(make_dataset(["aa"] * 99 + ["abbb"]), 1, Iid(), FRACTIONS, 1)


@pytest.mark.parametrize(("semantics", "strata_count"), [(5, 1), (6, 2)])
def test_earlier_runs_keep_the_last_class(tmp_path, semantics, strata_count):
    unpaired = "".join(f"{patient},0,0,tumour\n" for patient in range(200, 250))
    (tmp_path / "samples.csv").write_text(PAIRS.with_name("samples.csv").read_text() + unpaired)
    (tmp_path / "case.yaml").write_text(PAIRS.read_text())
    with old_rules_allowed():
        dataset = read_data(load(tmp_path / "case.yaml", [f"data.semantics={semantics}"]).data)
    assert len(set(group_patients(dataset).labels)) == strata_count
