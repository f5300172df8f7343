"""`data check` declares what is clear, stops for what is ambiguous, and leaves the rest alone."""

import json
import shlex
from ast import literal_eval

import numpy as np
import pandas as pd
import pytest

import tclearn
from tclearn.datasets.tables import columns as column_reader
from tclearn.fl.data.findings import STOP
from tclearn.loading.data import read_data
from tclearn.loading.data_check import inspect_data_file
from tclearn.loading.scenario import parse
from tests.support.program import called
from tests.support.roles import ROLES, check_with_roles, list_remarks
from tests.support.site_tables import model_of

pytestmark = pytest.mark.slow

ROWS = 600
RNG = np.random.default_rng(11)
EVERY = np.arange(ROWS)
SITE = RNG.choice(["north", "south", "west"], ROWS)
WEST = SITE == "west"
Z, NOISE = RNG.normal(size=(2, ROWS))
ILL = (Z + RNG.logistic(size=ROWS) > 0.5) * 1
BMI = (27 + 3 * NOISE).round(1)
AGE = RNG.integers(18, 86, ROWS)
GRADE = RNG.integers(1, 5, ROWS)
SOME = RNG.random(ROWS) < 0.06
DAYS = RNG.integers(1, 2000, ROWS)


SURVIVAL = ("task=survival", "data.targets=[time, event]", "data.event=1")
OPTIONS = (*ROLES, "--set", "data.site=site")
KEYWORDS = {"label": "outcome", "site": "site", "patient": "each-row"}


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(**columns):
    table = {"site": SITE, "marker": Z.round(2), "outcome": ILL, **columns}
    frame = pd.DataFrame({name: cells for name, cells in table.items() if cells is not None})
    frame.to_csv("t.csv", index=False)
    return frame


def generate(*settings):
    """Return the `data` of the generated scenario, which must read what the check describes."""
    check = check_with_roles("t.csv", ["data.site=site", *settings])
    assert check.first_scenario, check.stops
    scenario = parse(check.first_scenario, "starter")
    list_remarks(scenario)  # a run accepts it
    data = scenario.data
    dataset = read_data(data).with_task(check.dataset.task)
    np.testing.assert_array_equal(dataset.measurements, check.dataset.measurements)
    np.testing.assert_array_equal(dataset.labels, check.dataset.labels)
    return data


def list_stops(*settings):
    check = check_with_roles("t.csv", ["data.site=site", *settings])
    assert bool(check.stops) is not bool(check.first_scenario)
    return [finding.name for finding in check.dictionary.findings if finding.effect == STOP]


def assert_read_as_it_is(*settings):
    data = generate(*settings)
    assert not any((data.missing.where, data.columns.drop, data.columns.any_case))


def test_a_table_of_images_gets_the_code_of_its_outcome():
    image_module = pytest.importorskip("PIL.Image")
    paths = [f"{number}.png" for number in range(200)]
    for path, pixels in zip(
        paths, RNG.integers(256, size=(200, 4, 4), dtype=np.uint8), strict=True
    ):
        image_module.fromarray(pixels).save(path)
    frame = save(marker=None)[:200].assign(image=paths)
    frame.assign(outcome=np.where(EVERY[:200] < 8, 9, frame.outcome)).to_csv("t.csv", index=False)
    data = generate()
    assert (data.image, data.missing.where) == ("image", {"outcome": ("9",)})


@pytest.mark.parametrize(
    ("values", "codes"),
    [
        (BMI, [999]),
        (BMI, [99.9]),
        (BMI, [-1]),
        (BMI, [-9, 999]),
        (BMI, [888, 999]),
        (AGE, [99]),
        (AGE, [997, 998, 999]),
        (GRADE, [9]),
        (GRADE, [-9, -8]),
    ],
)
def test_a_code_for_a_missing_value_is_declared(values, codes):
    save(x=np.where(SOME, np.resize(codes, ROWS), values))
    data = generate()
    assert list(map(float, data.missing.where["x"])) == codes
    np.testing.assert_array_equal(
        read_data(data).measurements[:, 1], np.where(SOME, np.nan, values)
    )


def test_a_code_is_declared_in_the_32_bits_that_stata_stores_by_default():
    frame = save(x=np.where(SOME, 99.9, BMI).astype(np.float32))
    frame.to_stata("t.dta", write_index=False)
    data = parse(tclearn.check("t.dta", **KEYWORDS).scenario, "starter").data
    assert data.missing.where == {"x": ("99.9",)}
    assert np.isnan(read_data(data).measurements[:, 1]).tolist() == [*SOME]


