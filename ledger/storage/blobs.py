"""Content-addressed files off the chain: ``sha256/ab/<hex>``, verified at every read.

A blob is written to a temporary file, flushed, made read-only and renamed, so that a name never
refers to partial content. A blob never changes, and is removed only if no record names it.

A store may be encrypted (`crypto.encrypted_file`), which a file named ``sealed`` indicates. The
keys are stored next to it, the newest last, so a run can be passed on without them. New files use
the key that their writer received last.
"""

import hashlib
import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from tclearn import system
from tclearn.crypto.digest import DIGEST_SIZE, Digest, sha256
from tclearn.crypto.encrypted_file import KEY_SIZE, decrypt_file, encrypt_file
from tclearn.crypto.errors import EncryptedFileError

from ..errors import BlobError, StoreError
from .durability import (
    is_absent,
    make_folder,
    open_regular,
    read_regular,
    remove_file,
    replace_file,
    without_leftover,
    write_private,
)

BLOB_SIZE_MAX = 1024 * 1024 * 1024
"""The maximum size of a blob that is read, in bytes: twice the largest model that can be
trained."""

_CHUNK_SIZE = 1024 * 1024


KEY_FILE = "files.key"
"""The keys of an encrypted store, next to its directory: 32 bytes each."""
KEY_COUNT_MAX = 100_000
"""The maximum number of keys that a store may have."""
ENCRYPTED_MARKER = "sealed"
"""The name of the file whose presence marks a store as encrypted."""
MARKER_CONTENT = b"These files are encrypted.\n"
"""The content of the marker file. It is never read, but some transfers drop empty files."""


class BlobStore:
    """Blobs under one directory."""

    def __init__(self, directory: Path, *, with_key: bool = True) -> None:
        """Use the keys of an encrypted store, if they are present.

        Args:
            directory: The store.
            with_key: Whether to look for them.
        """
        self._directory = directory
        self._root = directory / "sha256"
        self.encrypted = os.path.lexists(directory / ENCRYPTED_MARKER) or self._has_lost_marker()
        """Whether reading the store needs a key."""
        self._keys = _read_keys(directory) if self.encrypted and with_key else ()
        self._key = self._keys[-1] if self._keys else None

    def _has_lost_marker(self) -> bool:
        """Whether the store is encrypted although its marker file is missing.

        That is so if a key next to the store decrypts its first blob, which a stray key does not.
        """
        keys = _read_keys(self._directory)
        path = next(self.files(), None) if keys else None
        if path is None or (name := named_digest(path)) is None:
            return False
        for key in keys:
            with suppress(OSError, EncryptedFileError):
                decrypt_file(key, name, read_regular(path, BLOB_SIZE_MAX))
                return True
        return False

    @property
    def locked(self) -> bool:
        """Whether the store is encrypted, and its keys are missing."""
        return self.encrypted and self._key is None

    def use_key(self, key: bytes) -> None:
        """Encrypt new files with this key, if the store is encrypted.

        Raises:
            StoreError: The key cannot be written next to the store.
        """
        if key != self._key and not self.locked and self.encrypted:
            add_key(self._directory, key)
            self._keys = _read_keys(self._directory)
            self._key = key

    def path(self, name: Digest) -> Path:
        """The path of the blob with this digest, whether or not it exists."""
        text = name.hex()
        return self._root / text[:2] / text

    def is_missing(self, name: Digest) -> bool:
        """Whether a blob is certainly absent; False if its folder may not be read."""
        return is_absent(self.path(name))

    def put(self, content: bytes) -> Digest:
        """Keep ``content`` and return its digest; it is on the disk when this returns.

        Raises:
            StoreError: The blob cannot be written.
        """
        name = sha256(content)
        path = self.path(name)
        if path.exists():
            return name
        if self.locked:
            raise StoreError(f"cannot encrypt the blob {path}: {KEY_FILE} is missing")
        try:
            if not path.parent.is_dir():
                make_folder(path.parent)
                system.flush_directory(self._root)
                system.flush_directory(self._directory)
            if self._key is not None:
                content = encrypt_file(self._key, name, content)
            replace_file(path, content, mode=0o444)
        except OSError as error:
            raise StoreError(f"cannot write the blob {path}: {error.strerror}") from None
        return name

    def get(self, name: Digest) -> bytes:
        """The content of a blob, checked against its name.

        Raises:
            BlobError: The blob is missing, unreadable or too large, or does not match its name.
        """
        path = self.path(name)
        try:
            content = read_regular(path, BLOB_SIZE_MAX)
        except OSError as error:
            raise BlobError(f"cannot read the blob {path}: {error.strerror}") from None
        if self.locked:
            raise BlobError(f"the blob {path} is encrypted, and {KEY_FILE} is missing")
        if self._key is not None:
            content = self._decrypt(name, content)
        if sha256(content) != name:
            raise BlobError(
                f"expected content of digest {name.hex()}, found {sha256(content).hex()}"
            )
        return content

    def _decrypt(self, name: Digest, ciphertext: bytes) -> bytes:
        """Decrypt a file with the matching key; other writers may have added newer keys."""
        tried = self._keys
        for key in reversed(tried):
            with suppress(EncryptedFileError):
                return decrypt_file(key, name, ciphertext)
        self._keys = _read_keys(self._directory)
        if len(self._keys) > len(tried):
            return self._decrypt(name, ciphertext)
        raise BlobError(
            f"expected a key that decrypts the blob {self.path(name)}, found {len(tried)} others"
        )

    def forget(self, name: Digest) -> None:
        """Remove a blob that no record names; fine if it is not there."""
        try:
            remove_file(self.path(name))
        except OSError as error:
            raise StoreError(
                f"cannot remove the blob {self.path(name)}: {error.strerror}"
            ) from None

    def digest(self, path: Path) -> Digest:
        """SHA-256 of the content of a file of the store.

        Raises:
            BlobError: The file cannot be read, is too large, or fails to decrypt.
        """
        name = named_digest(path)
        if not self.encrypted or name is None:
            return file_digest(path)
        return sha256(self.get(name))

    def files(self) -> Iterator[Path]:
        """Yield every file of the store, sorted."""
        return (path for path in self._list_paths() if named_digest(path) is not None)

    def strays(self) -> Iterator[Path]:
        """Yield the files in the store that are neither blobs nor leftovers of a write, sorted."""
        for path in self._list_paths():
            if named_digest(path.with_name(without_leftover(path.name))) is None:
                yield path

    def _list_paths(self) -> Iterator[Path]:
        if self._root.is_dir():
            yield from sorted(path for path in self._root.rglob("*") if not path.is_dir())


