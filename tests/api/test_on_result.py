"""`on_result` gets the rows of the tables, changes no result, and can stop the work."""

import json
import random
from contextlib import nullcontext

import numpy as np
import pandas as pd
import pytest
import torch

import tclearn
from tclearn.errors import Error
from tclearn.studies import running
from tests.support.studies import RATES, SMALL, Here, files

pytestmark = pytest.mark.slow

SCENARIO = {
    "scenario": "small",
    "hospitals": 4,
    "rounds": 3,
    "signature": "Ed25519",
    "model": "logistic",
    "training": {"scheme": "fedavg", "steps": 2, "baselines": "none"},
    "faults": [{"kind": "silence", "hospital": 2}],
}


class EnoughError(Exception):
    pass


@pytest.fixture(autouse=True)
def in_this_process(monkeypatch, tmp_path):
    engine = Here()
    engine.capacity = 6  # so that it computes batches which turn out to be unnecessary
    monkeypatch.setattr(running, "open_engine", lambda *_: nullcontext(engine))
    monkeypatch.chdir(tmp_path)


def list_records(table):
    return [
        {key: None if pd.isna(value) else value for key, value in row.items()}
        for row in table.to_dict("records")
    ]


def raising_at(number, rows):
    def on_result(row):
        rows.append(row)
        if len(rows) == number:
            raise EnoughError

    return on_result


def test_a_run_passes_each_row_of_its_rounds():
    rows = []
    run = tclearn.run(SCENARIO, on_result=rows.append)
    assert rows == list_records(run.rounds)
    assert list(rows[0]) == list(run.rounds.columns)


def test_the_function_cannot_change_a_run(tmp_path):
    rule = tmp_path / "rule.py"
    rule.write_text(
        "import torch\n"
        "def combine(updates, faulty):\n"
        "    return (updates.mean(0) + torch.linspace(0, 0.1, updates.shape[1])).float()\n"
    )
    options = {"settings": {"combination.rules": [str(rule)]}, "allow_code": True}

    def meddle(row):
        row.clear()
        random.seed(1)
        np.random.seed(1)
        torch.manual_seed(1)
        torch.set_default_dtype(torch.float16)
        torch.set_grad_enabled(False)

    meddled = tclearn.run(SCENARIO, on_result=meddle, **options)
    assert torch.get_default_dtype() == torch.float32
    assert list(meddled.events()) == list(tclearn.run(SCENARIO, **options).events())


def test_an_exception_interrupts_a_run():
    rows = []
    with pytest.raises(EnoughError):
        tclearn.run(SCENARIO, "out", on_result=raising_at(1, rows))
    run = tclearn.load_run("out")
    assert (run.status, len(run.rounds), len(rows)) == ("interrupted", 1, 1)


@pytest.mark.parametrize(("study", "quick"), [(RATES, False), (SMALL, False), (SMALL, True)])
def test_a_study_passes_each_row_of_its_replications_once(study, quick):
    rows = []
    settings = {"sweep.hospitals": [4]} if study == SMALL else {}
    results = tclearn.study(study, settings=settings, quick=quick, on_result=rows.append)
    assert sorted(map(json.dumps, rows)) == sorted(map(json.dumps, results.iter_replications()))


def test_an_exception_interrupts_a_study_which_then_resumes(tmp_path):
    rows = []
    with pytest.raises(EnoughError):
        tclearn.study(RATES, "out", on_result=raising_at(5, rows))
    assert len(rows) == 5
    assert json.loads((tmp_path / "out/study.json").read_text())["status"] == "interrupted"
    rows = []
    tclearn.study(RATES, "out", on_result=rows.append)
    tclearn.study(RATES, "whole")
    assert len(rows) == 50
    assert files(tmp_path / "out") == files(tmp_path / "whole")


def test_what_is_no_function_is_refused_before_any_work(tmp_path):
    with pytest.raises(Error, match="on_result"):
        tclearn.study(RATES, on_result=[])
    assert not list(tmp_path.iterdir())
