"""The commands around a ledger: anchors, evidence, history, proofs, and how far an audit goes."""

import csv
import hashlib
import io
import json
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from tclearn.crypto import merkle
from tclearn.ledger.format.checkpoint import format_note, parse_note
from tclearn.ledger.storage.segments import segment_path
from tclearn.ledger.transparency.proofs import leaf_hashes
from tests.support.program import called, one_object, tclearn

SMALL = (
    "--set",
    "rounds=3",
    "--set",
    "signature=Ed25519",
    "--set",
    "ledger.checkpoint_every=2",
    "-q",
)


@pytest.fixture(scope="module")
def run(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A finished run; nobody changes it."""
    folder = tmp_path_factory.mktemp("ledger")
    assert tclearn("run", "honest", *SMALL, "--out", "run", cwd=folder).returncode == 0
    return folder / "run"


@pytest.fixture(scope="module")
def twins(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A run in which one hospital has two faces."""
    folder = tmp_path_factory.mktemp("twins")
    words = ("run", "two-thirds-twin", "--set", "signature=Ed25519", "-q", "--out", "run")
    assert tclearn(*words, cwd=folder).returncode == 0
    return folder / "run"


@pytest.fixture
def copy(run: Path, tmp_path: Path) -> Path:
    """A copy of the run that a test may spoil."""
    return Path(shutil.copytree(run, tmp_path / "run"))


def genesis(run: Path, replica: str = "hospital-1") -> Path:
    return segment_path(run / "ledger" / replica, 0)


def cut_after(run: Path, replica: str, size: int) -> None:
    """Cut a tail at a record boundary, checkpoints with it, and forget the summary."""
    directory = run / "ledger" / replica
    done = json.loads(tclearn("ledger", "export", run, cwd=run).stdout.splitlines()[size])
    path = segment_path(directory, 0)
    path.write_bytes(path.read_bytes()[: done["offset"]])
    shutil.rmtree(directory / "checkpoints")
    (directory / "checkpoint").unlink()
    (run / "run.json").unlink()


def test_an_anchor_sees_a_tail_that_was_cut_where_the_run_itself_looks_unfinished(
    run: Path, copy: Path, tmp_path: Path
) -> None:
    done = tclearn("anchor", run, "--out", tmp_path / "kept.json", "--json", cwd=tmp_path)
    anchored = one_object(done.stdout)
    assert {each["size"] for each in anchored["replicas"]} == {5}
    assert {each["cosignatures"] for each in anchored["replicas"]} == {7}
    cut_after(copy, "hospital-1", 3)
    assert tclearn("audit", copy, cwd=tmp_path).returncode == 3
    audited = tclearn("audit", copy, "--anchor", "kept.json", "--json", cwd=tmp_path)
    assert audited.returncode == 1
    (finding,) = one_object(audited.stdout)["findings"]
    assert (finding["code"], finding["node"]) == ("ROLLED_BACK", "hospital-1")
    sound = tclearn("audit", run, "--anchor", tmp_path / "kept.json", "--json", cwd=tmp_path)
    assert one_object(sound.stdout)["verdict"] == "VALID"
    assert not any("anchor" in each for each in one_object(sound.stdout)["not_ruled_out"])


def test_an_anchor_without_room_for_witnesses_says_so_and_still_sees_a_cut_tail(
    run: Path, copy: Path, tmp_path: Path, monkeypatch
) -> None:
    whole, small = tmp_path / "whole.json", tmp_path / "small.json"
    assert called("anchor", run, "--out", whole)[0] == 0
    size_max = whole.stat().st_size - 1
    monkeypatch.setattr("tclearn.ledger.transparency.anchor.ANCHOR_SIZE_MAX", size_max)
    _, said, _ = called("anchor", run, "--out", small, "--json")
    assert {each["cosignatures"] for each in one_object(said)["replicas"]} == {1}

    cut_after(copy, "hospital-1", 3)
    for folder, verdict in (run, "VALID"), (copy, "INVALID"):
        _, said, _ = called("audit", folder, "--anchor", small, "--json")
        assert one_object(said)["verdict"] == verdict


def test_an_anchor_of_another_run_does_not_fit(run: Path, twins: Path, tmp_path: Path) -> None:
    assert tclearn("anchor", twins, "--out", tmp_path / "other.json", cwd=tmp_path).returncode == 0
    audited = tclearn("audit", run, "--anchor", "other.json", "--json", cwd=tmp_path)
    found = {finding["code"] for finding in one_object(audited.stdout)["findings"]}
    assert audited.returncode == 1
    assert {"GENESIS_REPLACED", "REPLICA_MISSING"} <= found
    text = " ".join(tclearn("audit", run, "--anchor", "other.json", cwd=tmp_path).stdout.split())
    mismatched, _, rest = text.partition(" not match your anchor")
    assert ".twin" not in mismatched
    assert ".twin is in your anchor or earlier record, but not here." in rest


@pytest.mark.parametrize(
    ("out", "said"), [("run/anchor.json", "inside the run"), ("there.json", "exists; give")]
)
def test_an_anchor_is_kept_elsewhere_and_never_replaced(
    copy: Path, tmp_path: Path, out: str, said: str
) -> None:
    (tmp_path / "there.json").write_text("{}")
    done = tclearn("anchor", "run", "--out", out, cwd=tmp_path)
    assert (done.returncode, done.stdout) == (2, "")
    assert said in done.stderr
    assert copy.is_dir()


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (("--anchor", "none.json"), "cannot read none.json"),
        (("--anchor", "text"), "tclearn: text: expected an anchor in JSON, found none"),
        (("--policy", "text"), "tclearn: text: line 1: expected one of log, witness,"),
        (("--resume-from", "text"), "not the JSON report of an audit"),
        (("--replica", "nowhere"), "not the directory of a replica"),
        (("--level", "L9"), "expected one of L0, L1, L2, L3, L4, L5"),
        (("--threads", "0"), "--threads"),
    ],
)
def test_a_wrong_option_of_the_audit_is_one_sentence(
    run: Path, tmp_path: Path, words: tuple[str, ...], said: str
) -> None:
    (tmp_path / "text").write_text("mine\n")
    done = tclearn("audit", run, *words, cwd=tmp_path)
    assert done.returncode == 2
    assert said in done.stderr
    assert "Traceback" not in done.stderr


