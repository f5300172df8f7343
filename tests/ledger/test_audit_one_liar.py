"""What one hospital writes alone into its own folders convicts nobody else, and clears nobody."""

import shutil
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.consensus.statements import Vote
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.audit import AuditOptions, AuditReport, Judgement, Level, Resume, audit_run
from tclearn.ledger.audit.attribution import list_proven_faults
from tclearn.ledger.audit.evidence_files import EVIDENCE_FILES_MAX
from tclearn.ledger.audit.finding import EvidenceSource
from tclearn.ledger.errors import StoreError
from tclearn.ledger.evidence.verify import encode_evidence
from tclearn.ledger.format.block import Block, RecordType, core_hash, encode_block
from tclearn.ledger.format.body import candidate_digest
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.checkpoint import format_note
from tclearn.ledger.format.notice import Action, EvidenceNotice, Misconduct, Notice, membership
from tclearn.ledger.format.seal import Seal
from tclearn.ledger.state import ChainState
from tclearn.ledger.transparency.anchor import Anchor
from tests.corpus.attacks import (
    Scene,
    cosigned,
    head,
    put_blob,
    resealed,
    staged,
    whole,
    write_segment,
)
from tests.corpus.faces import verdicts_in_two_replicas
from tests.corpus.seals import convicted as recorded
from tests.support.forge import ROW_COUNT, Forge, grow, model_bytes, start

pytestmark = pytest.mark.slow

H1, H2, H3, H4, H5 = (NodeId(f"h{number}") for number in range(1, 6))
HONEST = (H1, H2, H3)


def alone(forge: Forge, notice: Notice) -> tuple[list[Block], ChainState]:
    """A chain with a notice that nobody has signed."""
    genesis = forge.genesis()
    state = start(genesis)
    exhibit = sha256(b"no file") if isinstance(notice, EvidenceNotice) else None
    block = Block(forge.notice(state, notice).core, Seal(exhibit=exhibit))
    state = replace(grow(state, block), voters=HONEST)
    forge.follow(state)
    return [genesis, block], state


def named(report: AuditReport) -> set[str]:
    return {each.node for each in list_proven_faults(report.findings, report.recorded)}


def convicted(run: Path, level: Level = Level.L3, anchor: Anchor | None = None) -> set[str]:
    return named(audit_run(run, AuditOptions(level=level, anchor=anchor)))


def of(forge: Forge) -> Anchor:
    """An anchor that names the chain of a coalition, and no replica."""
    return Anchor(core_hash(forge.genesis().core), ())


def accuse(run: Path, forge: Forge, node: NodeId, name: str = "x") -> None:
    """Put a file of evidence among those that were kept."""
    lie = forge.equivocation(node, Vote(3, sha256(b"a")), Vote(3, sha256(b"b")))
    (run / "evidence").mkdir(exist_ok=True)
    (run / "evidence" / f"{name}.cbor").write_bytes(encode_evidence(lie))


def two_faces(forge: Forge, run: Path, liar: str, signer: NodeId, notice: Notice) -> None:
    """What the signer says twice stands in two folders of the liar."""
    blocks, state = alone(forge, notice)
    core = forge.accepted(state, model_bytes(1)).core
    judged = candidate_digest(forge.model(state, model_bytes(1)))
    for name, accept in ((liar, True), (f"{liar}.twin", False)):
        said = forge.verdict(core, signer, judged, accept=accept)
        forge.write_replica(run, name, [*blocks, Block(core, Seal(verdicts=(said,)))])


def replace_key(forge: Forge, node: NodeId) -> Notice:
    return membership(Action.REPLACE, node, "", forge.member(node, 7))


# Keys and members


@pytest.mark.parametrize("liar", [H1, H4])
def test_a_key_that_a_liar_gave_to_another_convicts_nobody(tmp_path: Path, liar: NodeId) -> None:
    forge = Forge()
    forge.write(tmp_path, forge.blocks(), [each for each in (*HONEST, H4) if each != liar])
    two_faces(forge, tmp_path, liar, H2, replace_key(forge, H2))
    assert convicted(tmp_path) == set()


