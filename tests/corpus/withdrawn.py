"""Models and consent that were withdrawn, and records that go by them all the same.

All ask the rules of the chain alone (level L1).
"""

from collections.abc import Mapping
from dataclasses import replace

from tclearn.crypto.digest import Digest, sha256
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.body import Candidate
from tclearn.ledger.format.notice import Action, MembershipNotice, RollBackNotice, membership
from tclearn.ledger.state import ChainState
from tests.support.forge import ROW_COUNT, Forge, model_bytes, model_file

from .attacks import H1, H2, H4, Attack
from .hidden import HIDING, Step, accepted, attack, collection, epoch, recorded


def _learned(number: int, base: int) -> Step:
    """A model of 90 records, trained from another one."""

    def step(forge: Forge, state: ChainState) -> Block:
        made = replace(forge.model(state, model_bytes(number)), base=_tensors(base))
        return recorded(forge, state, RecordType.ACCEPTED, made)

    return step


def _said(notice: Candidate) -> Step:
    return lambda forge, state: forge.notice(state, notice)


def _back_to(number: int) -> Step:
    """The model of this number, which stands at this height, shall be in force again."""
    return _said(RollBackNotice(H1, number, _tensors(number), "the last one is bad"))


def _left(remaining: int | None) -> Step:
    """So many records of h2, who leads slot 2, may still be learned from."""
    return _said(MembershipNotice(Action.WITHDRAW, H2, sha256(b""), "", remaining=remaining))


def _back_with(rows: int) -> Step:
    """h4, who has left, joins again and commits to so many rows."""

    def step(forge: Forge, state: ChainState) -> Block:
        forge.follow(state)
        asking = membership(Action.JOIN, H4, "", forge.member(H4))
        return forge.notice(state, replace(asking, remaining=rows))

    return step


def _tensors(number: int) -> Digest:
    return model_file(model_bytes(number)).tensors


_gone = _said(membership(Action.LEAVE, H4, ""))
_OPEN = Forge(round_count=3)
_POOR = Forge(round_count=3, row_count=89)
_TWO = (_learned(1, 0), _learned(2, 1))
WITHDRAWN: Mapping[str, tuple[Attack, str]] = {
    f"withdrawn_{name}": (attack(forge, *steps), finding)
    for name, forge, steps, finding in (
        ("model", _OPEN, (*_TWO, _back_to(1), _learned(3, 1)), ""),
        ("model_learned_on", _OPEN, (*_TWO, _back_to(1), _learned(3, 2)), "BAD_BASE h1 4"),
        ("model_for_itself", _OPEN, (*_TWO, _back_to(2)), "UNKNOWN_MODEL h1 3"),
        ("hidden_sum", HIDING, (epoch, collection, accepted(), _back_to(0)), ""),
        ("rows_never_committed_to", _POOR, (_learned(1, 0),), "BAD_CONSENT h1 1"),
        ("rows_of_who_comes_back", Forge(), (_gone, _back_with(ROW_COUNT)), ""),
        (
            "rows_that_came_with_him",
            Forge(),
            (_gone, _back_with(ROW_COUNT + 1)),
            "BAD_CONSENT h1 2",
        ),
        ("consent", _OPEN, (_left(90), _learned(1, 0)), ""),
        ("consent_overlooked", _OPEN, (_left(89), _learned(1, 0)), "BAD_CONSENT h1 2"),
        ("consent_given_back", _OPEN, (_left(60), _left(60)), "BAD_CONSENT h1 2"),
        ("consent_of_nobody_knows_whom", _OPEN, (_left(None),), "BAD_CONSENT h1 1"),
    )
}
"""An attack and its exact findings: code, node, height."""