def test_levels_say_what_they_leave_out(run: Path, tmp_path: Path) -> None:
    for level, said in (("L0", "Only the framing"), ("L1", "Signatures"), ("L2", "model files")):
        report = one_object(tclearn("audit", run, "--level", level, "--json", cwd=tmp_path).stdout)
        assert report["level"] == int(level[1])
        assert any(said in sentence for sentence in report["not_ruled_out"])


def test_the_highest_level_judges_again_and_replays(run: Path, tmp_path: Path) -> None:
    done = tclearn("audit", run, "--level", "L5", "--json", cwd=tmp_path)
    report = one_object(done.stdout)
    assert (done.returncode, report["verdict"]) == (0, "VALID")
    assert report["replayed"]["blocks"] > 0
    assert not any("not rerun" in sentence for sentence in report["not_ruled_out"])


def test_an_audit_is_resumed_where_another_one_ended(run: Path, copy: Path, tmp_path: Path) -> None:
    first = tclearn("audit", run, "--json", cwd=tmp_path)
    (tmp_path / "report.json").write_text(first.stdout)
    again = tclearn("audit", run, "--resume-from", "report.json", "--json", cwd=tmp_path)
    report = one_object(again.stdout)
    assert report["verdict"] == "VALID"
    assert report["checked"]["signatures"] == 0
    path = genesis(copy, "hospital-2")
    changed = bytearray(path.read_bytes())
    changed[-1] ^= 1
    path.write_bytes(changed)
    spoilt = tclearn("audit", copy, "--resume-from", "report.json", "--json", cwd=tmp_path)
    assert spoilt.returncode == 1
    assert one_object(spoilt.stdout)["findings"][0]["node"] == "hospital-2"


def test_a_copy_kept_elsewhere_tells_a_fork(run: Path, twins: Path, tmp_path: Path) -> None:
    kept = run / "ledger" / "hospital-3"
    assert tclearn("audit", run, "--replica", kept, cwd=tmp_path).returncode == 0
    other = twins / "ledger" / "hospital-3"
    done = tclearn("audit", run, "--replica", other, "--json", cwd=tmp_path)
    assert done.returncode == 1
    (finding,) = one_object(done.stdout)["findings"]
    assert finding["code"] == "GENESIS_DIFFERS"


def test_evidence_of_two_faces_convicts_from_the_genesis_alone(
    run: Path, twins: Path, tmp_path: Path
) -> None:
    (file,) = (twins / "evidence").iterdir()
    done = tclearn("evidence", file, "--genesis", genesis(twins), "--json", cwd=tmp_path)
    judged = one_object(done.stdout)
    assert (done.returncode, judged["culprits"]) == (0, ["hospital-5"])
    assert judged["misconduct"] == "equivocation"
    foreign = tclearn("evidence", file, "--genesis", genesis(run), cwd=tmp_path)
    assert foreign.returncode == 1
    assert "not proven" in foreign.stdout
    assert tclearn("evidence", file, "--genesis", file, cwd=tmp_path).returncode == 2


