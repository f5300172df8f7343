"""What a scenario or a file declares as missing is missing, and a guess only advises."""

import pickle
from dataclasses import replace
from datetime import date

import numpy as np
import pytest
import torch

import tclearn
from tclearn.datasets.past_semantics import SEMANTICS
from tclearn.fl.errors import DataError
from tclearn.loading.data import read_data
from tclearn.loading.scenario import parse
from tests.support.formats import save_table
from tests.support.old_rules import old_rules_allowed
from tests.support.site_tables import CODED, ROWS, SPEC, model_of, patients, read, start
from tests.support.studies import planned

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def labelled(labels, cells, path="a.sav"):
    return save_table(patients(x=cells), path, variable_value_labels={"x": labels})


def ranged(low, high, cells):
    return save_table(patients(x=cells), "a.sav", missing_ranges={"x": [{"lo": low, "hi": high}]})


def load(path, *settings):
    text = f"scenario: x\ndata: {{source: {path}, label: outcome}}"
    return read_data(parse(text, "x.yaml", overrides=[f"data.{each}" for each in settings]).data)


def inputs(model, *cells):
    return model.tensor({"x": cells, "crp": [5] * len(cells)})[:, 0].tolist()


LABELLED_CODES = [
    # code, label, the other cells, and the values of `data.semantics` under which it is missing
    (999, "Unknown", [20, 30], {9, 10, 11, 12, 13}),
    (0, "Not done", [20, 30], {9, 10, 11, 12, 13}),
    (999, "Not tested", [20, 30], {10, 12, 13}),
    (999, "Missing data", [20, 30], {10, 12, 13}),
    (-1, "Declined to answer", [20, 30], {10, 12, 13}),
    (9, "not tested", [0, 1], {10, 12, 13}),
    (999, "Not tested", [20], {10, 12, 13}),
    (9, "Not tested", [125, 151], {10, 13}),
    (1, "Not performed", [2, 3], {10}),
    (0, "Not performed", [20, 30], {10}),
    (0, "Not performed", [-30, -20], {10}),
    (25, "Not tested", [20, 30], {10}),
    (3, "Not performed", [1, 2], {10}),
    (999, "Haemolysed", [20, 30], set()),
]


@pytest.mark.parametrize(("code", "label", "others", "missing_under"), LABELLED_CODES)
def test_each_release_reads_a_labelled_code_by_its_own_rule(code, label, others, missing_under):
    path = labelled({code: label}, [code, *others])
    for number in (9, 10, 11, 12, 13):
        dataset = read(path, spec=replace(SPEC, semantics=SEMANTICS[number]))
        expected = np.nan if number in missing_under else code
        np.testing.assert_equal(dataset.measurements[:2, 0], [expected, others[0]])

    np.testing.assert_equal(inputs(model_of(dataset), code, label), [expected] * 2)
    started = read_data(start("a.sav")[1].data)
    np.testing.assert_equal(started.measurements[0, 0], expected)
    assert [label in remark for remark in started.marker_remarks] == [True] * bool(missing_under)


def test_a_site_that_never_tested_has_only_missing_values():
    paths = labelled({999: "Not tested"}, [999]), save_table(patients(x=[20, 30]), "b.csv")
    np.testing.assert_equal(read(*paths).measurements[[0, -1], 0], [np.nan, 30])


@pytest.mark.parametrize("cells", [[5], [5, 1, 2]])
def test_a_code_is_judged_by_the_values_of_all_sites(cells):
    labels = {5: "Not performed"}
    dataset = read(labelled(labels, [5, 1, 8]), labelled(labels, cells, "b.sav"))
    assert dataset.measurements[[0, ROWS], 0].tolist() == [5, 5]


