"""All kinds of data are asked who their patients are, and each answer gives the right split."""

import shlex
from decimal import Decimal
from itertools import pairwise
from pathlib import Path

import numpy as np
import pandas as pd
import pyarrow as arrow
import pytest
from PIL import Image
from pyarrow import parquet
from sklearn.datasets import load_breast_cancer, load_digits

from tclearn.config.errors import DataMismatchError
from tclearn.datasets.formats.parquet import read_parquet
from tclearn.fl.data.findings import REMARK
from tclearn.fl.errors import DataError
from tclearn.loading.data import load_dataset, read_data, split_cohort
from tclearn.loading.data_check import inspect_data_file
from tclearn.loading.data_review import examine_section
from tclearn.loading.scenario import parse
from tests.support.roles import EACH_ROW, check_with_roles, list_remarks

pytestmark = pytest.mark.slow

RNG = np.random.default_rng(204)
ROWS = np.arange(400)
WHO = ROWS // 10
X = RNG.normal(size=(400, 4)).round(2)
Y = RNG.integers(2, size=400)
OF_PATIENT = RNG.permutation(np.arange(40) % 2)[WHO]
TABLE = "source: t.csv, label: outcome, patient: each-row"
ARRAY = "source: t.npz, patient: each-row"
ONE_STOP = [("other", "predictive-columns")]


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def scenario(keys, *settings):
    return parse(f"scenario: s\nhospitals: 2\ndata: {{{keys}}}", "s.yaml", overrides=settings)


def list_stops(keys, *settings):
    loaded = scenario(keys, *settings)
    findings = examine_section(loaded.data, load_dataset(loaded, 0))
    return [(entry.code, entry.name) for entry in findings if entry.effect != REMARK]


def list_offers(keys, *settings):
    """The settings that the refusal of a run prints."""
    with pytest.raises(DataMismatchError) as refusal:
        list_remarks(scenario(keys, *settings))
    words = shlex.split(refusal.value.args[1].splitlines()[0].replace("', or", "' or"))
    return [value for option, value in pairwise(words) if option == "--set"]


def count_divided(loaded, people):
    """The number of people who have rows in the test set, and rows elsewhere."""
    is_tested = np.isin(np.arange(len(people)), split_cohort(loaded).test_set.source_rows)
    return len(np.intersect1d(people[is_tested], people[~is_tested]))


def table(**columns):
    return pd.DataFrame(X).add_prefix("m").assign(**{"outcome": Y, **columns})


def save(frame):
    frame.to_csv("t.csv", index=False)


@pytest.mark.parametrize("shape", [(4,), (2, 2)])
def test_arrays_are_asked_unless_they_have_patients_or_a_test_set(shape):
    features = X.reshape(-1, *shape)
    np.savez("t.npz", x_train=features[:300], y_train=Y[:300], x_val=features[300:], y_val=Y[300:])
    with pytest.raises(DataMismatchError) as refusal:
        list_remarks(scenario("source: t.npz"))
    assert refusal.value.args[0] == ("data", "patient")
    assert inspect_data_file("t.npz").command.endswith(EACH_ROW)
    list_remarks(parse(inspect_data_file("t.npz", [EACH_ROW]).first_scenario, "starter"))

    np.savez(
        "t.npz", x_train=features[:300], y_train=Y[:300], x_test=features[300:], y_test=Y[300:]
    )
    assert list_stops("source: t.npz") == []
    np.savez("t.npz", features=features, labels=OF_PATIENT, patients=WHO)
    assert list_stops("source: t.npz") == []
    assert count_divided(scenario("source: t.npz"), WHO) == 0


@pytest.mark.parametrize("width", [4, 200])
def test_an_array_stops_for_a_code_and_a_leak_and_offers_a_setting_for_each(width):
    features = RNG.normal(size=(400, width))
    features[::9, 0], features[:, 1] = 999, Y
    np.savez("t.npz", features=features, labels=Y)
    assert list_stops(ARRAY) == [("missing-code", "x0"), ("leak", "x1")]
    assert list_stops(ARRAY, "data.confirmed=[x0, x1]") == [("missing-code", "x0")]
    assert list_stops(ARRAY, *list_offers(ARRAY)) == []
    check = check_with_roles("t.npz")
    assert len(check.stops) == 2
    assert not [text for text in (check.obstacle, *check.stops) if "data.columns" in text]
    list_remarks(parse(check_with_roles("t.npz", list_offers(ARRAY)).first_scenario, "starter"))