def encrypt_store(directory: Path, key: bytes) -> None:
    """Make an empty store encrypt its files; its key is stored next to it.

    Raises:
        StoreError: The key or the marker file cannot be written.
    """
    add_key(directory, key)
    try:
        make_folder(directory)
        replace_file(directory / ENCRYPTED_MARKER, MARKER_CONTENT)
    except OSError as error:
        raise StoreError(f"cannot encrypt {directory}: {error.strerror}") from None


def add_key(directory: Path, key: bytes) -> None:
    """Store one more key next to a store.

    Raises:
        StoreError: The key cannot be written.
    """
    keys = _read_keys(directory)
    if key in keys:
        return
    path = directory.parent / KEY_FILE
    try:
        make_folder(path.parent)
        write_private(path, b"".join([*keys, key]), durable=True)
    except OSError as error:
        raise StoreError(f"cannot write {path}: {error.strerror}") from None


def _read_keys(directory: Path) -> tuple[bytes, ...]:
    """The keys of a store, from the first; none if the file is missing or damaged."""
    try:
        content = read_regular(directory.parent / KEY_FILE, KEY_SIZE * KEY_COUNT_MAX)
    except OSError:
        return ()
    keys = [content[start : start + KEY_SIZE] for start in range(0, len(content), KEY_SIZE)]
    if keys and len(keys[-1]) == KEY_SIZE:
        return tuple(keys)
    return ()


def named_digest(path: Path) -> Digest | None:
    """The digest that a blob's file name states, or None when the name or folder states none."""
    try:
        digest = bytes.fromhex(path.name)
    except ValueError:
        return None
    is_well_placed = len(digest) == DIGEST_SIZE and path.parent.name == path.name[:2]
    if is_well_placed and path.name == digest.hex():
        return Digest(digest)
    return None


def file_digest(path: Path) -> Digest:
    """SHA-256 of a file, read in pieces.

    Raises:
        BlobError: The file cannot be read or is too large.
    """
    state = hashlib.sha256()
    try:
        with open_regular(path, BLOB_SIZE_MAX) as file:
            while chunk := file.read(_CHUNK_SIZE):
                state.update(chunk)
    except OSError as error:
        raise BlobError(f"cannot read the blob {path}: {error.strerror}") from None
    return Digest(state.digest())
