"""No file of a study, a threshold or a calibration has a patient's id or record."""

import json
from contextlib import nullcontext
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch

from tclearn.config.source import open_document
from tclearn.config.user_code.plugins import load_plugin
from tclearn.loading.scenario import scenario_from
from tclearn.osutil.library_call import library_call
from tclearn.studies.errors import StudyError
from tclearn.studies.threshold import defences, measuring
from tclearn.studies.threshold.break_scenarios import run_ledger_break
from tclearn.studies.threshold.memberships import list_memberships
from tclearn.studies.threshold.misfits import Misfits
from tclearn.studies.threshold.result import UNMEASURED
from tests.support.places import ROOT
from tests.support.program import tclearn
from tests.support.studies import Here, files
from tests.support.thresholds import keep_attacks, shorten_halts, shorten_search

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("without_workers")]

CODE = """
from pathlib import Path
import numpy, torch

HERE = Path(__file__).parent
COHORT = torch.load(HERE / "cohort.pt"), numpy.load(HERE / "arrays" / "cohort.npy")

def combine(updates, faulty):
    return updates.median(0).values

def measure(round):
    return {"external": round.predict(COHORT[0]).mean()}
"""
LOOP = """
def train(model, round):
    assert len(round.dataset) < 150, "MRN" + "77001"  # only the pooled baseline has more rows
    next(model.parameters()).data += 0.01
"""
SCENARIO = {
    "hospitals": "by-site",
    "rounds": 2,
    "data": {"source": "t.csv", "label": "ill", "site": "site", "patient": "mrn"},
    "model": "logistic",
    "training": {"scheme": "fedavg", "steps": 2, "baselines": "none"},
    "combination": {"rules": ["mine.py"], "declared_faulty": 0},
    "protocol": {"name": "majority"},
    "signature": "Ed25519",
    "withdraw": [{"patients": "left.txt", "hospital": "south"}],
}
STUDY = {"study": "s", "question": {"kind": "mean", "of": "test_score"}, "replications": 2}
IDS = ["MRN77001", "MRN77005"]
LISTED = [{"patients": IDS, "hospital": "south"}]


@pytest.fixture(autouse=True)
def planted(tmp_path, monkeypatch):
    """Write the patients' files, and return the bytes that would give one of them away."""
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(13)
    table = pd.DataFrame(rng.uniform(1, 9, size=(320, 3))).add_prefix("m").round(9)
    values = table.to_numpy().flatten()
    table["ill"] = (table.m0 + rng.normal(size=320) > 5).astype(int)
    table["mrn"] = [f"MRN77{row:03}" for row in range(320)]
    table["site"] = ["north", "south", "west", "east"] * 80
    table.to_csv("t.csv", index=False)
    Path("left.txt").write_text("\n".join(IDS))
    cohort = np.float32(rng.normal(size=(20, 3)))
    torch.save(torch.from_numpy(cohort), "cohort.pt")
    Path("arrays").mkdir()
    np.save("arrays/cohort.npy", cohort)
    Path("mine.py").write_text(CODE)
    write("run.yaml", {"scenario": "s", **SCENARIO})
    as_text = [f"{value:.9f}"[:10].encode() for value in values]
    return [b"MRN77", cohort[0].tobytes(), *as_text, *(value.tobytes() for value in values)]


def write(name, tree):
    Path(name).write_text(json.dumps(tree))
    return name


def start(*words):
    return tclearn(*words, "--allow-code", "--workers", "1")


def list_leaks(planted, folder="out"):
    stored = files(Path(folder), but=())
    assert stored
    return [name for name, content in stored.items() if any(map(content.__contains__, planted))]


@pytest.mark.parametrize("fidelity", ["learning", "full"])
def test_a_study_stores_no_patient(planted, fidelity):
    scenario = SCENARIO | {"withdraw": LISTED}  # which the last setting replaces
    write("s.yaml", STUDY | {"scenario": scenario, "measure": "mine.py", "fidelity": fidelity})
    settings = (
        f"scenario={json.dumps(scenario)}",
        f"scenario.withdraw.0.patients={IDS[1:]}",
        f"withdraw.0.patients={IDS[:1]}",
        "withdraw.0.patients=left.txt",
    )
    words = "study", "s.yaml", "--out", "out", *(f"--set={setting}" for setting in settings)
    for more in (), ("--resume", "--set", "replications=3"):
        done = start(*words, *more)
        assert done.returncode == 0, done.stderr
    assert tclearn("report", "out", "--out", "out/page.html").returncode == 0
    assert list_leaks(planted) == []


def test_a_failed_study_stores_no_error_of_custom_code(planted):
    Path("m.py").write_text(
        "def measure(round):\n    return {'a': 1} if round.number < 2 else {}['MRN' + '77001']"
    )
    write("s.yaml", STUDY | {"scenario": SCENARIO, "measure": "m.py"})
    assert IDS[0] in start("study", "s.yaml", "--out", "out").stderr
    assert json.loads(Path("out/study.json").read_text())["status"] == "failed"
    assert list_leaks(planted) == []


def test_a_failed_baseline_stores_no_error_of_custom_code(planted):
    Path("loop.py").write_text(LOOP)
    training = {"scheme": "fedavg", "steps": 2, "loop": "loop.py"}
    write("s.yaml", STUDY | {"scenario": SCENARIO | {"training": training}})
    done = start("study", "s.yaml", "--out", "out", "--set", "question.of=test_gain")
    assert "'pooled' failed" in done.stdout, done.stderr
    assert list_leaks(planted) == []