def test_token_ids_are_neither_codes_nor_leaks():
    ids = np.column_stack((np.where(ROWS % 9, 5 + ROWS % 3, 999), 20 + Y, ROWS))
    np.savez("t.npz", features=ids, labels=Y)
    assert list_stops(ARRAY)
    assert list_stops(ARRAY, "data.prepare.scale=false") == []


@pytest.mark.parametrize("class_count", [2, 10])
@pytest.mark.parametrize("factor", [1, 11])
def test_flattened_pixels_stop_only_if_they_alone_give_the_class(class_count, factor):
    pixels, labels = load_digits(n_class=class_count, return_X_y=True)
    np.savez("t.npz", features=(factor * pixels).astype(np.uint8), labels=labels)
    assert list_stops(ARRAY) == (ONE_STOP if class_count == 2 else [])
    # The centre is empty in a 0, and filled in a 1.
    assert list_stops(ARRAY, "data.confirmed=[x28, x36]") == []
    assert list_stops(ARRAY, "data.confirmed=predictive-columns") == []


def test_strong_measurements_stop_nothing():
    features, labels = load_breast_cancer(return_X_y=True)
    np.savez("t.npz", features=features, labels=labels)
    assert list_stops(ARRAY) == []


@pytest.mark.parametrize("kind", ["dummies", "signals"])
def test_many_predictive_columns_of_a_wide_array_get_one_stop_and_stay(kind):
    labels, noise = ROWS % 4, RNG.normal(size=(400, 100))
    features = np.column_stack((noise, np.eye(4)[labels]))
    if kind == "signals":
        labels, features = Y, np.sin(np.arange(100) / 5 + 2 * Y[:, None]) + 0.1 * noise
    np.savez("t.npz", features=features, labels=labels)
    assert list_stops(ARRAY) == ONE_STOP
    assert len(check_with_roles("t.npz").stops) == 1
    offers = list_offers(ARRAY)
    assert offers == ['data.confirmed=["predictive-columns"]']
    starter = parse(check_with_roles("t.npz", offers).first_scenario, "starter")
    list_remarks(starter)
    assert read_data(starter.data).measurements.shape == features.shape


def test_confirming_an_easy_task_waives_no_code():
    features = np.column_stack((RNG.normal(size=(400, 40)), *[Y + RNG.random(400) / 2] * 4))
    features[np.flatnonzero(Y)[:30], 40] = 999
    np.savez("t.npz", features=features, labels=Y)
    assert list_stops(ARRAY, "data.confirmed=predictive-columns") == [("missing-code", "x40")]


SITE, NUMBER = ROWS % 2, ROWS // 4


def save_sites(layout):
    """Save two sites with the same ids, and return the keys that read them."""
    frame = table(id=NUMBER, site=SITE)
    if layout == "column":
        save(frame)
        return "source: t.csv, label: outcome, patient: id, site: site"
    if layout == "array":
        np.savez("t.npz", features=X, labels=Y, patients=NUMBER, sites=SITE)
        return "source: t.npz"
    for site, rows in frame.groupby("site"):
        rows.drop(columns="site").to_csv(f"{site}.csv", index=False)
        np.savez(f"{site}.npz", features=X[rows.index], labels=rows.outcome, patients=rows.id)
    for row in ROWS if layout == "folders" else ():
        file = Path("scans", str(SITE[row]), str(Y[row]), f"p{NUMBER[row]}_{row}.png")
        file.parent.mkdir(parents=True, exist_ok=True)
        Image.fromarray(RNG.integers(256, size=(4, 4), dtype=np.uint8)).save(file)
    return {
        "tables": "source: {a: 0.csv, b: 1.csv}, label: outcome, patient: id",
        "arrays": "source: {a: 0.npz, b: 1.npz}",
        "folders": "source: scans, patient: 'p[0-9]+'",
    }[layout]


@pytest.mark.parametrize("layout", ["column", "array", "tables", "arrays", "folders"])
def test_an_id_at_several_sites_stops_until_the_sites_are_said_to_number_their_own(layout):
    keys = save_sites(layout)
    assert list_offers(keys) == ['data.confirmed=["site-ids"]']
    confirmed = scenario(keys, *list_offers(keys))
    list_remarks(confirmed)
    assert len(np.unique(read_data(confirmed.data).patients)) == 200

    merge = "data.merge={all: [a, b]}" if "a: " in keys else "data.merge={all: [0, 1]}"
    if layout in ("tables", "arrays"):  # their stop advises one file instead
        assert list_stops(keys, merge) == [("other", "site-ids")]
    else:
        assert list_stops(keys, merge) == []
        assert len(np.unique(read_data(scenario(keys, merge).data).patients)) == 100


