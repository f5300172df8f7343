"""A hospital's log of the updates that it signed.

An update on the ledger that has the hospital's signature but is not in this log shows that the
hospital's key has leaked.
Source: docs/spec/ledger-format.md.
"""

from pathlib import Path

from tclearn.crypto.digest import Digest

from ..format.scalars import DIGEST
from .sign_state import Guard
from .stores import MemoryJournal

_FORMAT = "tclearn/own-updates/v1"


class OwnUpdates(Guard):
    """A hospital's journal of the digests of the updates that it has signed.

    Like `SignState`, it is closed by any error while writing.
    """

    def __init__(self, path: Path | MemoryJournal, *, durable: bool = True) -> None:
        """Open the file and read it.

        Raises:
            StoreError: Another guard has locked it, it is damaged, or it cannot be written.
        """
        self._digests: set[Digest] = set()
        super().__init__(path, _FORMAT, durable=durable)
        with self._journal.changing():
            self._journal.replay(lambda value: self._digests.add(DIGEST.read(value)))
            self._journal.rewrite(sorted(self._digests))

    def __contains__(self, update: Digest) -> bool:
        return update in self._digests

    def add(self, update: Digest) -> None:
        """Log an update before it is signed.

        Raises:
            StoreError: The log cannot be written; the update must not be signed then.
        """
        self._journal.check_open()
        with self._journal.changing():
            self._journal.append(update)
        self._digests.add(update)