@pytest.mark.parametrize(
    "values",
    [
        np.where(EVERY < 3, 999, np.exp(6 + NOISE / 2).round()),
        np.minimum(np.exp(6 + NOISE / 2).round(), 999),
        np.minimum(AGE + 20, 99),
        np.where(SOME, 0, AGE + 100),
        np.maximum(AGE - 22, -1),
        3 * np.minimum(GRADE, 3),
        np.where(EVERY < 1, 9, GRADE),
    ],
    ids=["inside", "cap", "oldest", "zero", "count", "doses", "tail"],
)
def test_a_number_that_may_be_a_value_stays_one(values):
    save(x=values)
    assert_read_as_it_is()


@pytest.mark.parametrize("classes", [("0", "1"), ("no", "yes")])
def test_a_code_for_an_unknown_class_costs_its_rows(classes):
    save(outcome=np.where(SOME, "9", np.array(classes)[ILL]))
    dataset = read_data(generate())
    assert (dataset.class_names, len(dataset)) == (classes, (~SOME).sum())


def test_a_class_next_to_the_others_is_no_code():
    save(outcome=np.where(SOME, -1, ILL))
    assert_read_as_it_is()


@pytest.mark.parametrize("code", [999, 999.9])
def test_a_code_for_an_unknown_target_costs_its_rows(code):
    save(outcome=np.where(SOME, code, BMI))
    np.testing.assert_allclose(read_data(generate()).targets[:, 0], BMI[~SOME], rtol=1e-6)


@pytest.mark.parametrize(
    ("outcome", "leak"),
    [
        (ILL, np.where(ILL, "morgue", np.where(SOME, "rehab", "home"))),
        (ILL, np.where(ILL, BMI, np.nan)),
        (ILL, np.where(SOME, np.nan, ILL)),
        (ILL, np.where(SOME, 999, ILL * DAYS / 10 + ILL)),
        (GRADE, GRADE + RNG.random(ROWS).round(2) / 2),
        (BMI, np.exp(BMI / 10).round(3)),
        (ILL, np.where(EVERY % 3, np.nan, 10 * ILL + AGE / 100)),
        (BMI, np.where(EVERY % 3, np.nan, 2.2 * BMI)),
        (GRADE, np.array([*"abcd"])[GRADE - 1]),
    ],
    ids=[
        "category",
        "gaps",
        "flag",
        "behind a code",
        "all classes",
        "number",
        "a third",
        "a third of a number",
        "all categories",
    ],
)
def test_a_leak_is_left_out(outcome, leak):
    save(outcome=outcome, x=leak)
    assert generate().columns.drop == ("x",)


@pytest.mark.parametrize(
    ("outcome", "predictor"),
    [
        (ILL, 3.5 * ILL + NOISE),
        (GRADE, 20 * (GRADE == 4) + NOISE),
        (BMI, BMI + Z),
        ((EVERY % 100 == 0) * 1, 9 * (EVERY % 100 == 0) + NOISE),
    ],
    ids=["strong", "one easy class", "number", "six cases"],
)
def test_a_strong_predictor_stays(outcome, predictor):
    save(outcome=outcome, x=predictor.round(2))
    assert_read_as_it_is()


@pytest.mark.parametrize(
    ("outcome", "values"),
    [
        (BMI, (BMI > 30) * 1),
        (BMI, np.digitize(BMI, [24, 27, 30])),
        (BMI, np.array(["thin", "normal", "obese"])[np.digitize(BMI, [24, 30])]),
        (BMI + 20 * SOME, SOME * 1),
        (GRADE, (GRADE == 2) * 1),
        (GRADE, np.where(GRADE == 2, BMI, np.nan)),
        (ILL, (1_500_000 + 100_000 * NOISE).round() * 10 + EVERY % 10),
    ],
    ids=[
        "a cut",
        "grades",
        "words",
        "a strong effect",
        "one class",
        "gaps in other classes",
        "long numbers",
    ],
)
def test_what_may_be_a_real_feature_is_a_stop_and_never_left_out(outcome, values):
    save(outcome=outcome, x=values)
    assert list_stops() == ["x"]
    assert "x" in read_data(generate("data.confirmed=x")).feature_names


