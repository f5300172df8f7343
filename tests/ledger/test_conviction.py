"""Only verified evidence makes a conviction, and verdicts that contradict themselves are such."""

import ast
import shutil
from dataclasses import replace

import pytest

from tclearn.ledger.audit import audit_run
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.files import FalseVerdict, decode_evidence, encode_evidence
from tclearn.ledger.evidence.verdicts import find_contradiction
from tclearn.ledger.evidence.verify import Conviction, check_evidence
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.notice import Misconduct
from tclearn.ledger.format.versions import FORMATS
from tclearn.simulation.runs.stored.walk import walk
from tests.support.places import ROOT
from tests.support.program import one_object, tclearn
from tests.support.recorded import recorded

COLLUDERS = """
scenario: colluders
rounds: 3
hospitals: 5
signature: Ed25519
protocol: {name: scp, rule: majority}
model: {kind: logistic}
training: {epochs: 1}
faults:
  - {kind: poison, hospital: hospital-3, attack: sign-flip, factor: 20}
  - {kind: collude, hospitals: [hospital-3, hospital-4, hospital-5]}
"""
BIASED = (
    "faults=[{kind: poison, hospital: hospital-3, attack: sign-flip, factor: 20},"
    " {kind: bias, hospital: hospital-1, verdict: accept},"
    " {kind: bias, hospital: hospital-2, verdict: reject}]"
)


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    return recorded(
        tmp_path_factory.mktemp("colluders"),
        "expect.containment=any",
        "expect.validity=any",
        text=COLLUDERS,
    )


@pytest.fixture(scope="module")
def blocks(run):
    return [each.block for each in walk(run / "ledger" / "hospital-1")]


@pytest.mark.slow
def test_only_one_module_names_the_means_to_make_a_conviction():
    """Annotations may name the class; nothing else may call it, extend it or take its token."""
    makers = set()
    for path in (*(ROOT / "src/tclearn").rglob("*.py"), *(ROOT / "ledger").rglob("*.py")):
        text = path.read_text("utf-8")
        for node in ast.walk(ast.parse(text)) if "onvict" in text or "_VERIFIED" in text else ():
            used = [node.func] if isinstance(node, ast.Call) else getattr(node, "bases", [])
            names = {ast.unparse(each).rpartition(".")[2] for each in used}
            is_private = isinstance(node, ast.alias) and node.name in ("_VERIFIED", "_convict")
            if "Conviction" in names or is_private:
                makers.add(path.resolve())
    assert makers == {(ROOT / "ledger/evidence/verify.py").resolve()}


def test_a_conviction_can_be_neither_made_nor_widened_elsewhere(blocks):
    with pytest.raises(TypeError, match="only check_evidence"):
        Conviction(Misconduct.FORK, 1, ("hospital-1",), "", False, object())
    conviction = check_evidence(FalseVerdict(blocks[3], "hospital-4"), blocks[0])
    with pytest.raises((TypeError, ValueError)):
        replace(conviction, culprits=("hospital-1",))
    assert conviction.limit_to(["hospital-1"]).culprits == ()


def test_the_default_audit_of_a_shared_copy_convicts_colluders_by_verifiable_files(run, tmp_path):
    assert tclearn("share", run, "--out", tmp_path / "copy").returncode == 1
    done = tclearn("audit", tmp_path / "copy", "--evidence", tmp_path / "evidence", "--json")
    assert done.returncode == 1
    culprits = one_object(done.stdout)["culprits"]
    assert [each["node"] for each in culprits] == ["hospital-3", "hospital-4", "hospital-5"]
    for each in culprits:
        verified = one_object(tclearn(*each["check"].split()[1:], "--json").stdout)
        assert (verified["culprits"], verified["code"]) == ([each["node"]], "FALSE_VERDICT")


