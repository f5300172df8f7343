"""The exchange of checkpoints and cosignatures between hospitals."""

from collections.abc import Sequence
from typing import Final

from tclearn.config.faults import hospital_of
from tclearn.crypto.errors import MerkleError
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.note_fields import CheckpointError
from tclearn.ledger.storage.sign_state import ConflictError

from ...engine.payload import Compute, Effects, Post, Refused
from ..state.incarnation import Incarnation
from ..wire.handlers import handles
from ..wire.messages import CosignatureMessage, HeadMessage

HEADS: Final = "heads"
"""The key of the timer after which the signed checkpoint is sent."""


class CosigningExchange:
    """Asks the witnesses to cosign this hospital's checkpoints, and cosigns those of others."""

    def __init__(self, mine: Incarnation) -> None:
        self._mine = mine
        self._cosigner = mine.cosigner

    def publish(self) -> Effects:
        """Sign a checkpoint if one is due; `ask` follows when it is signed."""
        mine, state = self._mine, self._mine.replica.state
        due = state.ended or state.height % mine.shared.scenario.ledger.checkpoint_every == 0
        if not due or mine.node not in state.logs:
            return ()
        witnesses = None if state.genesis.witness_count_max is None else state.witnesses
        self._cosigner.sign_head(mine.replica.log, mine.shared.now(), witnesses)
        return (Compute(mine.signing, HEADS, None),)

    def ask(self, peers: Sequence[str] | None = None) -> Effects:
        """Send the checkpoint to the witnesses that have not cosigned it."""
        asked = self._mine.config.peers if peers is None else peers
        heads = (
            (peer, self._cosigner.head_for(NodeId(hospital_of(peer)), self._mine.replica.log))
            for peer in asked
        )
        return tuple(Post((peer,), head) for peer, head in heads if head is not None)

    @handles(HeadMessage, CosignatureMessage)
    def _receive(self, _: str, message: HeadMessage | CosignatureMessage) -> Effects:
        """Answer as a witness, or process a witness's answer."""
        mine, state = self._mine, self._mine.replica.state
        if mine.node not in state.members.nodes and mine.node not in state.logs:
            return ()
        author = message.owner if isinstance(message, HeadMessage) else message.witness
        places = mine.config.instances_of(author)
        try:
            if isinstance(message, CosignatureMessage):
                return self.ask(places) if self._cosigner.receive(message) else ()
            return (Post(places, self._cosigner.witness(message, mine.shared.now()), mine.signing),)
        except CheckpointError:
            return (Refused(author, "a checkpoint or cosignature that its author did not sign"),)
        except (ConflictError, MerkleError):
            # The roots cover signatures, which are randomised: no trace may name them.
            return (Refused(author, "a checkpoint that does not extend the last cosigned one"),)