def test_a_single_patient_of_two_sites_is_named_and_kept_together_without_the_site():
    people = np.where(ROWS == 1, 0, ROWS)
    save(table(id=[f"P{number}" for number in people], site=SITE))
    (stop,) = check_with_roles("t.csv", ["data.patient=id", "data.site=site"]).stops
    assert "'P0'" in stop
    assert len(np.unique(check_with_roles("t.csv", ["data.patient=id"]).dataset.patients)) == 399


@pytest.mark.parametrize(
    "copy",
    [
        lambda frame: pd.concat([frame] * 4),
        lambda frame: pd.concat([frame, frame[frame.outcome == 1][:25]]),
        lambda frame: pd.concat([frame.round(1).drop(columns="m0")] * 2),
    ],
    ids=["join", "oversampling", "coarse"],
)
def test_many_copies_stop_until_they_are_removed_or_confirmed(copy):
    frame = copy(table())
    save(frame.assign(id=np.arange(len(frame))))
    keys = f"{TABLE}, columns: {{drop: [id]}}"
    assert list_offers(keys) == ['data.confirmed=["identical-rows"]']
    assert list_stops(keys, *list_offers(keys)) == []
    assert list_stops("source: t.csv, label: outcome, patient: id") == [("other", "identical-rows")]
    np.savez("t.npz", features=frame.drop(columns="outcome"), labels=frame.outcome)
    assert list_stops(ARRAY) == [("other", "identical-rows")]
    save(frame.drop_duplicates())
    assert list_stops(TABLE) == []


@pytest.mark.parametrize("kind", ["join", "oversampling"])
def test_copies_stop_in_a_table_of_coarse_columns(kind):
    rng = np.random.default_rng(9)
    if kind == "join":
        frame = pd.DataFrame(np.tile(rng.integers(2, size=(300, 10)), (4, 1))).add_prefix("f")
        frame = frame.rename(columns={"f9": "outcome"})
    else:
        frame = pd.DataFrame(rng.integers(4, size=(400, 5))).add_prefix("g")
        frame["outcome"] = 1 * (ROWS % 10 == 0)
        frame = pd.concat([frame, *[frame[frame.outcome == 1]] * 8])
    save(frame)
    assert list_stops(TABLE) == [("other", "identical-rows")]


def test_equal_rows_of_different_patients_run_after_one_confirmation_and_are_not_to_be_removed():
    grades = np.clip(np.random.default_rng(2).normal(2.5 * Y[:, None], 1, (400, 5)).round(), 0, 3)
    save(pd.DataFrame(grades).add_prefix("g").assign(outcome=Y, id=ROWS))
    (stop,) = check_with_roles("t.csv", ["data.patient=id"]).stops
    assert stop.startswith("identical-rows")
    assert "remove" not in stop
    assert "drop_duplicates" not in stop
    keys = "source: t.csv, label: outcome, patient: id"
    assert list_stops(keys, list_offers(keys)[-1]) == []


def test_copies_within_a_named_patient_stop_nothing():
    save(pd.concat([table(id=ROWS)] * 2))
    assert list_stops("source: t.csv, label: outcome, patient: id") == []


def test_equal_rows_of_a_small_table_with_a_rare_outcome_are_no_copies():
    for seed in range(8):
        rng = np.random.default_rng(seed)
        age, flags = rng.integers(40, 85, 150), rng.random((150, 4)) < 0.2
        is_ill = rng.logistic(size=150) < (age - 62) / 12 + flags.sum(axis=1) - 4
        save(pd.DataFrame(1 * flags).add_prefix("f").assign(age=age, outcome=1 * is_ill))
        assert list_stops(TABLE) == []


def test_a_few_copies_in_a_small_table_of_measurements_stop():
    frame = table()[:60]
    save(pd.concat([frame, frame[:10]]))
    assert list_stops(TABLE) == [("other", "identical-rows")]


@pytest.mark.parametrize("seed", range(12))
def test_a_few_categories_repeat_rows_by_chance(seed):
    rng = np.random.default_rng(seed)
    count, width = rng.choice([200, 3000]), rng.integers(3, 8)
    grades = np.digitize(rng.normal(size=(count, width)) + rng.normal(size=(count, 1)), [-1, 1])
    frame = pd.DataFrame(grades).add_prefix("g")
    if seed % 2:
        frame = pd.get_dummies(frame.astype(str), dtype=int)
    save(frame.assign(outcome=1 * (rng.logistic(size=count) < grades.mean(axis=1) * 2 - 3)))
    assert list_stops(TABLE) == []