def test_a_fork_leaves_evidence_that_convicts_whoever_signed_both_sides(tmp_path: Path) -> None:
    words = ("run", "majority-twin", "--set", "rounds=1", "--set", "signature=Ed25519", "-q")
    assert tclearn(*words, "--out", "run", cwd=tmp_path).returncode == 0
    audited = tclearn("audit", "run", "--evidence", "kept", "--json", cwd=tmp_path)
    assert audited.returncode == 1
    (file,) = one_object(audited.stdout)["evidence"]
    first = genesis(tmp_path / "run")
    judged = tclearn("evidence", file, "--genesis", first, "--json", cwd=tmp_path)
    assert one_object(judged.stdout)["misconduct"] == "fork"
    assert one_object(judged.stdout)["culprits"] == ["hospital-5"]


def test_the_history_and_a_block_can_be_read(run: Path, tmp_path: Path) -> None:
    history = one_object(tclearn("ledger", "log", run, "--json", cwd=tmp_path).stdout)
    types = [block["type"] for block in history["blocks"]]
    assert types == ["genesis", "accepted", "accepted", "accepted", "end"]
    shown = tclearn("ledger", "show", run, "1", "--replica", "hospital-4", cwd=tmp_path).stdout
    assert history["blocks"][1]["core_hash"] in shown
    assert "verdict of" in shown
    block = one_object(tclearn("ledger", "show", run, "1", "--json", cwd=tmp_path).stdout)
    assert block["core"]["type"] == "accepted"
    shown = tclearn("ledger", "log", run, cwd=tmp_path).stdout
    assert shown.count("accepted") == 3
    first = history["blocks"][1]
    assert f"% {first['accepting']} " in " ".join(shown.split())


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (("show", "RUN", "99"), "no block at height 99"),
        (("log", "RUN", "--replica", "hospital-9"), "no replica 'hospital-9'"),
        (("log", "nowhere"), "is not a run"),
        (("prove", "RUN", "99"), "no checkpoint that covers height 99"),
        (("export", "RUN", "--out", "there"), "there exists; give another file"),
    ],
)
def test_what_is_not_there_is_said_in_one_sentence(
    run: Path, tmp_path: Path, words: tuple[str, ...], said: str
) -> None:
    (tmp_path / "there").write_text("mine")
    given = [str(run) if word == "RUN" else word for word in words]
    done = tclearn("ledger", *given, cwd=tmp_path)
    assert done.returncode == 2
    assert said in done.stderr


def test_a_replica_is_exported_as_json_and_as_a_table(run: Path, tmp_path: Path) -> None:
    lines = tclearn("ledger", "export", run, cwd=tmp_path).stdout.splitlines()
    assert [json.loads(line)["core"]["height"] for line in lines] == [0, 1, 2, 3, 4]
    tclearn("ledger", "export", run, "--csv", "--out", "history.csv", cwd=tmp_path)
    table = list(csv.DictReader(io.StringIO((tmp_path / "history.csv").read_text())))
    assert [row["type"] for row in table][-1] == "end"


def test_a_record_of_evidence_says_whom_it_convicts(twins: Path, tmp_path: Path) -> None:
    said = "equivocation by hospital-5"
    history = one_object(tclearn("ledger", "log", twins, "--json", cwd=tmp_path).stdout)["blocks"]
    (height,) = (each["height"] for each in history if each["type"] == "evidence")
    assert history[height]["about"] == said
    shown = tclearn("ledger", "log", twins, cwd=tmp_path, variables={"COLUMNS": "100"}).stdout
    assert said in shown.splitlines()[height + 1]
    table = tclearn("ledger", "export", twins, "--csv", cwd=tmp_path).stdout
    assert list(csv.DictReader(io.StringIO(table)))[height]["about"] == said


