"""Evidence about openings that is made up: nobody is convicted by what it did not sign.

Each case is judged from the genesis alone, as by somebody who has only the file.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import cache

import pytest

from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.errors import MaskingError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import shares_in
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.files import FalseClaim, FalseOpening, FalseSum
from tclearn.ledger.format.block import Block, core_hash
from tclearn.ledger.format.collection import OWN, CollectionCandidate, decode_pledge
from tclearn.ledger.secure_aggregation.masking import read_packet
from tclearn.ledger.secure_aggregation.messages import DisputeVectors, SeedMessage
from tests.support.openings import MEMBERS, SLOT, Coalition, convicts, founding

VICTIM, ONE, OTHER, OUTSIDE, STRANGER = map(NodeId, ("h2", "h3", "h4", "h5", "nobody"))
LIE = bytes(16)


@cache
def coalition() -> Coalition:
    """Nobody has done anything wrong."""
    return Coalition(tuple(each for each in MEMBERS if each != OUTSIDE))


@cache
def hidden_update(author: NodeId = VICTIM) -> FalseOpening:
    """All that an honest author shows in a dispute, as if it convicted it."""
    said, own = coalition().answer(author), coalition().hidden[author]
    return FalseOpening(
        collection=coalition().block,
        epoch=coalition().epoch,
        answer=said.answer,
        signature=said.signature,
        pledge=own.pledge,
        proof=own.proof,
        payload=own.payload,
        response=own.response,
        own_seed=coalition().keys[author].own_seed(SLOT),
    )


def mixed(*parts: str) -> FalseOpening:
    """The same with parts of what another honest author has shown."""
    return replace(hidden_update(), **{part: getattr(hidden_update(ONE), part) for part in parts})


def claim(author: NodeId = VICTIM, partner: NodeId = ONE, holder: NodeId = VICTIM) -> FalseClaim:
    """What an honest member said of a mask, with the seed that a holder has with the partner."""
    said, seed = coalition().answer(VICTIM), coalition().keys[holder].opening(partner, SLOT)
    return FalseClaim(
        collection=coalition().block,
        epoch=coalition().epoch,
        answer=said.answer,
        signature=said.signature,
        author=author,
        partner=partner,
        proof=coalition().hidden[author].proof,
        seed=seed.seed,
        path=b"".join(seed.path),
    )


def lying(signer: NodeId | None, collection: Digest | None = None) -> FalseClaim:
    """A lie in the name of an honest member, with its own signature of the truth or another's."""
    true = claim()
    own = tuple((name, LIE if name == ONE else said) for name, said in true.answer.own)
    answer = replace(true.answer, own=own, collection=collection or true.answer.collection)
    signature = true.signature if signer is None else coalition().signed(answer, signer).signature
    return replace(true, answer=answer, signature=signature)


def partial(node: NodeId = VICTIM) -> FalseOpening:
    """An answer that says nothing of one mask; or in the name of a stranger."""
    answer = replace(hidden_update().answer, own=hidden_update().answer.own[1:], node=node)
    signature = coalition().signed(answer, VICTIM).signature
    return replace(hidden_update(), answer=answer, signature=signature)


def false_sum(block: Block | None = None, without: str = "") -> FalseSum:
    """What a leader signed, with what the authors handed in."""
    hidden = coalition().hidden
    files = {
        name: tuple((node, getattr(each, name)) for node, each in hidden.items())
        for name in ("pledge", "payload")
    }
    if without:
        files[without] = files[without][1:]
    masked = coalition().files.masked if block is None else OTHER_SUM
    place = block or coalition().block, coalition().epoch
    return FalseSum(*place, files["pledge"], files["payload"], masked)


OTHER_SUM = bytes(4)


def never_signed(*, signed_value: bool) -> Block:
    """A collection with another sum, under the proposal that its leader signed for the true one."""
    block = coalition().block
    body, proposal = block.core.body, block.seal.proposal
    assert isinstance(body, CollectionCandidate)
    assert proposal is not None
    core = replace(block.core, body=replace(body, masked=sha256(OTHER_SUM)))
    accepted = proposal.accepted if signed_value else core_hash(core)
    return Block(core, replace(block.seal, proposal=replace(proposal, accepted=accepted)))


def of_another_chain() -> Block:
    block = coalition().block
    return replace(block, core=replace(block.core, chain=Digest(bytes(32))))


def empty() -> Block:
    """The record of a slot without a candidate."""
    return coalition().forge.absent(founding().state)


