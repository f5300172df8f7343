"""Opening a collection, member by member: what is shown, and whom evidence convicts."""

from collections.abc import Mapping
from dataclasses import replace
from functools import cache
from itertools import combinations, count

import networkx as nx
import numpy as np
import pytest

from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.errors import MaskingError, ProofError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import draw_pairs, encrypt_packet, pair_of
from tclearn.crypto.merkle import leaf_hash
from tclearn.crypto.norm_proof.residues import Ints
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.files import (
    FalseClaim,
    FalseOpening,
    FalseShares,
    FalseSum,
    encode_evidence,
)
from tclearn.ledger.evidence.opening import author_functional
from tclearn.ledger.evidence.seeds import check_pair_seed
from tclearn.ledger.evidence.verify import check_evidence, decode_evidence
from tclearn.ledger.format.block import core_hash
from tclearn.ledger.format.body import candidate_digest
from tclearn.ledger.format.collection import (
    OWN,
    decode_pledge,
    encode_pledge,
)
from tclearn.ledger.format.norm import check_total
from tclearn.ledger.format.notice import Misconduct
from tclearn.ledger.secure_aggregation.forwarding import Forwarding
from tclearn.ledger.secure_aggregation.masking import read_packet
from tclearn.ledger.secure_aggregation.messages import AnswerMessage, SeedMessage
from tclearn.ledger.secure_aggregation.unmasking import CollectionUnmasking
from tclearn.ledger.state import epoch_of
from tclearn.simulation.coalition.aggregation.colluding_answers import (
    make_balancing_claim,
    replace_claim,
)
from tests.support.campaign import tries
from tests.support.forge import values_of
from tests.support.openings import (
    MEMBERS,
    RULE,
    SLOT,
    Coalition,
    convicts,
    founding,
    hand_in,
    lying,
    new_keys,
)

pytestmark = pytest.mark.slow

CHEAT, GONE = NodeId("h3"), NodeId("h5")


@cache
def honest(authors: tuple[str, ...] = MEMBERS) -> Coalition:
    return Coalition(authors)


def total_in(opening: CollectionUnmasking, coalition: Coalition) -> Ints:
    assert opening.total is not None
    return check_total(RULE, coalition.files.commitments, opening.total)


def expected(coalition: Coalition) -> Ints:
    found: Ints = np.sum([values_of(RULE, node, SLOT) for node in coalition.hidden], axis=0)
    return found


# Opening


def test_the_sum_opens_once_all_authors_have_shown_their_seeds() -> None:
    coalition = honest()
    opening = coalition.opening("h1")
    for node in coalition.forge.nodes:
        assert opening.total is None
        opening.take(coalition.seeds(node))
    assert np.array_equal(total_in(opening, coalition), expected(coalition))


def test_a_quorum_opens_what_a_silent_author_does_not_show() -> None:
    """Its own seed and that with the member outside; never one that two authors have."""
    coalition = honest(("h1", "h2", "h3", "h4"))
    helpers = [node for node in coalition.forge.nodes if node != "h4"]
    opening = coalition.opening("h1")
    openings = {node: coalition.opening(node) for node in helpers}
    for node in ("h1", "h2", "h3"):
        for each in (opening, *openings.values()):
            each.take(coalition.seeds(node))
    for node in helpers:
        assert opening.total is None
        message = openings[node].shares()
        assert message is not None
        assert {(author, number) for author, number, _ in message.shares} == {("h4", 0), ("h4", 4)}
        opening.take(message)
    assert np.array_equal(total_in(opening, coalition), expected(coalition))


def test_a_false_share_changes_nothing_and_frames_nobody() -> None:
    coalition = honest()
    opening = coalition.opening("h1")
    for node in ("h1", "h2", "h3", "h4"):
        opening.take(coalition.seeds(node))
    helpers = [coalition.opening(node) for node in ("h1", "h2", "h3", "h4")]
    messages = []
    for helper in helpers:
        for node in ("h1", "h2", "h3", "h4"):
            helper.take(coalition.seeds(node))
        message = helper.shares()
        assert message is not None
        messages.append(message)
    (author, number, share), *_ = messages[0].shares
    false = replace(messages[0], shares=((author, number, bytes([share[0] ^ 1]) + share[1:]),))
    with pytest.raises(MaskingError, match="the one that was dealt"):
        opening.take(false)
    for message in messages:
        opening.take(message)
    assert np.array_equal(total_in(opening, coalition), expected(coalition))