def test_an_audit_says_how_far_each_replica_is_covered(copy: Path, tmp_path: Path) -> None:
    shutil.rmtree(copy / "ledger" / "hospital-2")
    shutil.rmtree(copy / "ledger" / "hospital-3" / "checkpoints")
    (copy / "ledger" / "hospital-3" / "checkpoint").unlink()
    (copy / "run.json").unlink()
    done = tclearn("audit", copy, "--json", cwd=tmp_path)
    report = one_object(done.stdout)
    assert (done.returncode, report["verdict"]) == (3, "INCOMPLETE")
    assert report["missing"] == ["hospital-2"]
    covered = {each["node"]: each["covered"] for each in report["replicas"]}
    assert covered["hospital-1"] == {"checkpoint": 5, "anchor": None, "policy": None}
    assert covered["hospital-3"] == {"checkpoint": 0, "anchor": None, "policy": None}
    lines = tclearn("audit", copy, "--verbose", cwd=tmp_path).stdout.splitlines()
    assert "The replica of hospital-2 is missing." in lines
    start = next(number for number, line in enumerate(lines) if line.startswith("replica "))
    head, first, second, third = lines[start : start + 4]
    assert head.split()[-2:] == ["blocks", "checkpointed"]
    assert first.split()[-2:] == ["5", "5"]
    assert second.split()[:2] == ["hospital-2", "missing"]
    assert third.split()[-2:] == ["5", "0"]


def test_the_newest_head_is_not_replaced_by_an_older_one_without_a_word(
    copy: Path, tmp_path: Path
) -> None:
    """What contradicts it is a finding; the word of others, which anybody may write, is a doubt."""
    newest = copy / "ledger" / "hospital-3" / "checkpoint"
    older, *later = sorted((newest.parent / "checkpoints").iterdir())
    assert later
    for change in (lambda: shutil.copy(older, newest), newest.unlink):
        change()
        done = tclearn("audit", copy, "--json", cwd=tmp_path)
        (finding,) = one_object(done.stdout)["findings"]
        assert (finding["code"], finding["node"]) == ("CHECKPOINT_OLD", "hospital-3")
        assert (done.returncode, finding["culprits"]) == (1, [])
    shutil.copy(older, newest)
    for path in later:
        path.unlink()
    done = tclearn("audit", copy, "--json", cwd=tmp_path)
    report = one_object(done.stdout)
    assert (done.returncode, report["findings"]) == (3, [])
    (doubt,) = (each for each in report["not_ruled_out"] if "noted cosigning" in each)
    assert doubt.startswith("The newest checkpoint of hospital-3")
    assert "noted cosigning one of 5" in doubt


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_policy_is_read_as_windows_saves_it(run: Path, tmp_path: Path, encoding: str) -> None:
    policy = tclearn("ledger", "policy", run, cwd=tmp_path).stdout
    (tmp_path / "policy").write_text(policy, encoding, newline="\r\n")
    assert tclearn("audit", run, "--policy", "policy", cwd=tmp_path).returncode == 0


def test_a_record_is_proven_against_a_checkpoint_alone(
    run: Path, twins: Path, tmp_path: Path
) -> None:
    made = one_object(tclearn("ledger", "prove", run, "2", "--json", cwd=tmp_path).stdout)
    words = ("ledger", "verify-proof", made["proof"], made["record"])
    done = tclearn(*words, "--genesis", genesis(run, "hospital-5"), "--json", cwd=tmp_path)
    assert done.returncode == 0
    assert one_object(done.stdout)["height"] == 2
    policy = tmp_path / "policy"
    policy.write_text(tclearn("ledger", "policy", run, cwd=tmp_path).stdout)
    done = tclearn(*words, "--genesis", genesis(run), "--policy", policy, cwd=tmp_path)
    assert (done.returncode, done.stdout.startswith("proven: ")) == (0, True)
    done = tclearn("audit", run, "--policy", policy, cwd=tmp_path)
    assert done.returncode == 0, done.stdout
    assert tclearn(*words, "--genesis", genesis(twins), cwd=tmp_path).returncode == 1
    record = tmp_path / made["record"]
    changed = bytearray(record.read_bytes())
    changed[-1] ^= 1
    record.write_bytes(changed)
    spoilt = tclearn(*words, "--genesis", genesis(run), cwd=tmp_path)
    assert spoilt.returncode == 1
    assert "not proven" in spoilt.stdout


def test_a_single_replica_gives_the_verdicts_that_the_run_has_noted(run, tmp_path):
    shutil.copytree(run / "ledger/hospital-2", tmp_path / "mail")
    done = tclearn("ledger", "export", "mail", "--verdicts", cwd=tmp_path)
    assert (done.returncode, done.stderr) == (0, "")
    signed = [row for row in csv.DictReader(io.StringIO(done.stdout)) if row["on_model"] == "True"]
    noted = csv.DictReader(io.StringIO((run / "metrics/verdicts.csv").read_text("utf-8")))
    columns = "hospital", "accept", "reason", "global_score", "local_score"
    assert {(row["height"], *map(row.get, columns)) for row in signed} <= {
        (row["slot"], *map(row.get, columns)) for row in noted
    }
    blocks = one_object(tclearn("ledger", "log", "mail", "--json", cwd=tmp_path).stdout)["blocks"]
    assert len(signed) == sum(block["accepting"] + block["rejecting"] for block in blocks[1:4])
    assert {row["height"] for row in signed} == {"1", "2", "3"}


