"""Two continuations of one run convict nobody, and a liar gains nothing from a restart."""

import shutil
from contextlib import nullcontext
from dataclasses import replace

import pytest

from tclearn.config.user_code.permission import code_allowed
from tclearn.consensus.statements import Verdict, signing_fields
from tclearn.crypto.digest import sha256
from tclearn.crypto.encoding import decode, encode
from tclearn.crypto.keys.envelope import Signed, sign_value
from tclearn.ledger.audit import AuditOptions, Judgement, audit_run
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.files import (
    Equivocation,
    ForkEvidence,
    SignedUpdate,
    TwoUpdates,
    decode_evidence,
    encode_evidence,
)
from tclearn.ledger.evidence.verify import check_evidence
from tclearn.ledger.format.block import Block, decode_block, encode_block
from tclearn.ledger.format.record import frame
from tclearn.ledger.format.restart import derive_signing_id
from tclearn.ledger.format.seal import Restart, sealed_verdict, verdict_seal
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap, launch_with_nonces
from tclearn.simulation.coalition.keys import voting_key
from tclearn.simulation.coalition.run import simulate
from tclearn.simulation.coalition.wire import restarts
from tclearn.simulation.engine.directory import MemoryRun
from tclearn.simulation.runs.measurements.wire_meter import make_wire_meter
from tclearn.simulation.runs.reading.results import load_run
from tclearn.simulation.runs.stored.walk import walk
from tests.support import damage
from tests.support.audit_scenes import Continuation
from tests.support.interruption import AtHeight, resume, stop_at_height, stopped_after
from tests.support.program import one_object, tclearn

pytestmark = pytest.mark.slow

LOOP = '''
import numpy as np
import torch


def train(model, round):
    """Adds unseeded noise to the inputs, but only after the second round."""
    sgd = torch.optim.SGD(model.parameters(), round.learning_rate)
    rng = np.random.default_rng()
    for x, y in round.batches():
        if round.number > 2:
            x = x + torch.tensor(rng.normal(0, 0.05, x.shape), dtype=x.dtype)
        sgd.zero_grad()
        round.loss(model(x), y).backward()
        sgd.step()
'''
NOISY = """
scenario: noisy
rounds: 5
hospitals: 4
signature: Ed25519
model: {kind: logistic}
training: {scheme: fedavg, loop: loop.py, epochs: 1, baselines: none}
"""
AFTER = 3
"""The first slot after the interruption."""
H1, H2 = "hospital-1", "hospital-2"


def resume_twice(folder):
    """A run and its backup, both resumed after their second block."""
    (folder / "loop.py").write_text(LOOP)
    (folder / "noisy.yaml").write_text(NOISY)
    with code_allowed(True):
        first = stop_at_height(load(str(folder / "noisy.yaml")), folder / "first")
        backup = shutil.copytree(first, folder / "backup")
        assert [resume(each).status for each in (first, backup)] == ["finished"] * 2
    return first, backup


@pytest.fixture(scope="module")
def runs(tmp_path_factory):
    return resume_twice(tmp_path_factory.mktemp("continuations"))


def steps_of(folder, name=H1):
    return list(walk(folder / "ledger" / name))


def write_replica(folder, blocks):
    folder.mkdir()
    (folder / "00000000.seg").write_bytes(b"".join(frame(encode_block(each)) for each in blocks))
    return folder


def test_a_backup_and_its_original_differ_and_convict_nobody(runs):
    first, backup = runs
    assert [audit_run(each).judgement for each in runs] == [Judgement.VALID] * 2
    done = tclearn("audit", first, "--replica", backup / "ledger" / H1, "--json")
    report = one_object(done.stdout)
    found = [(each["code"], each["height"]) for each in report["findings"]]
    assert (found, report["culprits"]) == ([("CONTINUATION_DIFFERS", AFTER)], [])


