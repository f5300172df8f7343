"""A code keeps its meaning, from the file of each site to the prediction."""

import pickle
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

import tclearn
from benchmarks.learning.starter.tables import REAL_TABLES
from tclearn.datasets.checks.coding_warnings import compare_codes
from tclearn.datasets.past_semantics import SEMANTICS
from tclearn.datasets.sources import read_table
from tclearn.fl.errors import DataError
from tclearn.loading.data import read_data
from tclearn.reports.data.dictionary import collect_remarks
from tests.support.formats import save_table
from tests.support.old_rules import old_rules_allowed
from tests.support.places import SHARED, needs
from tests.support.roles import check_with_roles
from tests.support.site_tables import CODED, ROWS, SPEC, model_of, patients, read, start

pytestmark = pytest.mark.slow

OLD = replace(SPEC, semantics=SEMANTICS[9])


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


NO_YES = {1: "No", 2: "Yes"}
WORDS = [("No", "Yes"), ("female", "male"), ("None", "Mild", "Severe"), ("0", "1", "2 or more")]


def list_serious(check):
    """What a run would print or stop for."""
    return [finding.message for finding in check.dictionary.findings if not finding.is_minor]


def labelled(path, labels, cells=None, **options):
    frame = patients(x=cells or [*labels])
    return save_table(frame, path, variable_value_labels={"x": labels}, **options)


def inputs(model, *cells):
    return model.tensor({"x": cells, "crp": [5] * len(cells)})[:, 0].tolist()


def predict_or_none(model, given):
    """Return the prediction, or None if a message names the column."""
    try:
        return model(model.tensor(given))
    except (DataError, UserWarning) as error:
        message = str(error)
    assert "'x'" in message
    return None


@pytest.mark.parametrize("seed", range(40))
def test_labels_codes_and_files_give_one_prediction_or_a_message(seed):
    rng = np.random.default_rng(seed)
    words = WORDS[seed % len(WORDS)]

    def draw_labels():
        codes = rng.permutation(len(words)) + rng.integers(2)
        return dict(zip(codes.tolist(), words, strict=True))

    are_alike = rng.random() < 0.5
    codings = [draw_labels()] * 2 if are_alike else [draw_labels(), draw_labels()]
    suffixes = rng.choice(["dta", "sav", "zsav"], 2)
    paths = [labelled(f"{at}.{suffixes[at]}", codings[at]) for at in range(2)]
    third = [*codings[0]] if are_alike and rng.random() < 0.5 else [*words]
    if third != [*WORDS[3]]:  # such a site would write codes
        paths.append(save_table(patients(x=third), f"c.{rng.choice(['csv', 'parquet', 'xpt'])}"))
    dataset = read(*paths, spec=CODED if rng.random() < 0.5 else SPEC)
    first, *others = dataset.measurements[:, 0].reshape(-1, ROWS).tolist()
    assert all(other == first for other in others)
    assert len(set(first)) == len(words)

    model, frame = model_of(dataset), patients(x=[*words])
    expected = predict_or_none(model, paths[0])
    assert len(expected[:, :-1].unique(dim=0)) == len(words)
    for given in (paths[1], labelled("new.dta", draw_labels()), frame.astype({"x": "category"})):
        assert predict_or_none(model, given).equal(expected)

    for cells in (words, *codings, [f"{code}.0" for code in codings[0]]):
        for row, cell in enumerate(cells):
            found = predict_or_none(model, {"x": cell, "crp": frame.crp[row]})
            meanings = {
                labels.get(code)
                for labels in codings
                for code in labels
                if cell in (code, f"{code}.0")
            }
            if found is None:
                assert len(meanings) > 1 or words == WORDS[3]
            else:
                assert found[0].equal(expected[row])