@pytest.mark.parametrize(
    ("outcome", "values"),
    [
        (ILL, 5_000_000 + 900_000 * ILL + 7 * EVERY[::-1] % 4201),
        (NOISE, (5_000_000 + 900_000 * NOISE).round()),
        (np.sort(ILL), EVERY),
        ((EVERY % 24 == 0) * 1, np.where(EVERY % 24 == 0, BMI, np.nan)),
        (WEST * 1, WEST * 100 + (SITE == "north")),
    ],
    ids=["long numbers", "long copy of a target", "row number", "few values", "site constant"],
)
def test_a_column_that_may_be_no_feature_is_confirmed_only_with_its_leak_in_sight(outcome, values):
    save(outcome=outcome, x=values)
    check = check_with_roles("t.csv", ["data.site=site"])
    assert "x" not in check.dataset.feature_names
    kept = check_with_roles("t.csv", ["data.site=site", "data.confirmed=x"])
    open_codes = {entry.code for entry in kept.dictionary.findings if entry.effect == STOP}
    assert "leak" in open_codes or any("gives the outcome" in text for text in check.comments)


@pytest.mark.parametrize("count", [0, 1, 2, 12])
@pytest.mark.parametrize(
    "task",
    [(), ("task=regression", "data.targets=[time]"), SURVIVAL],
    ids=["class", "number", "time"],
)
def test_a_nearly_empty_column_is_dropped_under_any_task(task, count):
    outcomes = {"outcome": None, "time": DAYS, "event": ILL} if task else {}
    save(x=np.where(count > EVERY, BMI, np.nan), **outcomes)
    assert "x" in generate(*task).columns.drop


def test_a_nearly_empty_column_that_is_kept_has_its_code_declared():
    save(x=np.where(EVERY < 28, np.where(EVERY < 6, 999, BMI), np.nan))
    assert generate().columns.drop == ("x",)
    assert generate("data.confirmed=x").missing.where == {"x": ("999",)}


def test_a_leak_that_is_kept_has_its_code_declared():
    save(x=np.where(EVERY < 12, 999, BMI + 30 * ILL))
    dropped, kept = generate(), generate("data.confirmed=x")
    assert (dropped.columns.drop, dropped.missing.where) == (("x",), {})
    assert len(check_with_roles("t.csv").comments) == 1
    assert (kept.columns.drop, kept.missing.where) == ((), {"x": ("999",)})


def test_a_real_999_does_not_make_a_value_of_another_code():
    save(x=np.where(SOME, np.resize([999, -9], ROWS), BMI))
    data = generate("data.missing.real={x: 999}")
    assert data.missing.where == {"x": ("-9",)}
    assert np.nanmax(read_data(data).measurements[:, 1]) == 999


def test_a_leak_that_is_the_only_feature_is_a_stop():
    save(marker=ILL)
    assert list_stops() == ["marker"]


@pytest.mark.parametrize("is_lower", [SOME, WEST], ids=["typed", "by site"])
def test_spellings_become_one_category_for_training_and_for_prediction(is_lower):
    words = np.where(NOISE > 0, "Current", "Never")
    # The site with the other spelling also has other outcomes.
    frame = save(x=np.where(is_lower, np.char.lower(words), words), outcome=ILL | WEST & (Z > -1))
    dataset = read_data(generate())
    assert dataset.categories == {1: ("Current", "Never")}
    model = model_of(dataset)
    assert (model.tensor(frame) == model.tensor(frame.assign(x=words))).all()


def test_spellings_of_a_class_become_one_class():
    words = np.where(ILL, "Malignant", "Benign")
    save(outcome=np.where(SOME, np.char.upper(words), words))
    dataset = read_data(generate("data.label.positive=Malignant"))
    assert (dataset.class_names, dataset.labels.tolist()) == (("Benign", "Malignant"), [*ILL])


@pytest.mark.parametrize(
    "values",
    [
        np.array(["AA", "Aa", "aa"])[GRADE % 3],
        np.array(["AA", "Aa", "aa", "failed"])[GRADE - 1],
        np.where(Z > 0, "K", "k"),
    ],
    ids=["genotypes", "beside a word", "other outcomes"],
)
def test_spellings_that_mean_different_things_stay_apart(values):
    save(x=values)
    assert_read_as_it_is()


