"""How rows relate to their patient and their site."""

import numpy as np
import pandas as pd
import pytest

from tclearn.fl.data.advice.endpoint_names import describes_event
from tclearn.fl.data.advice.intervals import INTERVALS
from tclearn.fl.errors import DataError
from tclearn.loading.data import read_data
from tclearn.loading.data_check import inspect_data_file
from tclearn.loading.data_review import scenario_warnings
from tclearn.loading.scenario import parse


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def check(frame, *settings):
    frame.to_csv("t.csv", index=False)
    return inspect_data_file("t.csv", settings)


def intervals(*, recurs):
    rng, rows = np.random.default_rng(125), []
    for patient in range(80):
        ends = np.cumsum(rng.integers(20, 200, rng.integers(1, 5)))
        for start, end in zip([0, *ends], ends, strict=False):
            event = rng.random() < 0.5 and (recurs or end == ends[-1])
            rows.append((patient, start, end, int(event), round(rng.normal(), 2)))
    return pd.DataFrame(rows, columns=["id", "a", "time", "event", "crp"])


FORMS = {
    "recurrent and shuffled": (True, lambda rows: rows.sample(frac=1, random_state=0)),
    "without ids": (True, lambda rows: rows.drop(columns="id")),
    "from the next day": (True, lambda rows: rows.assign(a=rows.a + 1)),
    "the time is the start": (True, lambda rows: rows.assign(a=rows.time, time=rows.a)),
    "the time is the length": (True, lambda rows: rows.assign(time=rows.time - rows.a)),
    "only ends, backwards": (False, lambda rows: rows.drop(columns="a")[::-1]),
    "only lengths": (False, lambda rows: rows.assign(time=rows.time - rows.pop("a"))),
    "no name for a time": (True, lambda rows: rows.rename(columns={"time": "b"})),
    "as in R": (False, lambda rows: rows.rename(columns={"a": "tstart", "time": "tstop"})),
}


@pytest.mark.parametrize("form", FORMS)
def test_intervals_of_follow_up_are_refused_with_the_remedy(form):
    recurs, change = FORMS[form]
    frame = change(intervals(recurs=recurs))
    with pytest.raises(DataError, match=INTERVALS):
        check(frame)
    assert check(frame, "data.label=event").first_scenario


def test_admissions_of_which_only_the_last_can_be_fatal_are_classified():
    stays = intervals(recurs=False).drop(columns="time").rename(columns={"event": "died"})
    assert parse(check(stays).first_scenario, "s").task == "classification"


def test_a_written_scenario_is_warned_of_intervals():
    intervals(recurs=True).to_csv("t.csv", index=False)
    data = "{source: t.csv, targets: [time, event], columns: {drop: [a, id]}}"
    scenario = parse(f"scenario: s\ntask: survival\ndata: {data}", "s")
    assert f"data: {INTERVALS}" in scenario_warnings(scenario).messages


def test_late_entry_two_eyes_and_repeated_outcomes_are_no_intervals():
    whole = intervals(recurs=True).groupby("id", as_index=False).last()
    eyes = whole.assign(id=whole.id // 2)
    visits = pd.concat([whole, whole.assign(crp=-whole.crp)])
    for frame in (whole.sort_values("time"), eyes, visits):
        assert "task: survival" in check(frame).first_scenario


def clinics():
    rng, rows = np.random.default_rng(125), np.arange(240)
    columns = {"clinic": rows % 3, "crp": rng.normal(size=240).round(2)}
    return pd.DataFrame({"record_id": rows // 6 * 3 + rows % 3, **columns, "outcome": rows % 2})


@pytest.mark.parametrize("settings", [(), ("data.patient=record_id",)])
def test_a_site_and_an_outcome_in_different_rows_get_their_cause(settings):
    events = pd.concat([clinics().assign(outcome=None), clinics().assign(clinic=None)])
    with pytest.raises(DataError, match="'outcome' and 'clinic' are filled in different rows"):
        check(events, "data.site=clinic", *settings)
    assert "different rows" in " ".join(check(events, *settings).dictionary.remarks)
    with pytest.raises(DataError, match="0 of 240 rows have a value in 'clinic'"):
        check(clinics().assign(clinic=None), "data.site=clinic", *settings)


def test_an_empty_label_can_be_declared_negative():
    frame = clinics().assign(outcome=["Y", "", "N", "NA"] * 60)
    checked = check(frame, 'data.label={column: outcome, positive: [Y], negative: ["", N]}')
    data = parse(checked.first_scenario, "s").data
    assert read_data(data).labels.tolist() == [1, 0, 0] * 60
    assert read_data(data.model_copy(update={"semantics": 8})).labels.tolist() == [1, 0] * 60
    with pytest.raises(DataError, match=r'negative: \[""\]'):
        check(frame.assign(outcome=["Y", ""] * 120), "data.label=outcome")


def test_columns_that_describe_the_site_are_left_out_unless_they_are_declared():
    frame = clinics().assign(beds=[250, 900, 400] * 80, teaching=["no", "yes", "no"] * 80, rare=0)
    frame.loc[0, ["beds", "rare"]] = 520, 1
    assert check(frame).dataset.feature_names == ("crp", "rare")
    assert "teaching" in check(frame, "data.columns.categories=[teaching]").dataset.feature_names


def test_non_negates_the_word_that_follows():
    texts = ("Non-recurrence", "nonevent", "Recurrence", "Non-survivor", "Non-cancer death")
    assert [*map(describes_event, texts)] == [False, False, True, True, True]