def test_a_run_with_false_verdicts_can_be_anchored_unless_it_is_damaged(run, tmp_path):
    assert tclearn("anchor", run, "--out", tmp_path / "anchor.json").returncode == 0
    damaged = shutil.copytree(run, tmp_path / "damaged")
    shutil.rmtree(damaged / "blobs")
    (damaged / "blobs").mkdir()
    done = tclearn("anchor", damaged, "--out", tmp_path / "other.json")
    assert done.returncode == 2
    assert "BLOB_MISSING" in done.stderr


@pytest.mark.slow
def test_every_command_still_takes_a_run_with_false_verdicts(run, tmp_path):
    assert tclearn("pack", run, "--out", tmp_path / "run.tar.zst").returncode == 0
    assert tclearn("compare", run, run).returncode == 0
    assert tclearn("report", run, "--out", tmp_path / "run.html").returncode == 0
    assert "FALSE_VERDICT" in (tmp_path / "run.html").read_text()


@pytest.mark.slow
def test_hospitals_that_vote_without_validating_are_convicted(tmp_path):
    run = recorded(tmp_path, BIASED, "expect.validity=any", text=COLLUDERS)
    findings = audit_run(run).findings
    assert {name for each in findings for name in each.culprits} == {"hospital-1", "hospital-2"}


def test_an_honest_or_a_forged_verdict_is_no_evidence(blocks):
    genesis, block = blocks[0], blocks[3]
    evidence = FalseVerdict(block, "hospital-4")
    assert decode_evidence(encode_evidence(evidence)) == evidence
    with pytest.raises(Violation, match="NO_CONTRADICTION"):
        check_evidence(FalseVerdict(blocks[1], "hospital-4"), genesis)
    (false,) = (each for each in block.seal.verdicts if each.node == "hospital-4")
    forged = Block(block.core, replace(block.seal, verdicts=(replace(false, node="hospital-1"),)))
    with pytest.raises(Violation, match="BAD_SIGNATURE"):
        check_evidence(FalseVerdict(forged, "hospital-1"), genesis)
    older = Block(replace(block.core, format=FORMATS[5]), block.seal)
    with pytest.raises(Violation, match="BAD_VERSION"):
        check_evidence(FalseVerdict(older, "hospital-4"), genesis)


G, L = {"global": 5, "global-min": 5}, {"local": 5, "local-min": 5}
RULES = [
    (6, 2, "ok", G | L, None),
    (6, 2, "ok", G, None),
    (6, 2, "ok", {"global": 0, "local": 0}, None),
    (6, 2, "ok", {}, "without a score on G"),
    (6, 2, "ok", G | {"global": 4}, "on G of 0.0004 %, below"),
    (6, 2, "ok", G | L | {"local": 4}, "on L of 0.0004 %, below"),
    (6, 2, "global-score", G | {"global": 4}, None),
    (6, 2, "global-score", G, "needs only 0.0005 %"),
    (6, 2, "local-score", G | L | {"local": 4}, None),
    (6, 2, "local-score", G | L, "needs only 0.0005 %"),
    (6, 2, "local-score", G | {"local": 4}, "without stating"),
    (6, 2, "own-check", G | L, None),
    (5, 2, "ok", {"global": 1}, "without a score on L"),
    (5, 2, "local-score", {"global": 1, "local": 1}, None),
    (5, 1, "local-score", {"global": 1, "local": 1}, "needs only 0 %"),
    (4, 2, "local-score", {}, "without stating"),
    (1, 2, "ok", {}, None),
]


@pytest.mark.parametrize(("number", "slot", "reason", "scores", "words"), RULES)
def test_the_rules_of_each_format(blocks, number, slot, reason, scores, words):
    core = replace(blocks[2].core, format=FORMATS[number], slot=slot)
    stated = {"accept": reason == "ok", "reason": reason, "scores": tuple(sorted(scores.items()))}
    why = find_contradiction(replace(blocks[2].seal.verdicts[0], **stated), core)
    assert why is None if words is None else words in why