@pytest.mark.parametrize(("semantics", "meaning"), [(10, "No"), (9, "Yes")])
def test_a_run_stores_its_codebook_and_an_earlier_one_predicts_as_it_did(semantics, meaning):
    path = labelled("a.dta", NO_YES)
    scenario = f"""
scenario: codes
hospitals: 1
rounds: 1
model: logistic
training: {{baselines: none}}
validation: {{checks: []}}
data: {{source: a.dta, label: outcome, patient: each-row, semantics: {semantics}}}
"""
    with old_rules_allowed():
        run = tclearn.run(scenario, "run")
    path.unlink()
    model = run.model()
    assert inputs(model, 1) == [model.categories["x"][meaning]]
    assert ("codebook" in Path("run/preprocessing.json").read_text()) == (semantics == 10)


def test_a_truth_is_no_code_unless_the_column_is_a_flag():
    model = model_of(read(labelled("a.dta", NO_YES)))
    assert inputs(model, True, "FALSE", "yes", 1, 2.0) == [1, 0, 1, 0, 1]
    with pytest.raises(DataError, match="0 is not a code"):
        inputs(model, 0, 1)
    assert inputs(model_of(read(labelled("a.dta", {0: "z", 1: "a"}))), True, False) == [0, 1]
    with pytest.raises(DataError, match="True is not a code"):
        inputs(model_of(read(labelled("a.dta", {1: "f", 2: "m"}))), True)


@pytest.mark.parametrize("labels", [{1: "Poor", 5: "Good"}, {1: "Worst", 5: "Best"}])
def test_a_new_file_with_another_scale_is_refused(labels):
    model = model_of(read(labelled("a.dta", {1: "Good", 5: "Poor"}, [1, 2, 4, 5])))
    with pytest.raises(DataError, match="'x': 1 is"):
        model.tensor(labelled("new.dta", labels, [1, 2]))


@pytest.mark.parametrize("spec", [SPEC, CODED])
def test_a_model_without_labels_doubts_a_no_that_is_1(spec):
    model = model_of(read(save_table(patients(x=[0, 1]), "a.csv"), spec=spec))
    assert model.tensor(labelled("new.dta", {0: "No", 1: "Yes"}))[:2, 0].tolist() == [0, 1]
    with pytest.warns(UserWarning, match="'No' is read as 1"):
        model.tensor(labelled("new.dta", NO_YES, [1]))


def test_a_pickled_model_has_no_rare_label():
    labels = {1: "Kuru", 2: "No", 3: "Yes", 4: "Scrapie"}
    model = model_of(read(labelled("a.dta", labels, [1, *[2, 3] * ROWS])))
    stored = pickle.dumps(model)
    assert b"Kuru" not in stored
    assert b"Scrapie" not in stored
    with pytest.warns(UserWarning, match="other"):
        assert inputs(pickle.loads(stored), 1, 2, 3) == inputs(model, 1, 2, 3)  # noqa: S301 (ours)


@pytest.mark.parametrize("other", [{0: "Dead", 1: "Alive"}, {0: "Died", 1: "Survived"}])
def test_an_outcome_is_not_chosen_by_a_code_of_two_meanings(other):
    paths = labelled("a.dta", {0: "Alive", 1: "Dead"}), labelled("b.sav", other)
    spec = replace(SPEC, label="x", positive=("1",))
    with pytest.raises(DataError, match=r"'x'.*a\.dta.*b\.sav"):
        read(*paths, spec=spec)
    spec = replace(spec, positive=("Dead", "Died"), negative=("Alive", "Survived"))
    assert read(*paths, spec=spec).labels[[0, ROWS]].tolist() == [0, 1]


def test_labels_that_may_be_translations_get_a_remark():
    paths = labelled("a.dta", {0: "Alive", 1: "Dead"}), labelled("b.sav", {0: "Lebt", 1: "Tot"})
    dataset = read(*paths, spec=replace(SPEC, label="x", positive=("1",)))
    assert sum("'Alive' in a.dta, but 'Lebt' in b.sav" in text for text in dataset.remarks) == 1


