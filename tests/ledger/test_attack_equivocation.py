"""Hospitals that told some one thing and others another: the replicas together convict them."""

import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from tclearn.cli.commands.audit import audit as audit_command
from tclearn.cli.commands.audit import evidence as evidence_command
from tclearn.cli_toolkit.output import show
from tclearn.consensus.statements import Verdict
from tclearn.ledger.audit import AuditOptions, Judgement, Level, audit_run
from tclearn.ledger.audit.attribution import list_proven_faults
from tclearn.ledger.errors import StoreError
from tclearn.ledger.evidence.verify import check_evidence
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.seal import VerdictSeal
from tests.corpus.attacks import H2, Scene, resealed, staged, whole, write_segment
from tests.corpus.faces import (
    replica_copied_without_its_head,
    told,
    verdicts_in_two_replicas,
    votes_in_two_replicas,
)
from tests.corpus.seals import convicted
from tests.support.forge import Forge, grow, start
from tests.support.systems import needs_links, split_command


@pytest.fixture(scope="module")
def forge() -> Forge:
    return Forge()


@pytest.fixture(scope="module")
def blocks(forge: Forge) -> tuple[Block, ...]:
    return tuple(forge.blocks())


@pytest.fixture
def scene(tmp_path: Path, forge: Forge, blocks: tuple[Block, ...]) -> Scene:
    """h1 and h2 heard one thing of h4, h3 and h4 keep another."""
    return staged(tmp_path / "run", forge, blocks, verdicts_in_two_replicas)


def test_each_replica_is_sound_and_together_they_convict(scene: Scene) -> None:
    for name in scene.forge.nodes:
        assert audit_run(scene.run / "ledger" / name).judgement is Judgement.VALID
    report = audit_run(scene.run)
    assert report.judgement is Judgement.INVALID
    assert [(each.code, each.height) for each in report.findings] == [
        ("EQUIVOCATION", 1),
        ("EQUIVOCATION", 2),
    ]
    (charge,) = list_proven_faults(report.findings, report.recorded)
    assert (charge.node, charge.code, charge.heights) == ("h4", "EQUIVOCATION", (1, 2))
    assert charge.evidence is not None
    assert check_evidence(report.evidence[charge.evidence], scene.blocks[0]).culprits == ("h4",)


def test_two_ballots_for_one_record_convict_the_voter(
    tmp_path: Path, forge: Forge, blocks: tuple[Block, ...]
) -> None:
    report = audit_run(staged(tmp_path, forge, blocks, votes_in_two_replicas).run)
    (finding,) = report.findings
    assert (finding.code, finding.height, finding.culprits) == ("EQUIVOCATION", 1, ("h1",))


def test_a_copy_that_its_owner_never_signed_is_named(
    tmp_path: Path, forge: Forge, blocks: tuple[Block, ...]
) -> None:
    report = audit_run(staged(tmp_path, forge, blocks, replica_copied_without_its_head).run)
    assert report.judgement is Judgement.INCOMPLETE
    assert any("h4 is byte-identical to h1" in said for said in report.not_ruled_out)


def test_below_the_level_of_signatures_nobody_is_convicted(scene: Scene) -> None:
    report = audit_run(scene.run, AuditOptions(level=Level.L1))
    assert report.findings == ()


def test_a_forged_verdict_convicts_nobody_and_hides_nobody(
    scene: Scene, forge: Forge, blocks: tuple[Block, ...]
) -> None:
    """What h1 holds is made up: it comes first, and the two true ones still contradict."""
    whole(scene.run, forge, told(forge, blocks, contrary=True, signed=False), ["h1"])
    report = audit_run(scene.run)
    assert {each.culprits for each in report.findings if each.code == "EQUIVOCATION"} == {("h4",)}
    for name in ("h3", "h4"):
        whole(scene.run, forge, told(forge, blocks), [name])
    report = audit_run(scene.run)
    assert {each.code for each in report.findings} == {"BAD_VERDICT_SIGNATURE"}
    assert not any(each.culprits for each in report.findings)


def test_a_liar_cannot_escape_by_spoiling_its_own_copy_of_the_signature(scene, forge, blocks):
    whole(scene.run, forge, told(forge, blocks, contrary=True, signed=False), ["h4"])
    report = audit_run(scene.run)
    (charge,) = list_proven_faults(report.findings, report.recorded)
    assert charge.heights == (1, 2)
    assert check_evidence(report.evidence[charge.evidence], blocks[0]).culprits == ("h4",)