def test_an_outcome_is_missing_also_at_a_site_without_events():
    labelled({9: "Not tested"}, [9, 0, 1, 0])
    labelled({9: "Not tested"}, [9, 0, 0, 0], "b.sav")
    dataset = load("{a: a.sav, b: b.sav}", "label=x", "missing.drop_rows=[x]")
    assert (dataset.class_names, len(dataset)) == (("0", "1"), 2 * ROWS * 3 // 4)


def test_a_run_stores_how_it_read_a_labelled_code():
    labelled({999: "Not tested", 0: "Not performed"}, [999, 0, 20, 30])
    data = {"source": "a.sav", "label": "outcome", "patient": "each-row", "missing.values": [""]}
    small = {"hospitals": 1, "rounds": 1, "model": "logistic", "training.baselines": "none"}
    run = tclearn.run({"scenario": "x", **small, "validation": "none", "data": data}, "run")
    missing, kept = run.facts.warnings[:2]
    assert "999 = Not tested" in missing
    assert "{x: 0}" in kept


def test_an_outcome_with_two_codes_keeps_a_distant_one():
    path = labelled({1: "Surgery", 9: "Not performed"}, [9, 1])
    assert load(path, "label={column: x, positive: 1}").labels[:2].tolist() == [0, 1]


@pytest.mark.parametrize(
    ("task", "data"),
    [
        ("classification", "label: {column: x, positive: [1], negative: [2, 9]}"),
        ("classification", "label: {column: x, positive: [9], negative: [1, 2]}"),
        ("classification", "label: {column: x, positive: [1, 2]}"),
        ("classification", "label: outcome, test: {x: 9}"),
        ("classification", "label: outcome, columns.categories: [x], missing.values: ['']"),
        ("survival", "targets: [crp, x], event: [1], censored: [2, 9], missing.drop_rows: [x]"),
        ("survival", "targets: [crp, x], event: [1, 2]"),
        ("multi-label", "targets: [x], findings: {present: [1], absent: [2, 9]}"),
    ],
)
def test_an_outlying_code_stays_a_value_if_the_scenario_makes_it_one(task, data):
    labelled({9: "Not performed"}, [9, 1, 2])
    text = f"scenario: x\ntask: {task}\ndata: {{source: a.sav, {data}}}"
    with old_rules_allowed():
        now, before = (
            read_data(parse(text, "x.yaml", overrides=overrides).data)
            for overrides in ([], ["data.semantics=11"])
        )
    assert len(now) == ROWS
    for field in ("labels", "targets", "reserved", "measurements"):
        np.testing.assert_equal(getattr(now, field), getattr(before, field))


@pytest.mark.parametrize("label", ["Not performed", "Not done"])
def test_an_outcome_keeps_both_classes(label):
    path = labelled({0: label, 1: "Surgery"}, [0, 1])
    dataset = load(path, "label={column: x, positive: 1}")
    assert dataset.labels[:2].tolist() == [0, 1]
    assert not dataset.marker_remarks


def test_an_unknown_outcome_does_not_become_the_second_class():
    labels = {0: "Not done", 1: "Surgery", 9: "Unknown"}
    settings = "label={column: x, positive: 1}", "missing.drop_rows=x"
    assert load(labelled(labels, [9, 0, 1]), *settings).labels[:3].tolist() == [0, 1, 0]
    with pytest.raises(DataError):
        load(labelled(labels, [1, 1, 9]), *settings)


@pytest.mark.parametrize(
    "labels", [("Unknown", "Died", "Alive"), ("Unknown", "Died"), ("Not done", "High", "Low")]
)
def test_a_zero_that_means_no_result_is_no_class(labels):
    with pytest.raises(DataError):
        load(labelled(dict(enumerate(labels)), [0, 1]), "label={column: x, positive: 1}")


def test_a_code_that_one_site_labels_stays_a_measurement_at_another():
    labelled({99: "Not tested"}, [99, 20, 30])
    save_table(patients(1, x=[20, 30, 99]), "b.csv")
    dataset = read_data(start(["a.sav", "b.csv"])[1].data)
    np.testing.assert_equal(dataset.measurements[[0, ROWS + 2], 0], [np.nan, 99])


@pytest.mark.parametrize("marker", ["no, not asked", "9,999", "-9,999"])
def test_what_may_be_one_absent_marker_only_gets_a_remark(marker):
    path = save_table(patients(x=["no", "9", "-9", "999"]), "a.csv")
    (remark,) = load(path, "columns.categories=x", f"missing.values=['{marker}']").marker_remarks
    assert "brackets" not in remark


def test_the_values_of_an_outcome_are_compared_with_its_cells_too():
    path = save_table(patients(x=[0, 1, 2]), "a.csv")
    text = "scenario: x\ntask: survival\ndata: {source: a.csv, targets: [crp, x], event: [1, 22]}"
    (remark,) = read_data(parse(text, "x.yaml").data).marker_remarks
    assert "data.event has '22'" in remark
    assert load(path, "label={column: x, positive: [2], negative: [0, 1]}").labels[2] == 1
    with pytest.raises(DataError, match=r"\[0, 1\]"):
        load(path, "label={column: x, positive: [2], negative: '0, 1'}")


def test_a_code_that_its_label_empties_is_named():
    dataset = load(labelled({99: "Unknown"}, [99, 20, 30]), "missing.values=['']")
    assert np.isnan(dataset.measurements[0, 0])
    assert any("99 = Unknown" in remark for remark in dataset.remarks)
    with pytest.raises(DataError, match="99 counts as empty"):
        load("a.sav")


def test_a_new_file_keeps_a_doubtful_code_with_a_warning():
    model = model_of(read(save_table(patients(x=[0, 20, 30]), "a.csv")))
    with pytest.warns(UserWarning, match="Not performed"):
        assert model.tensor(labelled({0: "Not performed"}, [0, 20]))[0, 0] == 0


@pytest.mark.parametrize("cells", [[999], [999, 20], [999, 20, 30]])
def test_a_new_file_has_a_missing_value_at_an_outlying_code(cells):
    model = model_of(read(save_table(patients(x=[0, 20, 30]), "a.csv")))
    with pytest.warns(UserWarning, match="read as missing"):
        assert model.tensor(labelled({999: "Not tested"}, cells))[0, 0].isnan()


def test_a_low_code_in_a_new_file_is_read_by_the_rule_of_the_models_release():
    path = save_table(patients(x=[125, 140, 151]), "a.csv")
    old, new = (model_of(read(path, spec=replace(SPEC, semantics=SEMANTICS[n]))) for n in (12, 13))
    new_file = labelled({9: "Not tested"}, [9, 130])
    with pytest.warns(UserWarning, match="Not tested"):
        assert old.tensor(new_file)[0, 0] == 9
    with pytest.warns(UserWarning, match="Not tested"):
        assert new.tensor(new_file)[0, 0].isnan()


def test_an_unused_number_among_the_absent_values_leaves_a_target_its_labels():
    labelled({1: "Yes", 2: "No", 3: "Uncertain"}, [1, 2, 3])
    data = (
        "source: a.sav, targets: [x], findings: {present: ['Yes'], absent: ['No', Uncertain, -1]}"
    )
    dataset = read_data(parse(f"scenario: x\ntask: multi-label\ndata: {{{data}}}", "x.yaml").data)
    assert dataset.targets[:3, 0].tolist() == [1, 0, 0]


def test_a_single_new_patient_keeps_a_code_that_is_typical_of_training():
    model = model_of(read(save_table(patients(x=[1, 3, 5]), "a.csv")))
    with pytest.warns(UserWarning, match="read as 3"):
        assert model.tensor(labelled({3: "Not performed"}, [3]))[0, 0] == 3


@pytest.mark.parametrize("key", ["values", "where.x"])
@pytest.mark.parametrize(
    "text", ["-9, 999", "-9,99,999", "-9; 999", "-9 999", "-9/999", "NA or -9"]
)
def test_several_markers_need_brackets(key, text):
    path = save_table(patients(x=[-9, 999, 1.5]), "a.csv")
    with pytest.raises(DataError, match=rf"data.missing.{key}: .*write \["):
        load(path, f"missing.{key}={text}")
    with pytest.raises(DataError, match=r"write \["):
        start("a.csv", f"data.missing.{key}={text}")
    with old_rules_allowed():
        earlier = load(path, f"missing.{key}={text}", "semantics=10")
    assert earlier.measurements[0, 0] == -9


@pytest.mark.parametrize("text", ["7, 8, 99", "77, 88, 99", "77 88 99", "77/88/99", "8, 9, 9999"])
def test_three_codes_are_no_date(text):
    path = save_table(patients(x=[9, 99, 1.5]), "a.csv")
    with pytest.raises(DataError, match=r"write \[\d+, \d+, \d+\]"):
        load(path, f"missing.values={text}")


def test_negative_codes_between_slashes_are_no_date():
    path = save_table(patients(x=[-9, 99, 1.5]), "a.csv")
    with pytest.raises(DataError, match=r"write \[99, -9, -99\]"):
        load(path, "missing.values=99/-9/-99")


@pytest.mark.parametrize("text", ["00/00/0000", "99/99/9999", "0000/00/00", "12/31/99"])
def test_a_placeholder_for_a_date_is_no_list_of_codes(text):
    path = save_table(patients(x=[0, 99, 1.5]), "a.csv")
    dataset = load(path, f"missing.values=['{text}']")
    assert not np.isnan(dataset.measurements).any()
    assert len(dataset.marker_remarks) == 1


@pytest.mark.parametrize("file", ["a.csv", "a.parquet"])
@pytest.mark.parametrize(
    ("marker", "is_matched"),
    [("1900-01-01", True), ("1900/1/1", True), ("1900-01-02", False), ("1.1.1900", False)],
)
def test_a_date_that_empties_no_cell_gets_a_remark(file, marker, is_matched):
    path = save_table(patients(x=[date(1900, 1, 1), date(2020, 2, 3)]), file)
    dataset = load(path, "columns.dates.x=year-first", f"missing.values=['{marker}']")
    assert np.isnan(dataset.measurements[0, 0]) == is_matched
    assert bool(dataset.marker_remarks) != is_matched


def test_the_remark_on_an_unmatched_text_spells_out_its_list():
    path = save_table(patients(x=[88, 99, 1.5]), "a.csv")
    (remark,) = load(path, "missing.values=88,99").marker_remarks
    assert remark.endswith("as in [88, 99]")


def test_a_marker_that_the_file_declares_too_gets_no_remark():
    assert not load(ranged(997, 999, [998, 20, 30]), "missing.values=['', 998]").marker_remarks


@pytest.mark.parametrize("cell", ["-9, 999", "lost, no sample", -9, 99.9])
def test_a_lone_marker_that_occurs_is_one_entry(cell):
    dataset = load(save_table(patients(x=[cell, 999, 1.5]), "a.csv"), f"missing.values={cell}")
    np.testing.assert_equal(dataset.measurements[:2, 0], [np.nan, 999])
    assert not dataset.marker_remarks


@pytest.mark.parametrize("cell", ["9.999e+03", "9,999.0", "9999 KG"])
def test_a_marker_matches_every_spelling_of_its_number(cell):
    path = save_table(patients(x=[cell, 1.5]), "a.csv")
    dataset = load(path, "missing.values=9999", "columns.units.x=kg")
    assert np.isnan(dataset.measurements[0, 0])
    assert not dataset.marker_remarks


def test_a_decimal_comma_separates_no_markers():
    patients(x=[99, 9]).to_csv("a.csv", sep=";", decimal=",", index=False)
    assert load("a.csv", "missing.values=99,9").measurements[0, 0] == 99


def test_a_column_may_have_a_comma_in_its_name():
    path = save_table(patients(**{"a": [1, 2], "b": [3, 4], "a, b": [5, 6]}), "a.csv")
    assert load(path, "columns.drop=a, b").feature_names == ("a", "b", "crp")
    with pytest.raises(DataError, match=r"\[b, a\]"):
        load(path, "columns.drop=b, a")


def test_runs_and_studies_name_a_marker_that_matches_nothing():
    path = save_table(patients(x=[-9, 1.5]), "a.csv")
    (remark,) = load(path, "missing.values=[-9, -99, NA]").remarks
    assert "has '-99', which" in remark
    data = f"{{source: '{path.absolute()}', label: outcome, missing.values: -99}}"
    study = f"study: x\nquestion: {{of: test_score}}\nscenario: {{hospitals: 1, data: {data}}}"
    assert remark in planned(study).notes


@pytest.mark.parametrize(
    ("low", "high", "code"),
    [(997, 999, 998), (-99, -1, -9.5), (900, np.inf, 12345), (-np.inf, -1, -7), (99.9, 99.9, 99.9)],
)
def test_a_declared_range_is_missing_in_every_form_of_input(low, high, code):
    path = ranged(low, high, [code, 20, 30])
    model = pickle.loads(pickle.dumps(model_of(read(path))))  # noqa: S301 (ours)
    frame = patients(x=[code, 20, 30])[["x", "crp"]]
    expected = model(model.tensor(path))
    assert model(model.tensor(save_table(frame, "copy.csv"))).equal(expected)
    assert model(torch.tensor(frame.to_numpy())).equal(expected)
    np.testing.assert_equal(inputs(model, code, 500), [np.nan, 500])
    assert model.tensor(labelled({code: "Not tested"}, [code, 20]))[0, 0].isnan()


def test_a_code_in_a_declared_range_is_no_new_category():
    model = model_of(read(ranged(7, 9, [8, 1, 2]), spec=CODED))
    np.testing.assert_equal(inputs(model, 8), [np.nan])


def test_a_range_in_which_another_site_measures_is_only_doubted():
    model = model_of(read(ranged(90, 99, [95, 70]), save_table(patients(x=[92, 70]), "b.csv")))
    with pytest.warns(UserWarning, match="90 to 99"):
        assert inputs(model, 95) == [95]


@pytest.mark.parametrize(("semantics", "value"), [(11, np.nan), (10, 998)])
def test_a_run_stores_its_ranges_and_an_earlier_one_predicts_as_it_did(semantics, value):
    path = ranged(997, 999, [998, 20, 30])
    data = {
        "source": "a.sav",
        "label": "outcome",
        "patient": "each-row",
        "missing.values": [""],
        "semantics": semantics,
    }
    small = {"hospitals": 1, "rounds": 1, "model": "logistic", "training.baselines": "none"}
    with old_rules_allowed():
        run = tclearn.run({"scenario": "x", **small, "validation": "none", "data": data}, "run")
    path.unlink()
    np.testing.assert_equal(inputs(run.model(), 998), [value])
    if semantics == 10:
        assert run.model().tensor(labelled({0: "Not performed"}, [0, 20]))[0, 0].isnan()
