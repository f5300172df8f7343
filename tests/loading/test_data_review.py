"""Users say what their rows are, and every command that trains checks them as `data check` does."""

import json
import re
import shlex
from itertools import pairwise
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from PIL import Image

import tclearn
from tclearn.config.errors import DataMismatchError
from tclearn.fl.errors import DataError
from tclearn.loading import data_review
from tclearn.loading.data import cohort_seed, load_timeline, read_data, split_cohort
from tclearn.loading.data_check import inspect_data_file, inspect_scenario_data
from tclearn.loading.scenario import load, parse
from tests.support.program import called
from tests.support.roles import list_remarks

pytestmark = pytest.mark.slow

COUNT = 600
ROWS = np.arange(COUNT)
WHO = ROWS // 5
SMALL = "hospitals: 4\nrounds: 1\nsignature: Ed25519\ntraining: {baselines: none}\n"
COMMANDS = [("run", "s.yaml"), ("study", "study.yaml"), ("threshold", "s.yaml", "--quick")]
EACH_ROW = "patient: each-row"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def table(**columns):
    rng = np.random.default_rng(0)
    basics = {"age": rng.integers(30, 90, COUNT), "y": rng.integers(0, 2, COUNT)}
    return pd.DataFrame(basics | {"pulse": rng.normal(80, 9, COUNT).round()} | columns)


Y, PULSE = table().y.to_numpy(), table().pulse.to_numpy()


def save(frame, keys=EACH_ROW):
    frame.to_csv("t.csv", index=False)
    Path("s.yaml").write_text(f"scenario: s\n{SMALL}data: {{source: t.csv, label: y, {keys}}}\n")
    Path("study.yaml").write_text(
        "study: s\nbase: s.yaml\nreplications: 2\nquestion: {of: final_score}\n"
        "sweep: {data.test_fraction: [10 %, 20 %]}\n"
    )
    return load("s.yaml")


def read_settings(text):
    """The values of the options `--set` in a line."""
    words = shlex.split(text)
    return [value for option, value in pairwise(words) if option == "--set"]


@pytest.mark.parametrize("keys", ["", "patient: none"])
def test_no_answer_about_the_patients_is_refused_although_the_scenario_loads(keys):
    with pytest.raises(DataMismatchError, match="patient: each-row") as refusal:
        list_remarks(save(table(), keys))
    assert refusal.value.args[0] == ("data", "patient")


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize(
    ("frame", "keys", "setting"),
    [
        (table(), "", "data.patient"),
        (table(pulse=np.where(ROWS % 9, PULSE, 999)), EACH_ROW, "data.missing.where"),
        (table(y=np.where(Y, "ill", "well")), EACH_ROW, "data.label.positive"),
    ],
    ids=["patient", "code", "class"],
)
def test_every_command_that_trains_stops_before_it_writes(command, frame, keys, setting):
    save(frame, keys)
    status, _, said = called(*command, "--workers", "1", "--out", "out")
    assert (status, setting in said) == (2, True)
    function = getattr(tclearn, command[0])
    with pytest.raises(tclearn.ScenarioError, match=setting):
        function(command[1], workers=1)
    with pytest.raises(tclearn.ScenarioError, match=setting):
        function(command[1], data=frame, label="y", workers=1)
    assert {path.name for path in Path().iterdir()} == {"t.csv", "s.yaml", "study.yaml"}


@pytest.mark.parametrize("command", ["calibrate", "unlearning"])
def test_the_other_commands_that_train_stop_too(command):
    save(table(), "")
    status, _, said = called(command, "s.yaml")
    assert (status, "data.patient" in said, "s.yaml:" in said) == (2, True, True)


