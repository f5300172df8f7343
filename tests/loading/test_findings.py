"""`data check` declares what is clear, stops for what is ambiguous, and leaves the rest alone."""

import json
import shlex
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import tclearn
from tclearn.fl.data import columns as column_reader
from tclearn.fl.data.findings import STOP
from tclearn.loading.data import read_data
from tclearn.loading.data_check import inspect_data_file
from tclearn.loading.data_review import scenario_warnings
from tclearn.loading.scenario import parse
from tests.support.program import called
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
PATIENT = EVERY // 4
IDS = RNG.choice(90_000, ROWS, replace=False)[PATIENT] + 10_000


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
    check = inspect_data_file("t.csv", settings)
    assert check.first_scenario, check.stops
    data = parse(check.first_scenario, "starter").data
    dataset = read_data(data).with_task(check.dataset.task)
    np.testing.assert_array_equal(dataset.measurements, check.dataset.measurements)
    np.testing.assert_array_equal(dataset.labels, check.dataset.labels)
    return data


def list_stops(*settings):
    check = inspect_data_file("t.csv", settings)
    assert bool(check.stops) is not bool(check.first_scenario)
    return [finding.name for finding in check.dictionary.findings if finding.effect == STOP]


def assert_read_as_it_is(*settings):
    data = generate(*settings)
    assert not any((data.patient, data.missing.where, data.columns.drop, data.columns.any_case))


def visits(**columns):
    return save(site=SITE[PATIENT], outcome=ILL[PATIENT], **columns)


@pytest.mark.parametrize("ids", [IDS, np.char.add("Q", IDS.astype(str))], ids=["number", "text"])
@pytest.mark.parametrize("name", ["dossier", "nhs"])
@pytest.mark.parametrize(
    "traits",
    [
        {"born": 2020 - AGE[PATIENT]},
        {"bmi": (BMI[PATIENT] + NOISE).round(1), "visit_id": RNG.permutation(ROWS)},
    ],
    ids=["constant", "alike"],
)
def test_a_patient_id_is_declared_whatever_its_name(name, ids, traits):
    visits(**{name: ids}, **traits)
    data = generate()
    assert data.patient == name
    assert len(np.unique(read_data(data).patients)) == ROWS // 4


def test_a_table_of_images_gets_its_patient_id_and_the_code_of_its_outcome():
    image_module = pytest.importorskip("PIL.Image")
    paths = [f"{number}.png" for number in range(200)]
    for path, pixels in zip(
        paths, RNG.integers(256, size=(200, 4, 4), dtype=np.uint8), strict=True
    ):
        image_module.fromarray(pixels).save(path)
    frame = visits(marker=None, dossier=IDS, born=2020 - AGE[PATIENT])[:200].assign(image=paths)
    frame.assign(outcome=np.where(EVERY[:200] < 8, 9, frame.outcome)).to_csv("t.csv", index=False)
    data = generate()
    assert (data.image, data.patient, data.missing.where) == (
        "image",
        "dossier",
        {"outcome": ("9",)},
    )


def test_an_id_of_patients_who_change_their_site_is_a_stop():
    frame = visits(dossier=IDS, born=2020 - AGE[PATIENT])
    frame.loc[3, "site"] = "north" if frame.site[3] == "west" else "west"
    frame.to_csv("t.csv", index=False)
    assert list_stops() == ["dossier"]


def test_an_id_of_something_else_is_left_out():
    save(doctor_id=RNG.integers(100, 250, ROWS))
    data = generate()
    assert (data.patient, data.columns.drop) == (None, ("doctor_id",))


def test_a_code_with_its_descriptions_is_no_patient_id():
    district = RNG.integers(0, 60, ROWS)
    save(district=district, urban=ILL[district], income=BMI[district])
    assert_read_as_it_is()


def test_a_measurement_is_no_patient_id_because_rows_are_copied():
    frame = save(platelets=RNG.integers(100, 9000, ROWS), bmi=BMI, age=AGE)
    pd.concat([frame, frame]).to_csv("t.csv", index=False)
    assert_read_as_it_is()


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
    data = parse(tclearn.check("t.dta").scenario, "starter").data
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
    ],
    ids=["category", "gaps", "flag", "behind a code", "all classes", "number"],
)
def test_a_leak_is_left_out(outcome, leak):
    save(outcome=outcome, x=leak)
    assert generate().columns.drop == ("x",)