def test_whom_the_chain_convicts_is_named_and_no_finding(tmp_path: Path, forge: Forge) -> None:
    """The coalition dealt with it: that its lies stand in the seals as well is no news."""
    scene = staged(tmp_path, forge, forge.blocks())
    genesis, evidence = convicted(scene, H2)
    scene.put_blobs()
    state = grow(start(genesis), evidence)
    absent = forge.absent(state)
    first, second = (
        [genesis, evidence, resealed(absent, verdicts=(seal, *absent.seal.verdicts[2:]))]
        for seal in (absent.seal.verdicts[1], late(forge, absent))
    )
    whole(scene.run, forge, first, ["h1", "h2"])
    whole(scene.run, forge, second, ["h3", "h4"])
    report = audit_run(scene.run)
    assert report.findings == ()
    (recorded,) = report.recorded
    assert (recorded.node, recorded.code, recorded.height) == ("h2", "EQUIVOCATION", 1)
    path = scene.run / recorded.file
    assert show(evidence_command(path, scene.segment)) == 0
    path.unlink()
    assert audit_run(scene.run).recorded == ()


def late(forge: Forge, absent: Block) -> VerdictSeal:
    """What h2 says of the same slot to others."""
    seal = absent.seal.verdicts[1]
    assert seal.node == H2
    said = Verdict(absent.core.slot, seal.candidate, False, "deadline", ())
    signature = forge.sign(H2, said, absent.core.chain)
    return replace(seal, reason="deadline", scores=(), signature=signature)


# What a person reads


@pytest.mark.parametrize("suffix", ["md", "html"])
def test_a_report_says_who_and_how_anybody_can_check_it(
    scene: Scene, tmp_path: Path, capsys: pytest.CaptureFixture[str], suffix: str
) -> None:
    path = tmp_path / f"the report.{suffix}"
    assert show(audit_command(scene.run, report=path, verbose=True)) == 1
    printed = capsys.readouterr().out
    text = path.read_text()
    assert "<script" not in text
    assert "INVALID" in text
    for said in (printed, text):
        assert "h4: EQUIVOCATION, heights 1 to 2" in said
        assert said.count("EQUIVOCATION 2 times") == 1
        assert "No external anchor" in said
    command = next(line for line in printed.splitlines() if "tclearn evidence" in line)
    _, _, file, _, genesis = split_command(command)
    capsys.readouterr()
    assert show(evidence_command(Path(file), Path(genesis))) == 0
    assert "convicted by their own signatures: h4" in capsys.readouterr().out


def test_every_path_of_a_finding_can_be_given_to_a_program(
    scene: Scene, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    moved = tmp_path / "a run; of mine"
    shutil.move(scene.run, moved)
    show(audit_command(moved, verbose=True))
    printed = capsys.readouterr().out
    found = re.search(r"""first in ('[^']*'|"[^"]*"), block""", printed)
    assert found is not None
    assert Path(*split_command(found[1])).is_file()


# One replica alone


def test_a_replica_that_was_taken_elsewhere_is_audited_as_far_as_its_files_go(
    scene: Scene, tmp_path: Path
) -> None:
    alone = Path(shutil.copytree(scene.run / "ledger" / "h1", tmp_path / "taken" / "h1"))
    report = audit_run(alone)
    assert report.judgement is Judgement.INCOMPLETE
    assert any("evidence files" in sentence for sentence in report.not_ruled_out)
    report = audit_run(alone, AuditOptions(level=Level.L2))
    assert report.judgement is Judgement.VALID
    assert any("Only one replica" in sentence for sentence in report.not_ruled_out)
    with pytest.raises(StoreError, match="needs the directory of the run"):
        show(audit_command(alone, level="L4"))


def test_a_replica_that_is_compared_with_another_is_not_said_to_be_the_only_one(scene, tmp_path):
    mine, theirs = (
        Path(shutil.copytree(scene.run / "ledger" / name, tmp_path / "taken" / name))
        for name in ("h1", "h4")
    )
    report = audit_run(mine, AuditOptions(level=Level.L2, copies=(theirs,)))
    assert {each.culprits for each in report.findings if each.code == "EQUIVOCATION"} == {("h4",)}
    assert not any("Only one replica" in sentence for sentence in report.not_ruled_out)
    assert any("Only the given replicas" in sentence for sentence in report.not_ruled_out)


@needs_links
def test_a_link_does_not_stand_in_for_a_replica(scene: Scene) -> None:
    ledger = scene.run / "ledger"
    shutil.rmtree(ledger / "h2")
    (ledger / "h2").symlink_to("h1")
    with pytest.raises(StoreError, match=r"is a link; give the replica itself: .*/h1"):
        audit_run(ledger / "h2")


def test_a_replica_alone_without_a_head_is_incomplete(
    tmp_path: Path, forge: Forge, blocks: tuple[Block, ...]
) -> None:
    scene = staged(tmp_path, forge, blocks)
    write_segment(scene.segment.parent, [])
    scene.put(blocks)
    assert audit_run(scene.segment.parent).judgement is Judgement.INCOMPLETE