def test_two_blocks_under_one_nonce_are_a_fork_that_convicts(tmp_path, monkeypatch):
    monkeypatch.setattr(restarts, "token_bytes", bytes)
    first, backup = resume_twice(tmp_path)
    report = audit_run(first, AuditOptions(copies=(backup / "ledger" / H1,)))
    (fork,) = (each for each in report.findings if each.code == "FORK")
    assert (fork.height, len(fork.culprits) >= 2) == (AFTER, True)


def test_a_member_that_brings_the_other_continuation_has_nobody_convicted(runs, tmp_path):
    mixed = shutil.copytree(runs[0], tmp_path / "mixed")
    shutil.rmtree(mixed / "ledger" / H2)
    shutil.copytree(runs[1] / "ledger" / H2, mixed / "ledger" / H2)
    report = audit_run(mixed)
    assert report.judgement is Judgement.INVALID
    assert not any(each.culprits for each in report.findings)


def list_mixed_evidence(one, other, chain_id, nonces):
    """What an attacker can put together from two blocks, if it labels them with these nonces."""
    pair = list(zip((one, other), nonces, strict=True))
    labels = [None if nonce is None else Restart(nonce) for nonce in nonces]
    seals = [replace(one.seal, restart=labels[0]), replace(other.seal, restart=labels[1])]
    yield ForkEvidence(Block(one.core, seals[0]), Block(other.core, seals[1]))
    updates = []
    for block, nonce in pair:
        core, signature = block.core, block.seal.attestations[0].signature
        said = chain_id, core.slot, core.prev, core.body.base, core.body.updates[0], signature
        updates.append(SignedUpdate(*said, restart_nonce=nonce))
    yield TwoUpdates(*updates)
    signers = {each.node for each in one.seal.verdicts} & {
        each.node for each in other.seal.verdicts
    }
    verdicts = [
        Signed(sealed_verdict(seal, AFTER), seal.node, seal.signature)
        for seal in (*one.seal.verdicts, *other.seal.verdicts)
        if seal.node == min(signers)
    ]
    yield Equivocation(chain_id, *verdicts, nonces[0])


def test_no_evidence_combines_the_signatures_of_two_continuations(runs):
    genesis = steps_of(runs[0])[0]
    one, other = (steps_of(each)[AFTER].block for each in runs)
    choices = (None, one.seal.nonce, other.seal.nonce)
    for nonces in ((first, second) for first in choices for second in choices):
        for evidence in list_mixed_evidence(one, other, genesis.core_hash, nonces):
            with pytest.raises(Violation, match=r"TWO_RESTARTS|BAD_SIGNATURE"):
                check_evidence(evidence, genesis.block)


@pytest.mark.parametrize("slot", [AFTER - 1, AFTER, AFTER + 1, AFTER + 2])
def test_a_second_verdict_convicts_on_either_side_of_a_resumption(runs, tmp_path, slot):
    steps = steps_of(runs[0])
    block, state = steps[slot].block, steps[slot].before
    said, *others = block.seal.verdicts
    lie = Verdict(slot, said.candidate, False, "backdoor", said.scores)
    signing_id = derive_signing_id(state.launch_id, slot, block.seal.nonce)
    label, fields = signing_fields(lie, signing_id, said.node, state.members.digests[said.node])
    scenario = load_run(runs[0]).scenario
    signature = sign_value(voting_key(scenario, scenario.seed, said.node), label, fields)
    verdicts = (verdict_seal(Signed(lie, said.node, signature)), *others)
    blocks = [each.block for each in steps[:slot]]
    blocks.append(Block(block.core, replace(block.seal, verdicts=verdicts)))
    report = audit_run(runs[0], AuditOptions(copies=(write_replica(tmp_path / H1, blocks),)))
    (finding,) = (each for each in report.findings if each.culprits)
    assert (finding.code, finding.culprits) == ("EQUIVOCATION", (said.node,))
    file = encode_evidence(report.evidence[finding.evidence])
    assert check_evidence(decode_evidence(file), steps[0].block).culprits == (said.node,)