def test_a_declaration_has_a_comment_and_is_undone_as_it_says():
    words = np.where(SOME, "male", np.where(NOISE > 0, "Male", "Female"))
    save(bmi=np.where(SOME, 999, BMI), sex=words, **{"left\n: #unit": ILL})
    data, lines = generate(), tclearn.check("t.csv", **KEYWORDS).scenario.splitlines()
    names = ["bmi", "sex", *data.columns.drop]
    assert (data.columns.any_case, len(names)) == (("sex",), 3)
    comments = " ".join(line.lstrip("# ") for line in lines if line.startswith("#"))
    assert comments.count("To undo") == 3
    assert all(repr(name) in comments for name in names)
    assert_read_as_it_is(f"data.confirmed={json.dumps(names)}", "data.missing.real={bmi: 999}")


@pytest.mark.parametrize(
    ("name", "values"),
    [
        ("x", BMI * np.where(WEST, 18.02, 1)),
        ("x", BMI * np.where(WEST, 1, 88.4)),
        ("x", np.exp(NOISE) * np.where(WEST, 10, 1)),
        ("x", NOISE * np.where(WEST, 1000, 1)),
        ("weight", 3 * BMI * np.where(WEST, 2.205, 1)),
        ("temp", np.where(WEST, 98.6 + NOISE, 37 + NOISE / 1.8)),
        ("age", AGE * np.where(WEST, 12, 1)),
        ("x", BMI * np.where(WEST, 6, 1)),
        ("x", np.where(EVERY % 100 == 0, 1 - ILL, ILL)),
        ("x", np.where(EVERY % 50 == 0, "home", np.where(ILL, "morgue", "home"))),
        ("x", np.where(ILL * (EVERY % 5), BMI, np.nan)),
        ("x", np.where(EVERY % 100 == 0, 1 - ILL, ILL) * 50 + BMI),
        ("HbA1c", np.where(WEST, 10.93 * (BMI / 4 - 2.15), BMI / 4)),
        ("sex", (NOISE > 0) + WEST * 1),
        ("sex", np.array([["F", "M"], ["female", "male"]])[WEST * 1, (NOISE > 0) * 1]),
        ("outcome", ILL + WEST),
        ("outcome", GRADE + WEST),
        ("outcome", np.array([["benign", "malignant"], ["B", "M"]])[WEST * 1, ILL]),
        ("outcome", BMI * np.where(WEST, 100, 1)),
    ],
)
def test_an_ambiguous_column_is_a_stop_until_it_is_confirmed(name, values):
    save(**{name: values})
    assert list_stops() == [name]
    assert generate(f"data.confirmed={name}").confirmed == (name,)


@pytest.mark.parametrize(
    "values",
    [
        BMI * np.where(WEST, 1.5, 1),
        BMI * np.where(WEST, 10, np.where(SITE == "south", 3, 1)),
        np.where(WEST, BMI + 243, BMI),
        np.char.add(SITE, np.where(NOISE > 0, " 1", " 2")),
        np.where(WEST, np.minimum(GRADE, 2), GRADE),
    ],
    ids=["moderate", "gradual", "shift", "wards", "milder cases"],
)
def test_sites_with_other_patients_are_no_stop(values):
    save(x=values)
    assert_read_as_it_is()


def test_a_confirmed_unit_does_not_make_a_value_of_a_code():
    save(x=np.where(SOME, 9999, BMI * np.where(WEST, 18.02, 1)))
    assert list_stops() == ["x"]
    assert generate("data.confirmed=x").missing.where == {"x": ("9999",)}


def test_a_hospital_for_children_is_no_stop():
    years = AGE / 5
    save(
        age=np.where(WEST, years, AGE),
        weight=np.where(WEST, 8 + 3 * years, 3 * BMI),
        height=np.where(WEST, 80 + 5 * years, 170) + 8 * Z[::-1],
        pulse=np.where(WEST, 120 - 2 * years, 72) + 9 * NOISE[::-1],
    )
    assert_read_as_it_is()


@pytest.mark.parametrize("ids", [EVERY, EVERY * 31 + 50_000], ids=["serial", "equally long"])
def test_an_unreadable_id_is_no_stop(ids):
    save(x=np.where(EVERY == 7, "12a", ids.astype(str)))
    assert generate().columns.drop == ("x",)


@pytest.mark.parametrize(
    "values",
    [
        np.where(EVERY == 7, "about 2.3", BMI.astype(str)),
        np.where(EVERY == 7, "about 2300", (EVERY * 7 % ROWS * 31).astype(str)),
        np.where(EVERY % 4, BMI.astype(str), "haemolysed"),
    ],
)
def test_unreadable_cells_cannot_be_confirmed(values):
    save(x=values)
    assert list_stops() == list_stops("data.confirmed=[x, 'unreadable:x']") == ["x"]
    assert "data.confirmed" not in check_with_roles("t.csv").obstacle


