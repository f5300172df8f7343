"""The starter declares which of two classes is positive, and the classes keep their names."""

import numpy as np
import pytest
from PIL import Image

import tclearn
from tclearn.config.errors import ScenarioError
from tclearn.fl.data.advice.column_warnings import collect_warnings
from tclearn.fl.errors import DataError
from tclearn.loading.data import read_data
from tclearn.loading.data_check import inspect_data_file
from tclearn.loading.scenario import load, parse
from tests.support.rare_outcomes import draw_patients, write_starter


@pytest.mark.slow
@pytest.mark.parametrize(
    ("names", "log_odds"),
    [
        (("well", "ill"), -1),
        (("well", "ill"), 1),  # the names decide, although most patients are ill
        (("survived", "died"), 1),
        (("none", "abscess"), -1),
        (("term", "early"), -1),  # the names say nothing, so the rarer class is positive
        (("home", "readmitted"), -1),
        (("nein", "ja"), 1),
        (("no", "yes"), 1),
        (("2", "10"), 1),
    ],
)
def test_the_positive_class_is_the_second_and_keeps_its_rows(tmp_path, names, log_odds):
    frame = draw_patients(300, names=names, log_odds=log_odds)
    dataset = read_data(load(write_starter(tmp_path, frame)).data)
    assert dataset.class_names == names
    assert np.take(names, dataset.labels).tolist() == frame.outcome.tolist()
    assert not collect_warnings(dataset).messages


@pytest.mark.parametrize(
    ("positive", "names"), [("well", ("ill", "well")), ("[well]", ("negative", "positive"))]
)
def test_the_starter_keeps_the_users_positive_class(tmp_path, positive, names):
    frame = draw_patients(300, log_odds=-1)
    file = write_starter(tmp_path, frame, f"data.label={{column: outcome, positive: {positive}}}")
    dataset = read_data(load(file).data)
    assert dataset.class_names == names
    assert (dataset.labels == (frame.outcome == "well")).all()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("label", "error", "words"),
    [
        ("{column: outcome, positive: sick}", DataError, "'ill' or 'well'"),
        ("{column: grade, positive: 2}", DataError, "one of two classes"),
        ("{column: outcome, positive: ill, negative: [well]}", ScenarioError, "a list"),
        ("{positive: [ill]}", ScenarioError, "data.label"),
        ("{positive: ill}", ScenarioError, "label column"),
    ],
)
def test_a_positive_class_that_does_not_fit_is_refused(tmp_path, label, error, words):
    file = write_starter(tmp_path, draw_patients(300, log_odds=-1).assign(grade=[0, 1, 2] * 100))
    other = "outcome" if "grade" in label else "grade"
    settings = ["data.label={}", f"data.label={label}", f"data.columns.drop=[{other}]"]
    with pytest.raises(error, match=words):
        read_data(load(file, settings).data)


def test_folders_of_images_get_a_positive_class(tmp_path):
    rng = np.random.default_rng(1)
    for name, count in (("ill", 20), ("well", 50)):
        (tmp_path / name).mkdir()
        for number, pixels in enumerate(rng.integers(256, size=(count, 8, 8), dtype=np.uint8)):
            Image.fromarray(pixels).save(tmp_path / name / f"{number}.png")
    check = inspect_data_file(str(tmp_path))
    scenario = parse(check.first_scenario, "starter")
    dataset = read_data(scenario.data)
    assert (dataset.class_names, dataset.labels.sum()) == (("well", "ill"), 20)
    assert scenario.validation.report == "auroc"
    assert "alphabet" not in repr(check.dictionary)

    chosen = inspect_data_file(str(tmp_path), ["data.label={positive: well}"])
    assert parse(chosen.first_scenario, "starter").data.positive_class == "well"


@pytest.mark.slow
def test_the_call_for_a_frame_has_the_starters_class_and_score(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    frame = draw_patients(400, log_odds=-2)
    call = tclearn.check(frame, label="outcome", site="clinic").scenario
    shortened = call.replace("settings=[", "settings=['rounds=1', ")
    facts = eval(shortened, {"tclearn": tclearn, "frame": frame}).facts  # noqa: S307 (our own text)
    assert (facts.performance.positive, facts.test_score_name) == ("ill", "auroc")
