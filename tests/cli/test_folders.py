"""One table of situations for starting and resuming runs, studies and thresholds."""

import json
import shutil
from contextlib import chdir, nullcontext
from itertools import count
from pathlib import Path
from typing import NamedTuple

import pytest

import tclearn
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.ledger.storage.segments import LedgerWriter
from tclearn.osutil.directories import ResultDirectory
from tclearn.reports.threshold import report
from tclearn.simulation.engine.work_files import WorkFiles
from tclearn.simulation.runs.writing import running
from tclearn.studies.threshold.saved_runs import SavedRuns
from tests.support import program
from tests.support.studies import RATES, Here, files
from tests.support.systems import windows_lacks
from tests.support.thresholds import keep_attacks, shorten_halts, shorten_search

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: small
hospitals: 4
rounds: 2
signature: Ed25519
protocol: {name: majority}
model: {kind: logistic}
training: {scheme: fedavg, steps: 2, baselines: none}
"""


class Kind(NamedTuple):
    text: str
    default: str
    result_file: str
    """A file that only finished work has."""
    words: tuple = ()
    options: tuple = ()


KINDS = {
    "run": Kind(SCENARIO, "runs/small", "metrics/rounds.csv"),
    "study": Kind(RATES.replace(": 25", ": 2"), "studies/rates", "results.csv"),
    "threshold": Kind(
        SCENARIO,
        "studies/small-threshold",
        "threshold.html",
        ("--quick", "--seeds", "1"),
        (("quick", True), ("seeds", 1)),
    ),
}
ALL = tuple(KINDS)


class Situation(NamedTuple):
    """`@` stands for the default folder."""

    before: dict
    """What each folder holds."""
    out: str | None
    resume: bool
    used: str | None
    """The folder that gets the results; None if the work is refused."""
    listed: tuple = ()
    """The folders that a refusal names."""
    in_python: str | None = None
    """The folder that Python uses instead."""
    kinds: tuple = ALL


S = Situation
NUMBERING = "run", "threshold"
SITUATIONS = {
    "first": S({}, None, False, "@"),
    "second": S({"@": "stopped"}, None, False, "@-2"),
    "empty out": S({"out": "empty"}, "out", False, "out"),
    "foreign out": S({"out": "foreign"}, "out", False, None, ("out",), "out-2", NUMBERING),
    "foreign out of a study": S({"out": "foreign"}, "out", False, None, ("out",), kinds=("study",)),
    "occupied out": S({"out": "stopped"}, "out", False, None, ("out",), "out-2", NUMBERING),
    "occupied out of a study": S({"out": "stopped"}, "out", False, None, (), "out", ("study",)),
    "resume new out": S({}, "new/out", True, "new/out"),
    "resume out": S({"out": "stopped", "@": "stopped"}, "out", True, "out"),
    "resume finished out": S({"out": "finished"}, "out", True, "out"),
    "resume other out": S({"out": "other"}, "out", True, None, ("out",)),
    "resume foreign out": S({"out": "foreign"}, "out", True, None, ("out",)),
    "resume locked out": S({"out": "locked"}, "out", True, None, ("out",)),
    "resume nothing": S({}, None, True, None),
    "resume the equal": S({"@": "other", "@-2": "stopped", "@-3": "other"}, None, True, "@-2"),
    "resume beyond a gap": S({"@": "foreign", "@-2027": "stopped"}, None, True, "@-2027"),
    "resume beside damage": S({"@": "stopped", "@-2": "damaged"}, None, True, "@"),
    "resume others": S({"@-2": "other", "@-3": "other"}, None, True, None, ("@-2", "@-3")),
    "resume two": S({"@-2": "stopped", "@-3": "stopped"}, None, True, None, ("@-2", "@-3")),
    "a finished run is no fit": S(
        {"@": "stopped", "@-2": "finished"}, None, True, "@", kinds=("run",)
    ),
    "other finished work is": S(
        {"@": "stopped", "@-2": "finished"},
        None,
        True,
        None,
        ("@-2",),
        kinds=("study", "threshold"),
    ),
    "shared cells": S({"@": "shorter", "@-2": "other"}, None, True, "@", kinds=("study",)),
    "equal before shared cells": S(
        {"@": "shorter", "@-2": "stopped", "@-3": "shorter"}, None, True, "@-2", kinds=("study",)
    ),
    "shared cells twice": S(
        {"@-2": "shorter", "@-3": "shorter"}, None, True, None, ("@-2", "@-3"), kinds=("study",)
    ),
}


@pytest.fixture(scope="module", autouse=True)
def in_this_process():
    with pytest.MonkeyPatch.context() as patches:
        keep_attacks(patches, "label-flip")
        shorten_search(patches)
        shorten_halts(patches)
        for module in "running", "threshold.measuring":
            patches.setattr(f"tclearn.studies.{module}.open_engine", lambda *_: nullcontext(Here()))
        yield


class EnoughError(Exception):
    pass


def stop(_):
    raise EnoughError


def call(kind, out=None, **options):
    return getattr(tclearn, kind)(KINDS[kind].text, out, **dict(KINDS[kind].options), **options)


@pytest.fixture(scope="module")
def stored(tmp_path_factory):
    """A folder with each state of each kind of work."""
    with chdir(folder := tmp_path_factory.mktemp("stored")):
        for kind in KINDS:
            call(kind, f"{kind}/finished")
            Path(kind, "empty").mkdir()
            Path(kind, "foreign").mkdir()
            Path(kind, "foreign/thesis.tex").touch()
            shutil.copytree(f"{kind}/finished", f"{kind}/damaged")
            for file in Path(kind, "damaged").glob("*.json"):
                file.write_text("{")
        for state, seed in ("stopped", None), ("other", 9):
            for kind in "run", "study":
                with pytest.raises(EnoughError):
                    call(kind, f"{kind}/{state}", seed=seed, on_result=stop)
            shutil.copytree("threshold/finished", f"threshold/{state}")
            for name in "threshold.json", "threshold.html":
                Path("threshold", state, name).unlink()
        record = Path("threshold/other/measurement.json")
        record.write_text(json.dumps(json.loads(record.read_text()) | {"margin": 9}))
        call("study", "study/shorter", settings={"replications": 1})
    return folder


def by_command(kind, out, resume):
    Path("work.yaml").write_text(KINDS[kind].text)
    options = [*(["--out", out] if out else []), *(["--resume"] if resume else [])]
    done = program.tclearn(kind, "work.yaml", *KINDS[kind].words, *options)
    return done.stderr if done.returncode == 2 else None


def by_python(kind, out, resume):
    try:
        call(kind, out, resume=resume)
    except tclearn.Error as error:
        return str(error)
    return None


@pytest.mark.parametrize("start", [by_command, by_python])
@pytest.mark.parametrize(
    ("name", "kind"), [(name, kind) for name, each in SITUATIONS.items() for kind in each.kinds]
)
def test_work_takes_one_folder_and_leaves_all_others(
    name, kind, start, stored, tmp_path, monkeypatch
):
    def locate(folder):
        return Path(folder.replace("@", KINDS[kind].default))

    situation = SITUATIONS[name]
    monkeypatch.chdir(tmp_path)
    for folder, state in situation.before.items():
        shutil.copytree(stored / kind / state.replace("locked", "stopped"), locate(folder))
    used = (situation.in_python if start is by_python else None) or situation.used
    others = [locate(folder) for folder in situation.before if folder != used]
    before = [files(folder, but=()) for folder in others]

    with ResultDirectory(Path("out")) as writer:
        if "locked" in situation.before.values():
            writer.lock()
        refusal = start(kind, situation.out, situation.resume)

    assert [files(folder, but=()) for folder in others] == before
    folders = {*Path().glob("out*/"), *Path().glob("[!o]*/*/")}
    assert folders == {*others, *([locate(used)] if used else [])}
    if used is None:
        assert all(str(locate(folder)) in refusal for folder in situation.listed)
        assert refusal
    else:
        assert refusal is None
        assert (locate(used) / KINDS[kind].result_file).is_file()
        assert not (locate(used) / "lock").exists()


@pytest.mark.parametrize("kind", ALL)
def test_finished_work_has_no_lock_of_a_killed_writer(kind, stored, tmp_path):
    shutil.copytree(stored / kind / "stopped", tmp_path / "out")
    (tmp_path / "out/lock").touch()
    call(kind, tmp_path / "out", resume=True)
    assert not (tmp_path / "out/lock").exists()


MOMENTS = {
    "training": ("run", WorkFiles, "write", 2),
    "model": ("run", BlobStore, "put", 2),
    "block": ("run", LedgerWriter, "append", 6),
    "tables": ("run", running, "measure_screening", 1),
    "replication": ("study", Here, "submit", 2),
    "ledger's study": ("threshold", Here, "submit", 3),
    "search": ("threshold", SavedRuns, "append", 1),
    "report": ("threshold", report, "advise", 1),
}
"""The kind of work, and the function before whose nth call its folder is lost."""


@windows_lacks("a way to move a folder with open files")
@pytest.mark.parametrize("has_successor", [True, False])
@pytest.mark.parametrize(
    ("moment", "resume"), [*((moment, False) for moment in MOMENTS), ("block", True)]
)
def test_work_whose_folder_is_lost_writes_nothing_in_its_place(
    moment, resume, has_successor, stored, tmp_path, monkeypatch
):
    kind, owner, name, number = MOMENTS[moment]
    out, original, calls, left = tmp_path / "out", getattr(owner, name), count(1), []

    def list_entries():
        return sorted(tmp_path.glob("out*/**")), files(out, but=())

    def lose_folder(*arguments):
        if next(calls) == number:
            if has_successor:
                out.rename(tmp_path / "moved")
                shutil.copytree(stored / kind / "other", out)
                (out / "lock").touch()
            else:
                shutil.rmtree(out)
            left.append(list_entries())
        return original(*arguments)

    if resume:
        shutil.copytree(stored / kind / "stopped", out)
    monkeypatch.setattr(owner, name, lose_folder)
    with pytest.raises(tclearn.Error, match="moved or deleted") as raised:
        call(kind, out, resume=resume, workers=1)
    assert [list_entries()] == left
    assert not hasattr(raised.value, "__notes__")  # they would say that work is saved there