def test_the_code_1_beside_0_is_positive_and_other_codes_are_asked_for():
    labelled("a.sav", {0: "Normotensive", 1: "Hypertensive"}, [0, 1, 1])
    assert start("a.sav", "data.label=x")[1].data.positive_class == "Hypertensive"
    labelled("a.sav", {1: "Normotensive", 2: "Hypertensive"}, [1, 2, 2])
    assert check_with_roles("a.sav", ["data.label=x"]).stops[0].startswith("data.label.positive")


def test_a_labelled_score_is_predicted_by_its_numbers_and_an_event_by_its_labels():
    labelled("a.sav", {0: "Nil", 1: "Mild", 2: "Mild", 3: "Severe", 9: "Unknown"})
    scenario = start("a.sav", "data.targets=x")[1]
    assert scenario.task == "regression"
    assert read_data(scenario.data).targets[:5, 0].tolist() == [0, 1, 2, 3, 0]
    path = labelled("a.sav", {1: "Alive", 2: "Died of cancer", 3: "Died otherwise"})
    table = read_table(path, replace(SPEC, label="", targets=("crp", "x")))
    assert table.cells("x")[0].as_py() == "Alive"


@pytest.mark.parametrize(
    ("label", "values"),
    [("Not tested", [np.nan] * 2), ("Missing data", [np.nan] * 2), ("Haemolysed", [99, -9])],
)
def test_one_label_with_two_codes_leaves_a_measurement_its_numbers(label, values):
    paths = [str(labelled(f"s{code}.sav", {code: label}, [code, 0.8, 1.1])) for code in (99, -9)]
    remarks, scenario = start(paths, "data.confirmed=identical-rows")  # only the code differs
    dataset = read_data(scenario.data)
    assert not dataset.categories
    np.testing.assert_equal(dataset.measurements[[0, ROWS, 1], 0], [*values, 0.8])
    np.testing.assert_equal(inputs(model_of(dataset), 99, "-9"), values)
    assert ("is 99 in s99.sav, but -9" in remarks) == (label == "Haemolysed")
    assert read(*paths, spec=OLD).categories


def test_a_code_that_spss_declares_as_missing_is_missing_for_new_patients():
    path = save_table(patients(x=[99, 70, 80]), "a.sav", missing_ranges={"x": [99]})
    np.testing.assert_equal(inputs(model_of(read(path)), 99, 70), [np.nan, 70])
    model = model_of(read(path, save_table(patients(x=[99, 70]), "b.csv")))
    with pytest.warns(UserWarning, match="at one site"):
        assert inputs(model, 99) == [99]


def test_nil_is_the_lowest_grade():
    path = labelled("a.dta", {0: "Nil", 10: "Worst"}, [0, 4, 10])
    for spec, value in ((SPEC, 0), (OLD, np.nan)):
        dataset = read(path, spec=spec)
        np.testing.assert_equal(dataset.measurements[0, 0], value)
        np.testing.assert_array_equal(model_of(dataset).tensor(path), dataset.measurements)
    labelled("a.dta", {0: "Nil", 1: "Mild"})
    assert read_data(start("a.dta")[1].data).categories[0] == ("Mild", "Nil")


@pytest.mark.parametrize(
    ("usual", "odd", "words"),
    [
        ([0, 1], [2, 1], "recode"),
        ([1, *[0] * 19], [2, *[1] * 19], "recode"),
        ([0, 1, 2], [1, 2, 3], "recode"),
        (["F", "M"], ["M", "H"], "recode"),
        (["no", "yes"], ["nein", "ja"], "recode"),
        ([0.9, 1.1], [80.5, 95.5], "another unit"),
    ],
)
def test_the_check_and_the_run_name_a_site_that_differs(usual, odd, words):
    sites = {"north.csv": usual, "west.csv": odd, "south.csv": usual}
    for seed, (path, cells) in enumerate(sites.items()):
        save_table(patients(seed, x=cells), path)
    check = check_with_roles([*sites])
    (warning,) = list_serious(check)
    assert warning in collect_remarks(check)
    assert all(text in warning for text in ("x:", "west", words))