FALSE_RESTARTS = {
    "no nonce after a barrier": (AFTER, lambda _: None, "BAD_RESTART"),
    "a member is missing": (
        AFTER,
        lambda first: replace(first, possessions=first.possessions[1:]),
        "BAD_POSSESSION",
    ),
    "the proofs of another nonce": (
        AFTER,
        lambda first: replace(first, nonce=sha256(b"own")),
        "BAD_POSSESSION",
    ),
    "the proofs of an earlier barrier": (AFTER + 2, lambda first: first, "BAD_POSSESSION"),
    "the nonce of the block before": (
        AFTER + 1,
        lambda first: Restart(first.nonce),
        "BAD_POSSESSION",
    ),
    "a nonce before any barrier": (1, lambda first: Restart(first.nonce), "BAD_RESTART"),
}
"""The slot, its entry as a function of the first true one, and the finding."""


@pytest.mark.parametrize(("slot", "forge", "code"), FALSE_RESTARTS.values(), ids=FALSE_RESTARTS)
def test_a_quorum_cannot_hide_a_fork_behind_a_nonce_of_its_own(runs, tmp_path, slot, forge, code):
    blocks = [each.block for each in steps_of(runs[0])]
    seal = replace(blocks[slot].seal, restart=forge(blocks[AFTER].seal.restart))
    replica = write_replica(tmp_path / H1, [*blocks[:slot], Block(blocks[slot].core, seal)])
    first = audit_run(replica).findings[0]
    assert (first.code, first.height) == (code, slot)


@pytest.mark.parametrize("height", [0, AFTER])
def test_a_record_of_format_6_has_neither_barriers_nor_a_nonce(runs, height):
    payload = decode(encode_block(steps_of(runs[0])[height].block))
    payload["core"] = encode({**decode(payload["core"]), "version": 6})
    with pytest.raises(Violation, match=r"BAD_SCHEMA.*(barrier_every|restart)"):
        decode_block(encode(payload))


LIES = {
    "EQUIVOCATION": ["faults=[{kind: equivocate, hospital: hospital-3}]"],
    "NORM": [
        "proof.norm_bound=1.0",
        "faults=[{kind: poison, hospital: last, attack: scaling, factor: 200, forges: true}]",
        "faults.0.from_round=3",
    ],
}
SMALL = ("rounds=3", "signature=Ed25519", "model={kind: logistic}")


@pytest.mark.parametrize("code", LIES)
def test_the_hospitals_of_a_resumed_run_still_convict_a_liar(tmp_path, code):
    resume(stop_at_height(load("fedavg", [*SMALL, *LIES[code]]), tmp_path))
    report = audit_run(tmp_path)
    assert {each.code for each in report.findings} <= {code}
    assert [(each.code, each.conviction.slot) for each in report.recorded] == [(code, AFTER)]


def test_copies_of_a_built_in_run_need_no_nonces_because_they_cannot_diverge(tmp_path):
    first = stop_at_height(load("fedavg", [*SMALL, "signature=ML-DSA-44"]), tmp_path / "first")
    backup = shutil.copytree(first, tmp_path / "backup")
    assert resume(first).facts.chain_head == resume(backup).facts.chain_head
    assert {step.block.seal.nonce for step in steps_of(first)} == {None}
    report = audit_run(first, AuditOptions(copies=(backup / "ledger" / H1,)))
    assert report.findings == ()
    shutil.copytree(backup / "ledger" / H1, first / "ledger" / H1, dirs_exist_ok=True)
    report = audit_run(first)  # its witnesses have seen other signatures
    assert (report.exit_status, report.findings) == (3, ())