def test_nor_does_it_where_an_earlier_audit_is_trusted(tmp_path: Path) -> None:
    """Seals are not verified again up to where the earlier audit ended."""
    forge = Forge(round_count=5)
    forge.write(tmp_path, forge.blocks(), [*HONEST, H4])
    resume = {
        each.node: Resume(each.size, Digest(bytes.fromhex(each.root)), "old.json")
        for each in audit_run(tmp_path).replicas
    }
    shutil.rmtree(tmp_path / "ledger" / H4)
    two_faces(forge, tmp_path, H4, H2, replace_key(forge, H2))
    report = audit_run(tmp_path, AuditOptions(resume=resume))
    assert named(report) == set()
    assert "ROLLED_BACK" in {each.code for each in report.findings if each.node == H4}


def test_a_member_that_only_a_liar_knows_does_not_stop_the_audit(tmp_path: Path) -> None:
    forge = Forge()
    forge.write(tmp_path, forge.blocks(), HONEST)
    notice = replace(membership(Action.JOIN, H5, "", forge.member(H5)), remaining=ROW_COUNT)
    two_faces(forge, tmp_path, H4, H5, notice)
    report = audit_run(tmp_path)
    assert named(report) == set()
    assert H5 not in report.missing


def test_nor_does_one_that_proposes_two_models(tmp_path: Path) -> None:
    forge = Forge(round_count=9)
    forge.write(tmp_path, forge.blocks(), HONEST)
    notice = replace(membership(Action.JOIN, H5, "", forge.member(H5)), remaining=ROW_COUNT)
    blocks, state = alone(forge, notice)
    while state.leader != H5:
        blocks.append(Block(forge.absent(state).core, Seal()))
        state = replace(grow(state, blocks[-1]), voters=(*HONEST, H4))
    for name, number in ((H4, 1), ("h4.twin", 2)):
        proposed = forge.accepted(state, model_bytes(number))
        said = Seal(proposal=proposed.seal.proposal)
        forge.write_replica(tmp_path, name, [*blocks, Block(proposed.core, said)])
    report = audit_run(tmp_path)
    assert named(report) == set()
    assert {each.height for each in report.replicas if H4 in each.node} == {len(blocks)}


@pytest.mark.parametrize("own_genesis", [False, True])
def test_the_longest_replica_does_not_say_whose_keys_count(
    tmp_path: Path, own_genesis: bool
) -> None:
    forge = Forge()
    forge.write(tmp_path, forge.blocks(), HONEST)
    if own_genesis:
        forge = Forge(label="another", round_count=5)
        forge.write(tmp_path, forge.blocks(), [H4])
    else:
        blocks, state = alone(forge, replace_key(forge, H1))
        for _ in range(5):
            blocks.append(Block(forge.absent(state).core, Seal()))
            state = grow(state, blocks[-1])
        forge.write_replica(tmp_path, H4, blocks)
    accuse(tmp_path, forge, H1)
    assert convicted(tmp_path) == set()


def test_a_key_that_was_given_up_convicts_nobody_of_later_slots(tmp_path: Path) -> None:
    """Whoever found it shows a replica that ends before the change."""
    forge = Forge()
    thief = replace(forge, keys=dict(forge.keys))
    genesis = forge.genesis()
    blocks = [genesis, forge.notice(start(genesis), replace_key(forge, H2))]
    state = grow(start(genesis), blocks[-1])
    forge.follow(state)
    blocks += [forge.absent(state)]
    forge.write(tmp_path, blocks, HONEST)
    forge.write_replica(tmp_path, H4, blocks[:1])
    accuse(tmp_path, thief, H2)
    assert convicted(tmp_path) == set()
    accuse(tmp_path, forge, H2)
    assert convicted(tmp_path) == {H2}


# Chains


def test_no_count_of_folders_says_which_chain_is_true(tmp_path: Path) -> None:
    """A liar writes another run into its own folder and those of members that it has made up."""
    good, bad = Forge(), Forge(count=9, label="bad")
    good.write(tmp_path, good.blocks(), HONEST)
    accuse(tmp_path, good, H4, "genuine")
    assert convicted(tmp_path) == {H4}
    bad.write(tmp_path, bad.blocks(), [H4, "h5", "h6", "h7", "h8"])
    accuse(tmp_path, bad, H1)
    report = audit_run(tmp_path)
    assert named(report) == set()
    assert report.judgement is Judgement.INVALID
    assert any("an anchor would name it" in each for each in report.not_ruled_out)
    assert convicted(tmp_path, anchor=of(good)) == {H4}


