"""Small tables of patients, and the data sets, models and starters that they give."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import torch

from tclearn.datasets.prediction.pipeline import PreprocessingModel
from tclearn.datasets.sources import read_files
from tclearn.datasets.tables.spec import TableSpec
from tclearn.fl.data import Preparation
from tclearn.fl.data.preprocessing import fit_preprocessing
from tclearn.loading.data import read_data, split_cohort
from tclearn.loading.scenario import parse
from tests.support.roles import check_with_roles

ROWS = 40
SPEC = TableSpec("outcome", missing=("",))
CODED = replace(SPEC, categories=("x",))


def patients(seed=0, **columns):
    rng = np.random.default_rng(seed)
    first = {name: (cells * ROWS)[:ROWS] for name, cells in columns.items()}
    crp = rng.normal(5, 1, ROWS).round(2)
    return pd.DataFrame({**first, "crp": crp, "outcome": rng.permutation(ROWS) % 2})


def read(*paths, spec=SPEC):
    return read_files({str(path): Path(path) for path in paths}, spec)


def model_of(dataset):
    fitted = fit_preprocessing(dataset, [np.arange(len(dataset))], Preparation())
    return PreprocessingModel(fitted, torch.nn.Identity())


def start(files, *settings):
    """Return the remarks and the starter, which must read what the check has described."""
    check = check_with_roles(files, settings)
    scenario = parse(check.first_scenario, "starter")
    np.testing.assert_array_equal(read_data(scenario.data).measurements, check.dataset.measurements)
    split_cohort(scenario)
    return "\n".join(check.dictionary.remarks), scenario
