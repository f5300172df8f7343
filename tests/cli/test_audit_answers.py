"""`tclearn audit` says who cheated, what is in the final model, and what it has not checked."""

import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

import tclearn as api
from tclearn.ledger.audit import audit_run
from tclearn.ledger.audit.coverage import NOT_CONFIRMED, NOT_JUDGED, NOT_REPLAYED
from tclearn.ledger.format.notice import Misconduct
from tclearn.ledger.storage.segments import read_records
from tclearn.reports.audit.answers import describe_misconduct, list_sentences
from tclearn.reports.audit.contributors import describe_model
from tclearn.reports.offences import OFFENCES
from tests.support.places import ROOT
from tests.support.program import tclearn
from tests.support.recorded import recorded

pytestmark = pytest.mark.slow

CHEATER = "university-hospital-of-the-north"


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Its last hospital trains honestly for a round, and then forges a proof."""
    fault = "{kind: poison, hospital: 4, attack: scaling, factor: 50, from_round: 2, forges: true}"
    settings = f"hospitals=[a, b, c, {CHEATER}]", f"faults=[{fault}]", "proof.norm_bound=1"
    training = "rounds=3", "training.scheme=fedavg", "training.baselines=none"
    return recorded(tmp_path_factory.mktemp("forged"), *settings, *training)


def test_a_cheater_and_its_earlier_updates_are_named_in_80_columns(run):
    text = tclearn("audit", run, variables={"COLUMNS": "80"}).stdout
    assert max(map(len, text.splitlines())) <= 80
    words = " ".join(text.split())
    assert f"{CHEATER} is convicted of signing an update with an invalid norm proof" in words
    assert f"still builds on accepted updates by {CHEATER}." in words
    assert text.endswith("\nVALID\n")


def test_a_cheater_is_not_blamed_for_a_changed_model_file(run, tmp_path):
    copy = shutil.copytree(run, tmp_path / "run")
    for file in filter(Path.is_file, (copy / "blobs").rglob("*")):
        file.chmod(0o644)
        file.write_bytes(b"changed")
    report = audit_run(copy)
    assert report.changed_models
    assert any("Anybody with the files" in line for line in describe_misconduct(report))
    sentences = " ".join(map(str, list_sentences(report)))
    assert (f"updates by {CHEATER}" in sentences, "final model" in sentences) == (True, False)


def test_long_limits_are_wrapped_in_a_pipe(run):
    done = tclearn("audit", run, "--level", "L1", variables={"COLUMNS": "80"})
    assert max(map(len, done.stdout.splitlines())) <= 80


def test_a_cheater_without_accepted_updates_is_not_in_the_model(run):
    report = api.audit(run)
    report = replace(report, model=replace(report.model, authors=frozenset("abc")))
    assert f"no update by {CHEATER}" in list(describe_misconduct(report))[-1]


def test_every_misconduct_has_its_words():
    assert set(OFFENCES) == set(Misconduct)


@pytest.mark.parametrize("fate", ["rejected", "roll-back"])
def test_rejected_and_withdrawn_updates_are_not_in_the_model(tmp_path, fate):
    """Four hospitals train in turn, and the last one poisons its model."""
    settings = ["rounds=5", "training.baselines=none", "validation.checks=[global]"]
    if fate == "roll-back":
        poison = "{kind: poison, hospital: 4, attack: sign-flip, factor: 30, accepts: true}"
        settings.append(f"faults=[{poison}, {{kind: bias, hospital: [2, 3], verdict: accept}}]")
        settings.append("notices=[{kind: roll-back, hospital: 1, from_round: 5}]")
    run = recorded(tmp_path, *settings)
    assert fate in set(api.load_run(run).rounds["type"])
    assert api.audit(run).model.authors == {"hospital-1", "hospital-2", "hospital-3"}


def test_a_replica_that_lost_a_join_does_not_call_the_new_witness_unknown(tmp_path):
    join = "notices=[{kind: join, hospital: 4, from_round: 1}]"
    run = recorded(tmp_path, "faults=[]", "rounds=3", "training.baselines=none", join)
    replica = run / "ledger" / "hospital-1"
    _, first_block, *_ = read_records(replica)
    segment = replica / "00000000.seg"
    segment.write_bytes(segment.read_bytes()[: first_block.offset])

    report = api.audit(run)
    assert {finding.node for finding in report.findings} == {"hospital-1"}
    assert "UNKNOWN_SIGNER" not in {finding.code for finding in report.findings}


def test_a_fork_has_no_final_model():
    assert api.audit(ROOT / "tests/corpus/replicas_in_two_branches_fail").model is None
    assert api.audit(ROOT / "tests/corpus/sound_ok").model.is_final


def read_model(report, rounds):
    """The sentences on the model of a valid ledger to which hospitals contributed in `rounds`."""
    authors = frozenset(filter(rounds.get, rounds))
    model = replace(report.model, height=9, rounds=rounds, authors=authors)
    return list(describe_model(replace(report, model=model)))


def test_an_audit_says_in_which_rounds_each_hospital_contributed():
    report = api.audit(ROOT / "tests/corpus/sound_ok")
    every = (1, 2, 3, 4, 6)
    model, contributors = read_model(report, {"a": every, "b": (1, 2), "c": every, "d": ()})
    assert re.findall(r"\d+", model) == ["9", "5", "1", "4", "6"]
    assert contributors.endswith(": a, c (all rounds); b (1, 2).")
    (initial,) = read_model(report, {"a": ()})
    assert "initial" in initial


def test_an_audit_names_the_contributors_whose_updates_were_all_dropped():
    report = api.audit(ROOT / "tests/corpus/sound_ok")
    rounds = {"kept": (1,), "banned": (1,), "absent": ()}
    model = replace(report.model, rounds=rounds, weights={"kept": 1, "banned": 0, "absent": 0})
    _, _, dropped = describe_model(replace(report, model=model))
    assert [name for name in rounds if name in dropped] == ["banned"]


def test_the_sentences_on_a_model_stay_short_for_many_hospitals_and_rounds():
    report = api.audit(ROOT / "tests/corpus/sound_ok")
    in_turn = {f"h{number}": (2 * number, 2 * number + 400) for number in range(1, 201)}
    model, contributors = read_model(report, in_turn)
    assert ("400 rounds" in model, contributors.startswith("200 hospitals")) == (True, True)
    for rounds in in_turn, dict.fromkeys(in_turn, tuple(range(1, 999, 2))):
        assert len(" ".join(read_model(report, rounds))) < 200


@pytest.mark.parametrize("flags", [(), ("--verbose",)])
def test_an_invalid_ledger_gets_no_final_model(tmp_path, flags):
    run = recorded(tmp_path, "faults=[]", "training.baselines=none")
    assert "final model" in tclearn("audit", run, *flags).stdout
    (run / "ledger/hospital-1/00000000.seg").write_bytes(b"lost")
    done = tclearn("audit", run, *flags, "--report", tmp_path / "audit.html")
    assert done.returncode == 1
    assert "final model" not in done.stdout + (tmp_path / "audit.html").read_text("utf-8")


def test_without_signatures_nobody_is_cleared(run):
    report = api.audit(run, level="L1")
    (answer,) = list_sentences(report)
    assert (report.model, "signed" in answer) == (None, False)


@pytest.mark.parametrize("level", ["L3", "L4", "L5"])
def test_a_shared_copy_keeps_its_limits_and_gets_no_advice_it_cannot_follow(run, tmp_path, level):
    copy = api.share(run, tmp_path / "copy").path
    limits = tclearn("audit", copy, "--level", level).stdout.partition("incomplete because")[0]
    assert "scores and training" in limits
    assert "poison" in limits
    assert "--level" not in limits


@pytest.mark.parametrize(
    ("level", "left"), [("L3", {NOT_JUDGED}), ("L4", {NOT_REPLAYED}), ("L5", set())]
)
def test_a_recomputation_lifts_the_limits_that_it_has_checked(run, level, left):
    limits = api.audit(run, level=level).limits
    assert {NOT_JUDGED, NOT_REPLAYED, NOT_CONFIRMED}.intersection(limits) == left
    assert any("poison" in limit for limit in limits)


def test_a_recomputation_that_cannot_start_lifts_no_limit(run, tmp_path):
    copy = shutil.copytree(run, tmp_path / "run")
    (copy / "scenario.yaml").write_text("[", "utf-8")
    assert NOT_CONFIRMED in api.audit(copy, level="L5").limits