def test_nobody_takes_or_gives_shares_of_what_two_authors_have() -> None:
    coalition = honest(("h1", "h2", "h3", "h4"))
    opening = coalition.opening("h1")
    message = coalition.opening("h2").shares()
    assert message is not None
    numbers = {number for author, number, _ in message.shares if author == "h3"}
    assert numbers == {OWN, 4}  # partners of h3: h1, h2, h4, h5
    with pytest.raises(MaskingError):
        opening.take(SeedMessage(SLOT + 1, NodeId("h2"), shares=((CHEAT, 1, bytes(33)),)))


def test_nobody_shows_what_two_authors_have() -> None:
    """Of its own accord only the seeds with members outside: the others hide its update."""
    authors = ("h1", "h2", "h3", "h4")
    for each in authors:
        assert [partner for partner, _ in honest(authors).seeds(each).pairs] == [GONE]


def test_who_is_outside_shows_nothing_of_itself() -> None:
    assert honest(("h1", "h2", "h3", "h4")).opening("h5").seeds() is None


@pytest.mark.parametrize("what", ["own seed", "seed of a pair", "seed of another slot"])
def test_a_seed_that_was_not_committed_to_is_refused(what: str) -> None:
    coalition = honest(("h1", "h2", "h3", "h4"))
    shown = coalition.seeds("h2")
    ((partner, opening),) = shown.pairs
    false = {
        "own seed": replace(shown, own_seed=bytes(32)),
        "seed of a pair": replace(shown, pairs=((partner, replace(opening, seed=bytes(32))),)),
        "seed of another slot": replace(
            shown, pairs=((partner, coalition.keys[NodeId("h2")].opening(partner, SLOT + 1)),)
        ),
    }
    with pytest.raises(MaskingError):
        coalition.opening("h1").take(false[what])


@cache
def misdealt(what: str) -> tuple[Coalition, FalseShares]:
    """A silent cheat whose shares rebuild another seed, and what convicts it."""
    own = founding().keys[CHEAT]
    hidden = hand_in(lying(own, False, True) if what == "seed of a pair" else own)
    if what == "own seed":
        pledge = replace(decode_pledge(hidden.pledge), own_seed=sha256(b"another"))
        content = encode_pledge(pledge)
        entry = replace(hidden.entry, update=sha256(content))
        hidden = replace(hidden, entry=entry, pledge=content)
    coalition = Coalition(("h1", "h2", "h3", "h4"), {CHEAT: hidden})
    opening = coalition.opening("h1")
    for node in ("h1", "h2", "h4"):
        opening.take(coalition.seeds(node))
    for message in coalition.shares(CHEAT).values():
        assert not list(opening.evidence(None))
        opening.take(message)
    assert opening.total is None
    (evidence,) = opening.evidence(None)
    assert isinstance(evidence, FalseShares)
    return coalition, evidence


@pytest.mark.parametrize("what", ["own seed", "seed of a pair"])
def test_shares_that_rebuild_another_seed_convict_who_dealt_them(what: str) -> None:
    assert convicts(*misdealt(what)) == (Misconduct.SHARES, (CHEAT,))


