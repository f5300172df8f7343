"""The user says which of two classes is positive, and the classes keep their names."""

import numpy as np
import pytest
from PIL import Image

import tclearn
from tclearn.config.errors import ScenarioError
from tclearn.fl.errors import DataError
from tclearn.loading.data import read_data
from tclearn.loading.scenario import load, parse
from tests.support.rare_outcomes import draw_patients, write_starter
from tests.support.roles import check_with_roles, list_remarks


@pytest.mark.slow
@pytest.mark.parametrize(
    ("names", "is_asked"),
    [
        (("well", "ill"), True),
        (("benign", "malignant"), True),
        (("2", "1"), True),
        (("nein", "ja"), False),
        (("no", "Yes"), False),
        (("0", "1"), False),
    ],
)
def test_the_positive_class_is_the_second_and_keeps_its_rows(tmp_path, names, is_asked):
    frame = draw_patients(300, names=names, log_odds=-1)
    frame.to_csv(tmp_path / "t.csv", index=False)
    stops = check_with_roles(str(tmp_path / "t.csv")).stops
    assert [stop.partition(":")[0] for stop in stops[:1]] == ["data.label.positive"] * is_asked
    answer = [f"data.label.positive='{names[1]}'"] * is_asked
    scenario = load(write_starter(tmp_path, frame, *answer))
    dataset = read_data(scenario.data)
    assert dataset.class_names == names
    assert np.take(names, dataset.labels).tolist() == frame.outcome.tolist()
    assert not list_remarks(scenario)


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
    assert check_with_roles(str(tmp_path)).stops[0].startswith("data.label.positive")
    check = check_with_roles(str(tmp_path), ["data.label.positive=ill"])
    scenario = parse(check.first_scenario, "starter")
    dataset = read_data(scenario.data)
    assert (dataset.class_names, dataset.labels.sum()) == (("well", "ill"), 20)
    assert scenario.validation.report == "auroc"

    chosen = check_with_roles(str(tmp_path), ["data.label={positive: well}"])
    assert parse(chosen.first_scenario, "starter").data.positive_class == "well"


@pytest.mark.slow
def test_the_call_for_a_frame_has_the_starters_class_and_score(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    frame = draw_patients(400, log_odds=-2)
    call = tclearn.check(
        frame,
        label="outcome",
        site="clinic",
        patient="each-row",
        settings={"data.label.positive": "ill"},
    ).scenario
    shortened = call.replace("settings=[", "settings=['rounds=1', ")
    facts = eval(shortened, {"tclearn": tclearn, "frame": frame}).facts  # noqa: S307 (our own text)
    assert (facts.performance.positive, facts.test_score_name) == ("ill", "auroc")