def test_an_invented_chain_does_not_convict_a_hospital_whose_folder_is_missing(
    tmp_path: Path,
) -> None:
    good, bad = Forge(), Forge(label="bad")
    good.write(tmp_path, good.blocks(), ["h2", "h3"])
    bad.write(tmp_path, bad.blocks(), [H4])
    accuse(tmp_path, bad, H1)
    assert convicted(tmp_path) == set()


def test_who_begins_its_replica_anew_is_named_only_by_an_anchor(tmp_path: Path) -> None:
    forge = Forge()
    scene = staged(tmp_path / "run", forge, tuple(forge.blocks()), verdicts_in_two_replicas)
    write_segment(scene.run / "ledger" / H4, [encode_block(Forge(label="x").genesis())])
    report = audit_run(scene.run)
    assert named(report) == set()
    assert any("an anchor would name it" in each for each in report.not_ruled_out)
    assert convicted(scene.run, anchor=of(forge)) == {H4}
    shutil.rmtree(scene.run / "ledger" / H4)
    report = audit_run(scene.run)
    assert named(report) == {H4}
    assert report.missing == (H4,)


def test_a_fork_does_not_convict_a_hospital_of_another_chain(tmp_path: Path) -> None:
    forge = Forge()
    fork = forge.fork((H1, H2, H3), (H2, H3, H4))
    forge.write(tmp_path, [forge.genesis(), fork.first], [H1, H2])
    forge.write(tmp_path, [forge.genesis(), fork.second], [H4])
    write_segment(tmp_path / "ledger" / H3, [encode_block(Forge(label="x").genesis())])
    (finding,) = (finding for finding in audit_run(tmp_path).findings if finding.code == "FORK")
    assert finding.culprits == (H2,)


def test_a_replica_without_votes_judges_no_equivocation(tmp_path: Path) -> None:
    forge = Forge()
    scene = staged(tmp_path, forge, tuple(forge.blocks()), verdicts_in_two_replicas)
    scene.put([resealed(block, votes=()) for block in scene.blocks], H1)
    findings = audit_run(scene.run).findings
    assert {finding.judged_by for finding in findings if finding.culprits} == {H2}


def told_twice(forge: Forge, run: Path, height: int, *names: tuple[str, bool]) -> None:
    """h4 judges the candidate of a height in one way for some replicas, and not for others."""
    blocks = forge.blocks()
    core = blocks[height].core
    assert isinstance(core.body, ModelCandidate)
    for name, accept in names:
        said = forge.verdict(core, H4, candidate_digest(core.body), accept=accept)
        seen = resealed(blocks[height], verdicts=(*blocks[height].seal.verdicts, said))
        forge.write_replica(run, name, [*blocks[:height], seen, *blocks[height + 1 :]])


def test_lies_on_a_chain_of_its_own_do_not_count_towards_the_limit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tclearn.ledger.audit.equivocation.FINDING_COUNT_MAX", 1)
    good, bad = Forge(), Forge(label="bad")
    told_twice(good, tmp_path, 2, (H1, True), (H2, True), (H3, False))
    told_twice(bad, tmp_path, 1, (H4, True), ("h4.twin", False))
    report = audit_run(tmp_path, AuditOptions(anchor=of(good)))
    assert [each.height for each in report.findings if each.culprits == (H4,)] == [2]


# Records of evidence


@pytest.mark.parametrize("level", [Level.L2, Level.L3])
@pytest.mark.parametrize("culprit", [H4, H1])
def test_a_record_that_nobody_signed_neither_clears_nor_convicts(
    tmp_path: Path, culprit: NodeId, level: Level
) -> None:
    forge = Forge()
    scene = staged(tmp_path / "run", forge, tuple(forge.blocks()), verdicts_in_two_replicas)
    assert convicted(scene.run, level) == {H4}
    shutil.rmtree(scene.run / "ledger" / H4)
    notice = EvidenceNotice(Misconduct.EQUIVOCATION, (culprit,), sha256(b"x"))
    forge.write_replica(scene.run, H4, alone(forge, notice)[0])
    report = audit_run(scene.run, AuditOptions(level=level))
    assert named(report) == {H4}
    assert "BLOB_MISSING" not in {each.code for each in report.findings}  # it names nothing


