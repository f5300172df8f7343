"""Whatever happens to the files and the environment of an honest run, no hospital is blamed.

And whatever a culprit does to those of its run, the audit does not call it VALID.
"""

import random
import re
import shutil
import sys
from contextlib import contextmanager
from dataclasses import replace

import pytest
import torch

from tclearn.config.provenance import provenance
from tclearn.crypto.digest import sha256
from tclearn.simulation.runs.reading import inputs
from tests.support.campaign import CAMPAIGN, stride
from tests.support.program import in_a_process, one_object, tclearn

pytestmark = pytest.mark.slow

BASE = """
scenario: fair
rounds: 2
hospitals: 4
signature: Ed25519
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1, baselines: none}
"""
WITHDRAWAL = "withdraw=[{patients: ['8'], hospital: hospital-2, from_round: 2}]"
SALTED = "data.random_salts=true"
IGNORED = "faults=[{kind: ignore-consent, hospital: hospital-2}]"
MODULE = "model={kind: module, file: net.py}"
LIST = "hospitals/hospital-2/withdraw-1.txt"
NET = """
import torch
from torch import nn
from fair_labtools import prepare

class Model(nn.Module):
    def __init__(self, inputs, classes):
        super().__init__()
        self.features = nn.Linear(inputs, inputs).requires_grad_(False)
        self.features.load_state_dict(torch.load({backbone!r}))
        self.head = nn.Linear(inputs, classes)

    def forward(self, x):
        return self.head(self.features(prepare(x)))
"""
LEVELS = ("L0", "L1", "L2", "L3", "L4", "L5")


def make_run(folder, *settings, name="run"):
    (folder / "fair.yaml").write_text(BASE)
    words = [word for each in settings for word in ("--set", each)]
    done = tclearn("run", "fair.yaml", *words, "--allow-code", "-q", "--out", name, cwd=folder)
    assert (folder / name / "run.json").exists(), done.stderr
    return folder / name


def audit(run, level, *words):
    """The status and the report. A fault of the program is raised."""
    done = tclearn("audit", run, "--level", level, "--allow-code", "--json", *words)
    if done.returncode == 2:
        return 2, {"culprits": [], "findings": []}
    return done.returncode, one_object(done.stdout)


def blamed(report):
    """The hospitals that are convicted, or whose statements a finding says to differ."""
    names = {each["node"] for each in report["culprits"]}
    for each in report["findings"]:
        names |= {*each["culprits"]}
        if re.fullmatch("(VERDICT|CLAIM|UPDATE|MEAN|RECORDS)_DIFFERS?", each["code"]):
            names |= {*re.findall(r"hospital-\d+", each["expected"] + each["found"])}
    return names


def open_points(report):
    return " ".join(report["not_ruled_out"])


# Each file


def change_digit(data, rng):
    places = [each.start() for each in re.finditer(rb"\d", data)] or [0]
    place = rng.choice(places)
    other = rng.choice([each for each in b"123456789" if each not in data[place : place + 1]])
    return data[:place] + bytes([other]) + data[place + 1 :]


def flip_bit(data, rng):
    changed = bytearray(data or b"\0")
    changed[rng.randrange(len(changed))] ^= 1 << rng.randrange(8)
    return bytes(changed)


ALTERATIONS = {
    "digit": change_digit,
    "bit": flip_bit,
    "cut": lambda data, rng: data[: rng.randrange(len(data) + 1)],
    "emptied": lambda *_: b"",
    "extended": lambda data, _: data + b"4\n",
    "removed": lambda *_: None,
}


@contextmanager
def altered(path, how, rng):
    """A file is changed for a while. It is replaced, so that its hard links stay as they are."""
    kept = path.read_bytes()
    content = ALTERATIONS[how](kept, rng)
    path.unlink()
    if content is not None:
        path.write_bytes(content)
    try:
        yield
    finally:
        path.write_bytes(kept)


EVERY_FILE = stride(16, 16) == 1
"""Whether every file is altered and audited at every level, or one file of each kind."""