def test_an_unreadable_cell_that_is_declared_missing_keeps_its_column():
    save(x=np.where(EVERY == 7, "about 2.3", BMI.astype(str)))
    column = read_data(generate("data.missing.values=[about 2.3]")).measurements[:, 1]
    np.testing.assert_array_equal(column, np.where(EVERY == 7, np.nan, BMI))


def test_an_event_that_sites_code_differently_is_a_stop():
    save(outcome=None, time=DAYS, event=ILL + WEST)
    assert called("data", "check", "t.csv", *OPTIONS[2:], *(f"--set={s}" for s in SURVIVAL))[0] == 2
    assert list_stops(*SURVIVAL, "data.event=1") == ["event"]


def test_a_site_whose_word_for_the_event_is_undeclared_is_a_stop():
    words = np.array([["alive", "dead"], ["A", "D"]])[WEST * 1, ILL]
    save(outcome=None, time=DAYS, event=words)
    assert list_stops(*SURVIVAL, "data.event=dead") == ["event"]
    assert read_data(generate(*SURVIVAL, "data.event=[dead, D]")).targets[:, 1].tolist() == [*ILL]


@pytest.mark.parametrize("name", ["entry", "age", "v1"])
def test_the_start_of_follow_up_is_a_stop(name):
    save(outcome=None, **{name: AGE}, time=(AGE + DAYS / 50).round(1), event=ILL)
    assert list_stops(*SURVIVAL) == [name]


@pytest.mark.parametrize("name", ["age_at_entry", "onset", "delay"])
def test_a_feature_that_is_merely_smaller_than_all_times_stays(name):
    save(outcome=None, **{name: AGE}, time=DAYS + 100, event=ILL)
    assert_read_as_it_is(*SURVIVAL)


def test_a_stop_prints_the_dictionary_and_the_setting_that_confirms_it():
    save(**{"serum 'crea'": BMI * np.where(WEST, 88.4, 1)})
    status, out, _ = called("data", "check", "t.csv", *OPTIONS)
    assert (status, "marker" in out, "scenario:" in out) == (2, True, False)
    status, out, _ = called("data", "check", "t.csv", *OPTIONS, "--json")
    result = json.loads(out)
    assert (status, len(result["columns"]), "scenario" in result) == (2, 4, False)

    check = tclearn.check("t.csv", **KEYWORDS)
    assert (check.scenario, list(check.stops)) == ("", result["stops"])
    setting = shlex.split(inspect_data_file("t.csv", OPTIONS[1::2]).obstacle.rpartition("--set")[2])
    assert called("data", "check", "t.csv", *OPTIONS, "--set", *setting)[0] == 0


@pytest.mark.parametrize("is_frame", [False, True])
def test_a_stop_in_python_advises_an_argument_that_settles_it(is_frame):
    save(crea=BMI * np.where(WEST, 88.4, 1))
    data = pd.read_csv("t.csv") if is_frame else "t.csv"
    stopped = tclearn.check(data, **KEYWORDS)
    assert "--set" not in repr(stopped)
    settings = literal_eval(stopped.check.obstacle.partition("settings=")[2])
    assert tclearn.check(data, settings=settings, **KEYWORDS).scenario

    asked = tclearn.check(data)
    assert "--set" not in repr(asked)
    assert asked.check.command.startswith(f"tclearn.check({'frame' if is_frame else repr(data)}, ")


def test_a_run_that_a_frame_stops_advises_the_same_argument():
    save(crea=BMI * np.where(WEST, 88.4, 1))
    frame = pd.read_csv("t.csv")
    advice = tclearn.check(frame, **KEYWORDS).check.obstacle.partition("settings=")[2]
    with pytest.raises(tclearn.ScenarioError) as stop:
        tclearn.run("fedavg", "run", data=frame, **KEYWORDS)
    assert f"settings={advice}" in str(stop.value)
    assert "--set" not in str(stop.value)


