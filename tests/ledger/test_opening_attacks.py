"""Random attacks on openings, on real records: whatever liars do, no honest member is convicted.

Some members hand in other updates, masks or shares than they pledge, draw long randomness, fall
silent, deal out false shares, lie about masks, back each other, and forge evidence. A campaign
tries 500 disputes, times its scale.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache
from itertools import count

import networkx as nx
import numpy as np
import pytest

from tclearn.crypto.errors import MaskingError, ProofError
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.files import FalseClaim, FalseOpening, FalseSum, UnmaskingEvidence
from tclearn.ledger.secure_aggregation.masking import MaskedContribution
from tclearn.ledger.secure_aggregation.messages import AnswerMessage, SeedMessage
from tclearn.ledger.secure_aggregation.unmasking import CollectionUnmasking
from tclearn.simulation.coalition.aggregation.colluding_answers import (
    make_balancing_claim,
    replace_claim,
)
from tests.support.campaign import CAMPAIGN, tries
from tests.support.openings import (
    MEMBERS,
    RULE,
    SLOT,
    Coalition,
    convicts,
    founding,
    hand_in,
    lying,
)

pytestmark = pytest.mark.slow

PARTS = tries(1, 1)
DISPUTES = 500 if CAMPAIGN else 12
LIES = 10 if CAMPAIGN else 3
"""Disputes about one collection."""

Generator = np.random.Generator
Answers = Mapping[NodeId, AnswerMessage]


MASKS_AND_SHARES: Sequence[tuple[bool, bool]] = ((False, False), (True, False), (False, True))
"""Which are false."""
LONG = ("update", "update", "randomness", "nothing", "nothing")
"""What is too long."""


@cache
def cheating(node: NodeId, long: str, false: tuple[bool, bool]) -> MaskedContribution:
    """What a liar hands in: too long an update or randomness, other masks, or false shares."""
    own = founding().keys[node]
    update = np.full(RULE.length, 1000) if long == "update" else None
    return hand_in(lying(own, *false), update, wide=long == "randomness")


@dataclass(frozen=True)
class Attack:
    """Some liars, and what they have handed in."""

    liars: frozenset[NodeId]
    coalition: Coalition
    silent: frozenset[NodeId]
    """Authors that show no seeds."""


def drawn(rng: Generator) -> Attack:
    """Draw who lies, and who is in the sum."""
    liars = frozenset(map(NodeId, rng.choice(MEMBERS, rng.integers(1, 4), replace=False)))
    authors = [each for each in MEMBERS if rng.random() < 0.9]
    if len(authors) < 4:
        authors = list(MEMBERS)
    cheats = {
        each: cheating(each, LONG[int(5 * rng.random())], MASKS_AND_SHARES[int(rng.integers(3))])
        for each in liars & set(authors)
    }
    leads = founding().state.leader in liars
    off_by = int(leads and rng.random() < 0.5)
    silent = frozenset(each for each in cheats if rng.random() < 0.1)
    return Attack(liars, Coalition(tuple(authors), cheats, off_by), silent)


def opened(attack: Attack, rng: Generator) -> CollectionUnmasking:
    """What an honest member knows once all have shown their seeds, or their shares of others'."""
    coalition = attack.coalition
    judge = coalition.opening(next(each for each in MEMBERS if each not in attack.liars))
    shown = [coalition.seeds(each) for each in coalition.hidden if each not in attack.silent]
    for message in shown:
        judge.take(message)
    for helper in MEMBERS if attack.silent else ():
        own = coalition.opening(helper)
        for message in shown:
            own.take(message)
        shares = own.shares()
        if shares is not None:
            with suppress(MaskingError):
                judge.take(falsified(shares, rng) if helper in attack.liars else shares)
    return judge


def falsified(message: SeedMessage, rng: Generator) -> SeedMessage:
    """Shares, one of which is another."""
    at = int(rng.integers(len(message.shares)))
    author, number, _ = message.shares[at]
    false = (author, number, rng.bytes(33))
    return replace(message, shares=(*message.shares[:at], false, *message.shares[at + 1 :]))


# Lies in a dispute


def lie(attack: Attack, truth: Answers, rng: Generator) -> Answers:
    """What all say: honest members the truth, liars anything, and what would clear them.

    Often all liars clear themselves with the help of each other: then nobody contradicts anybody.
    """
    said = {node: message.answer for node, message in truth.items()}
    liars = sorted(attack.liars & said.keys())
    together = len(liars) > 1 and rng.random() < 0.4
    for liar in liars:
        partners = liars if together else MEMBERS
        about = NodeId(rng.choice([each for each in partners if each != liar]))
        if together or rng.random() < 0.6:
            value = make_balancing_claim(
                attack.coalition.hidden[liar], attack.coalition.keys[liar], said[liar], about, RULE
            )
            if about in attack.liars & said.keys():  # the other one backs it
                said[about] = replace_claim(said[about], "others", liar, value)
            said[liar] = replace_claim(said[liar], "own", about, value)
        else:
            side = "own" if rng.random() < 0.5 else "others"
            said[liar] = replace_claim(said[liar], side, about, rng.bytes(16))
    return {
        node: truth[node] if answer is truth[node].answer else attack.coalition.signed(answer)
        for node, answer in said.items()
    }