@pytest.mark.parametrize(
    ("outcome", "predictor"),
    [
        (ILL, 4 * ILL + NOISE),
        (GRADE, 20 * (GRADE == 4) + NOISE),
        (BMI, BMI + Z / 2),
        ((EVERY % 100 == 0) * 1, 9 * (EVERY % 100 == 0) + NOISE),
    ],
    ids=["strong", "one easy class", "number", "six cases"],
)
def test_a_strong_predictor_stays(outcome, predictor):
    save(outcome=outcome, x=predictor.round(2))
    assert_read_as_it_is()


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
    dataset = read_data(generate())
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


def test_a_declaration_has_a_comment_and_is_undone_by_confirming_its_column():
    words = np.where(SOME, "male", np.where(NOISE > 0, "Male", "Female"))
    odd_name = "left\n: #unit"
    defects = {
        "dossier": IDS,
        "bmi": np.where(SOME, 999, BMI),
        "sex": words,
        odd_name: ILL[PATIENT],
    }
    visits(**defects, born=2020 - AGE[PATIENT])
    data, lines = generate(), tclearn.check("t.csv").scenario.splitlines()
    assert (data.patient, data.columns.any_case, len(data.columns.drop)) == ("dossier", ("sex",), 1)
    comments = " ".join(line.lstrip("# ") for line in lines if line.startswith("#"))
    assert comments.count("To undo") == 4
    assert all(repr(name) in comments for name in ("dossier", "bmi", "sex", *data.columns.drop))
    assert_read_as_it_is(
        f"data.confirmed={json.dumps(['dossier', 'bmi', 'sex', *data.columns.drop])}"
    )


def test_a_scenario_of_the_user_is_read_as_written_and_keeps_its_remarks():
    save(bmi=np.where(SOME, 999, BMI), copy=ILL, crea=BMI * np.where(WEST, 88.4, 1))
    text = "scenario: x\nhospitals: by-site\ndata: {source: t.csv, label: outcome, site: site}\n"
    Path("mine.yaml").write_text(text)
    status, out, _ = called("data", "check", "mine.yaml", "--json")
    columns = {column["name"]: column for column in json.loads(out)["columns"]}
    assert (status, columns["bmi"]["values"]["most"], columns["copy"]["role"]) == (
        0,
        999,
        "feature",
    )
    assert [name for name in columns if columns[name]["remarks"]] == ["bmi", "copy", "crea"]

    def list_warned(*settings):
        warnings = scenario_warnings(parse(text, "mine", overrides=settings)).messages
        return [warning.split(": ")[1] for warning in warnings]

    assert list_warned() == ["bmi", "copy", "crea"]
    assert list_warned("data.confirmed=[crea, copy]") == ["bmi"]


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
        ("HbA1c", np.where(WEST, 10.93 * (BMI / 4 - 2.15), BMI / 4)),
        ("sex", (NOISE > 0) + WEST * 1),
        ("sex", np.array([["F", "M"], ["female", "male"]])[WEST * 1, (NOISE > 0) * 1]),
        ("outcome", ILL + WEST),
        ("outcome", GRADE + WEST),
        ("outcome", np.array([["benign", "malignant"], ["B", "M"]])[WEST * 1, ILL]),
        ("outcome", BMI * np.where(WEST, 100, 1)),
        ("x", np.where(EVERY == 7, "about 2.3", BMI.astype(str))),
        ("cost", np.where(EVERY == 7, "about 2300", (EVERY * 7 % ROWS * 31).astype(str))),
        ("x", np.where(EVERY % 4, BMI.astype(str), "haemolysed")),
    ],
)
def test_an_ambiguous_column_is_a_stop_until_it_is_confirmed(name, values):
    save(**{name: values})
    assert list_stops() == [name]
    assert generate(f"data.confirmed={name}").confirmed == (name,)


@pytest.mark.parametrize(
    "values",
    [
        BMI * np.where(WEST, 6, 1),
        BMI * np.where(WEST, 2.205, 1),
        BMI * np.where(WEST, 10, np.where(SITE == "south", 3, 1)),
        np.where(WEST, BMI + 243, BMI),
        np.char.add(SITE, np.where(NOISE > 0, " 1", " 2")),
        np.where(WEST, np.minimum(GRADE, 2), GRADE),
    ],
    ids=["no conversion", "small factor", "gradual", "shift", "wards", "milder cases"],
)
def test_sites_with_other_patients_are_no_stop(values):
    save(x=values)
    assert_read_as_it_is()