def alterations(folder, seed):
    """Alter files under a folder in turn, in every way.

    Outside a campaign: in one way, unless the file is a hospital's own.
    """
    rng = random.Random(seed)
    kinds = {}
    for path in sorted(each for each in folder.rglob("*") if each.is_file()):
        name = str(path.relative_to(folder))
        kinds.setdefault(name if EVERY_FILE else re.sub(r"blobs/.*|\d+", "", name), []).append(path)
    for paths in kinds.values():
        path = rng.choice([each for each in paths if "hospital-2" in each.parts] or paths)
        count = len(ALTERATIONS) if CAMPAIGN else 3 if "hospitals" in path.parts else 1
        ways = rng.sample(list(ALTERATIONS), count)
        for how in ways:
            with altered(path, how, rng):
                yield f"{path.relative_to(folder)} {how}", rng


@pytest.mark.campaign
@pytest.mark.parametrize("settings", [(WITHDRAWAL, SALTED), *[(WITHDRAWAL,), ()] * CAMPAIGN])
def test_no_altered_file_of_an_honest_run_blames_a_hospital(tmp_path, settings):
    run = make_run(tmp_path, *settings)
    assert audit(run, "L5")[0] == 0
    statuses = set()
    for what, rng in alterations(tmp_path, 1):
        is_read_by_l5 = re.search(r"scenario|inputs|hospitals|blobs|\.seg", what)
        for level in LEVELS if EVERY_FILE else ["L5" if is_read_by_l5 else rng.choice(LEVELS)]:
            status, report = audit(run, level)
            assert blamed(report) == set(), (what, level)
            statuses.add(status)
    assert statuses >= {0, 1, 3}


CULPRITS = {
    "consent": ("L5", (WITHDRAWAL, SALTED, IGNORED)),
    "bias": ("L4", ("faults=[{kind: bias, hospital: hospital-2, verdict: reject}]",)),
}


@pytest.mark.campaign
@pytest.mark.parametrize(("level", "settings"), CULPRITS.values(), ids=CULPRITS)
def test_no_altered_file_makes_the_run_of_a_culprit_valid(tmp_path, monkeypatch, level, settings):
    run = make_run(tmp_path, *settings)
    status, report = audit(run, level)
    assert (status, blamed(report)) == (1, {"hospital-2"})
    for what, _ in alterations(run, 2):
        status, report = audit(run, level)
        assert status != 0, what
        assert blamed(report) <= {"hospital-2"}, what
    for change in {"sources": sha256(b"other")}, {"environment": {"torch": "0"}}:
        here = replace(provenance(), **change)
        monkeypatch.setattr(inputs, "provenance", lambda here=here: here)
        assert audit(run, level)[0] == (3 if level == "L5" and "environment" in change else 1)


# Files in a hospital's own folder


@pytest.mark.parametrize("setting", [SALTED, IGNORED])
def test_a_changed_list_is_a_finding_about_that_file(tmp_path, setting):
    run = make_run(tmp_path, WITHDRAWAL, setting)
    for ids in range(1, 151), [8, 4], ["nobody"]:
        (run / LIST).write_text("".join(f"{each}\n" for each in ids))
        status, report = audit(run, "L5")
        findings = [(each["code"], each["file"]) for each in report["findings"]]
        assert (status, findings) == (1, [("WITHDRAWALS_DIFFER", LIST)])
        assert report["replayed"]["verdicts"] > 0


@pytest.mark.parametrize("file", [LIST, "hospitals/hospital-2/salts.json"])
def test_a_missing_private_file_is_named_and_the_rest_is_compared(tmp_path, file):
    run = make_run(tmp_path, WITHDRAWAL, SALTED)
    (run / file).unlink()
    status, report = audit(run, "L5")
    assert (status, report["findings"]) == (3, [])
    assert file in open_points(report)
    assert report["replayed"]["verdicts"] > 0


