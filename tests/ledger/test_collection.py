"""Collections of hidden updates: which sets may be opened, what may follow, how files are read."""

from dataclasses import replace
from itertools import combinations

import pytest

from tclearn.crypto.digest import DIGEST_SIZE, Digest, sha256
from tclearn.crypto.encoding import decode
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger import chain
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import (
    Block,
    RecordType,
    core_hash,
    decode_block,
    encode_block,
    list_block_files,
)
from tclearn.ledger.format.candidate import UpdateEntry
from tclearn.ledger.format.collection import (
    CollectionCandidate,
    Pledge,
    check_pledge,
    decode_pledge,
    encode_pledge,
)
from tclearn.ledger.format.guide import GuidedStep
from tclearn.ledger.format.notice import Action, RollBackNotice, membership
from tclearn.ledger.membership import RefusedChange
from tclearn.ledger.state import ChainState, epoch_of
from tests.corpus.hidden import collection, entries, epoch, hiding, keys, model, recorded
from tests.support.forge import Forge, small_rule, start

MEMBERS = tuple(NodeId(f"h{number}") for number in range(1, 8))


# Which sets may be opened


def opened_by(collections: tuple[frozenset[int], ...], honest: range) -> set[int]:
    """Honest members whose update somebody has who sees all that is shown of some collections.

    Whoever is in a collection shows its own seed and those with members outside. An update is open
    if its own seed is known, and the seeds that it has with all other honest members.
    """
    own = {member for authors in collections for member in authors}
    pairs = {
        frozenset((inside, outside))
        for authors in collections
        for inside in authors
        for outside in honest
        if outside not in authors
    }
    return {
        member
        for member in honest
        if member in own and all({member, other} in pairs for other in honest if other != member)
    }


@pytest.mark.parametrize("count", [4, 5, 6, 7])
def test_secrecy_holds_exactly_as_long_as_agreement_does(count: int) -> None:
    """By trying all pairs of sets: with 2t - n liars, and not with fewer, an update is opened."""
    threshold = 2 * count // 3 + 1
    sets = [
        frozenset(each)
        for size in range(threshold, count + 1)
        for each in combinations(range(count), size)
    ]
    for liars in range(count - 1):
        honest = range(liars, count)
        # An honest member takes part in one of two decisions of a slot; liars in both.
        forks = len(honest) + 2 * liars >= 2 * threshold
        tried = combinations(sets, 2) if forks else ((each,) for each in sets)
        broken = any(opened_by(tuple(each), honest) for each in tried)
        assert broken is (liars >= 2 * threshold - count), (count, liars)


# What may follow what


@pytest.fixture
def forge() -> Forge:
    return hiding()


def with_keys(forge: Forge) -> ChainState:
    """A chain whose members have made keys."""
    state = start(forge.genesis())
    return after(state, epoch(forge, state))


def after(state: ChainState, block: Block) -> ChainState:
    return chain.extend(state, block, core_hash(block.core))


def test_a_model_follows_its_collection_and_both_are_one_round(forge: Forge) -> None:
    state = with_keys(forge)
    collected = after(state, collection(forge, state))
    assert (collected.round_count, collected.collection is not None) == (0, True)
    done = after(
        collected, recorded(forge, collected, RecordType.ACCEPTED, model(forge, collected))
    )
    assert (done.round_count, done.accepted_count, done.collection) == (1, 1, None)
    assert (collected.is_new, done.is_new) == (True, True)


def test_a_chain_has_no_keys_before_its_first_epoch(forge):
    with pytest.raises(Violation, match="BAD_EPOCH"):
        epoch_of(start(forge.genesis()))


def test_a_guided_step_needs_a_guide_in_the_genesis(forge):
    state = with_keys(forge)
    state = after(state, collection(forge, state))
    candidate = replace(model(forge, state), guide=GuidedStep(1, 1))
    with pytest.raises(Violation, match="BAD_GUIDE"):
        after(state, recorded(forge, state, RecordType.ACCEPTED, candidate))


def test_a_collection_that_leads_to_nothing_is_a_round_and_the_next_may_be_smaller(
    forge: Forge,
) -> None:
    """Its updates are of another draw of records, as `is_new` says."""
    state = with_keys(forge)
    collected = after(state, collection(forge, state))
    waiting = after(collected, forge.absent(collected))
    assert (waiting.round_count, waiting.collection) == (0, collected.collection)
    closed = after(waiting, forge.absent(waiting))
    assert (closed.round_count, closed.collection) == (1, None)
    assert not closed.is_new
    with pytest.raises(Violation, match="BAD_EPOCH"):  # somebody was silent, or lied unseen
        after(closed, collection(forge, closed))
    closed = after(closed, epoch(forge, closed))
    after(closed, collection(forge, closed, len(forge.nodes) - 1))
    with pytest.raises(Violation, match="BAD_COLLECTION"):
        after(closed, collection(forge, closed, len(forge.nodes) - 2))