def test_a_threshold_stores_no_patient(planted, monkeypatch):
    keep_attacks(monkeypatch, "label-flip")
    shorten_search(monkeypatch)
    shorten_halts(monkeypatch)
    monkeypatch.setattr(defences, "DEFENCES", {})
    monkeypatch.setattr(measuring, "open_engine", lambda *_: nullcontext(Here()))
    done = start("threshold", "run.yaml", "--seeds", "1", "--out", "out")
    assert done.returncode != 2, done.stderr
    assert list_leaks(planted) == []
    assert json.loads(Path("out/threshold.json").read_text())["fork_run"]["forked"]


def test_the_note_of_a_threshold_has_only_the_place_of_an_error_in_custom_code():
    Path("rule.py").write_text(f"def combine():\n    raise KeyError({IDS[0]!r})")
    warnings = []
    misfits = Misfits(warnings.append)
    with library_call(allow_code=True), misfits.optional_step("a defence"):
        load_plugin(f"{Path('rule.py').absolute()}:combine")()
    (note,) = misfits.notes
    assert ("rule.py:2" in note, IDS[0] in note) == (True, False)
    assert [IDS[0] in warning for warning in warnings] == [True]


def test_a_threshold_stores_no_fork_whose_protocol_names_a_checkpoint():
    code = (ROOT / "examples/vote.py").read_text()
    Path("own.py").write_text(f"{code}COHORT = __file__, 'cohort.pt'")
    tree = {"scenario": "s", **SCENARIO, "protocol": {"name": "own.py"}}
    with library_call(allow_code=True):
        scenario = scenario_from(open_document(write("run.yaml", tree)), ())
        (members,) = list_memberships(scenario)
        with pytest.raises(StudyError, match="checkpoints"):
            run_ledger_break(scenario, members, "fork", UNMEASURED, is_public=True)


def test_a_calibration_stores_no_patient_and_a_run_keeps_its_own(planted):
    write("run.yaml", {"scenario": "s", **SCENARIO, "withdraw": LISTED})
    assert start("calibrate", "run.yaml", "--runs", "2", "--out", "out/c.yaml").returncode == 0
    assert list_leaks(planted) == []
    assert start("run", "run.yaml", "--out", "run").returncode == 0
    leaks = {Path(name).name for name in list_leaks(planted, "run")}
    assert leaks >= {"cohort.pt", "cohort.npy", "withdraw-1.txt"}


@pytest.mark.parametrize(
    ("keys", "setting"),
    [
        ({"scenario": SCENARIO | {"withdraw": LISTED}}, None),
        ({"scenario": SCENARIO | {"withdraw": LISTED[0]}}, None),
        (
            {
                "scenario": {"withdraw.0.patients": IDS, "withdraw.0.hospital": "south"},
                "base": "run.yaml",
            },
            None,
        ),
        ({"scenario": {}, "base": "listed.yaml"}, None),
        ({}, f"withdraw.0.patients={IDS}"),
        ({}, f"scenario.withdraw={LISTED}"),
        ({}, f"sweep.withdraw.0.patients=[5 %, {IDS}]"),
        ({"sweep": {"withdraw.0.patients": ["left.txt", IDS]}}, None),
        ({"sweep": {"scenario.withdraw.0.patients": [IDS]}}, None),
        ({"sweep": {"who": {"none": {"withdraw": []}, "two": {"withdraw": LISTED}}}}, None),
        (
            {
                "scenario": SCENARIO | {"withdraw": LISTED},
                "sweep": {"withdraw.0.patients": ["5 %"]},
            },
            None,
        ),
    ],
)
def test_a_study_refuses_a_list_of_ids_wherever_it_stands(keys, setting):
    write("listed.yaml", {"scenario": "s", **SCENARIO, "withdraw": LISTED})
    write("s.yaml", STUDY | {"scenario": SCENARIO} | keys)
    done = start("study", "s.yaml", *(["--set", setting] if setting else []))
    assert (done.returncode, "withdrawn.txt" in done.stderr) == (2, True), done.stderr
    assert "MRN77" not in done.stderr
    assert not Path("studies").exists()


def test_a_threshold_refuses_a_list_of_ids():
    done = start("threshold", "run.yaml", "--set", f"withdraw={LISTED}")
    assert (done.returncode, "withdrawn.txt" in done.stderr) == (2, True)
    assert not Path("studies").exists()


@pytest.mark.parametrize(
    ("command", "setting"),
    [
        ("study", f"data.test={ {'mrn': IDS} }"),
        ("study", f"sweep.data.global=[{ {'mrn': IDS} }]"),
        ("threshold", f"data.test.mrn={IDS}"),
    ],
)
@pytest.mark.parametrize("patient", ["mrn", "each-row"])
def test_a_set_that_is_chosen_by_ids_is_refused(command, setting, patient):
    write("s.yaml", STUDY | {"scenario": SCENARIO})
    file = "s.yaml" if command == "study" else "run.yaml"
    done = start(
        command, file, f"--set={setting}", f"--set=data.patient={patient}", "--set=withdraw=[]"
    )
    assert (done.returncode, "a separate column" in done.stderr) == (2, True), done.stderr
    assert not Path("studies").exists()


@pytest.mark.parametrize(("listed", "named"), [(IDS, "data.test"), ([*IDS, "MRN0"], "MRN0")])
def test_a_repeated_or_mistyped_id_does_not_let_the_list_through(listed, named):
    Path("t.csv").write_text(Path("t.csv").read_text().replace("MRN77002", IDS[0]))
    data = SCENARIO["data"] | {"patient": "each-row", "test": {"mrn": listed}}
    study = {
        "study": "s",
        "fidelity": "protocol",
        "scenario": {"hospitals": 4, "data": data},
        "question": {"kind": "rate", "of": "fork"},
        "replications": 1,
    }
    write("s.yaml", study)
    done = start("study", "s.yaml")
    assert (done.returncode, named in done.stderr) == (2, True), done.stderr
    assert not Path("studies").exists()
