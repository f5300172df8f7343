"""Detects that a thief signs updates with this hospital's key.

The hospital first has its key replaced, which stops the thief. Then it recalls the models with
forged updates, and signs that with the new key.
"""

from itertools import pairwise

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.block import Core, RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.genesis import Member
from tclearn.ledger.format.notice import Action, MembershipNotice, membership
from tclearn.ledger.format.recall import RecallEvidence, RecallGround
from tclearn.ledger.models import Models

from ..state.incarnation import Incarnation
from .examination import Harm


class KeyWatch:
    """Compares the ledger with the hospital's log of its own updates."""

    def __init__(self, incarnation: Incarnation) -> None:
        self._incarnation = incarnation
        self._forged: set[int] = set()
        """The heights with an update in this hospital's name that it did not make."""
        self._replacement_decided = False
        """Whether a block has accepted or rejected this hospital's spare key."""
        self._contributed: dict[NodeId, list[int]] = {}
        """By author, the heights of its updates since its key was last replaced."""
        self._under_replaced_key: dict[NodeId, list[int]] = {}
        """By author, the heights of its updates under the key that was replaced last."""

    def settle(self, core: Core) -> None:
        """Process a new block."""
        node = self._incarnation.node
        own = self._incarnation.own_updates
        match core.body:
            case ModelCandidate(updates=entries):
                for entry in entries:
                    self._contributed.setdefault(entry.author, []).append(core.height)
                    if entry.author == node and own is not None and entry.update not in own:
                        self._forged.add(core.height)
            case MembershipNotice(action=Action.REPLACE, node=owner, member=Member() as keys):
                if core.type is RecordType.MEMBERSHIP:
                    self._under_replaced_key[owner] = self._contributed.pop(owner, [])
                self._replacement_decided |= keys.voting_key == self._incarnation.signer.next_key
            case _:
                pass

    def replacement(self) -> MembershipNotice | None:
        """The request for a new key, if the present one has leaked and there is a spare."""
        incarnation = self._incarnation
        signer = self._incarnation.signer
        if not self._forged or self._replacement_decided or signer.next_key == signer.key:
            return None
        if (Action.REPLACE, incarnation.node) not in incarnation.shared.announced_keys:
            return None  # its next key is for a planned rotation, and is no spare
        reason = f"leaked key: we did not make our update at height {min(self._forged)}"
        keys = Member(incarnation.node, signer.next_key, incarnation.cosigner.key)
        return membership(Action.REPLACE, incarnation.node, reason, keys)

    def harm(self, models: Models) -> Harm | None:
        """Return the evidence against the first model in use that has a forged update.

        Return None until the stolen key has been replaced.
        """
        for good, bad in pairwise(models if self._forged else ()):
            if bad.height in self._forged and self.may_disown(self._incarnation.node, bad.height):
                return Harm(good, RecallEvidence(RecallGround.LEAKED_KEY, bad.height))
        return None

    def may_disown(self, author: NodeId, height: int) -> bool:
        """Whether a model has an update of the author under a key that was replaced since."""
        return height in self._under_replaced_key.get(author, ())