def test_values_that_no_evidence_file_can_hold_are_refused_although_they_were_pledged() -> None:
    long = bytes(99)
    hidden = hand_in(founding().keys[CHEAT])
    pledge = replace(decode_pledge(hidden.pledge), own_seed=sha256(long))
    pledge = replace(pledge, shares=sha256(long) * (len(pledge.shares) // 32))
    content = encode_pledge(pledge)
    hidden = replace(hidden, entry=replace(hidden.entry, update=sha256(content)), pledge=content)
    coalition = Coalition(cheats={CHEAT: hidden})
    opening = coalition.opening("h1")
    with pytest.raises(MaskingError, match="found 99"):
        opening.take(SeedMessage(SLOT + 1, CHEAT, own_seed=long))
    with pytest.raises(MaskingError, match="found 99"):
        opening.take(SeedMessage(SLOT + 1, NodeId("h2"), shares=((CHEAT, OWN, long),)))

    epoch = replace(coalition.epoch, slot_count=1, pairs=10 * leaf_hash(long))
    with pytest.raises(MaskingError, match="found 99"):
        check_pair_seed(epoch, (NodeId("h2"), CHEAT), epoch.since, long, b"")

    said = coalition.answer(CHEAT).answer
    with pytest.raises(Violation):
        opening.dispute.hear(coalition.signed(replace(said, others=said.others[::-1])))


def test_shares_of_an_honest_member_convict_nobody() -> None:
    """Neither all of them, nor too few, nor one that it did not deal, nor another's pledge."""
    coalition, silent = honest(("h1", "h2", "h3", "h4")), NodeId("h4")
    pledge, others = coalition.hidden[silent].pledge, coalition.hidden[CHEAT].pledge
    dealt = {holder: each.shares for holder, each in coalition.shares(silent).items()}
    for number in (OWN, 4):
        shares = tuple(
            (holder, share) for holder in dealt for _, n, share in dealt[holder] if n == number
        )
        evidence = FalseShares(coalition.block, coalition.epoch, silent, pledge, number, shares)
        (holder, share), *rest = shares
        for refused, code in (
            (evidence, "NO_CONTRADICTION"),
            (replace(evidence, shares=shares[1:]), "BAD_SEED"),
            (replace(evidence, shares=((holder, bytes(len(share))), *rest)), "NO_CONTRADICTION"),
            (replace(evidence, number=1), "NO_CONTRADICTION"),
            (replace(evidence, pledge=others), "BAD_PLEDGE"),
            (replace(evidence, author=GONE), "BAD_SIGNATURE"),
        ):
            with pytest.raises(Violation, match=code):
                convicts(coalition, refused)


@pytest.mark.parametrize(("vote_count", "code"), [(0, "NO_QUORUM"), (5, "BAD_SIGNATURE")])
def test_true_shares_convict_nobody_under_an_invented_epoch(vote_count: int, code: str) -> None:
    """The author's signature covers its pledge, but not the commitments of the epoch."""
    coalition = honest(("h1", "h2", "h3", "h4"))
    silent = NodeId("h4")
    with_outsider = 4  # the number of its seed with h5, whose shares become public
    shares = tuple(
        (holder, share)
        for holder, message in coalition.shares(silent).items()
        for _, number, share in message.shares
        if number == with_outsider
    )
    epoch = replace(coalition.epoch, pairs=bytes(len(coalition.epoch.pairs)))
    candidate = replace(coalition.candidate, epoch=candidate_digest(epoch))
    block = coalition.block
    seal = replace(block.seal, votes=block.seal.votes[:vote_count])
    forged = replace(block, core=replace(block.core, body=candidate), seal=seal)
    pledge = coalition.hidden[silent].pledge
    with pytest.raises(Violation, match=code):
        convicts(coalition, FalseShares(forged, epoch, silent, pledge, with_outsider, shares))


def test_nobody_is_framed_by_a_pledge_that_it_did_not_sign() -> None:
    coalition, evidence = misdealt("own seed")
    seals = tuple(
        replace(seal, signature=bytes(64)) if seal.node == CHEAT else seal
        for seal in coalition.block.seal.attestations
    )
    seal = replace(coalition.block.seal, attestations=seals)
    forged = replace(evidence, collection=replace(coalition.block, seal=seal))
    with pytest.raises(Violation, match="BAD_SIGNATURE"):
        convicts(coalition, forged)


def test_nobody_can_show_two_seeds_or_two_shares_of_one_slot() -> None:
    """Each is the one that was committed to: so there is no evidence of two, and no need of it."""
    coalition = honest(("h1", "h2", "h3", "h4"))
    helper = coalition.opening("h2").shares()
    assert helper is not None
    shown, ((author, number, share), *_) = coalition.seeds("h2"), helper.shares
    ((partner, pair),) = shown.pairs
    opening = coalition.opening("h1")
    opening.take(shown)
    opening.take(helper)
    for second in (
        replace(shown, own_seed=bytes(32)),
        replace(shown, pairs=((partner, replace(pair, seed=bytes(32))),)),
        replace(helper, shares=((author, number, bytes(len(share))),)),
    ):
        with pytest.raises(MaskingError):
            opening.take(second)


def test_no_mask_serves_twice() -> None:
    """Neither in another slot nor in another run of the same scenario."""
    nodes = honest().forge.nodes
    keys = [new_keys(nodes, sha256(b"chain"), 1, run)[1][nodes[0]] for run in ("1", "2")]
    seeds = [
        seed
        for each in keys
        for slot in (2, 3, 4)
        for seed in (each.own_seed(slot), each.dealing_seed(slot), *each.pair_seeds(slot).values())
    ]
    assert len(set(seeds)) == 2 * 3 * (2 + 4)


def test_a_packet_counts_only_with_the_pledged_shares_of_its_slot() -> None:
    coalition = honest()
    author, keys = NodeId("h2"), coalition.keys[NodeId("h1")]
    pledge = decode_pledge(coalition.hidden[author].pledge)
    assert read_packet(pledge, author, keys, SLOT)
    with pytest.raises(MaskingError):
        read_packet(pledge, author, keys, SLOT + 1)
    others = tuple((node, packet) for node, packet in pledge.packets if node != "h1")
    other_shares = encrypt_packet(keys.pairs[NodeId("h2")], SLOT, "h2", bytes(5 * 33))
    for packet in (b"nothing", other_shares):
        withheld = replace(pledge, packets=((NodeId("h1"), packet), *others))
        with pytest.raises(MaskingError):
            read_packet(withheld, author, keys, SLOT)
    assert coalition.opening("h1").shares() is not None


def test_a_packet_that_does_not_open_keeps_nobody_from_helping_others() -> None:
    coalition = Coalition()
    pledge = decode_pledge(coalition.files.pledges[NodeId("h2")])
    others = tuple((node, packet) for node, packet in pledge.packets if node != "h1")
    withheld = encode_pledge(replace(pledge, packets=((NodeId("h1"), b"nothing"), *others)))
    pledges = {**coalition.files.pledges, NodeId("h2"): withheld}
    coalition.files = replace(coalition.files, pledges=pledges)
    message = coalition.opening("h1").shares()
    assert message is not None
    assert {author for author, _, _ in message.shares} == {"h3", "h4", "h5"}


# Disputes


def disputed(coalition: Coalition, answers: Mapping[NodeId, AnswerMessage]) -> CollectionUnmasking:
    """What a member knows once all have answered."""
    opening = coalition.opening("h1")
    for node in coalition.hidden:
        opening.take(coalition.seeds(node))
    assert opening.failed
    for message in answers.values():
        assert opening.find_culprits() is None
        opening.dispute.hear(message)
    for node in answers:
        assert opening.find_culprits() is None
        opening.take(coalition.vectors(node))
    return opening


@cache
def cheated() -> tuple[Coalition, FalseOpening]:
    long = hand_in(founding().keys[CHEAT], np.full(RULE.length, 1000))
    coalition = Coalition(cheats={CHEAT: long})
    opening = disputed(coalition, {node: coalition.answer(node) for node in coalition.hidden})
    (evidence,) = opening.evidence(opening.find_culprits())
    assert isinstance(evidence, FalseOpening)
    return coalition, evidence


def test_evidence_convicts_who_hid_another_update_than_it_proved() -> None:
    assert convicts(*cheated()) == (Misconduct.OPENING, (CHEAT,))


def test_who_has_answered_changes_nothing_once_it_has_heard_the_others() -> None:
    """A cheat that first tells the truth of its masks, and then what would clear it."""
    coalition, _ = cheated()
    opening = disputed(coalition, {node: coalition.answer(node) for node in coalition.hidden})
    said, partner = coalition.answer(CHEAT).answer, NodeId("h1")
    lie = make_balancing_claim(coalition.hidden[CHEAT], coalition.keys[CHEAT], said, partner, RULE)
    opening.dispute.hear(coalition.signed(replace_claim(said, "own", partner, lie)))
    found = opening.find_culprits()
    assert found is not None
    assert (found.masks, found.closed) == ((CHEAT,), ())


def test_evidence_convicts_who_adds_up_wrongly() -> None:
    coalition = Coalition(off_by=1)
    opening = disputed(coalition, {node: coalition.answer(node) for node in coalition.hidden})
    (evidence,) = opening.evidence(opening.find_culprits())
    assert isinstance(evidence, FalseSum)
    assert convicts(coalition, evidence) == (Misconduct.SUM, (coalition.block.core.proposer,))
    for true in (honest().block, cheated()[0].block):
        with pytest.raises(Violation):
            convicts(coalition, replace(evidence, collection=true))


def test_evidence_convicts_who_says_something_false_of_a_mask() -> None:
    coalition, _ = cheated()
    answers = {node: coalition.answer(node) for node in coalition.hidden}
    said = answers[CHEAT].answer
    (partner, _), *rest = said.own
    lie = replace(said, own=((partner, bytes(16)), *rest))
    answers[CHEAT] = coalition.signed(lie)
    opening = disputed(coalition, answers)
    opening.find_culprits()
    contradicted = opening.due_seeds()
    assert contradicted is not None
    assert [other for other, _ in contradicted.pairs] == [CHEAT]
    opening.take(contradicted)
    found = [
        each for each in opening.evidence(opening.find_culprits()) if isinstance(each, FalseClaim)
    ]
    assert [convicts(coalition, each) for each in found] == [(Misconduct.CLAIM, (CHEAT,))]


@cache
def backed(*, drawn: bool) -> tuple[Coalition, CollectionUnmasking, set[NodeId]]:
    """A dispute in which another member backs what clears a cheat, and who the two are.

    Args:
        drawn: Whether their pair is one that has to show its seed.
    """
    for more in count(1000):
        hidden = hand_in(founding().keys[CHEAT], np.full(RULE.length, more))
        coalition = Coalition(cheats={CHEAT: hidden})
        answers = {node: coalition.answer(node) for node in coalition.hidden}
        responses = {str(node): each.response for node, each in coalition.hidden.items()}
        value = core_hash(coalition.block.core)
        threshold = epoch_of(founding().state).threshold
        pairs = draw_pairs(responses, value, len(MEMBERS), threshold)
        partners = [node for node in MEMBERS if node != CHEAT and pair_of(node, CHEAT) in pairs]
        if not partners:
            continue
        (partner,) = partners
        friend = partner if drawn else next(e for e in MEMBERS if e not in (CHEAT, partner))
        said = answers[CHEAT].answer
        lie = make_balancing_claim(hidden, coalition.keys[CHEAT], said, friend, RULE)
        answers[CHEAT] = coalition.signed(replace_claim(said, "own", friend, lie))
        agrees = replace_claim(answers[friend].answer, "others", CHEAT, lie)
        answers[friend] = coalition.signed(agrees)
        return coalition, disputed(coalition, answers), {CHEAT, friend}
    raise AssertionError


def reveal_due(coalition: Coalition, opening: CollectionUnmasking) -> None:
    for one, other in opening.dispute.due:
        seed = coalition.keys[NodeId(one)].opening(NodeId(other), SLOT)
        opening.take(SeedMessage(SLOT + 1, NodeId(one), pairs=((NodeId(other), seed),)))


def test_two_who_back_one_false_claim_are_convicted_once_their_seed_is_drawn() -> None:
    coalition, opening, liars = backed(drawn=True)
    found = opening.find_culprits()
    assert found is not None
    assert not found.anybody
    assert pair_of(*liars) in opening.dispute.due
    assert opening.closed == {node for pair in opening.dispute.due for node in pair}
    reveal_due(coalition, opening)
    evidence = list(opening.evidence(opening.find_culprits()))
    assert [convicts(coalition, each) for each in evidence] == [
        (Misconduct.CLAIM, (liar,)) for liar in sorted(liars)
    ]


def test_where_another_pair_is_drawn_nobody_is_named() -> None:
    coalition, opening, liars = backed(drawn=False)
    opening.find_culprits()
    assert pair_of(*liars) not in opening.dispute.due
    reveal_due(coalition, opening)
    assert not opening.closed
    assert not list(opening.evidence(opening.find_culprits()))


def test_liars_who_answer_differently_get_one_draw_and_otherwise_only_their_own_seeds() -> None:
    coalition, drawing, liars = backed(drawn=False)
    drawing.find_culprits()
    revealed = set(drawing.dispute.due)
    others = coalition.hidden.keys() - liars
    backing = drawing.dispute.answers_from(coalition.hidden)
    for victim in sorted(others):
        lie = replace_claim(backing[CHEAT], "others", victim, bytes(16))
        answers = {node: coalition.signed(said) for node, said in {**backing, CHEAT: lie}.items()}
        deceived = disputed(coalition, answers)
        deceived.find_culprits()
        assert deceived.dispute.due == {pair_of(CHEAT, victim)}
        assert set(deceived.dispute.draw(deceived.dispute.responses)) == drawing.dispute.due
        revealed |= deceived.dispute.due
    secret = nx.complete_graph(others)
    secret.remove_edges_from(revealed)
    assert nx.is_connected(secret)


def test_the_seed_of_two_authors_counts_only_if_it_is_due() -> None:
    """And nobody shows another, or shares of another."""
    coalition, opening, _ = backed(drawn=False)
    opening.find_culprits()
    due = opening.dispute.due
    one, other = next(each for each in combinations(MEMBERS, 2) if each not in due)
    seed = coalition.keys[one].opening(other, SLOT)
    with pytest.raises(MaskingError, match="one that is due"):
        opening.take(SeedMessage(SLOT + 1, one, pairs=((other, seed),)))
    shown, shares = opening.due_seeds(), opening.shares()
    assert {pair_of("h1", partner) for partner, _ in shown.pairs} <= due if shown else True
    assert {author for author, _, _ in shares.shares} <= set().union(*due) if shares else True


def test_a_late_answer_leads_to_the_same_due_seeds_as_a_timely_one() -> None:
    """Else those who had it in time would take the liar's honest partner for silent."""
    coalition, _ = cheated()
    answers = {node: coalition.answer(node) for node in coalition.hidden}
    lie = replace_claim(answers[CHEAT].answer, "own", NodeId("h1"), bytes(16))
    answers[CHEAT] = coalition.signed(lie)
    late = disputed(coalition, {node: answers[node] for node in answers.keys() - {CHEAT}})
    late.dispute.hear(answers[CHEAT])
    late.take(coalition.vectors(CHEAT))
    late.find_culprits()
    assert late.dispute.due == {pair_of("h1", CHEAT)}


def test_only_checked_values_are_forwarded_and_each_once_in_a_slot() -> None:
    coalition = honest()
    forwarding = Forwarding(coalition.opening("h1"))
    true = coalition.opening("h2").seeds()
    assert true is not None
    for false in (
        replace(true, own_seed=bytes(32)),
        replace(true, author=NodeId("nobody")),
        replace(true, shares=((NodeId("h3"), 0, bytes(33)),)),  # its true seed counts
    ):
        with pytest.raises(MaskingError):
            forwarding.take(false)
    assert forwarding.take_unsent(SLOT + 1) == [true]
    assert not forwarding.is_new(true)
    forwarding.take(true)
    forwarding.take(coalition.vectors(NodeId("h2")))  # no seed is due, so nobody needs them
    assert forwarding.take_unsent(SLOT + 1) == []
    assert forwarding.take_unsent(SLOT + 2) == [replace(true, slot=SLOT + 2)]


def test_two_answers_of_an_author_are_forwarded_and_no_third() -> None:
    coalition, _ = cheated()
    opening = coalition.opening("h1")
    forwarding, truth = Forwarding(opening), coalition.answer(CHEAT).answer
    for number in (0, 0, 1, 2, 3):
        lie = coalition.signed(replace_claim(truth, "own", NodeId("h1"), bytes([number]) * 16))
        if forwarding.is_new(lie):
            forwarding.take(lie)
        assert opening.dispute.equivocators == ({CHEAT} if number else set())
    assert len(forwarding.take_unsent(SLOT + 1)) == 2


def test_an_author_cannot_show_another_vector_than_it_handed_in() -> None:
    coalition, _ = cheated()
    message, vectors = coalition.answer(CHEAT), coalition.vectors(CHEAT).vectors
    opening = coalition.opening("h1")
    assert vectors is not None
    for other in (
        replace(vectors, payload=bytes(len(vectors.payload))),
        replace(vectors, response=bytes(len(vectors.response))),
    ):
        with pytest.raises((Violation, ProofError)):
            opening.take(SeedMessage(SLOT + 1, CHEAT, vectors=other))
    for false in (
        replace(message, answer=replace(message.answer, own=message.answer.own[1:])),
        replace(message, answer=replace(message.answer, collection=Digest(bytes(32)))),
    ):
        with pytest.raises(Violation):
            opening.dispute.hear(false)


@pytest.mark.campaign
def test_no_honest_member_is_convicted_by_changed_evidence() -> None:
    """Whatever is put in the place of a part, it convicts the cheat or nobody."""
    coalition, evidence = cheated()
    rng = np.random.default_rng(3)
    content = encode_evidence(evidence)
    for _ in range(tries(150, 2000)):
        place, by = int(rng.integers(len(content))), int(rng.integers(1, 256))
        changed = content[:place] + bytes([content[place] ^ by]) + content[place + 1 :]
        try:
            found = check_evidence(decode_evidence(changed), coalition.genesis)
        except Violation:
            continue
        assert found.culprits == (CHEAT,)


def accusation(coalition: Coalition, node: NodeId, message: AnswerMessage) -> FalseOpening:
    """What somebody would hand over to have an author convicted."""
    own = coalition.hidden[node]
    return FalseOpening(
        collection=coalition.block,
        epoch=coalition.epoch,
        answer=message.answer,
        signature=message.signature,
        pledge=own.pledge,
        proof=own.proof,
        payload=own.payload,
        response=own.response,
        own_seed=coalition.keys[node].own_seed(SLOT),
    )


def test_truthful_answers_of_honest_members_convict_nobody() -> None:
    coalition, _ = cheated()
    for node in coalition.hidden:
        if node != CHEAT:
            with pytest.raises(Violation, match="NO_CONTRADICTION"):
                convicts(coalition, accusation(coalition, node, coalition.answer(node)))


@pytest.mark.parametrize("about", ["h2", "h3"], ids=["its own mask", "the mask of a cheat"])
def test_a_true_claim_about_a_mask_convicts_nobody(about: str) -> None:
    """Where two contradict each other, the seed convicts the one who lies."""
    coalition, _ = cheated()
    victim, author = NodeId("h2"), NodeId(about)
    partner = CHEAT if author == victim else victim
    message, opening = coalition.answer(victim), coalition.keys[victim].opening(CHEAT, SLOT)
    accused = FalseClaim(
        collection=coalition.block,
        epoch=coalition.epoch,
        answer=message.answer,
        signature=message.signature,
        author=author,
        partner=partner,
        proof=coalition.hidden[author].proof,
        seed=opening.seed,
        path=b"".join(opening.path),
    )
    with pytest.raises(Violation, match="NO_CONTRADICTION"):
        convicts(coalition, accused)


def test_nobody_is_framed_by_an_answer_that_it_did_not_sign() -> None:
    """False claims under the name of an honest member, signed by another, or for another sum."""
    coalition, _ = cheated()
    victim = NodeId("h2")
    message = coalition.answer(victim)
    (partner, _), *rest = message.answer.own
    false = replace(message.answer, own=((partner, bytes(16)), *rest))
    for signature in (message.signature, coalition.signed(false, CHEAT).signature):
        forged = replace(message, answer=false, signature=signature)
        with pytest.raises(Violation, match="BAD_SIGNATURE"):
            convicts(coalition, accusation(coalition, victim, forged))
    elsewhere = replace(false, collection=Digest(bytes(32)))
    forged = coalition.signed(elsewhere)
    with pytest.raises(Violation, match="BAD_ANSWER"):
        convicts(coalition, accusation(coalition, victim, forged))


def test_nobody_knows_a_functional_before_all_that_it_is_about_is_signed() -> None:
    """It follows from collection, pledge and proof: else a cheat hides in its kernel."""
    coalition = honest()
    own = coalition.hidden[CHEAT]
    value = core_hash(coalition.block.core)
    drawn = [
        author_functional(RULE, collection, entry, own.proof).left.tobytes()
        for collection, entry in (
            (value, own.entry),
            (Digest(bytes(32)), own.entry),
            (value, replace(own.entry, update=sha256(b"another pledge"))),
            (value, replace(own.entry, author=GONE)),
        )
    ]
    assert len(set(drawn)) == len(drawn)
