"""The requests that a hospital knows of, kept on disk over a barrier.

A leader proposes as soon as its slot opens. Without this file, the first leader after a barrier
would know of no request, and with a barrier after every block none would ever be decided.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

from tclearn.ledger.format.body import CANDIDATE
from tclearn.ledger.format.codec import codec
from tclearn.ledger.format.notice import Notice
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.storage.sign_state import Guard
from tclearn.ledger.storage.stores import MemoryJournal

_FORMAT = "tclearn/requests/v1"


@dataclass(frozen=True, slots=True)
class KeptRequest:
    """A signed request; its signature is checked when its slot opens."""

    turn: int
    """The slot that it is signed for."""
    notice: Annotated[Notice, CANDIDATE]
    seal: NodeSeal


_REQUEST = codec(KeptRequest)


class KeptRequests(Guard):
    """One hospital's file of pending requests. It exists only if one was open at a barrier."""

    def __init__(self, path: Path | MemoryJournal) -> None:
        """Open the file and read it.

        Raises:
            StoreError: Another guard has locked it, or it is damaged.
        """
        self.requests: list[KeptRequest] = []
        super().__init__(path, _FORMAT, durable=False)  # the barrier flushes its copy
        with self._journal.changing():
            self._journal.replay(lambda value: self.requests.append(_REQUEST.read(value)))

    def replace(self, requests: Sequence[KeptRequest]) -> None:
        """Keep these requests instead of the earlier ones.

        Raises:
            StoreError: They cannot be written.
        """
        if requests or self.requests:
            with self._journal.changing():
                self._journal.rewrite([_REQUEST.write(request) for request in requests])
        self.requests = list(requests)
