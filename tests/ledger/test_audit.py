"""The audit against ledgers that were tampered with: no miss, and the finding names the place."""

import json
import shutil
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import pytest

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.signature import Algorithm
from tclearn.ledger.audit import AuditReport, Judgement, audit_run
from tclearn.ledger.errors import StoreError
from tclearn.ledger.format.block import Block, RecordType, core_hash
from tclearn.ledger.format.record import HEADER_SIZE, frame
from tclearn.ledger.format.seal import Seal
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.ledger.storage.segments import StoredRecord, read_records, segment_path
from tests.corpus.attacks import state_before, whole
from tests.support.campaign import stride
from tests.support.forge import Forge, grow, model_bytes, start

pytestmark = pytest.mark.slow

H1, H2, H3, H4 = (NodeId(f"h{number}") for number in range(1, 5))


@pytest.fixture(scope="module")
def forge() -> Forge:
    return Forge()


@pytest.fixture(scope="module")
def blocks(forge: Forge) -> list[Block]:
    return forge.blocks()


@pytest.fixture(scope="module")
def small() -> Forge:
    """Few bytes to walk through: one hospital; genesis, accepted, rejected, end."""
    return Forge(count=1)


def codes(report: AuditReport) -> list[str]:
    return [finding.code for finding in report.findings]


def audited(run: Path, forge: Forge, blocks: Sequence[Block]) -> AuditReport:
    return audit_run(forge.write(run, blocks))


def summarise(run: Path, blocks: Sequence[Block], names: Sequence[str] = ("h1",)) -> None:
    """Write what a finished run says of itself."""
    end = {"height": len(blocks) - 1, "chain_head": core_hash(blocks[-1].core).hex()}
    (run / "run.json").write_text(json.dumps({"replicas": dict.fromkeys(names, end)}))


@pytest.mark.parametrize("algorithm", Algorithm)
def test_a_sound_run_is_valid_under_every_algorithm(tmp_path: Path, algorithm: Algorithm) -> None:
    forge = Forge(algorithm=algorithm)
    blocks = forge.blocks()
    names = [*forge.nodes, "h3.twin"]
    report = audit_run(whole(forge.write(tmp_path, blocks), forge, blocks, names))
    assert report.judgement is Judgement.VALID
    assert report.findings == ()
    assert report.exit_status == 0
    assert report.counters.records == 5 * len(blocks)
    assert {each.height for each in report.replicas} == {len(blocks) - 1}
    assert "derive from the scenario's seed" in report.not_ruled_out[0]


