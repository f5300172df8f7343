"""The guide to matching a paper's setup works as written, and its Trim attack is Fang's."""

import runpy
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
import torch

from tests.support.documents import write_files
from tests.support.places import ROOT
from tests.support.program import tclearn


def test_trim_draws_each_value_from_the_interval_of_the_paper():
    collude = runpy.run_path(str(ROOT / "examples" / "trim.py"))["collude"]
    # Two parameters rise and two fall; the extreme value against that is positive, or negative.
    honest = torch.tensor([[2.0, -1.0, 1.0, -2.0], [4.0, 5.0, -5.0, -4.0]])
    crafted = collude(torch.zeros(500, 4), honest, SimpleNamespace(number=1))
    assert crafted.amin(0).tolist() == pytest.approx([1, -2, 1, -2], abs=0.02)
    assert crafted.amax(0).tolist() == pytest.approx([2, -1, 2, -1], abs=0.02)


@pytest.mark.slow
def test_the_study_of_the_guide_runs_on_label_shards_and_trim_harms_it(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    patterns = rng.integers(60, 200, (10, 6, 6))
    arrays = {}
    for part, count in (("train", 2000), ("test", 300)):
        labels = np.arange(count) % 10
        images = patterns[labels] + rng.integers(-55, 55, (count, 6, 6))
        arrays |= {f"x_{part}": images.astype(np.uint8), f"y_{part}": labels}
    np.savez("mnist.npz", **arrays)
    write_files(ROOT / "docs" / "studies.md", tmp_path)

    tclearn("examples", cwd=tmp_path)
    shorter = "--set", "rounds=15", "--set", "replications=1", "--workers", "1"
    done = tclearn("study", "paper.yaml", "--allow-code", *shorter, cwd=tmp_path)
    assert done.returncode == 0, done.stderr

    curves = pd.read_csv("studies/paper/curves.csv")
    scores = curves.pivot_table("test_score_fraction", "round", "attack")
    assert set(scores.index) >= set(range(1, 16))
    assert scores.loc[15, "Trim"] < scores.loc[15, "none"] - 0.1
