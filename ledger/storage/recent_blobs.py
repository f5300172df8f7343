"""Keeps the newest files of a blob store in memory, for the hospitals that share the store.

Each hospital stores and reads the same models and proofs within a slot. Audits read the disk.

Only an audit therefore notices a file that is damaged while it is kept here.
"""

from typing import Final

from tclearn.crypto.digest import Digest, find_held

from .stores import Blobs

RECENT_SIZE_MAX: Final = 32 * 2**20
"""The maximum number of bytes that are kept in memory, unless the newest file alone has more."""
RECENT_COUNT_MAX: Final = 512
"""The maximum number of files that are kept in memory."""


class RecentFiles:
    """An in-memory cache of the files most recently added to one blob store, oldest first."""

    def __init__(self) -> None:
        self.contents: dict[Digest, bytes] = {}
        self.names: dict[bytes, Digest] = {}
        self._size_bytes = 0

    def add(self, name: Digest, content: bytes) -> None:
        """Cache a new file, and evict the oldest ones beyond the limits."""
        self.contents[name] = content
        self.names[content] = name
        self._size_bytes += len(content)
        while len(self.names) > (1 if self._size_bytes > RECENT_SIZE_MAX else RECENT_COUNT_MAX):
            self.drop(next(iter(self.contents)))

    def drop(self, name: Digest) -> None:
        """Remove a file from the cache, if it is there."""
        content = self.contents.pop(name, None)
        if content is not None:
            del self.names[content]
            self._size_bytes -= len(content)


class RecentBlobs:
    """A cached blob store: a recent file is hashed and written once, and not read back."""

    def __init__(self, store: Blobs, recent: RecentFiles) -> None:
        self._store = store
        self._recent = recent

    def put(self, content: bytes) -> Digest:
        """Keep a content and return its digest."""
        if find_held(content) is not None:
            return self._store.put(content)  # its name is known, and it would displace the model
        name = self._recent.names.get(content)
        if name is None:
            name = self._store.put(content)
            self._recent.add(name, content)
        return name

    def get(self, name: Digest) -> bytes:
        """The content of a digest; raises `BlobError` if it is missing."""
        content = self._recent.contents.get(name)
        if content is not None:
            return content
        return self._store.get(name)

    def use_key(self, key: bytes) -> None:
        """Encrypt new files with this key, if the store is encrypted."""
        self._store.use_key(key)

    def forget(self, name: Digest) -> None:
        """Delete a file that no record of the ledger refers to."""
        self._recent.drop(name)
        self._store.forget(name)