def test_copies_without_a_block_get_launches_of_their_own(tmp_path):
    (tmp_path / "loop.py").write_text(LOOP)
    (tmp_path / "noisy.yaml").write_text(NOISY.replace("rounds: 5", "rounds: 1"))
    with code_allowed(True):
        first = stopped_after(tmp_path / "first", load(str(tmp_path / "noisy.yaml")), 1).path
        backup = shutil.copytree(first, tmp_path / "backup")
        assert [resume(each).status for each in (first, backup)] == ["finished"] * 2
    report = audit_run(first, AuditOptions(copies=(backup / "ledger" / H1,)))
    assert [(each.code, each.culprits) for each in report.findings] == [("GENESIS_DIFFERS", ())]


def test_only_the_first_block_after_a_barrier_may_change_the_nonce(tmp_path):
    """Runs with resume points had longer distances between their barriers."""
    forge = Continuation(b"first")
    *blocks, last = forge.blocks()
    for number, restart in enumerate((Restart(sha256(b"own")), blocks[3].seal.restart)):
        forged = Block(last.core, replace(last.seal, restart=restart))
        (tmp_path / str(number)).mkdir()
        first = audit_run(write_replica(tmp_path / str(number) / "h1", [*blocks, forged])).findings[
            0
        ]
        assert (first.code, first.height) == ("BAD_RESTART", 4)


MASKS = ["proof.norm_bound=1.0", "protection.aggregation=masking", "rounds=2"]
SENT_NONCES = {
    **LIES,
    "two updates": [
        "faults=[{kind: twin, hospital: 4}, {kind: poison, hospital: 4, attack: zeros}]"
    ],
    "dispute": [*MASKS, "faults=[{kind: miscount, hospital: 2}]"],
    "catching up": ["faults=[{kind: crash, hospital: 4, at: 100 ms, recover: 20 s}]"],
}


@pytest.mark.parametrize("name", SENT_NONCES)
def test_nonces_change_no_time_and_no_traffic(name):
    settings = "training.baselines=none", "protection.transport=hybrid", *SENT_NONCES[name]
    scenario = load("fedavg", [*SMALL, *settings])

    def measure(coalition):
        meter = make_wire_meter(scenario, coalition)
        outcome = simulate(scenario, coalition, MemoryRun(), lambda _: None, lambda: None, meter)
        return outcome.trace_digest, outcome.stages, meter.counted.sent

    assert measure(bootstrap(scenario)) == measure(launch_with_nonces(bootstrap(scenario)))


def test_witnesses_of_another_continuation_show_no_rewrite(tmp_path):
    (tmp_path / "loop.py").write_text(LOOP.replace("> 2", "> 9"))
    (tmp_path / "noisy.yaml").write_text(NOISY)
    with code_allowed(True):
        first = stop_at_height(load(str(tmp_path / "noisy.yaml")), tmp_path / "first")
        backup = shutil.copytree(first, tmp_path / "backup")
        assert resume(first).facts.chain_head == resume(backup).facts.chain_head
    shutil.copytree(backup / "ledger" / H1, first / "ledger" / H1, dirs_exist_ok=True)
    damage.sign_alone(first / "ledger" / H1, load_run(first).scenario.seed)
    assert audit_run(first).exit_status == 3


def test_new_signatures_hide_neither_a_rollback_nor_a_dropped_verdict(tmp_path):
    scenario = load("fedavg", [*SMALL, "signature=ML-DSA-44", "training.baselines=none"])
    first = stop_at_height(scenario, tmp_path / "first", 1)
    short, dropped = (shutil.copytree(first, tmp_path / name) for name in ("short", "dropped"))
    kept = AuditOptions(copies=(resume(first).path / "ledger" / H1,))

    stop = AtHeight(3)
    resume(short, stop.progress, stopping=lambda: nullcontext(stop))
    assert steps_of(short)[-1].block.core.height in (2, 3)
    assert [each.code for each in audit_run(short, kept).findings] == ["ROLLED_BACK"]

    replica = resume(dropped).path / "ledger" / H1
    damage.drop_verdict(replica)
    damage.sign_alone(replica, scenario.seed)
    assert {each.code for each in audit_run(dropped, kept).findings} == {"REWRITTEN"}
