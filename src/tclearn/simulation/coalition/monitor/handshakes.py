"""The bytes of the handshakes that open the sessions of an encrypted transport.

Each side's part of a handshake travels with its first message to the other side. It therefore uses
bandwidth, but nobody waits for an answer, and computing it takes no simulated time.
"""

from typing import Final

from tclearn.crypto.channel import Link, Suite, handshake_size
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.algorithm import Algorithm
from tclearn.crypto.keys.identity import NodeId

SESSION_EPOCH: Final = 1
"""The epoch in the link of every simulated session."""


class Handshakes:
    """Knows which instances have yet to send their part of a handshake."""

    def __init__(self, chain: Digest, suite: Suite, algorithm: Algorithm) -> None:
        self._chain = chain
        self._suite = suite
        self._algorithm = algorithm
        self._sent: set[tuple[str, str]] = set()
        """The sender and receiver of each offer and answer of the current sessions."""

    def send(self, sender: str, receiver: str) -> int:
        """Return the handshake bytes that the first message on a link carries; later ones, 0."""
        if (sender, receiver) in self._sent:
            return 0
        self._sent.add((sender, receiver))
        low, high = sorted((NodeId(sender), NodeId(receiver)))
        link = Link(self._chain, SESSION_EPOCH, low, high, self._suite)
        return handshake_size(link, NodeId(sender), self._algorithm)

    def forget(self, instance: str) -> None:
        """End the sessions of an instance that restarts, because their keys are not on its disk."""
        self._sent = {pair for pair in self._sent if instance not in pair}
