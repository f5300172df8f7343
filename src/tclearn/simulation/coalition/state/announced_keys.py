"""The keys that hospitals have shown each other outside the ledger.

A block cannot prove who owns a new key. A join or a replacement is signed by the key that it
brings, so anybody could make one in another's name, and a rotation could take another's next key.
Such a request must not even be rejected, since a rejected join still registers a checkpoint key.
"""

from collections.abc import Mapping, Sequence
from typing import TypeAlias

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.body import Candidate
from tclearn.ledger.format.genesis import Member
from tclearn.ledger.format.notice import SIGNED_WITH_NEW_KEY, Action, MembershipNotice

AnnouncedKeys: TypeAlias = Mapping[tuple[Action, NodeId], Sequence[Member]]
"""By action and hospital, the keys that its request may bring.

The action matters, because only a replacement lets a hospital disown its earlier updates."""


def check_announced(announced: AnnouncedKeys, candidate: Candidate) -> None:
    """Check that a candidate brings only keys that their hospital has announced for that purpose.

    Raises:
        Violation: ``BAD_MEMBERSHIP``.
    """
    if not isinstance(candidate, MembershipNotice):
        return
    if candidate.member is None and candidate.action not in SIGNED_WITH_NEW_KEY:
        return
    if candidate.member not in announced.get((candidate.action, candidate.node), ()):
        raise Violation(Code.BAD_MEMBERSHIP, f"keys that {candidate.node} has announced", "others")