def test_a_second_leader_may_put_the_same_sum_to_the_vote(forge: Forge) -> None:
    state = with_keys(forge)
    collected = after(state, collection(forge, state))
    waiting = after(collected, forge.absent(collected))
    with pytest.raises(Violation, match="BAD_COLLECTION"):
        after(waiting, collection(forge, waiting))
    candidate = model(forge, waiting, collection=collected.head)
    done = after(waiting, recorded(forge, waiting, RecordType.ACCEPTED, candidate))
    assert (done.round_count, done.accepted_count, done.collection) == (1, 1, None)


def test_nothing_else_is_opened(forge: Forge) -> None:
    state = with_keys(forge)
    collected = after(state, collection(forge, state))
    wrong = {
        "without a collection": (state, model(forge, state)),
        "of another collection": (collected, model(forge, collected, collection=state.head)),
        "of none": (collected, model(forge, collected, collection=None)),
        "of others": (collected, model(forge, collected, updates=entries(forge, 3))),
    }
    for name, (before, candidate) in wrong.items():
        with pytest.raises(Violation, match="BAD_COLLECTION"):
            after(before, recorded(forge, before, RecordType.ACCEPTED, candidate))
        assert name
    with pytest.raises(Violation, match="BAD_COLLECTION"):
        after(collected, collection(forge, collected))
    with pytest.raises(Violation, match="BAD_COLLECTION"):
        after(state, collection(forge, state, 2))


def test_where_nothing_is_hidden_there_are_no_collections() -> None:
    forge = Forge(norm=small_rule())
    state = start(forge.genesis())
    with pytest.raises(Violation, match="BAD_COLLECTION"):
        after(state, collection(forge, state))


def test_a_way_back_leads_to_a_model_that_was_learned_from(forge: Forge) -> None:
    state = with_keys(forge)
    collected = after(state, collection(forge, state))
    done = after(
        collected, recorded(forge, collected, RecordType.ACCEPTED, model(forge, collected))
    )
    back = RollBackNotice(forge.nodes[1], 0, state.model.tensors, "worse on our patients")
    returned = after(done, recorded(forge, done, RecordType.ROLL_BACK, back))
    assert (returned.model, returned.is_new) == (state.model, False)


def test_where_updates_are_hidden_four_members_stay(forge: Forge) -> None:
    """Of three, two could subtract theirs from the sum."""
    state = with_keys(forge)
    leaving = membership(Action.LEAVE, forge.nodes[1], "moves away")
    with pytest.raises(RefusedChange, match="4 to 64 members"):
        after(state, recorded(forge, state, RecordType.MEMBERSHIP, leaving))


def test_new_keys_that_are_turned_down_cost_a_round(forge: Forge) -> None:
    """Else who never agrees on any would never come to an end."""
    state = start(forge.genesis())
    for _ in range(2):
        state = after(state, recorded(forge, state, RecordType.REJECTED, keys(forge, state)))
    assert (state.round_count, state.needs_keys) == (2, False)


# Files


def test_a_collection_reads_back_and_names_its_files(forge: Forge) -> None:
    state = with_keys(forge)
    value = epoch_of(state).value
    candidate = CollectionCandidate(state.model.tensors, value, entries(forge), sha256(b"masked"))
    block = forge.seal(forge.core(state, RecordType.COLLECTED, candidate), accepting=forge.voters)
    assert decode_block(encode_block(block)) == (block, core_hash(block.core))
    pledges = [sha256(node.encode()) for node in forge.nodes]
    assert list_block_files(block) == (sha256(b"masked"), sha256(b"proof"), *pledges)


def pledge(author: NodeId, members: tuple[NodeId, ...]) -> Pledge:
    packets = tuple((each, b"sealed") for each in members if each != author)
    shares = bytes(DIGEST_SIZE * len(members) ** 2)
    return Pledge(sha256(b"payload"), sha256(b"seed"), shares, b"", packets)


def test_a_pledge_is_that_of_its_author_for_all_members() -> None:
    members = MEMBERS[:4]
    made = pledge(members[1], members)
    content = encode_pledge(made)
    assert decode(content).keys() == {"payload", "own_seed", "shares", "paths", "packets"}  # type: ignore[union-attr]
    entry = UpdateEntry(members[1], sha256(content), 1, sha256(b""))
    assert check_pledge(entry, content, members) == made
    short = encode_pledge(replace(made, shares=made.shares[:-DIGEST_SIZE]))
    few = encode_pledge(replace(made, packets=made.packets[1:]))
    for wrong in (short, few, b"", b"\xa0"):
        with pytest.raises(Violation, match="BAD_PLEDGE"):
            check_pledge(replace(entry, update=sha256(wrong)), wrong, members)
    with pytest.raises(Violation, match="BAD_PLEDGE"):
        check_pledge(entry, encode_pledge(replace(made, own_seed=Digest(bytes(32)))), members)
    with pytest.raises(Violation, match="BAD_PLEDGE"):
        decode_pledge(b"\xff")
