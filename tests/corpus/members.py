"""Changes of members that the rules of the chain refuse, recorded all the same (level L1)."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.algorithm import Algorithm
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.pair import PublicKey
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.genesis import Genesis, Member
from tclearn.ledger.format.notice import Action, MembershipNotice, membership
from tclearn.ledger.state import ChainState
from tests.support.forge import Forge

from .attacks import H1, H2, H3, H4, Attack
from .hidden import Step, attack

H5 = NodeId("h5")
Notices = Callable[[Forge], MembershipNotice]


def _said(make: Notices) -> Step:
    def step(forge: Forge, state: ChainState) -> Block:
        forge.follow(state)
        return forge.notice(state, make(forge))

    return step


def _of(action: Action, node: NodeId, sets: QuorumSets | None = None, **keys: object) -> Notices:
    """A notice that brings the next keys of a node, some of them others."""

    def make(forge: Forge) -> MembershipNotice:
        member = replace(forge.member(node), **keys)  # type: ignore[arg-type]
        return membership(action, node, "", member, sets)

    return make


def _bare(action: Action, node: NodeId, sets: QuorumSets | None = None) -> Notices:
    """A notice that brings no keys."""
    return lambda _: membership(action, node, "", None, sets)


def _key_of_another(forge: Forge) -> MembershipNotice:
    return _of(Action.JOIN, H5, voting_key=forge.keys[H1].public_key)(forge)


def _row_of_another(forge: Forge) -> MembershipNotice:
    forge.member(H5)
    return membership(Action.JOIN, H5, "", forge.member(NodeId("h6")))


def _old(action: Action) -> Notices:
    """h2 brings the key that it has."""
    return lambda forge: membership(action, H2, "", forge.member(H2, 0))


def _one_key(forge: Forge) -> MembershipNotice:
    """One key for both purposes."""
    member = forge.member(H5)
    same = Member(H5, member.witness_key, member.witness_key)
    return membership(Action.JOIN, H5, "", same)


def _another_log(forge: Forge) -> MembershipNotice:
    return _of(Action.ROTATE, H2, witness_key=forge.member(H5).witness_key)(forge)


def _another_subject(_: Forge) -> MembershipNotice:
    return replace(membership(Action.LEAVE, H2, ""), subject=sha256(b"another"))


def ruled(rule: str) -> Forge:
    """A coalition with another rule of whom its members trust."""
    made = Forge()
    body = made.founding.body
    assert isinstance(body, Genesis)
    made.founded = replace(made.founding, body=replace(body, rule=rule))
    return made


FOUR = (H1, H2, H3, H4)
THREE_OF_FOUR = dict.fromkeys(FOUR, QuorumSet(3, FOUR))
APART = dict.fromkeys((H1, H2), QuorumSet(2, (H1, H2))) | dict.fromkeys(
    (H3, H4, H5), QuorumSet(2, (H3, H4, H5))
)
ABSENT = dict.fromkeys((H1, H2, H3), QuorumSet(1, (H4,)))
ALL_OF_FOUR = QuorumSet(4, FOUR)
NOBODYS = PublicKey(Algorithm.ML_DSA_44, bytes(1312))
"""Anybody can sign under it."""

_joins, _leaves, _trusts = (
    partial(_bare, each) for each in (Action.JOIN, Action.LEAVE, Action.TRUST)
)
_ONE = Forge(protocol="authority", quorum_set=lambda nodes: QuorumSet(1, (nodes[0],)))
_DECLARING = ruled("quorum-sets")

MEMBERS: Mapping[str, tuple[Attack, str]] = {
    f"members_{name}": (attack(forge, *map(_said, notices)), f"{code} h1 1" if code else "")
    for code, forge, cases in (
        ("", Forge(), {"come_and_go": (_of(Action.JOIN, H5), _leaves(H1))}),
        ("", _DECLARING, {"trust_others": (_trusts(H1, THREE_OF_FOUR | {H1: ALL_OF_FOUR}),)}),
        (
            "BAD_MEMBERSHIP",
            Forge(),
            {
                "join_twice": (_of(Action.JOIN, H1),),
                "join_without_keys": (_joins(H5),),
                "join_with_the_row_of_another": (_row_of_another,),
                "join_with_a_key_of_nobody": (_of(Action.JOIN, H5, voting_key=NOBODYS),),
                "begin_another_log": (_another_log,),
                "leave_under_another_subject": (_another_subject,),
                "declare_against_the_rule": (_leaves(H4, ABSENT),),
                "trust_against_the_rule": (_trusts(H1),),
            },
        ),
        (
            "BAD_AUTHOR",
            Forge(),
            {
                "leave_as_strangers": (_leaves(H5),),
                "get_keys_as_strangers": (_of(Action.REPLACE, H5),),
            },
        ),
        (
            "KEY_IN_USE",
            Forge(),
            {
                "join_with_one_key": (_one_key,),
                "join_with_the_key_of_another": (_key_of_another,),
                "keep_their_key": (_old(Action.ROTATE),),
                "get_the_key_that_was_lost": (_old(Action.REPLACE),),
            },
        ),
        ("BAD_MEMBERSHIP", Forge(count=1), {"leave_nobody": (_leaves(H1),)}),
        ("BAD_MEMBERSHIP", ruled("another"), {"leave_under_another_rule": (_leaves(H1),)}),
        ("BAD_MEMBERSHIP", _ONE, {"leave_as_the_authority": (_leaves(H1),)}),
        (
            "BAD_MEMBERSHIP",
            _DECLARING,
            {
                "say_whom_others_trust": (_trusts(H1, THREE_OF_FOUR | {H2: ALL_OF_FOUR}),),
                "declare_nothing": (_leaves(H4),),
                "declare_for_who_leaves": (_leaves(H4, THREE_OF_FOUR),),
                "trust_who_is_gone": (_leaves(H4, ABSENT),),
            },
        ),
        ("NO_INTERSECTION", _DECLARING, {"decide_apart": (_of(Action.JOIN, H5, APART),)}),
    )
    for name, notices in cases.items()
}
"""An attack and its exact findings: code, node, height."""