def test_the_audit_writes_nothing_into_the_run(
    tmp_path: Path, forge: Forge, blocks: list[Block]
) -> None:
    forge.write(tmp_path, blocks)
    before = {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")}
    audit_run(tmp_path)
    assert {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")} == before


def test_a_round_without_a_candidate_is_recorded_and_valid(tmp_path: Path) -> None:
    forge = Forge(round_count=1)
    blocks = [forge.genesis()]
    state = start(blocks[0])
    for make in (forge.absent, forge.end):
        blocks.append(make(state))
        state = grow(state, blocks[-1])
    run = whole(forge.write(tmp_path, blocks), forge, blocks)
    assert audit_run(run).judgement is Judgement.VALID


# Bytes of the ledger itself: tests.ledger.test_attack_bits


@pytest.mark.campaign
def test_every_changed_byte_of_a_model_is_found(tmp_path: Path, small: Forge) -> None:
    blocks = small.blocks()
    run = small.write(tmp_path, blocks)
    step = stride(3, 1)  # the three models take turns, so each offset is changed in one
    for height, number in ((0, 0), (1, 1), (2, 2)):
        path = BlobStore(run / "blobs").path(sha256(model_bytes(number)))
        path.chmod(0o644)
        whole = path.read_bytes()
        for offset in range(number % step, len(whole), step):
            changed = bytearray(whole)
            changed[offset] ^= 1 << offset % 8
            path.write_bytes(changed)
            report = audit_run(run)
            assert codes(report) == ["BLOB_DIGEST"], offset
            assert report.findings[0].height == height
            assert report.findings[0].file == str(path.relative_to(run))
            assert path.name in report.findings[0].expected
        path.write_bytes(whole)


@pytest.mark.campaign
def test_a_cut_at_any_offset_is_never_valid(tmp_path: Path, small: Forge) -> None:
    blocks = small.blocks()
    run = small.write(tmp_path, blocks)
    path = segment_path(run / "ledger" / "h1", 0)
    whole = path.read_bytes()
    starts = [*_starts(run, "h1"), len(whole)]
    near = {start + step for start in starts[:-1] for step in (-1, 0, 1, HEADER_SIZE)} - {-1}
    sizes = sorted({*range(0, len(whole), 29 * stride(5, 1)), *near, len(whole) - 1})
    for size in sizes:
        path.write_bytes(whole[:size])
        report = audit_run(run)
        torn = size not in starts
        expected = Judgement.VALID_PREFIX if torn else Judgement.INCOMPLETE
        assert report.judgement is expected, size
        assert report.exit_status == 3
        assert any("h1" in sentence for sentence in report.not_ruled_out)
    summarise(run, blocks)
    for size in sizes:
        path.write_bytes(whole[:size])
        report = audit_run(run)
        assert report.exit_status == 1
        assert codes(report) == ["SUMMARY_DIFFERS"]
        assert report.findings[0].node == "h1"


def _starts(run: Path, name: str) -> list[int]:
    records = read_records(run / "ledger" / name)
    return [each.offset for each in records if isinstance(each, StoredRecord)]


@pytest.mark.parametrize(
    "quorum_set",
    [QuorumSet(0, (H1, H2)), QuorumSet(3, (H1, H2)), QuorumSet(1, (H1, H1))],
)
def test_a_quorum_set_that_is_not_sane_is_refused_in_the_genesis(
    tmp_path: Path, quorum_set: QuorumSet
) -> None:
    forge = Forge(quorum_set=lambda _: quorum_set)
    assert codes(audited(tmp_path, forge, [forge.genesis()])) == ["BAD_QUORUM_SET"]


@pytest.mark.parametrize("kind", ["two nodes", "two purposes"])
def test_a_key_that_counts_twice_is_refused_in_the_genesis(tmp_path: Path, kind: str) -> None:
    forge = Forge(algorithm=Algorithm.ML_DSA_44)
    forge.keys[H2] = forge.keys[H1] if kind == "two nodes" else forge.witness_keys[H3]
    assert codes(audited(tmp_path, forge, [forge.genesis()])) == ["BAD_GENESIS"]


def test_a_weakened_quorum_set_in_the_genesis_breaks_the_chain_after_it(
    tmp_path: Path, forge: Forge, blocks: list[Block]
) -> None:
    weak = Forge(quorum_set=lambda nodes: QuorumSet(1, tuple(nodes)))
    report = audited(tmp_path, forge, [weak.genesis(), *blocks[1:]])
    assert codes(report) == ["BAD_CHAIN"]


def test_a_certificate_must_convince_the_owner_of_the_replica(tmp_path: Path) -> None:
    """The islands h1-h2 and h3-h4 trust only themselves: no block convinces both."""
    forge = Forge()
    islands = {H1: (H1, H2), H2: (H1, H2), H3: (H3, H4), H4: (H3, H4)}
    forge.quorum_sets = {node: QuorumSet(2, island) for node, island in islands.items()}
    blocks = forge.blocks()
    report = audit_run(whole(forge.write(tmp_path, blocks), forge, blocks, ["h1", "h3"]))
    by_name = {replica.node: replica.judgement for replica in report.replicas}
    assert by_name == {"h1": Judgement.VALID, "h3": Judgement.INVALID}
    assert {finding.node for finding in report.findings} == {"h3"}


# Replicas against each other, models, the summary


def _fork(forge: Forge, blocks: list[Block], voters: Sequence[NodeId]) -> list[Block]:
    state = state_before(blocks, 1)
    core = forge.core(state, RecordType.ACCEPTED, forge.model(state, model_bytes(2)))
    return [blocks[0], forge.seal(core, accepting=voters, voters=voters)]


def test_a_fork_names_the_voters_that_signed_both(
    tmp_path: Path, forge: Forge, blocks: list[Block]
) -> None:
    forge.write(tmp_path, blocks)
    forge.write_replica(tmp_path, "h4", _fork(forge, blocks, [H2, H3, H4]))
    finding, leader = audit_run(tmp_path).findings
    assert (finding.code, finding.node, finding.height) == ("FORK", "h4", 1)
    assert finding.culprits == ("h2", "h3")
    assert "h2, h3" in str(finding)
    # Somebody proposed both; it voted for one of them alone.
    assert (leader.code, leader.culprits) == ("EQUIVOCATION", ("h1",))


def test_a_culprit_cannot_spoil_the_evidence_of_a_fork_with_a_false_vote(
    tmp_path: Path, forge: Forge, blocks: list[Block]
) -> None:
    forge.write(tmp_path, blocks)
    *common, forked = _fork(forge, blocks, [H2, H3, H4])
    votes = (blocks[1].seal.votes[0], *forked.seal.votes)  # h1 signed it for the other block
    spoiled = Block(forked.core, replace(forked.seal, votes=votes))
    forge.write_replica(tmp_path, "h4", [*common, spoiled])
    forks = [each for each in audit_run(tmp_path).findings if each.code == "FORK"]
    assert [each.culprits for each in forks] == [("h2", "h3")]


def test_a_replica_that_loses_its_blocks_during_the_audit_is_said_to_have_changed(
    tmp_path: Path, forge: Forge, blocks: list[Block]
) -> None:
    """The blocks of a fork are read a second time, when the open file is no longer there."""
    forge.write(tmp_path, blocks)
    forge.write_replica(tmp_path, "h4", _fork(forge, blocks, [H2, H3, H4]))
    segment = segment_path(tmp_path / "ledger" / "h1", 0)
    with pytest.raises(StoreError, match="h1 changed while it was audited"):
        audit_run(tmp_path, progress=lambda _: segment.unlink(missing_ok=True))


def test_models_must_be_there_and_be_what_the_chain_says(
    tmp_path: Path, forge: Forge, blocks: list[Block]
) -> None:
    forge.write(tmp_path, blocks)
    store = BlobStore(tmp_path / "blobs")
    store.path(sha256(model_bytes(1))).unlink()
    (tmp_path / "blobs" / "sha256" / "notes.txt").write_text("mine")
    store.put(b"a file that the chain does not name")
    report = audit_run(tmp_path)
    found = {(finding.code, finding.height) for finding in report.findings}
    assert found == {("BLOB_MISSING", 1)}
    assert report.passed_over == ("blobs/sha256/notes.txt",)


def test_the_summary_is_not_trusted_but_must_not_contradict(
    tmp_path: Path, forge: Forge, blocks: list[Block]
) -> None:
    run = whole(forge.write(tmp_path, blocks), forge, blocks)
    summarise(run, blocks, forge.nodes)
    assert audit_run(run).judgement is Judgement.VALID
    summarise(run, blocks[:-1], forge.nodes)
    assert codes(audit_run(run)) == ["SUMMARY_DIFFERS"] * 4
    summarise(run, blocks, [*forge.nodes, "h5"])
    assert [f.node for f in audit_run(run).findings] == ["h5"]
    (run / "run.json").write_text('{"replicas": null}')
    assert audit_run(run).judgement is Judgement.VALID
    for malformed in ("{", "[]", '{"replicas": 5}', '{"replicas": {"h1": {}}}', "[" * 100_000):
        (run / "run.json").write_text(malformed)
        assert codes(audit_run(run)) == ["SUMMARY_MALFORMED"]


def test_bytes_after_the_end_record_are_a_finding(
    tmp_path: Path, forge: Forge, blocks: list[Block]
) -> None:
    run = forge.write(tmp_path, blocks)
    path = segment_path(run / "ledger" / "h1", 0)
    path.write_bytes(path.read_bytes() + frame(b"more")[: HEADER_SIZE - 2])
    (finding,) = audit_run(run).findings
    assert (finding.code, finding.offset) == ("AFTER_END", path.stat().st_size - HEADER_SIZE + 2)


def test_an_empty_replica_is_incomplete(tmp_path: Path, forge: Forge, blocks: list[Block]) -> None:
    run = forge.write(tmp_path, blocks)
    forge.write_replica(run, "h2", [])
    report = audit_run(run)
    assert report.judgement is Judgement.INCOMPLETE
    assert "h2 contains no block." in report.not_ruled_out


def test_what_is_no_run_is_said_to_be_none(tmp_path: Path) -> None:
    with pytest.raises(StoreError, match="is not a run"):
        audit_run(tmp_path)
    (tmp_path / "ledger").mkdir()
    with pytest.raises(StoreError, match="contains no replica"):
        audit_run(tmp_path)


def test_findings_of_one_replica_are_limited_in_number_not_in_effect(tmp_path: Path) -> None:
    forge = Forge(round_count=120)
    blocks = forge.blocks()
    bare = [blocks[0], *(Block(each.core, Seal()) for each in blocks[1:])]
    report = audited(tmp_path, forge, bare)
    assert len(report.findings) == 100
    assert report.replicas[0].height == 121


@pytest.mark.parametrize(("inside", "typed"), [(".", "h1"), ("h1", "."), ("h1", "../h1")])
def test_the_files_of_a_replica_are_checked_however_its_path_is_typed(
    tmp_path, monkeypatch, inside, typed
):
    forge = Forge()
    forge.write(tmp_path, forge.blocks())
    shutil.rmtree(tmp_path / "blobs" / "sha256")
    findings = audit_run(tmp_path / "ledger" / "h1").findings
    assert findings
    monkeypatch.chdir(tmp_path / "ledger" / inside)
    found = audit_run(Path(typed)).findings
    assert [finding.code for finding in found] == [finding.code for finding in findings]