IDS = np.char.add("P", WHO.astype(str))
ALIKE = {f"m{at}": X[:, at] + RNG.normal(size=40).round(2)[WHO] for at in range(4)}
"""Measurements in which a patient's rows resemble each other."""


@pytest.mark.parametrize("is_dropped", [True, False])
@pytest.mark.parametrize("ids", [IDS, WHO * 37 % 101], ids=["texts", "numbers"])
def test_a_column_whose_values_each_have_one_outcome_stops_until_it_is_the_patient(ids, is_dropped):
    save(table(k=ids, outcome=OF_PATIENT, **ALIKE))
    rule = "drop" if is_dropped else "categories" if ids is IDS else "limits"
    assert ("no-id", "k") in list_stops(f"{TABLE}, columns: {{{rule}: [k]}}")
    named = "source: t.csv, label: outcome, patient: k"
    assert list_stops(named) == []
    assert count_divided(scenario(named), WHO) == 0


@pytest.mark.parametrize("features", [ALIKE, {"height": 150 + WHO * 7 % 9}], ids=["all", "one"])
def test_ids_that_are_numbered_by_outcome_stop_until_the_question_itself_is_answered(features):
    save(table(k=1000 * OF_PATIENT + WHO, outcome=OF_PATIENT, **features))
    keys = f"{TABLE}, columns: {{drop: [k]}}"
    assert list_stops(keys) == list_stops(keys, "data.confirmed=k") == [("no-id", "k")]
    assert list_offers(keys) == ['data.confirmed=["no-id:k"]']
    assert list_stops(keys, *list_offers(keys)) == []
    assert check_with_roles("t.csv").stops  # the check drops it as a leak, and still asks


def test_a_dropped_id_stops_if_the_table_is_too_small_to_show_a_resemblance():
    who = np.repeat(np.arange(40), 2)
    for seed in range(6):
        rng = np.random.default_rng(seed)
        values = 0.65 * rng.normal(size=(40, 10))[who] + rng.normal(size=(80, 10))
        save(pd.DataFrame(values.round(2)).add_prefix("m").assign(k=who, outcome=who % 2))
        assert list_stops(f"{TABLE}, columns: {{drop: [k]}}") == [("no-id", "k")]


@pytest.mark.parametrize("leak", ["hba1c", "stay", "death", "discharge"])
def test_a_dropped_leak_is_no_id_even_if_the_features_predict_it(leak):
    rng = np.random.default_rng(1)
    features = rng.normal(size=(1200, 4)).round(2)
    severity = features[:, 0] + features[:, 1] + 0.7 * rng.normal(size=1200)
    is_ill = severity.round(1) >= 0.5
    days = np.datetime64("2020-01-01") + rng.integers(150, size=1200).astype("timedelta64[D]")
    columns = {
        "hba1c": (6 + severity.round(1)).round(1),
        "stay": np.where(is_ill, 8, 1)
        + (5 * abs(severity - 0.5)).astype(int).clip(max=6 + 20 * is_ill),
        "death": np.where(is_ill, days.astype(str), ""),
        "discharge": np.char.add("D", (2 * rng.integers(10, size=1200) + is_ill).astype(str)),
    }
    frame = pd.DataFrame(features).add_prefix("m").assign(id=np.arange(1200), outcome=1 * is_ill)
    save(frame.assign(k=columns[leak]))
    assert list_stops("source: t.csv, label: outcome, patient: id, columns: {drop: [k]}") == []


def test_confirming_that_a_column_is_no_id_leaves_it_dropped_and_waives_no_leak():
    save(table(k=IDS, outcome=OF_PATIENT, **ALIKE))
    setting = "data.confirmed=no-id:k"
    assert "k" not in check_with_roles("t.csv", [setting]).dataset.feature_names
    list_remarks(parse(check_with_roles("t.csv", [setting]).first_scenario, "starter"))
    kept = f"{TABLE}, columns: {{categories: [k]}}"
    assert list_stops(kept, setting) == [("leak", "k")]
    assert list_stops(kept, list_offers(kept, setting)[-1]) == []


def test_the_test_for_ids_counts_only_different_patients_and_many_values():
    columns = {"id": WHO, "other": IDS, "ward": WHO % 4 + 4 * OF_PATIENT}
    save(table(**columns, outcome=OF_PATIENT, **ALIKE))
    assert (
        list_stops("source: t.csv, label: outcome, patient: id, columns: {drop: [other, ward]}")
        == []
    )


