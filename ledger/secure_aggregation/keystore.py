"""A hospital's stored keys: the current ones, and the secret from which the next derive.

The file is a `Guard`: a private, locked journal that is written before the hospital acts on it.
During a key exchange it also holds the secrets received from other members, so that they survive a
crash. Each epoch replaces the whole file. A disk that is stolen later reveals no earlier epoch,
unless the file system retains replaced files.
"""

from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from tclearn.crypto.keys.identity import NodeId

from ..format.codec import codec
from ..format.epoch import EpochCandidate
from ..storage.sign_state import Guard
from ..storage.stores import MemoryJournal
from .key_exchange import ReceivedKeys, agreed_keys, next_secret
from .keys import EpochKeys, Secret

_FORMAT: Final = "tclearn/epoch-keys/v1"


@dataclass(frozen=True, slots=True)
class _StoredKeys:
    """The content of the file."""

    secret: Secret = field(repr=False)
    """The secret from which the keys of the next epoch derive."""
    number: int = 0
    """The number of the last epoch on the chain."""
    received: ReceivedKeys | None = None
    """The secrets that others sent to this hospital for keys that are not agreed on yet."""
    keys: EpochKeys | None = None
    """The current keys."""


_STORED_KEYS = codec(_StoredKeys)


class EpochKeyStore(Guard):
    """Stores a hospital's keys in a locked file, and replaces them at each epoch on the chain."""

    def __init__(
        self,
        path: Path | MemoryJournal,
        node: NodeId,
        first: bytes,
        *,
        durable: bool = True,
    ) -> None:
        """Open and read the key file, or create it.

        Args:
            first: The initial secret of a new file, 32 bytes.
            durable: Whether writes are synced to disk.

        Raises:
            StoreError: The file is locked by another store, is damaged, or cannot be written.
        """
        self._node = node
        self._stored = _StoredKeys(first)
        super().__init__(path, _FORMAT, durable=durable)
        with self._journal.changing():
            self._journal.replay(self._restore)
            self._journal.rewrite([_STORED_KEYS.write(self._stored)])

    @property
    def secret(self) -> bytes:
        """The secret from which this hospital derives everything for the next epoch."""
        return self._stored.secret

    @property
    def keys(self) -> EpochKeys | None:
        """The current keys; None if this hospital has none."""
        return self._stored.keys

    def keep(self, received: ReceivedKeys) -> None:
        """Store the secrets that others sent, before this hospital announces that it has them.

        Raises:
            StoreError: The key file cannot be written.
        """
        earlier = self._stored.received
        if earlier is not None and earlier.slot == received.slot:
            # Keep earlier secrets: before a crash, this hospital may have announced having them.
            roots = {**earlier.roots, **received.roots}
            received = ReceivedKeys(received.slot, roots, {**earlier.parts, **received.parts})
        self._write(replace(self._stored, received=received))

    def agreed(self, epoch: EpochCandidate) -> EpochKeys | None:
        """The keys of an epoch, if this hospital has them and they match their commitments."""
        stored = self._stored
        if stored.received is None:
            return None
        return agreed_keys(self._node, epoch, stored.secret, stored.received)

    def follow(self, epoch: EpochCandidate) -> None:
        """Adopt the keys of an epoch that is on the chain, and erase all earlier ones.

        Raises:
            StoreError: The key file cannot be written.
        """
        if self._stored.number >= epoch.number:
            return
        secret = next_secret(self._stored.secret, epoch.since - 1)
        self._write(_StoredKeys(secret, epoch.number, keys=self.agreed(epoch)))

    def _write(self, stored: _StoredKeys) -> None:
        self._journal.check_open()
        with self._journal.changing():
            self._journal.rewrite([_STORED_KEYS.write(stored)])
            self._stored = stored

    def _restore(self, value: Any) -> None:
        self._stored = _STORED_KEYS.read(value)
