"""The checker stands outside the hospitals: each invariant is broken on purpose, and named."""

from collections.abc import Sequence
from dataclasses import replace

import pytest

from tclearn.consensus.statements import NO_CANDIDATE, Statement, Verdict, Vote
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.attacks.attack import Attack
from tclearn.ledger import chain
from tclearn.ledger.format.block import Block, RecordType, core_hash
from tclearn.ledger.format.body import candidate_digest
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.notice import Action, MembershipNotice
from tclearn.ledger.reputation import Rejection
from tclearn.simulation.coalition.learning.attacks.poisoning import Poisoning
from tclearn.simulation.coalition.monitor.checker import InvariantChecker
from tclearn.simulation.coalition.monitor.lost_rounds import judge_learning
from tclearn.simulation.engine.findings import CONDITIONAL, Invariant, InvariantFinding, Status
from tests.support.engine import run
from tests.support.forge import Forge, grow, model_bytes, start

HONEST = frozenset({"h1", "h2"})


def checker(
    forge: Forge, genesis: Block, poisonings: dict[str, tuple[Poisoning, ...]]
) -> InvariantChecker:
    by_node = {node: poisonings[node] for node in forge.nodes if node in poisonings}
    return InvariantChecker(genesis, HONEST, HONEST, by_node)


def said(watch: InvariantChecker, instance: str, block: Block) -> None:
    """Let a hospital say what leads to a block: its verdict and its vote."""
    core = block.core
    accept = core.type is not RecordType.REJECTED
    body = core.body
    assert not isinstance(body, Genesis)
    judged = NO_CANDIDATE if body is None else candidate_digest(body)
    statements: list[Statement] = [Verdict(core.slot, judged, accept, "ok", ())]
    statements.append(Vote(core.slot, core_hash(core)))
    for statement in statements:
        watch.note_statement(instance, statement)


def play(watch: InvariantChecker, blocks: list[Block]) -> dict[Invariant, InvariantFinding]:
    """Every honest hospital says and records the same blocks."""
    for block in blocks[1:]:
        said(watch, "h1", block)
        for instance in sorted(HONEST):
            watch.appended(instance, block, block.core.time_us)
    return dict(watch.findings(judge_learning([]), still_running=False))


def test_a_sound_run_holds_everything() -> None:
    forge = Forge()
    blocks = forge.blocks()
    found = play(checker(forge, blocks[0], {}), blocks)
    assert {finding.status for finding in found.values()} == {Status.HELD}
    assert list(found) == [invariant for invariant in Invariant if invariant not in CONDITIONAL]


def test_two_blocks_at_one_height_violate_agreement_and_name_both_hospitals() -> None:
    forge = Forge()
    blocks = forge.blocks()
    state = start(blocks[0])
    other = forge.accepted(state, model_bytes(9))
    watch = checker(forge, blocks[0], {})
    for block, instance in ((blocks[1], "h1"), (other, "h2")):
        said(watch, instance, block)
        watch.appended(instance, block, 7)
    finding = watch.findings(judge_learning([]), still_running=True)[Invariant.AGREEMENT]
    assert finding.status is Status.VIOLATED
    assert finding.time_us == 7
    assert "at height 1 h1 recorded" in finding.reason
    assert "h2 recorded" in finding.reason


def test_a_liar_s_replica_violates_nothing() -> None:
    forge = Forge()
    blocks = forge.blocks()
    watch = checker(forge, blocks[0], {})
    watch.appended("h4", blocks[2], 1)
    found = watch.findings(judge_learning([]), still_running=True)
    assert found[Invariant.CHAIN].status is Status.HELD
    assert found[Invariant.VALIDITY].status is Status.HELD


def test_a_block_that_does_not_follow_violates_the_chain() -> None:
    forge = Forge()
    blocks = forge.blocks()
    watch = checker(forge, blocks[0], {})
    said(watch, "h1", blocks[2])
    watch.appended("h1", blocks[2], 1)
    finding = watch.findings(judge_learning([]), still_running=True)[Invariant.CHAIN]
    assert finding.status is Status.VIOLATED
    assert "BAD_HEIGHT" in finding.reason


def test_an_outcome_that_nobody_honest_judged_so_violates_validity() -> None:
    forge = Forge()
    blocks = forge.blocks()
    watch = checker(forge, blocks[0], {})
    watch.note_statement(
        "h1", Vote(1, core_hash(blocks[1].core))
    )  # a vote against its own judgement
    watch.note_statement("h3", Verdict(1, NO_CANDIDATE, True, "ok", ()))  # not one of the honest
    watch.appended("h1", blocks[1], 1)
    assert (
        watch.findings(judge_learning([]), still_running=True)[Invariant.VALIDITY].status
        is Status.VIOLATED
    )


def test_a_poisoned_update_in_an_accepted_model_violates_containment() -> None:
    forge = Forge()
    blocks = forge.blocks()
    body = blocks[1].core.body
    assert isinstance(body, ModelCandidate)
    author = body.updates[0].author
    for first_round, expected in ((1, Status.VIOLATED), (2, Status.HELD)):
        poisoning = Poisoning(Attack("nan"), first_round, 9)
        watch = checker(forge, blocks[0], {author: (poisoning,)})
        said(watch, "h1", blocks[1])
        watch.appended("h1", blocks[1], 1)
        assert (
            watch.findings(judge_learning([]), still_running=True)[Invariant.CONTAINMENT].status
            is expected
        )