def test_a_page_is_not_drawn_from_a_changed_scenario(tmp_path):
    scenario = make_run(tmp_path, "rounds=1") / "scenario.yaml"
    fault = "faults: [{kind: bias, hospital: hospital-3, verdict: accept}]"
    scenario.write_text(scenario.read_text().replace("faults: []", fault))
    done = tclearn("report", "run", cwd=tmp_path)
    assert done.returncode == 2
    assert "scenario.yaml, or a file that it names, is not the one" in done.stderr
    assert not list(tmp_path.glob("*.html"))


# The environment


def save_backbone(folder, seed):
    rng = torch.Generator().manual_seed(seed)
    weights = {"weight": torch.randn(30, 30, generator=rng) / 5, "bias": torch.zeros(30)}
    torch.save(weights, folder / "backbone.pt")


@pytest.fixture
def install(tmp_path, monkeypatch):
    """Write an own model, and install a version of the package that it imports."""
    (tmp_path / "net.py").write_text(NET.format(backbone=str(tmp_path / "backbone.pt")))
    save_backbone(tmp_path, 0)
    package = type(sys)("fair_labtools")
    package.prepare = lambda x: package.version(x)
    package.version = lambda x: x
    monkeypatch.setitem(sys.modules, "fair_labtools", package)
    return lambda version: setattr(package, "version", version)


def cap_one_column(x):
    """Only the L of one hospital has such a value."""
    return torch.cat([x[:, :16], x[:, 16:17].clamp(max=4), x[:, 17:]], 1)


def fail_on_many_rows(x):
    return x if len(x) < 10 else x[10**9]


@pytest.mark.parametrize(
    ("version", "rounds"),
    [(cap_one_column, 2), (lambda x: torch.dropout(x, 0.5, True), 3), (fail_on_many_rows, 1)],
)
def test_an_upgraded_package_blames_nobody(tmp_path, install, version, rounds):
    run = make_run(tmp_path, MODULE, f"rounds={rounds}", "validation.score=likelihood")
    assert audit(run, "L5")[0] == 0
    install(version)
    for level in "L4", "L5":
        status, report = audit(run, level)
        assert (status, report["findings"]) == (3, [])
        assert re.search("custom code|net.py", open_points(report))
    assert tclearn("replay", run, "--allow-code").returncode in (2, 3)


def test_changed_frozen_weights_blame_nobody_and_are_not_exported(tmp_path, install):
    run = make_run(tmp_path, MODULE, "rounds=3")
    assert "not checked without --allow-code" in tclearn("export-model", run, cwd=tmp_path).stdout
    save_backbone(tmp_path, 1)
    status, report = audit(run, "L5")
    assert (status, report["findings"]) == (3, [])
    assert "FROZEN_DIFFERS" in open_points(report)
    done = tclearn("export-model", run, "--allow-code", "--out", tmp_path / "new.safetensors")
    assert (done.returncode, "other frozen weights" in done.stderr) == (2, True)


def test_two_honest_runs_are_no_evidence_against_each_other(tmp_path, install):
    first = make_run(tmp_path, MODULE, "validation.score=likelihood", name="first")
    install(cap_one_column)
    second = make_run(tmp_path, MODULE, "validation.score=likelihood", name="second")
    words = "--anchor", tmp_path / "first.anchor.json", "--replica", second / "ledger/hospital-1"
    report = audit(first, "L3", *words)[1]
    assert [each["code"] for each in report["findings"]] == ["GENESIS_DIFFERS"]
    shutil.rmtree(first / "ledger/hospital-1")
    shutil.copytree(second / "ledger/hospital-1", first / "ledger/hospital-1")
    assert blamed(audit(first, "L5")[1]) == blamed(report) == set()


def test_other_convolution_kernels_blame_nobody(tmp_path):
    settings = "model={kind: cnn}", "data.source=centred-lesions", "validation.score=likelihood"
    run = make_run(tmp_path, "rounds=1", *settings)
    variables = {"ONEDNN_MAX_CPU_ISA": "SSE41"}
    done = in_a_process("audit", run, "--level", "L5", "--json", cwd=tmp_path, variables=variables)
    report = one_object(done.stdout)
    assert (done.returncode in (0, 3), report["findings"]) == (True, [])
    assert done.returncode == 0 or "ONEDNN_MAX_CPU_ISA" in open_points(report)
