"""No hospital holds or proposes evidence that the others cannot decode or verify."""

from dataclasses import replace
from functools import cache

import pytest

from tclearn.ledger.evidence import files
from tclearn.ledger.format.collection import SHARE_SIZE
from tclearn.ledger.format.notice import Misconduct
from tclearn.ledger.secure_aggregation import masking, unmasking
from tclearn.ledger.secure_aggregation.forwarding import Forwarding
from tclearn.ledger.secure_aggregation.keys import EpochKeys
from tclearn.simulation.coalition.aggregation.sabotage import SabotagedUnmasking
from tclearn.simulation.coalition.aggregation.unmasking import Unmasking
from tclearn.simulation.coalition.state.evidence_pool import EvidencePool
from tests.support.engine import run
from tests.support.forge import Forge, small_rule, start
from tests.support.openings import Coalition
from tests.vectors import make

pytestmark = pytest.mark.slow


@cache
def list_examples():
    """By kind: well-formed evidence, and a change of its fields that no file can hold."""
    forge, coalition = Forge(), Coalition()
    block = make.blocks(forge)[1]
    updates = make.two_updates(forge, block)
    place = coalition.block, coalition.epoch
    answered = *place, coalition.answer("h1").answer, b"signature"
    vectors, seed = (("h1", b"v"),), bytes(32)
    examples = [
        (make.evidence(forge), {"restart_nonce": bytes(33)}),
        (
            files.ForkEvidence(block, block),
            {"second": replace(block, core=replace(block.core, prev=bytes(33)))},
        ),
        (make.false_proof(Forge(norm=small_rule())), {"file": b""}),
        (make.false_count(forge, block), {"slot": 2**70}),
        (updates, {"second": replace(updates.second, base=bytes(33))}),
        (files.FalseVerdict(block, "h1"), {"node": ""}),
        (files.FalseOpening(*answered, *[b"v"] * 4, seed), {"own_seed": bytes(33)}),
        (files.FalseClaim(*answered, "h1", "h2", b"v", seed, b""), {"seed": bytes(31)}),
        (files.FalseSum(*place, vectors, vectors, b"v"), {"masked": b""}),
        (
            files.FalseShares(*place, "h1", b"v", 0, (("h2", bytes(SHARE_SIZE)),)),
            {"shares": vectors},
        ),
    ]
    return {files.misconduct_of(evidence): (evidence, change) for evidence, change in examples}


def keep(evidence):
    """Whether a new pool keeps evidence, proposes it and reports it."""
    genesis, reported = Forge().genesis(), []
    pool = EvidencePool("h4", genesis, reported.append)
    is_kept = pool.keep(evidence, start(genesis))
    assert (pool.next_motion(start(genesis)) is not None) is is_kept
    assert reported == [evidence] * is_kept
    return is_kept


@pytest.mark.parametrize("kind", Misconduct)
def test_evidence_that_cannot_be_read_back_is_not_kept(kind):
    evidence, change = list_examples()[kind]
    assert not keep(replace(evidence, **change))


def test_only_evidence_that_convicts_is_kept():
    evidence, _ = list_examples()[Misconduct.EQUIVOCATION]
    assert keep(evidence)
    assert not keep(replace(evidence, second=evidence.first))
    assert not keep(replace(evidence, second=replace(evidence.second, signature=bytes(64))))


LONG_SEED = """
training: {epochs: 1, scheme: fedavg}
proof: {norm_bound: 0.5}
protection: {aggregation: masking}
time_limit: 60 s
faults: [{kind: sabotage, hospital: 4, tactics: [false-update], until_round: 1}]
"""


@pytest.mark.parametrize("checks_sizes", [True, False])
def test_a_seed_of_33_bytes_costs_one_round(tmp_path, monkeypatch, checks_sizes):
    own_seed, deal, take = EpochKeys.own_seed, masking.deal, Forwarding.take

    def lengthen_seed(keys, slot):
        return own_seed(keys, slot) + (b"x" if (keys.node, slot) == ("hospital-4", 2) else b"")

    def deal_beginnings(seeds, *rest):
        return deal([seed[:32] for seed in seeds], *rest)

    def send_unchecked(forwarding, message, *, sent_in=0):
        if not (checks_sizes and sent_in and len(getattr(message, "own_seed", b"")) == 33):
            take(forwarding, message, sent_in=sent_in)

    # No tactic sends such a seed, or takes part in the dispute that follows.
    monkeypatch.setattr(EpochKeys, "own_seed", lengthen_seed)
    monkeypatch.setattr(masking, "deal", deal_beginnings)
    monkeypatch.setattr(Forwarding, "take", send_unchecked)
    monkeypatch.setattr(SabotagedUnmasking, "_answer", Unmasking._answer)
    monkeypatch.setattr(SabotagedUnmasking, "_reveal_vectors", Unmasking._reveal_vectors)
    if not checks_sizes:  # the pool alone must keep the ledger going
        monkeypatch.setattr(unmasking, "check_size", lambda *_: None)

    outcome = run(tmp_path, LONG_SEED, rounds=2).outcome
    assert (outcome.accepted_count, outcome.rounds[-1].type.value) == (1, "end")
    assert list(outcome.accused) == (["hospital-4"] if checks_sizes else [])