@pytest.mark.slow
@pytest.mark.parametrize("poisoned", [1, 2])
def test_masked_updates_belong_to_the_round_of_their_model(tmp_path, poisoned):
    """Keys and collections take slots, but are no rounds."""
    masked = """
    training: {epochs: 1, scheme: fedavg}
    proof: {norm_bound: 0.5}
    protection: {aggregation: masking}
    """
    harmless = {"kind": "poison", "hospital": "hospital-1", "attack": "scaling", "factor": 1}
    once = {"from_round": poisoned, "until_round": poisoned}
    found = run(tmp_path, masked, faults=[harmless | once])
    assert found.types == ["epoch", "collected", "accepted", "collected", "accepted", "end"]
    reason = found.outcome.findings[Invariant.CONTAINMENT].reason
    assert f"accepted model at height {2 * poisoned + 1} " in reason


def test_a_rejected_poisoned_candidate_is_contained() -> None:
    forge = Forge()
    genesis = forge.genesis()
    rejected = forge.rejected(start(genesis), model_bytes(1))
    body = rejected.core.body
    assert isinstance(body, ModelCandidate)
    watch = checker(forge, genesis, {body.updates[0].author: (Poisoning(Attack("nan"), 1, 9),)})
    said(watch, "h1", rejected)
    watch.appended("h1", rejected, 1)
    assert (
        watch.findings(judge_learning([]), still_running=True)[Invariant.CONTAINMENT].status
        is Status.HELD
    )


def quarantined(
    refusing: Sequence[str], *, poisoned: bool = False
) -> tuple[InvariantChecker, InvariantFinding]:
    """h1's own candidate is rejected, and h1 quarantined for it; some honest ones refused it."""
    forge = Forge(quarantine_after=1)
    genesis = forge.genesis()
    rejected = forge.rejected(start(genesis), model_bytes(1))
    notice = MembershipNotice(Action.QUARANTINE, NodeId("h1"), Digest(bytes(32)), "")
    locked_out = forge.notice(grow(start(genesis), rejected), notice)
    poisoning = (Poisoning(Attack("nan"), 1, 9),)
    poisonings: dict[str, tuple[Poisoning, ...]] = {"h1": poisoning} if poisoned else {}
    watch = checker(forge, genesis, poisonings)
    for instance in refusing:
        said(watch, instance, rejected)
    for block in (rejected, locked_out):
        watch.appended("h2", block, block.core.time_us)
    return watch, watch.findings(judge_learning([]), still_running=True)[Invariant.ACCOUNTABILITY]


def test_a_blameless_hospital_that_others_refused_is_counted_and_violates_nothing() -> None:
    watch, finding = quarantined(["h1", "h2"])
    assert finding.status is Status.HELD
    assert watch.quarantined_honest == {"h1"}


def test_a_quarantine_that_too_few_blameless_hospitals_wanted_violates_accountability() -> None:
    for refusing in (["h2"], ["h2", "h4"]):  # h4 lies: it refuses whatever comes
        _, finding = quarantined(refusing)
        assert finding.status is Status.VIOLATED
        assert "h1 was quarantined at height 2 for the candidate of height 1" in finding.reason
        assert finding.reason.endswith("too few honest hospitals refused: h2")


def test_a_poisoner_in_quarantine_is_not_counted() -> None:
    watch, finding = quarantined([], poisoned=True)
    assert finding.status is Status.HELD
    assert watch.quarantined_honest == set()


def test_a_quarantine_for_what_another_put_forward_violates_accountability(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Were rejections counted against authors, a leader could frame one: the checker sees it."""
    forge = Forge(quarantine_after=1)
    blocks = [forge.genesis()]
    blocks.append(forge.rejected(start(blocks[0]), model_bytes(1), NodeId("h2")))
    state = grow(start(blocks[0]), blocks[1])
    notice = MembershipNotice(Action.QUARANTINE, NodeId("h2"), Digest(bytes(32)), "")
    blocks.append(forge.notice(state, notice))
    watch = checker(forge, blocks[0], {})
    for instance in ("h1", "h2"):
        said(watch, instance, blocks[1])
    counted = {NodeId("h2"): (Rejection(1, frozenset(forge.nodes)),)}
    monkeypatch.setattr(chain, "rejections_after", lambda *_: counted)
    for block in blocks[1:]:
        watch.appended("h1", block, 7)
    finding = watch.findings(judge_learning([]), still_running=True)[Invariant.ACCOUNTABILITY]
    assert finding.status is Status.VIOLATED
    assert "which it did not train and propose alone" in finding.reason


def test_termination_is_undecided_while_something_may_still_happen() -> None:
    forge = Forge()
    blocks = forge.blocks()
    watch = checker(forge, blocks[0], {})
    for running, expected in ((True, Status.UNDECIDED), (False, Status.VIOLATED)):
        finding = watch.findings(judge_learning([]), still_running=running)[Invariant.TERMINATION]
        assert finding.status is expected
        assert "2 hospitals stopped at block 0" in finding.reason


def test_a_majority_that_stands_still_says_what_it_never_promised() -> None:
    """ADR 0003: nobody votes again, so that split votes decide nothing."""
    for protocol in ("majority", "scp", "pbft"):
        watch = checker(Forge(protocol=protocol), Forge(protocol=protocol).genesis(), {})
        finding = watch.findings(judge_learning([]), still_running=False)[Invariant.TERMINATION]
        assert finding.status is Status.VIOLATED
        assert ("no second vote" in finding.reason) is (protocol == "majority")


def test_the_first_violation_is_the_one_reported() -> None:
    forge = Forge()
    blocks = forge.blocks()
    watch = checker(forge, blocks[0], {})
    broken = Block(replace(blocks[1].core, slot=9), blocks[1].seal)
    for time_us in (5, 6):
        watch.appended("h1", broken, time_us)
    assert watch.findings(judge_learning([]), still_running=True)[Invariant.CHAIN].time_us == 5