Made = Callable[[], FalseOpening | FalseClaim | FalseSum]
CASES: Mapping[str, tuple[Made, str]] = {
    "the truth about a mask": (claim, "NO_CONTRADICTION"),
    "a lie that it did not sign": (lambda: lying(None), "BAD_SIGNATURE"),
    "a lie that another signed": (lambda: lying(ONE), "BAD_SIGNATURE"),
    "what it said of another sum": (lambda: lying(VICTIM, Digest(bytes(32))), "BAD_ANSWER"),
    "the mask of two others": (lambda: claim(ONE, OTHER, ONE), "BAD_ANSWER"),
    "a mask with itself": (lambda: replace(claim(), partner=VICTIM), "BAD_EPOCH"),
    "a mask with a stranger": (lambda: replace(claim(), partner=STRANGER), "BAD_EPOCH"),
    "the mask of who is not in the sum": (
        lambda: replace(claim(), author=OUTSIDE, partner=VICTIM),
        "BAD_AUTHOR",
    ),
    "the proof of another": (
        lambda: replace(claim(), proof=coalition().hidden[OTHER].proof),
        "BAD_PROOF_FILE",
    ),
    "keys that the sum does not name": (
        lambda: replace(claim(), epoch=replace(coalition().epoch, number=2)),
        "BAD_EPOCH",
    ),
    "the truth about an update": (hidden_update, "NO_CONTRADICTION"),
    "another's own seed": (lambda: mixed("own_seed"), "BAD_SEED"),
    "another's pledge": (lambda: mixed("pledge"), "BAD_PLEDGE"),
    "another's masked update": (lambda: mixed("payload"), "BAD_PAYLOAD"),
    "another's masked response": (lambda: mixed("response"), "BAD_PAYLOAD"),
    "another's proof": (lambda: mixed("proof", "response"), "BAD_PROOF_FILE"),
    "half an answer": (partial, "BAD_ANSWER"),
    "the answer of a stranger": (lambda: partial(STRANGER), "BAD_ANSWER"),
    "an update of another chain": (
        lambda: replace(hidden_update(), collection=of_another_chain()),
        "BAD_CHAIN",
    ),
    "an update in a record without any": (
        lambda: replace(hidden_update(), collection=empty()),
        "BAD_COLLECTION",
    ),
    "the true sum": (false_sum, "NO_CONTRADICTION"),
    "a sum that it did not sign": (
        lambda: false_sum(never_signed(signed_value=True)),
        "BAD_PROPOSAL",
    ),
    "a sum that it signed another of": (
        lambda: false_sum(never_signed(signed_value=False)),
        "BAD_SIGNATURE",
    ),
    "a sum without an update": (lambda: false_sum(without="payload"), "BAD_PAYLOAD"),
    "a sum without a pledge": (lambda: false_sum(without="pledge"), "BAD_PAYLOAD"),
}


@pytest.mark.parametrize(("made", "reason"), CASES.values(), ids=CASES)
def test_no_honest_member_is_convicted_by(made: Made, reason: str) -> None:
    with pytest.raises(Violation, match=reason):
        convicts(coalition(), made())


def test_what_nobody_asked_for_opens_nothing() -> None:
    """True shares and seeds, but of two authors, or in the name of strangers."""
    silent, helper = OTHER, coalition().keys[VICTIM]
    pledge = decode_pledge(coalition().hidden[silent].pledge)
    shares = shares_in(read_packet(pledge, silent, helper, SLOT))
    opening = helper.opening(ONE, SLOT)
    due = SeedMessage(SLOT + 1, VICTIM, shares=((silent, OWN, shares[OWN]),))
    coalition().opening("h1").take(due)
    for message, reason in (
        (
            SeedMessage(SLOT + 1, VICTIM, shares=((silent, 1, shares[1]),)),
            "one of a seed that is due",
        ),
        (replace(due, author=STRANGER), "the one that was dealt"),
        (replace(due, shares=((OUTSIDE, OWN, shares[OWN]),)), "one of a seed that is due"),
        (SeedMessage(SLOT + 1, VICTIM, pairs=((STRANGER, opening),)), "two members of the epoch"),
        (SeedMessage(SLOT + 1, STRANGER, pairs=((VICTIM, opening),)), "two members of the epoch"),
        (SeedMessage(SLOT + 1, VICTIM, pairs=((VICTIM, opening),)), "two members of the epoch"),
    ):
        with pytest.raises((MaskingError, Violation), match=reason):
            coalition().opening("h1").take(message)


def test_only_authors_have_a_say_in_a_dispute() -> None:
    dispute, said = coalition().opening("h1").dispute, coalition().answer(VICTIM)
    with pytest.raises(Violation, match="an answer by an author"):
        dispute.hear(replace(said, answer=replace(said.answer, node=OUTSIDE)))
    with pytest.raises(Violation, match="the masked update of an author"):
        dispute.see(OUTSIDE, DisputeVectors(b"", b""))