def test_who_trusts_itself_alone_convicts_nobody_by_a_record(tmp_path: Path) -> None:
    """It is a quorum of its own, and nobody else trusts it."""
    forge = Forge()
    forge.quorum_sets[H4] = QuorumSet(1, (H4,))
    forge.write(tmp_path, forge.blocks(), HONEST)
    blocks = [forge.genesis()]
    state = start(blocks[0])
    while blocks[-1].core.type is not RecordType.EVIDENCE:
        mine = state.leader == H4
        notice = EvidenceNotice(Misconduct.EQUIVOCATION, (H1,), sha256(b"x")) if mine else None
        core = forge.core(state, RecordType.EVIDENCE if mine else RecordType.REJECTED, notice)
        blocks.append(forge.seal(core, accepting=(H4,) if mine else (), voters=(H4,)))
        state = grow(state, blocks[-1])
    forge.write_replica(tmp_path, H4, blocks)
    assert convicted(tmp_path, Level.L2) == convicted(tmp_path) == set()


@pytest.fixture
def dealt_with(tmp_path: Path) -> Scene:
    """The coalition has recorded evidence against h4."""
    forge = Forge()
    scene = staged(tmp_path, forge, forge.blocks())
    blocks = recorded(scene, H4)
    scene.put_blobs()
    whole(scene.run, forge, blocks, HONEST)
    return replace(scene, blocks=tuple(blocks))


@pytest.mark.parametrize("exhibit", [b"no evidence", None])
def test_a_record_that_names_another_file_clears_nobody(
    dealt_with: Scene, exhibit: bytes | None
) -> None:
    """No signature covers the name of the file; the liar's folder may come first."""
    genesis, record = dealt_with.blocks
    file = sha256(b"a file that is nowhere") if exhibit is None else sha256(exhibit)
    if exhibit is not None:
        put_blob(dealt_with.run, exhibit)
    dealt_with.put([genesis, resealed(record, exhibit=file)], "a")
    dealt_with.put([genesis, resealed(record, exhibit=file)], H4)
    (told,) = audit_run(dealt_with.run).recorded
    assert (told.node, told.proof) == (H4, EvidenceSource.RECORD)


def test_a_damaged_genesis_in_the_first_replica_clears_nobody(dealt_with: Scene) -> None:
    genesis, record = dealt_with.blocks
    dealt_with.put([resealed(genesis, possessions=()), record], H1)
    report = audit_run(dealt_with.run)
    assert [fault.node for fault in report.recorded] == [H4]
    assert "BAD_EXHIBIT" not in {finding.code for finding in report.findings}


def test_a_record_with_another_name_in_it_clears_nobody(dealt_with: Scene) -> None:
    genesis, record = dealt_with.blocks
    assert isinstance(record.core.body, EvidenceNotice)
    other = replace(record.core, body=replace(record.core.body, culprits=(H1,)))
    dealt_with.put([genesis, Block(other, record.seal)], H4)
    assert convicted(dealt_with.run) == {H4}


@pytest.mark.parametrize("level", [Level.L2, Level.L3])
def test_where_the_file_of_a_record_is_gone_its_hospital_is_excluded_and_not_convicted(
    dealt_with: Scene, level: Level
) -> None:
    exhibit = dealt_with.blocks[1].seal.exhibit
    assert exhibit is not None
    put_blob(dealt_with.run, b"other", exhibit)
    report = audit_run(dealt_with.run, AuditOptions(level=level))
    assert [(each.node, each.replica) for each in report.excluded] == [(H4, H1)]
    assert named(report) == set()


def test_a_hospital_that_a_file_convicts_is_not_also_listed_as_excluded(dealt_with: Scene) -> None:
    put_blob(dealt_with.run, b"other", dealt_with.blocks[1].seal.exhibit)
    accuse(dealt_with.run, dealt_with.forge, H4)
    report = audit_run(dealt_with.run)
    assert named(report) == {H4}
    assert report.excluded == ()