SITE = ROWS % 3
WORDS = "columns: {categories: [x]}"
FLAWS = {
    "code": (np.where(ROWS % 9, PULSE, -999), ""),
    "leak": (Y, ""),
    "leak in words": (np.where(Y, "morgue", "home"), WORDS),
    "row number": (ROWS[::-1], ""),
    "site trait": (SITE * 100, ""),
    "nearly empty": (np.where(ROWS < 20, PULSE, np.nan), 'missing: {values: [""]}'),
    "spelling": (np.resize(["Ward", "ward", "ICU", "ICU"], COUNT), WORDS),
    "fold": (np.resize(["train", "train", "train", "test"], COUNT), WORDS),
    "near leak": (np.where(ROWS % 100, Y, 1 - Y), ""),
    "unit": (PULSE * np.where(SITE, 1, 60), ""),
    "coding": (ROWS // 7 % 2 + (SITE == 0), ""),
}


@pytest.mark.parametrize("flaw", FLAWS)
def test_a_run_stops_for_what_the_check_declares_or_stops_for_and_says_what_settles_it(flaw):
    values, keys = FLAWS[flaw]
    scenario = save(table(site=SITE, x=values), f"{EACH_ROW}, site: site, {keys}")
    with pytest.raises(DataMismatchError) as refusal:
        list_remarks(scenario)
    advice, point = refusal.value.args[1].splitlines()
    assert point.startswith("- x: ")
    assert inspect_scenario_data(scenario).stops == (point[2:],)

    settling, _, confirming = map(read_settings, advice.partition(", or confirm"))
    assert confirming
    bare = inspect_data_file("t.csv", ["data.label=y", "data.site=site", "data.patient=each-row"])
    assert bool(bare.stops) is (flaw in ("near leak", "unit", "coding"))
    assert bool(settling) is (flaw not in ("unit", "coding"))
    for settings in filter(None, (settling, confirming)):
        list_remarks(load("s.yaml", settings))
    if not bare.stops:
        expected = read_data(parse(bare.first_scenario, "starter").data).measurements
        np.testing.assert_array_equal(
            read_data(load("s.yaml", settling).data).measurements, expected
        )


def test_a_remark_stops_nothing_and_is_told_once_but_not_stored():
    save(table(x=Y * (ROWS < 100)))
    status, _, said = called("study", "study.yaml", "--workers", "1", "--out", "out")
    assert (status, said.count("data: x: ")) == (0, 1)
    assert not [note for note in tclearn.load_study("out").facts.notes if "'x'" in note]


def test_a_stored_run_without_an_answer_is_read_but_not_run_again(monkeypatch):
    save(table(later=Y), "")
    with monkeypatch.context() as earlier:
        earlier.setattr("tclearn.simulation.runs.writing.starting.review_data", lambda *_: None)
        assert called("run", "s.yaml", "--out", "out")[0] == 0
    for words in (("audit", "out", "--level", "L5"), ("replay", "out"), ("export-model", "out")):
        assert called(*words)[0] == 0
    assert called("run", "s.yaml", "--out", "out", "--resume")[0] == 0
    assert len(tclearn.load_run("out").model().predict("t.csv")) == COUNT
    status, _, said = called("run", "out/scenario.yaml", "--out", "again")
    assert (status, "data.patient" in said) == (2, True)


def test_each_row_splits_as_no_answer_did_and_keeps_duplicates_together():
    frame = table(x=np.random.default_rng(1).normal(size=COUNT))
    frame = pd.concat([frame, frame[:20]])
    stated, absent = (split_cohort(save(frame, keys)) for keys in (EACH_ROW, ""))
    for one, other in (
        (stated.test_set, absent.test_set),
        (stated.shares[0].train, absent.shares[0].train),
    ):
        assert one.patients is other.patients is None  # so privacy protects records
        assert one.source_rows.tolist() == other.source_rows.tolist()
    tested = set(stated.test_set.source_rows.tolist())
    assert all((row in tested) is (row + COUNT in tested) for row in range(20))


def test_a_named_column_is_believed_and_its_patients_are_counted():
    assert list_remarks(save(table(k=WHO), "patient: k")) == ["data: 600 rows of 120 patients"]


def test_the_index_of_a_frame_can_name_the_patients():
    save(table(), "")
    assert "'k'" in tclearn.check(table(k=WHO).set_index("k"), label="y").stops[-1]
    run = tclearn.run("s.yaml", data=table(k=WHO).set_index("k"), label="y", patient="k")
    assert len(np.unique(read_data(run.scenario.data).patients)) == 120


def test_a_study_warns_of_the_late_rows_of_any_cell():
    save(table(), f"{EACH_ROW}, arrivals: {{rate: 50 %}}")
    told = []
    for rounds in ([30], [30, 1]):
        told.append([])
        data_review.review_data((load("s.yaml", [f"rounds={n}"]) for n in rounds), told[-1].append)
    assert told[0] == []
    (warning,) = told[1]
    assert "never arrive" in warning


def test_the_check_asks_for_the_roles_with_one_command_to_fill_in():
    save(table(k=WHO, clinic=WHO % 3, y=np.where(Y, "ill", "well"), bmi=PULSE / 3))
    status, out, _ = called("data", "check", "t.csv", "--set", "rounds=3")
    assert (status, "scenario:" in out, "pulse" in out) == (2, False, True)
    stops = json.loads(called("data", "check", "t.csv", "--json")[1])["stops"]
    listed = {stop.partition(":")[0]: re.findall(r"'(\w+)' \(", stop) for stop in stops}
    assert "y" in listed["data.label"]
    assert listed["data.patient"] == ["age", "pulse", "k"]
    assert "clinic" in listed["data.site"]

    for key, value in {"label": "y", "patient": "k", "site": "clinic"}.items():
        out = out.replace(f"data.{key}=COLUMN", f"data.{key}={value}")
    status, out, _ = called(*shlex.split(out.strip().splitlines()[-1])[1:])
    assert status == 2
    command = out.strip().splitlines()[-1].replace("CLASS", "ill")
    status, out, _ = called(*shlex.split(command)[1:], "--json")
    scenario = parse(json.loads(out)["scenario"], "starter")
    assert (scenario.rounds, scenario.data.positive_class, len(scenario.hospitals)) == (3, "ill", 3)


def test_without_a_site_the_patients_are_divided_at_random():
    save(table(site=SITE))
    check = inspect_data_file("t.csv", ["data.label=y", "data.patient=each-row"])
    data = parse(check.first_scenario, "starter").data
    assert (data.site, data.partition) == (None, "iid")
    assert any("at random" in remark for remark in check.dictionary.remarks)


def score(source, keys):
    data = f"data: {{source: {source}, {keys}}}"
    text = f"scenario: s\n{SMALL}{data}\nmodel: logistic\nvalidation: none\n"
    settings = {
        "rounds": 6,
        "training.scheme": "fedavg",
        "data.test_fraction": "30 %",
        "training.epochs": 3,
    }
    return tclearn.run(text, settings=settings).test_score_fraction


def test_recordings_of_a_random_outcome_score_at_chance_once_their_patients_are_named():
    rng, person = np.random.default_rng(1), np.repeat(np.arange(120), 6)
    values = rng.normal(size=(120, 300))[person] + 0.5 * rng.normal(size=(720, 300))
    frame = pd.DataFrame(values.round(3)).add_prefix("m")
    frame.assign(person=person, y=rng.permutation(120)[person] % 2).to_csv("t.csv", index=False)
    denied = f"label: y, {EACH_ROW}, columns: {{drop: [person]}}, confirmed: 'no-id:person'"
    assert score("t.csv", denied) > 0.8
    assert score("t.csv", "label: y, patient: person") < 0.65


def save_slices(place=lambda person: "", count=120):
    rng = np.random.default_rng(2)
    for person in range(count):
        anatomy = rng.normal(128, 40, (18, 18))
        folder = Path("scans", place(person), ["no", "yes"][person % 2])
        folder.mkdir(parents=True, exist_ok=True)
        for number in range(6):
            pixels = np.clip(anatomy + rng.normal(0, 10, (18, 18)), 0, 255).astype(np.uint8)
            Image.fromarray(pixels).save(folder / f"patient{person:03d}_slice{number:02d}.png")


def read_slices(pattern, *settings):
    return parse(
        "scenario: s\nhospitals: 2\ndata: {source: scans}",
        "s",
        overrides=[f"data.patient={pattern}", *settings],
    )


def test_slices_of_a_random_outcome_score_at_chance_once_a_pattern_names_their_patients():
    save_slices()
    assert [stop.partition(":")[0] for stop in inspect_data_file("scans").stops] == ["data.patient"]
    assert score("scans", EACH_ROW) > 0.8
    assert score("scans", "patient: 'patient[0-9]+'") < 0.65


@pytest.mark.parametrize(
    "pattern", ["'patient[0-9]+'", "'^[^_]+'", "'t(\\d+)_slice\\d+'", "'\\d+'"]
)
def test_a_pattern_gives_its_group_or_else_its_first_match(pattern):
    save_slices(count=10)
    dataset = read_data(read_slices(pattern).data)
    names = [name.rpartition("/")[2][:10] for name in dataset.image_names]
    assert dataset.patients.tolist() == np.unique(names, return_inverse=True)[1].tolist()


@pytest.mark.parametrize(
    ("pattern", "words"),
    [
        ("'patient00[0-8]'", "patient009_slice00.png"),
        ("'x*'", "60 files"),
        ("'(a'", "regular expression"),
        ("'a{99999999999}'", "regular expression"),
        ("'(?<=t)[0-9]+'", "lookaround"),
    ],
)
def test_a_pattern_that_misses_a_file_or_is_invalid_is_an_error(pattern, words):
    save_slices(count=10)
    with pytest.raises(DataError, match=words):
        read_data(read_slices(pattern).data)


def test_a_patient_in_the_folders_of_two_sets_is_an_error():
    save_slices(lambda person: "test" if person < 4 else "train", count=12)
    Path("scans/test/no/patient000_slice00.png").rename("scans/train/no/patient000_slice00.png")
    with pytest.raises(DataError, match=r"patient000_slice00.*two sets"):
        read_data(read_slices("'patient[0-9]+'").data)


def test_a_withdrawal_names_the_id_that_the_pattern_gives():
    save_slices(count=60)
    withdrawal = "withdraw=[{hospital: 1, patients: [patient007], from_round: 1}]"
    scenario = read_slices("'patient[0-9]+'", withdrawal)
    cohort = load_timeline(scenario, cohort_seed(scenario)).cohort_at(scenario.rounds)
    sets = [
        cohort.global_set,
        cohort.test_set,
        *(s for h in cohort.shares for s in (h.train, h.local)),
    ]
    names = np.array(read_data(scenario.data).image_names)
    absent = np.delete(names, np.concatenate([samples.source_rows for samples in sets]))
    assert [name[-22:-12] for name in absent] == ["patient007"] * 6


@pytest.mark.parametrize("kind", ["tables", "images"])
def test_a_site_behind_a_broken_link_is_an_error(kind):
    if kind == "images":
        save_slices(lambda person: "ab"[person // 5], count=10)
    for site in "ab" if kind == "tables" else ():
        Path("scans", site).mkdir(parents=True)
        table().to_csv(f"scans/{site}/data.csv", index=False)
    Path("scans/upland").symlink_to("unmounted")
    with pytest.raises(DataError, match="upland"):
        inspect_data_file("scans")
    if kind == "images":  # a stored run reads its data without a review
        assert len(read_data(read_slices("each-row").data)) == 60
        with pytest.raises(DataError, match="upland"):
            list_remarks(read_slices("each-row"))


def test_a_misspelt_each_row_is_named():
    with pytest.raises(tclearn.ScenarioError, match="'each-row'"):
        save(table(), "patient: Each_Row")


@pytest.mark.parametrize(
    ("time", "keys"), [(0, ""), ("", 'missing: {values: [""], drop_rows: [t]}')]
)
def test_a_run_asks_for_the_time_of_the_censored_as_the_check_does(time, keys):
    table(t=np.where(Y, (ROWS * 7 % 365 + 1).astype(str), str(time))).to_csv("t.csv", index=False)
    data = f"{{source: t.csv, targets: [t, y], event: 1, {EACH_ROW}, {keys}}}"
    with pytest.raises(DataMismatchError, match=r"data\.censoring_time=COLUMN"):
        list_remarks(parse(f"scenario: s\ntask: survival\ndata: {data}", "s.yaml"))


def test_too_few_patients_for_a_scenario_are_no_success():
    save(table(k=ROWS % 2))
    status, out, _ = called("data", "check", "t.csv", "--set=data={label: y, patient: k}")
    assert (status, "only 2 patients" in " ".join(out.split())) == (2, True)
