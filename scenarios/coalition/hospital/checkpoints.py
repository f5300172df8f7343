"""The exchange of heads and cosignatures between hospitals."""

from collections.abc import Sequence
from typing import Final

from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import MerkleError
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.note_fields import CheckpointError
from tclearn.ledger.storage.guards import ConflictError

from ...runtime.payload import Compute, Cost, Effects, Post, Refused
from ...scenario.faults import hospital_of
from ..state.cosigner import Cosigner
from ..wire.messages import CosignatureMessage, HeadMessage

HEADS: Final = "heads"
"""The key under which the heads are sent, once ours is signed."""


class CosigningExchange:
    """Asks the others to cosign our heads, and cosigns theirs."""

    def __init__(self, peers: tuple[str, ...], cosigner: Cosigner, signing: Cost) -> None:
        self._peers = peers
        self._cosigner = cosigner
        self._signing = signing
        self._leaves: Sequence[Digest] = ()

    def publish(self, leaves: Sequence[Digest], now_us: int) -> Effects:
        """Sign the head of our log and ask every other hospital to cosign it.

        Args:
            leaves: The leaf hashes of all records so far; read again when a witness asks.
            now_us: The simulated time.
        """
        self._leaves = leaves
        self._cosigner.sign_head(leaves, now_us)
        return (Compute(self._signing, HEADS, None),)

    def ask(self, peers: Sequence[str] | None = None) -> Effects:
        """Send our head to those who have not cosigned it."""
        asked = self._peers if peers is None else peers
        heads = (
            (peer, self._cosigner.head_for(NodeId(hospital_of(peer)), self._leaves))
            for peer in asked
        )
        return tuple(Post((peer,), head) for peer, head in heads if head is not None)

    def handle(self, message: HeadMessage | CosignatureMessage, now_us: int) -> Effects:
        """Answer as a witness, or take a witness' answer in."""
        author = message.owner if isinstance(message, HeadMessage) else message.witness
        places = tuple(peer for peer in self._peers if hospital_of(peer) == author)
        try:
            if isinstance(message, CosignatureMessage):
                return self.ask(places) if self._cosigner.receive(message) else ()
            return (Post(places, self._cosigner.witness(message, now_us), self._signing),)
        except CheckpointError:
            return (Refused(author, "a head or cosignature that its author did not sign"),)
        except (ConflictError, MerkleError):
            # The roots cover signatures, which are randomised: no trace may name them.
            return (Refused(author, "a head that does not contain the one cosigned last"),)