# Files of evidence


def test_junk_before_evidence_hides_none(tmp_path: Path) -> None:
    forge = Forge()
    forge.write(tmp_path, forge.blocks(), HONEST)
    accuse(tmp_path, forge, H4, "1-h4")
    for number in range(EVIDENCE_FILES_MAX):
        (tmp_path / "evidence" / f"0{number:04}.cbor").touch()
    report = audit_run(tmp_path)
    assert named(report) == {H4}
    assert any("1000 files prove nothing" in each for each in report.not_ruled_out)


def test_files_of_evidence_that_nobody_looked_at_are_said_to_be(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tclearn.ledger.audit.evidence_files.EVIDENCE_FILES_MAX", 2)
    forge = Forge()
    whole(forge.write(tmp_path, forge.blocks()), forge, forge.blocks())
    for name in ("a", "b", "c"):
        accuse(tmp_path, forge, H4, name)
    report = audit_run(tmp_path)
    assert report.judgement is Judgement.INCOMPLETE
    assert any("1 file in evidence/" in each for each in report.not_ruled_out)


# Replicas that cannot be judged, and trifles


def no_file(replica: Path) -> None:
    (replica / "00000000.seg").mkdir(parents=True)


def another_version(replica: Path) -> None:
    payload = encode_block(Forge().genesis())
    place = payload.index(b"version") + len(b"version")
    write_segment(replica, [payload[:place] + b"\x17" + payload[place + 1 :]])


def guard_that_is_a_folder(replica: Path) -> None:
    write_segment(replica, [encode_block(Forge().genesis())])
    (replica / "signstate").mkdir()


@pytest.mark.parametrize(
    ("spoil", "code"),
    [
        (no_file, "UNREADABLE"),
        (another_version, "BAD_VERSION"),
        (guard_that_is_a_folder, "UNREADABLE"),
    ],
)
def test_a_replica_that_cannot_be_judged_does_not_end_the_audit(
    tmp_path: Path, spoil: Callable[[Path], None], code: str
) -> None:
    forge = Forge()
    scene = staged(tmp_path / "run", forge, tuple(forge.blocks()), verdicts_in_two_replicas)
    shutil.rmtree(scene.run / "ledger" / H4)
    spoil(scene.run / "ledger" / H4)
    report = audit_run(scene.run)
    assert named(report) == {H4}
    assert [each.code for each in report.findings if each.node == H4 and not each.culprits] == [
        code
    ]
    for name in HONEST:
        shutil.rmtree(scene.run / "ledger" / name)
    if spoil is not guard_that_is_a_folder:
        with pytest.raises(StoreError):  # nothing is left that could be judged
            audit_run(scene.run)


def test_a_line_of_a_foreign_witness_makes_no_replica_less_true(tmp_path: Path) -> None:
    good, bad = Forge(), Forge(label="bad")
    blocks = good.blocks()
    whole(good.write(tmp_path, blocks), good, blocks, HONEST)
    for name in HONEST:
        note = format_note(cosigned(good, head(blocks, name), [name]))
        last = note.splitlines(keepends=True)[-1]
        foreign = last.replace(last.split()[1], b"witness.example/1")
        (tmp_path / "ledger" / name / "checkpoint").write_bytes(note + foreign)
    bad.write(tmp_path, bad.blocks(), [H4])
    accuse(tmp_path, good, H4, "good")
    accuse(tmp_path, bad, H1, "bad")
    assert "UNKNOWN_SIGNER" in {each.code for each in audit_run(tmp_path).findings}
    assert convicted(tmp_path) == set()
    assert convicted(tmp_path, anchor=of(good)) == {H4}


def test_run_json_accuses_nobody_in_the_words_of_the_audit(tmp_path: Path) -> None:
    forge = Forge()
    forge.write(tmp_path, forge.blocks(), HONEST)
    (tmp_path / "run.json").write_text('{"replicas": null, "accused": {"h1": ["x"]}}')
    (finding,) = audit_run(tmp_path).findings
    assert "expected evidence for what run.json says against h1, found none" in str(finding)