def test_the_call_for_a_frame_has_the_declarations_and_the_settings():
    words = np.where(SOME, "male", np.where(NOISE > 0, "Male", "Female"))
    frame = save(bmi=np.where(SOME, 999, BMI), sex=words, copy=ILL, crea=BMI * (1 + 99 * WEST))
    assert tclearn.check(frame, **KEYWORDS).scenario == ""
    call = tclearn.check(
        frame, **KEYWORDS, settings={"data.confirmed": ["crea"], "rounds": 1}
    ).scenario
    data = eval(call, {"tclearn": tclearn, "frame": frame}).scenario.data  # noqa: S307 (our text)
    dataset = read_data(data)
    assert (dataset.feature_names, data.confirmed) == (("marker", "bmi", "sex", "crea"), ("crea",))
    assert dataset.categories == {2: ("Female", "Male")}
    assert np.isnan(dataset.measurements[:, 1]).tolist() == [*SOME]


def test_a_column_is_parsed_again_only_if_its_rules_change(monkeypatch):
    save(bmi=np.where(SOME, 999, BMI), age=AGE, copy=ILL)
    names, read_numbers = [], column_reader.read_numbers

    def record(tables, name, *rest):
        names.append(name)
        return read_numbers(tables, name, *rest)

    monkeypatch.setattr(column_reader, "read_numbers", record)
    list_stops()
    assert sorted(names) == ["age", "bmi", "bmi", "copy", "marker"]


@pytest.mark.parametrize("name", ["x", "patient_id", "rownames", "fold", "censor", "site_name"])
def test_the_name_of_a_column_decides_nothing(name):
    save(**{name: AGE})
    assert_read_as_it_is()
    save(**{name: RNG.permutation(ROWS)})
    assert generate().columns.drop == (name,)


def test_a_copy_of_a_numeric_outcome_with_errors_is_a_stop():
    save(outcome=BMI, x=np.where(SOME, BMI[::-1], BMI))
    assert list_stops() == ["x"]


@pytest.mark.parametrize("unit_days", [1, 200])
def test_another_endpoint_is_a_stop_and_an_unrelated_time_is_none(unit_days):
    time, earlier = (1 + days // unit_days for days in (DAYS, np.where(NOISE > 0, DAYS // 2, DAYS)))
    save(outcome=None, time=time, event=ILL, a=earlier, b=time[::-1])
    assert list_stops(*SURVIVAL) == ["a"]


def test_a_short_delay_of_entry_is_noticed_by_a_run():
    entry = np.minimum(AGE // 2, DAYS - 1)
    save(outcome=None, x=entry, time=DAYS, event=ILL)
    scenario = parse(check_with_roles("t.csv", SURVIVAL).first_scenario, "starter")
    assert [remark.split(": ")[1] for remark in list_remarks(scenario)] == ["x"]


def test_a_site_that_differs_in_many_columns_has_other_patients():
    sizes = np.random.default_rng(3).normal(20, 3, (6, ROWS)).round(1)
    save(**{f"x{index}": size * np.where(WEST, 2.2, 1) for index, size in enumerate(sizes)})
    assert_read_as_it_is()
    save(
        **{f"x{index}": size * np.where(WEST, 2.2, 1) for index, size in enumerate(sizes)},
        y=BMI * np.where(WEST, 88.4, 1),
    )
    assert list_stops() == ["y"]


def test_one_setting_confirms_all_differences_between_sites_and_nothing_else():
    near_leak = np.where(EVERY % 100 == 0, 1 - ILL, ILL)
    save(a=BMI * np.where(WEST, 18, 1), b=(NOISE > 0) + WEST * 1, c=near_leak)
    assert list_stops() == ["a", "b", "c"]
    assert list_stops("data.confirmed=site-differences") == ["c"]


@pytest.mark.parametrize(
    ("sites", "settings"), [(EVERY % 3, ["hospitals=4"]), (EVERY % 50, [])], ids=["dealt", "merged"]
)
def test_a_trait_of_the_sites_is_asked_about_if_they_are_not_the_hospitals(sites, settings):
    save(site=sites, rural=sites % 2)
    assert list_stops(*settings) == ["rural"]
    assert "rural" in read_data(generate(*settings, "data.confirmed=rural")).feature_names


def test_a_declaration_that_cannot_be_made_does_not_hold_up_the_others():
    save(
        who=EVERY // 2,
        site=SITE[EVERY // 2],
        part=np.resize(["train", "train", "test"], ROWS),
        bmi=np.where(SOME, 999, BMI),
    )
    assert list_stops("data.patient=who") == ["part"]
    assert generate("data.patient=who", "data.confirmed=part").missing.where == {"bmi": ("999",)}