@pytest.mark.parametrize("shares", [(0.96, 0.02, 0.02), (0.5, 0.45, 0.05), (0.7, 0.1, 0.1, 0.1)])
def test_sites_of_one_distribution_have_one_coding(shares):
    rng = np.random.default_rng(0)
    for _ in range(300):
        drawn = rng.multinomial(rng.integers(10, 200, 4), shares).tolist()
        counts = [{str(code): rows for code, rows in enumerate(own) if rows} for own in drawn]
        assert compare_codes("x", dict(zip("abcd", counts, strict=True))) is None


@pytest.mark.parametrize(("no", "yes"), [("N", "Y"), ("Absent", "Present"), ("Non", "Oui")])
def test_other_words_for_yes_and_no_keep_their_meaning(no, yes):
    model = model_of(read(labelled("a.dta", {0: yes, 1: no})))
    assert inputs(model, True, False, "yes") == inputs(model, yes, no, yes)
    with pytest.raises(DataError, match="0 is not a code"):
        inputs(model_of(read(labelled("a.dta", {1: no, 2: yes}))), 0, 1)


@pytest.mark.parametrize(
    ("further", "named"),
    [
        ({"c": {"0": 200, "1": 99, "2": 1}}, "is '1', '2' at west, but '0', '1' at a"),
        ({"west": {"0": 1, "1": 99, "2": 200}}, "is '1', '2' at west, but '0', '1' at a"),
        ({"east": {"-1": 200, "1": 100}}, "at east, but '0', '1' at a"),
    ],
)
def test_neither_a_stray_cell_nor_a_third_coding_hides_a_site(further, named):
    usual = {"0": 200, "1": 100}
    counts = {"a": usual, "b": usual, "west": {"1": 100, "2": 200}}
    assert named in compare_codes("x", counts | further).text


def test_a_flag_with_opposite_shares_has_one_coding():
    assert compare_codes("x", {"a": {"0": 500, "1": 1}, "b": {"0": 1, "1": 500}}) is None


@needs(SHARED / "data" / "tables")
@pytest.mark.parametrize("name", [name for name, table in REAL_TABLES.items() if table.site])
def test_no_real_table_is_stopped_or_told_to_recode(name):
    table = REAL_TABLES[name]
    is_number = name in ("azpro", "opt-depth", "fcon") or len(table.outcomes) > 1
    outcome = f"targets={[*table.outcomes]}" if is_number else f"label={table.outcomes[0]}"
    settings = [outcome, f"site={table.site}", f"columns.drop={[*table.unused]}"]
    path = str(SHARED / "data" / table.file)
    check = check_with_roles(path, [*(f"data.{setting}" for setting in settings), *table.settings])
    assert len(check.dataset.site_names) > 1
    assert check.first_scenario
    assert [text for text in collect_remarks(check) if "recode" in text] == []
    of_run = list_serious(check)
    assert [text for text in of_run if "recode" in text or "another unit" in text] == []


@pytest.mark.parametrize("label", ["No", "Negative"])
def test_one_answer_among_measurements_leaves_0_and_1_numbers(label):
    model = model_of(read(labelled("a.dta", {88: label}, [88, 0, 1, 20])))
    assert inputs(model, 0, 1, label) == [0, 1, 88]


def test_a_code_of_two_meanings_is_refused_and_not_only_doubted():
    model = model_of(read(labelled("a.dta", NO_YES), labelled("b.sav", {0: "No", 1: "Yes"})))
    assert inputs(model, 0, 2) == inputs(model, "No", "Yes")
    with pytest.raises(DataError, match=r"'1 = No', '1 = Yes'; give its label$"):
        inputs(model, 1)
