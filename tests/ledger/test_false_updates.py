"""The default audit convicts the authors of false updates that stand in blocks."""

from dataclasses import replace

from tclearn.ledger.audit import audit_run
from tclearn.ledger.evidence.files import decode_evidence, encode_evidence
from tclearn.ledger.evidence.verify import check_evidence
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.seal import NodeSeal
from tests.support.forge import Forge, model_bytes, small_rule, start

AUTHOR = "h4"
"""It neither leads nor votes, so only its updates can convict it."""


def forked(forge):
    """Two blocks of slot 1, each with another update of the author."""
    state = start(forge.genesis())
    return [forge.rejected(state, model_bytes(number), AUTHOR) for number in (1, 2)]


def convictions(folder, forge, *blocks):
    """The codes that convict the author, if each replica has one of these blocks."""
    genesis = forge.genesis()
    for name, block in zip(forge.nodes, blocks, strict=False):
        forge.write(folder, [genesis, block], [name])
    report = audit_run(folder)
    findings = [each for each in report.findings if AUTHOR in each.culprits]
    for each in findings:
        file = encode_evidence(report.evidence[each.evidence])
        assert check_evidence(decode_evidence(file), genesis).culprits == (AUTHOR,)
    return [each.code for each in findings]


def test_two_updates_on_the_branches_of_a_fork_convict_their_author(tmp_path):
    forge = Forge()
    assert convictions(tmp_path, forge, *forked(forge)) == ["UPDATES"]


def test_one_update_on_both_branches_does_not(tmp_path):
    forge = Forge()
    first, _ = forked(forge)
    other = forge.seal(replace(first.core, time_us=first.core.time_us + 1), accepting=())
    assert convictions(tmp_path, forge, first, other) == []


def test_a_forged_signature_neither_convicts_nor_hides_a_real_one(tmp_path):
    forge = Forge()
    first, second = forked(forge)
    stolen = (NodeSeal(AUTHOR, second.seal.attestations[0].signature),)
    forged = replace(first, seal=replace(first.seal, attestations=stolen))
    assert convictions(tmp_path / "forged", forge, forged, second) == []
    assert convictions(tmp_path / "both", forge, forged, second, first) == ["UPDATES"]


def test_a_false_proof_in_a_block_convicts_its_author(tmp_path):
    forge = Forge(norm=small_rule())
    state = start(forge.genesis())
    candidate = forge.model(state, model_bytes(1), AUTHOR)
    entry = replace(candidate.updates[0], proof=forge.keep(b"no proof"))
    core = forge.core(state, RecordType.REJECTED, replace(candidate, updates=(entry,)))
    assert convictions(tmp_path, forge, forge.seal(core, accepting=())) == ["NORM"]