# Forged evidence


def forged(attack: Attack, said: Answers, rng: Generator) -> UnmaskingEvidence:
    """Evidence against somebody, of parts that do not belong together."""
    coalition, names = attack.coalition, sorted(said)
    victim, one, other = (NodeId(each) for each in rng.choice(names, 3))
    seeds = coalition.keys[one].opening(
        NodeId(rng.choice([each for each in MEMBERS if each != one])),
        int(rng.integers(SLOT, 9)),
    )
    answer, hidden = said[victim], coalition.hidden
    block, epoch = coalition.block, coalition.epoch
    match int(rng.integers(3)):
        case 0:
            own = hidden[victim]
            parts = {"pledge": own.pledge, "proof": own.proof, "payload": own.payload}
            parts |= {"response": own.response, "own_seed": coalition.keys[victim].own_seed(SLOT)}
            changed = str(rng.choice(sorted(parts)))
            stolen = {"own_seed": seeds.seed}.get(changed) or getattr(hidden[one], changed, b"")
            parts[changed] = stolen
            return FalseOpening(
                coalition.block, coalition.epoch, answer.answer, answer.signature, **parts
            )
        case 1:
            path = b"".join(seeds.path)
            said_by = (block, epoch, answer.answer, answer.signature)
            return FalseClaim(*said_by, victim, one, hidden[victim].proof, seeds.seed, path)
        case _:
            payloads = {node: each.payload for node, each in hidden.items()}
            payloads[one] = payloads[other]
            pledges = tuple((node, each.pledge) for node, each in hidden.items())
            masked = coalition.files.masked
            return FalseSum(
                coalition.block, coalition.epoch, pledges, tuple(payloads.items()), masked
            )


def judged(
    attack: Attack, judge: CollectionUnmasking, said: Answers, rng: Generator
) -> set[NodeId]:
    """Whom an honest member has convicted once every seed is shown that is due.

    Two liars show one that they alone have, or not; and some say nothing.
    """
    for node, message in said.items():
        if node not in attack.liars or rng.random() < 0.9:
            judge.dispute.hear(message)
    for node in said:
        judge.take(attack.coalition.vectors(node))
    judge.find_culprits()
    for pair in sorted(judge.dispute.due):
        one, other = map(NodeId, pair)
        if not {one, other} <= attack.liars or rng.random() < 0.5:
            seed = attack.coalition.keys[one].opening(other, SLOT)
            judge.take(SeedMessage(SLOT + 1, one, pairs=((other, seed),)))
    if len(attack.liars) <= 2:  # less than 2t - n
        closed = nx.complete_graph(attack.coalition.hidden.keys() - attack.liars)
        closed.remove_edges_from(judge.dispute.due)
        assert nx.is_connected(closed), "no smaller sum than that of all honest updates opens"
    evidence = judge.evidence(judge.find_culprits())
    return {culprit for each in evidence for culprit in convicts(attack.coalition, each)[1]}


@pytest.mark.campaign
@pytest.mark.parametrize("part", range(PARTS))
def test_no_honest_member_is_convicted_whatever_liars_do(part: int) -> None:
    """And a liar who spoils a sum by itself always is, if it shows its seeds and answers."""
    came: Counter[str] = Counter()
    for number in count():
        if came["named"] + came["unidentified"] >= DISPUTES:
            break
        rng = np.random.default_rng([part, number])
        attack = drawn(rng)
        if not opened(attack, rng).failed:
            continue  # what liars did changed nothing, or they were too many to open anything
        truth = {node: attack.coalition.answer(node) for node in attack.coalition.hidden}
        for _ in range(LIES):
            said = lie(attack, truth, rng)
            judge = opened(attack, rng)
            convicted = judged(attack, judge, said, rng)
            assert convicted <= attack.liars, (part, number)
            if len(attack.liars) == 1 and not attack.silent | judge.dispute.unanswered:
                assert convicted == attack.liars, (part, number)
            came["named" if convicted else "unidentified"] += 1
            with suppress(Violation, ProofError):
                culprits = convicts(attack.coalition, forged(attack, said, rng))[1]
                assert set(culprits) <= attack.liars, (part, number)
    assert came["named"] > came["unidentified"]
