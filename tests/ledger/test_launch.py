"""Two runs of one scenario share chain id and keys, but their signatures never combine."""

from dataclasses import replace
from pathlib import Path

import pytest

from tclearn.consensus.statements import Vote
from tclearn.crypto.digest import sha256
from tclearn.ledger.audit import AuditOptions, Judgement, audit_run
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.verify import ForkEvidence, check_evidence, encode_evidence
from tclearn.ledger.format.block import Block, core_hash, written_by
from tclearn.ledger.format.versions import FORMATS
from tests.corpus.attacks import whole
from tests.support.forge import LAUNCH, Forge, model_bytes, start
from tests.vectors.make import two_updates

AGAIN = replace(LAUNCH, nonce=sha256(b"again"))


def two_runs(folder: Path, number: int = 6) -> tuple[Path, Path]:
    """A run, and a replica of another one that accepted another model."""
    first, second = (Forge(format=FORMATS[number], launch=each) for each in (LAUNCH, AGAIN))
    run = whole(folder / "first", first, first.blocks())
    first.write(run, [], [])
    genesis = second.genesis()
    assert core_hash(genesis.core) == core_hash(first.founding)
    second.write(folder / "second", [genesis, second.accepted(start(genesis), model_bytes(2))])
    return run, folder / "second" / "ledger" / "h1"


def test_a_replica_of_another_run_is_named_and_convicts_nobody(tmp_path: Path) -> None:
    run, other = two_runs(tmp_path)
    assert audit_run(run).judgement is Judgement.VALID
    (finding,) = audit_run(run, AuditOptions(copies=(other,))).findings
    assert (finding.code, finding.culprits) == ("GENESIS_DIFFERS", ())
    assert "another run" in finding.found


def test_older_formats_warn_that_two_runs_look_like_a_fork(tmp_path: Path) -> None:
    run, other = two_runs(tmp_path, 5)
    for copies in ((), (other,)):
        notes = audit_run(run, AuditOptions(copies=copies)).not_ruled_out
        assert any("another run" in each for each in notes) is bool(copies)


def test_evidence_needs_both_signatures_from_one_launch() -> None:
    first, second = Forge(), Forge(launch=AGAIN)
    votes = first.nodes[0], Vote(1, sha256(b"a")), Vote(1, sha256(b"b"))
    pairs = [
        [
            ForkEvidence(by.decided(1, by.voters), by.decided(2, by.voters))
            for by in (first, second)
        ],
        [by.equivocation(*votes) for by in (first, second)],
        [two_updates(by, by.decided(1, by.voters)) for by in (first, second)],
    ]
    for ours, theirs in pairs:
        assert check_evidence(ours, first.genesis()).culprits
        for by in (first, second):
            with pytest.raises(Violation, match="BAD_SIGNATURE"):
                check_evidence(replace(ours, second=theirs.second), by.genesis())


def test_evidence_counts_beside_a_replica_of_another_launch(tmp_path: Path) -> None:
    """A culprit cannot hide the run's evidence by putting another launch first."""
    forge, other = Forge(), Forge(launch=AGAIN)
    other.write(tmp_path, other.blocks(), ["h1"])
    forge.write(tmp_path, forge.blocks(), ["h2", "h3", "h4"])
    evidence = forge.equivocation(forge.nodes[0], Vote(1, sha256(b"a")), Vote(1, sha256(b"b")))
    (tmp_path / "evidence").mkdir()
    (tmp_path / "evidence" / "one.cbor").write_bytes(encode_evidence(evidence))
    assert [each.node for each in audit_run(tmp_path).recorded] == ["h1"]


@pytest.mark.parametrize(
    "change", [{"nonce": sha256(b"")}, {"sources": sha256(b"")}, {"environment": {"forge": "2"}}]
)
def test_every_part_of_the_launch_is_signed(tmp_path: Path, change: dict) -> None:
    forge = Forge()
    genesis, *rest = forge.blocks()
    edited = Block(genesis.core, replace(genesis.seal, launch=replace(LAUNCH, **change)))
    codes = {each.code for each in audit_run(forge.write(tmp_path, [edited, *rest])).findings}
    assert "BAD_POSSESSION" in codes


def test_the_launch_names_the_sources() -> None:
    genesis = Forge().genesis()
    assert written_by(genesis, LAUNCH.sources)
    assert not written_by(genesis, sha256(b"other sources"))
