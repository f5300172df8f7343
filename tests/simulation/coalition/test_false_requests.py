"""Requests and reviews that a liar makes up change nothing for the honest hospitals."""

from dataclasses import replace

import pytest

from tclearn.crypto.keys.envelope import Signed
from tclearn.fl.data.review_sums import image_sums
from tclearn.ledger.data_commitments import UNLEARNING
from tclearn.ledger.format.genesis import Member
from tclearn.ledger.format.notice import Action, QualityNotice, RollBackNotice, membership
from tclearn.ledger.format.seal import NodeSeal
from tclearn.simulation.coalition.wire.block_builder import accepted_core, proposal_of
from tclearn.simulation.coalition.wire.drafts import Draft
from tclearn.simulation.coalition.wire.messages import (
    NoticeMessage,
    ReviewRequest,
    ReviewSums,
    StatementMessage,
)
from tests.support.arbitrary.harm import list_harms
from tests.support.arbitrary.liar import LIAR, UNSIGNED, Liar, found

pytestmark = pytest.mark.slow

H3, H5 = "hospital-3", "hospital-5"


def planned(kind, hospital, from_round, **more):
    return {"kind": kind, "hospital": hospital, "from_round": from_round, **more}


def play(liar, folder):
    run = liar.play(folder)
    assert list(list_harms(liar.world.scenario, run)) == []
    return run


def list_refusal_codes(liar):
    return {reason.split(":")[0] for instance, reason in liar.refusals if instance != LIAR}


def propose(liar, notice, signers, slot=2):
    """Let the liar propose a notice in a slot that it leads, and say nothing else there."""

    def withhold(receivers, message):
        if message.slot == slot and getattr(message, "draft", None):
            core = accepted_core(liar.state_of(), notice, liar.clock.now_us, LIAR)
            seals = tuple(NodeSeal(signer, UNSIGNED[::-1]) for signer in signers)
            draft = Draft(core, notice, b"", seals)
            signed = Signed(proposal_of(draft), LIAR, UNSIGNED)
            liar.send(receivers, StatementMessage(signed, draft, 200), after_us=40_000)
        return message.slot == slot

    liar.replace = withhold


def request(liar, notice, signers):
    """Let the liar ask the honest leader of slot 3 to propose a notice."""

    def opened(instance, slot):
        if (instance, slot) == (LIAR, 2):
            liar.send(liar.peers, NoticeMessage(3, notice, NodeSeal(*signers, UNSIGNED)))

    liar.opened = opened


# Keys


@pytest.mark.parametrize(
    ("named", "voting_key_of", "witness_key_of"), [(H5, LIAR, LIAR), (H5, H5, LIAR), (H3, H5, H5)]
)
def test_a_second_join_changes_no_checkpoint_key(tmp_path, named, voting_key_of, witness_key_of):
    """Hospital 5 is turned down. A join with its own voting key needs it as an accomplice."""
    world = found(hospitals=5, rounds=5, notices=[planned("join", H5, 2, against=[1, 3])])
    coalition = world.coalition
    voting_key = coalition.keys[voting_key_of].public_key
    keys = Member(named, voting_key, coalition.witnesses[witness_key_of])
    liar = Liar(world)
    liar.adopt_keys(voting_key_of)
    propose(liar, membership(Action.JOIN, H5, "", keys), [H5], slot=6)
    play(liar, tmp_path)
    assert liar.state_of(H3).applicants == {H5: coalition.witnesses[H5]}
    assert "BAD_MEMBERSHIP" in list_refusal_codes(liar)


@pytest.mark.parametrize("submit", [propose, request])
@pytest.mark.parametrize("kind", ["join", "replace", "rotate"])
def test_nobody_rotates_to_the_next_key_of_another(tmp_path, kind, submit):
    world = found(hospitals=5, rounds=4, notices=[planned(kind, H5, 4)])
    coalition = world.coalition
    next_key = coalition.keys[H5] if kind == "join" else coalition.later_keys[H5][0]
    keys = Member(LIAR, next_key.public_key, coalition.witnesses[LIAR])
    liar = Liar(world)
    submit(liar, membership(Action.ROTATE, LIAR, "", keys), [LIAR])
    play(liar, tmp_path)
    assert liar.state_of(H3).members.nodes[H5] == next_key.public_key
    assert "BAD_MEMBERSHIP" in list_refusal_codes(liar)


