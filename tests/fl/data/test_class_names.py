"""The words for the classes of a table decide neither its sets nor their order of arrival."""

from itertools import permutations

import numpy as np
import pytest

from tclearn.datasets.past_semantics import SEMANTICS
from tclearn.datasets.sources import read_described
from tclearn.datasets.tables.spec import TableSpec
from tclearn.fl.data import Dirichlet, Fractions, Iid, divide
from tclearn.fl.data.arrivals import blocks_by_rate
from tclearn.fl.data.patient_groups import group_patients

FRACTIONS = Fractions(100_000, 200_000, 100_000)


def read(folder, names, sizes, semantics=6, **keys):
    rows = (f"{row},{name}" for row, name in enumerate(np.repeat(names, sizes)))
    file = folder / "t.csv"
    file.write_text("\n".join(["x,y", *rows]), "utf-8")
    return read_described({"": file}, TableSpec("y", **keys), semantics=SEMANTICS[semantics])[0]


@pytest.mark.slow
@pytest.mark.parametrize("partition", [Iid(), Dirichlet(0.5)])
@pytest.mark.parametrize("sizes", [(35, 35, 35), (15, 60, 25)])
def test_renamed_classes_keep_their_sets_and_their_drift(tmp_path, sizes, partition):
    outcomes = set()
    for names in permutations("abc"):
        dataset = read(tmp_path, names, sizes)
        assert tuple(dataset.class_names) == ("a", "b", "c")
        division = divide(dataset, 3, partition, FRACTIONS, 1)
        rng = np.random.default_rng(1)
        blocks = blocks_by_rate(group_patients(dataset), division, (0.5, 0.1), 1, rng)
        outcomes.add((tuple(blocks), *(tuple(rows) for _, rows in division.sets())))
    assert len(outcomes) == 1


@pytest.mark.parametrize("names", [("a", "b"), ("b", "a")])
def test_a_rare_class_wins_a_tie_under_any_name(tmp_path, names):
    division = divide(read(tmp_path, names, (5, 95)), 3, Iid(), Fractions(100_000, 200_000), 1)
    assert (division.global_rows < 5).sum() == 1


@pytest.mark.parametrize(
    ("names", "keys"), [("ab", {"semantics": 5}), ("ab", {"positive": ("b",)}), ("01", {})]
)
def test_stored_runs_declared_classes_and_numbers_keep_their_order(tmp_path, names, keys):
    dataset = read(tmp_path, list(names), (30, 70), **keys)
    assert group_patients(dataset).labels.tolist() == dataset.labels.tolist()
