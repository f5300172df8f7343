"""`ledger.witnesses`: few members cosign, the ledger says which, and the audit says the cost."""

import shutil

import pytest

import tclearn as api
from tclearn.ledger.format.checkpoint import parse_note
from tests.support.program import one_object, tclearn

pytestmark = pytest.mark.slow

UNWITNESSED = "Too few witnesses (other hospitals) signed the latest hash"
SCENARIO = {
    "scenario": "few-witnesses",
    "hospitals": ["ash", "h2", "h3", "h10", "h11", "h12"],
    "rounds": 3,
    "signature": "Ed25519",
    "model": {"kind": "logistic"},
    "training": {"epochs": 1, "baselines": "none"},
    "ledger": {"witnesses": 2, "checkpoint_every": 1},
    "notices": [
        {"kind": "join", "hospital": "ash", "from_round": 2, "reason": "first by name"},
        {"kind": "leave", "hospital": "h2", "from_round": 3, "reason": "a witness"},
    ],
}


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    return api.run(SCENARIO, tmp_path_factory.mktemp("witnesses") / "run").path


def signers(note):
    return {each.name.rpartition("/")[2] for each in parse_note(note.read_bytes()).cosignatures}


def drop_cosignature(file, witness):
    lines = file.read_text().splitlines(keepends=True)
    file.write_text("".join(line for line in lines if f"/{witness} " not in line))


def test_the_longest_standing_members_cosign_and_the_next_replaces_one_that_leaves(run):
    assert signers(run / "ledger/h12/checkpoints/00000002.note") == {"h12", "h2", "h3"}
    for replica in (run / "ledger").iterdir():
        assert signers(replica / "checkpoint") == {replica.name, "h3", "h10"}


def test_the_policy_of_the_ledger_requires_these_witnesses_and_no_others(run, tmp_path):
    policy = tclearn("ledger", "policy", run).stdout
    assert "group more-than-two-thirds 2 witness-h10 witness-h3\n" in policy
    (tmp_path / "policy").write_text(policy)
    assert tclearn("audit", run, "--policy", tmp_path / "policy").returncode == 0
    proof, genesis = tmp_path / "block.proof", run / "ledger/h3/00000000.seg"
    assert tclearn("ledger", "prove", run, "1", "--replica", "h12", "--out", proof).returncode == 0
    check = ("ledger", "verify-proof", proof, proof.with_suffix(".record"), "--genesis", genesis)
    assert tclearn(*check).returncode == 0
    drop_cosignature(proof, "h10")
    assert "missing: witness-h10" in tclearn(*check).stdout


def test_an_audit_names_the_witnesses_and_what_they_could_hide(run):
    report = one_object(tclearn("audit", run, "--json").stdout)
    assert report["verdict"] == "VALID"
    assert any("to 2 of 5 members: h3, h10." in each for each in report["not_ruled_out"])
    assert UNWITNESSED not in str(report)


def test_an_audit_lists_a_log_that_too_few_witnesses_cosigned(run, tmp_path):
    copy = shutil.copytree(run, tmp_path / "run")
    for note in (copy / "ledger/h12/checkpoint", *copy.glob("ledger/h12/checkpoints/*")):
        drop_cosignature(note, "h10")
    assert f"{UNWITNESSED} of h12," in tclearn("audit", copy).stdout


def test_a_replica_without_a_genesis_does_not_count_as_unwitnessed(run, tmp_path):
    copy = shutil.copytree(run, tmp_path / "run")
    segment = copy / "ledger/h12/00000000.seg"
    segment.chmod(0o600)
    segment.write_bytes(b"no ledger" * 10)
    report = one_object(tclearn("audit", copy, "--json").stdout)
    assert report["verdict"] == "INVALID"
    assert UNWITNESSED not in str(report)