@pytest.mark.parametrize("flags", [(), ("--csv",), ("--verdicts",)])
def test_only_json_lines_in_a_csv_file_get_a_remark(run, tmp_path, flags):
    done = tclearn("ledger", "export", run, *flags, "--out", "votes.CSV", cwd=tmp_path)
    is_json = (tmp_path / "votes.CSV").read_text("utf-8").startswith("{")
    assert (done.returncode, is_json, "--verdicts" in done.stderr) == (0, not flags, not flags)


def test_a_single_replica_says_that_it_lacks_the_file_of_a_model(run, tmp_path):
    shutil.copytree(run / "ledger/hospital-2", tmp_path / "mail")
    assert "is not here" in tclearn("ledger", "model-at", "mail", "1", cwd=tmp_path).stdout
    assert "is not here" not in tclearn("ledger", "model-at", run, "1", cwd=tmp_path).stdout


def test_a_block_shows_the_sha256_of_its_model_file(run):
    model = one_object(tclearn("ledger", "model-at", run, "1", "--json", cwd=run).stdout)
    digest = hashlib.sha256(Path(model["file"]).read_bytes()).hexdigest()
    assert f"SHA-256 {digest}" in tclearn("ledger", "show", run, "1", cwd=run).stdout


def test_the_verdicts_of_a_damaged_replica_come_with_a_warning(copy):
    (copy / "ledger/hospital-2/checkpoint").write_text("damaged")
    done = tclearn("ledger", "export", copy, "--replica", "hospital-2", "--verdicts", cwd=copy)
    assert "may be forged" in done.stderr


@pytest.mark.parametrize("replica", ["hospital-1", "*.twin"])
def test_an_audit_of_damage_explains_a_twin_only_if_that_is_damaged(twins, tmp_path, replica):
    copy = shutil.copytree(twins, tmp_path / "copy")
    (segment,) = copy.glob(f"ledger/{replica}/*.seg")
    content = bytearray(segment.read_bytes())
    content[len(content) // 2] ^= 1
    segment.write_bytes(content)
    text = " ".join(tclearn("audit", copy).stdout.split())
    assert "damaged or altered" in text
    assert ("kept a second replica" in text) == (replica == "*.twin")


def test_an_anchor_proves_a_block_of_its_own_log_and_nothing_else(run, twins, tmp_path):
    def verify(anchor, *more, name="p"):
        (tmp_path / "anchor.json").write_text(json.dumps(anchor))
        words = ("ledger", "verify-proof", f"{name}.proof", f"{name}.record", "--json", *more)
        return tclearn(*words, "--anchor", "anchor.json", cwd=tmp_path)

    def prove(source, height, name, *more):
        words = ("ledger", "prove", source, height, "--replica", "hospital-1", *more)
        return tclearn(*words, "--out", f"{name}.proof", cwd=tmp_path).returncode

    kept, foreign = (json.loads(Path(f"{each}.anchor.json").read_text()) for each in (run, twins))
    assert prove(run, "2", "p") == prove(run, "0", "genesis") == 0
    proven = one_object(verify(kept).stdout)
    assert (proven["verdict"], proven["height"], proven["signatures"]) == ("proven", 2, 0)
    assert verify(kept, name="genesis").returncode == 0
    assert verify(kept, "--genesis", genesis(run)).returncode == 2

    own, *others = kept["replicas"]
    assert verify(foreign).returncode == 1
    for replicas in (others, [own | {"root": "00" * 32}], [own | {"size": 3}]):
        assert verify(kept | {"replicas": replicas}).returncode == 1
    record = tmp_path / "p.record"
    record.write_bytes(record.read_bytes()[:-1] + bytes([record.read_bytes()[-1] ^ 1]))
    assert verify(kept).returncode == 1

    # An anchor from the time when the log had two blocks.
    root = merkle.merkle_root(leaf_hashes(run / "ledger/hospital-1", 2))
    note = parse_note(own["note"].encode())
    note = replace(note, checkpoint=replace(note.checkpoint, size=2, root=root))
    early = own | {"size": 2, "root": root.hex(), "note": format_note(note).decode()}
    assert verify(kept | {"replicas": [early]}, name="genesis").returncode == 1
    assert prove(run, "2", "later", "--anchor", "anchor.json") == 2
    assert prove(run, "1", "early", "--anchor", "anchor.json") == 0
    assert verify(kept | {"replicas": [early]}, name="early").returncode == 0