def test_a_rare_outcome_makes_no_id_of_a_measurement():
    rng = np.random.default_rng(1)
    frame = pd.DataFrame(rng.normal(size=(400, 60)).round(3)).add_prefix("m")
    save(frame.assign(outcome=1 * (ROWS % 40 == 0)))
    assert list_stops(TABLE) == []


def test_a_dropped_form_of_the_survival_time_is_no_id():
    days = 1 + WHO * 7
    save(table(time=days, log_time=np.log(days), outcome=OF_PATIENT, **ALIKE))
    keys = "source: t.csv, targets: [time, outcome], patient: each-row, columns: {drop: [log_time]}"
    assert list_stops(keys, "task=survival") == [("other", "data.event")]
    assert list_stops(keys, "task=survival", "data.event=1") == []


def test_a_stop_for_a_leak_offers_the_drop_first():
    save(table(x=np.where(ROWS % 100, Y, 1 - Y)))
    assert list_offers(TABLE) == ['data.columns.drop=["x"]', 'data.confirmed=["x"]']
    obstacle = check_with_roles("t.csv").obstacle
    assert obstacle.index("data.columns.drop=") < obstacle.index("data.confirmed=")


@pytest.mark.parametrize(
    ("first", "kind"),
    [
        (10**17, arrow.decimal64(18, 0)),
        (10**17, arrow.decimal128(38, 0)),
        (10**17, arrow.decimal128(38, 9)),
        (10**27, arrow.decimal128(38, 0)),
    ],
)
def test_long_decimal_ids_keep_every_digit(first, kind):
    ids = arrow.array([Decimal(first + int(who)) for who in WHO], kind)
    parquet.write_table(arrow.table(table()).append_column("id", ids), "t.parquet")
    check = check_with_roles("t.parquet", ["data.patient=id"])
    assert check.stops == ()
    assert len(np.unique(check.dataset.patients)) == 40
    assert read_parquet(Path("t.parquet")).cells("id")[-1].as_py() == str(first + 39)


@pytest.mark.parametrize(
    ("suffix", "kind", "limit"),
    [
        ("parquet", "float64", 2**53),
        ("parquet", "float32", 2**24),
        ("parquet", "float16", 2**11),
        ("npz", "float64", 2**53),
        ("npz", "float32", 2**24),
        ("dta", "float32", 2**24),
        ("xlsx", "float64", 2**53),
    ],
)
def test_floating_point_ids_beyond_their_exact_range_cannot_be_confirmed(suffix, kind, limit):
    name = "patients" if suffix == "npz" else "id"
    keys = f"source: t.{suffix}" + ", label: outcome, patient: id" * (suffix != "npz")
    for ids, stops in (WHO + limit // 16, []), (WHO + 2 * limit, [("unreadable", name)]):
        frame = table(id=ids.astype(kind))
        if suffix == "npz":
            np.savez("t.npz", features=X, labels=Y, patients=frame.id)
        elif suffix == "parquet":
            frame.to_parquet("t.parquet")
        elif suffix == "dta":
            frame.to_stata("t.dta", write_index=False)
        else:
            frame.to_excel("t.xlsx", index=False)
        assert list_stops(keys, f"data.confirmed=[{name}, 'unreadable:{name}']") == stops
        assert len(read_data(scenario(keys).data)) == 400  # a stored run still reads them


@pytest.mark.parametrize("kind", [arrow.decimal32, arrow.decimal64, arrow.decimal256])
def test_decimals_of_every_width_are_numbers(kind):
    cells = arrow.array([Decimal("-1.25"), None], kind(5, 2))
    parquet.write_table(arrow.table({"x": cells}), "t.parquet")
    assert read_parquet(Path("t.parquet")).cells("x").to_pylist() == [-1.25, None]


def test_a_large_code_for_an_unknown_id_is_no_rounded_id():
    table(id=np.where(ROWS < 5, 1e9, WHO).astype("float32")).to_parquet("t.parquet")
    keys = "source: t.parquet, label: outcome, patient: id, missing: {where: {id: 1000000000}}"
    assert list_stops(keys) == []


def test_a_missing_id_is_reported_for_the_file_that_has_it():
    np.savez("a.npz", features=X, labels=Y, patients=WHO)
    np.savez("b.npz", features=-X, labels=Y, patients=np.where(WHO == 3, "", WHO.astype(str)))
    with pytest.raises(DataError, match=r"b\.npz: some patients are missing"):
        inspect_data_file(["a.npz", "b.npz"])