@pytest.mark.parametrize("has_key", [False, True])
def test_a_planned_rotation_allows_no_replacement(tmp_path, has_key):
    world = found(notices=[planned("rotate", LIAR, 3)])
    coalition = world.coalition
    keys = Member(LIAR, coalition.later_keys[LIAR][0].public_key, coalition.witnesses[LIAR])
    liar = Liar(world)
    propose(liar, membership(Action.REPLACE, LIAR, "", keys if has_key else None), [LIAR])
    play(liar, tmp_path)
    assert "BAD_MEMBERSHIP" in list_refusal_codes(liar)


def test_a_hospital_with_a_twin_keeps_its_next_key_for_the_planned_rotation(tmp_path):
    """The twin's updates look like those of a thief, but no replacement is announced."""
    world = found(
        rounds=4,
        training={"scheme": "fedavg"},
        recall={},
        notices=[planned("rotate", LIAR, 4)],
        faults=[{"kind": "twin", "hospital": LIAR}],
    )
    liar = Liar(world)
    assert liar.play(tmp_path).verdicts["termination"] == "held"
    assert liar.state_of(H3).members.nodes[LIAR] == world.coalition.later_keys[LIAR][0].public_key


# Unlearning


@pytest.mark.parametrize(
    ("notices", "reasons"),
    [
        ([], ["unheard"]),
        ([planned("unlearn", H3, 2)], ["unheard"]),
        ([planned("unlearn", LIAR, 3)], ["unheard"]),
        ([planned("unlearn", LIAR, 2)], []),
    ],
)
def test_unlearning_must_be_announced_by_its_author_and_due(tmp_path, notices, reasons):
    data = {"source": "breast-cancer", "arrivals": {"rounds_per_year": 2, "first": "60 %"}}
    withdrawals = [{"patients": "10 %", "from_round": 2}]
    liar = Liar(found(data=data, withdraw=withdrawals, notices=notices))
    first_model = liar.world.coalition.genesis.core.body.model
    propose(liar, RollBackNotice(LIAR, 0, first_model.tensors, UNLEARNING), [LIAR])
    run = play(liar, tmp_path)
    assert list(run.outcome.rounds[1].reject_reasons) == reasons
    assert (run.types[1] == "rejected") is bool(reasons)


# Reviews


@pytest.mark.parametrize("scores", [(), ((LIAR, 0),)])
def test_a_run_without_reviews_records_none(tmp_path, scores):
    liar = Liar(found())
    propose(liar, QualityNotice(H3, bytes(32), scores), dict(scores))
    assert "quality" not in play(liar, tmp_path).types
    assert "BAD_REVIEW" in list_refusal_codes(liar)


def show_altered_block(liar, alter):
    """Let the liar alter the block that it shows; the returned list fills with its scores."""
    scores = []

    def withhold(receivers, message):
        is_block = isinstance(message, ReviewRequest | ReviewSums)
        if is_block:
            liar.send(receivers, alter(message))
        return is_block

    def overhear(_sender, _receivers, message):
        if isinstance(message, NoticeMessage) and message.notice.owner == LIAR:
            scores.extend(score for _, score in message.notice.reviews)

    liar.replace = withhold
    liar.overhear = overhear
    return scores


def test_images_score_nothing_in_the_review_of_a_table(tmp_path):
    liar = Liar(found(rounds=2, review={}))
    row = bytes(4 * liar.world.coalition.plan.model.input_count)
    scores = show_altered_block(liar, lambda sums: ReviewRequest(sums.turn, LIAR, row, sums.data))
    play(liar, tmp_path)
    assert set(scores) == {0}


def test_sums_score_nothing_where_reviewers_are_to_see_images(tmp_path):
    liar = Liar(found(rounds=2, review={}, data="centred-lesions"))
    sums = image_sums(liar.world.coalition.plan.global_set)
    scores = show_altered_block(liar, lambda shown: ReviewSums(shown.turn, LIAR, sums, shown.data))
    play(liar, tmp_path)
    assert set(scores) == {0}


@pytest.mark.parametrize("change", [{"data": b"short"}, {"turn": -1}])
def test_a_reviewer_signs_nothing_that_it_could_not_store(tmp_path, change):
    liar = Liar(found(rounds=2, review={}))
    scores = show_altered_block(liar, lambda sums: replace(sums, **change))
    run = play(liar, tmp_path)
    assert scores == []
    assert {line["from"] for line in run.lines("refuse")} == {LIAR}