def test_a_confirmed_unit_does_not_make_a_value_of_a_code():
    save(x=np.where(SOME, 9999, BMI * np.where(WEST, 18.02, 1)))
    assert list_stops() == ["x"]
    assert generate("data.confirmed=x").missing.where == {"x": ("9999",)}


def test_a_hospital_for_children_is_no_stop():
    save(age=np.where(WEST, AGE / 10, AGE))
    assert_read_as_it_is()


@pytest.mark.parametrize("ids", [EVERY, EVERY * 31 + 50_000], ids=["serial", "equally long"])
def test_an_unreadable_id_is_no_stop(ids):
    save(x=np.where(EVERY == 7, "12a", ids.astype(str)))
    assert generate().columns.drop == ("x",)


def test_an_unreadable_cell_that_is_declared_missing_keeps_its_column():
    save(x=np.where(EVERY == 7, "about 2.3", BMI.astype(str)))
    column = read_data(generate("data.missing.values=[about 2.3]")).measurements[:, 1]
    np.testing.assert_array_equal(column, np.where(EVERY == 7, np.nan, BMI))


@pytest.mark.parametrize(("name", "event"), [("censor", 0), ("censor", 1), ("died", 1)])
def test_an_event_that_may_be_swapped_is_a_stop_until_it_is_declared(name, event):
    save(outcome=None, time=DAYS, **{name: event + 1 - ILL})
    assert list_stops() == [name]
    assert read_data(generate(f"data.event={event}")).targets[:, 1].tolist() == [*ILL]


def test_an_event_that_sites_code_differently_is_a_stop():
    save(outcome=None, time=DAYS, status=ILL + WEST)
    assert called("data", "check", "t.csv")[0] == 2
    assert list_stops("data.event=1") == ["status"]


def test_a_site_whose_word_for_the_event_is_undeclared_is_a_stop():
    words = np.array([["alive", "dead"], ["A", "D"]])[WEST * 1, ILL]
    save(outcome=None, time=DAYS, status=words)
    assert list_stops("data.event=dead") == ["status"]
    assert read_data(generate("data.event=[dead, D]")).targets[:, 1].tolist() == [*ILL]


@pytest.mark.parametrize("name", ["entry", "age", "v1"])
def test_the_start_of_follow_up_is_no_feature(name):
    save(outcome=None, **{name: AGE}, time=(AGE + DAYS / 200).round(1), event=ILL)
    assert generate().columns.drop == (name,)


def test_a_column_that_would_replace_the_start_of_follow_up_is_a_stop():
    save(outcome=None, entry=AGE, born=2015 - AGE + GRADE, time=AGE + DAYS / 200, event=ILL)
    assert list_stops() == ["entry"]


@pytest.mark.parametrize("name", ["age_at_entry", "onset", "delay"])
def test_a_feature_that_is_merely_smaller_than_all_times_stays(name):
    save(outcome=None, **{name: AGE}, time=DAYS + 100, event=ILL)
    assert_read_as_it_is()


def test_a_stop_prints_the_dictionary_and_the_setting_that_confirms_it():
    save(**{"serum 'crea'": BMI * np.where(WEST, 88.4, 1)})
    status, out, _ = called("data", "check", "t.csv")
    assert (status, "marker" in out, "scenario:" in out) == (2, True, False)
    status, out, _ = called("data", "check", "t.csv", "--json")
    result = json.loads(out)
    assert (status, len(result["columns"]), "scenario" in result) == (2, 4, False)

    check = tclearn.check("t.csv")
    assert (check.scenario, list(check.stops)) == ("", result["stops"])
    setting = shlex.split(check.check.obstacle.partition("--set")[2])
    assert called("data", "check", "t.csv", "--set", *setting)[0] == 0


def test_the_call_for_a_frame_has_the_declarations_and_the_settings():
    words = np.where(SOME, "male", np.where(NOISE > 0, "Male", "Female"))
    frame = save(bmi=np.where(SOME, 999, BMI), sex=words, copy=ILL, crea=BMI * (1 + 99 * WEST))
    assert tclearn.check(frame).scenario == ""
    call = tclearn.check(frame, settings={"data.confirmed": ["crea"], "rounds": 1}).scenario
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
    inspect_data_file("t.csv")
    assert sorted(names) == ["age", "bmi", "bmi", "copy", "marker"]
