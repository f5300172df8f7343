"""Files encrypted under the key of a store.

Each file has its own key, derived from the store's key and the digest of the content. Equal content
gives equal files, and no key encrypts two different contents.

Source: RFC 8439 for the cipher; RFC 5869 for HKDF-Expand.
"""

import hmac
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from .digest import Digest
from .encoding import encode
from .errors import EncryptedFileError

KEY_SIZE: Final = 32
"""Bytes of a store's key."""

_LABEL: Final = "tclearn/sealed-file/v1"
_NONCE: Final = bytes(12)
"""A fixed nonce is safe, because each key encrypts one content."""


def encrypt_file(key: bytes, name: Digest, content: bytes) -> bytes:
    """Encrypt a content whose digest is ``name``."""
    return _cipher(key, name).encrypt(_NONCE, content, None)


def decrypt_file(key: bytes, name: Digest, ciphertext: bytes) -> bytes:
    """Decrypt an encrypted file.

    Raises:
        EncryptedFileError: The file was encrypted under another key or name, or altered.
    """
    try:
        return _cipher(key, name).decrypt(_NONCE, ciphertext, None)
    except InvalidTag:
        raise EncryptedFileError(
            f"expected a file that this key decrypts to {name.hex()}"
        ) from None


def _cipher(key: bytes, name: Digest) -> ChaCha20Poly1305:
    """Return the cipher of one file, whose key is one block of HKDF-Expand."""
    return ChaCha20Poly1305(hmac.digest(key, encode([_LABEL, name]) + b"\x01", "sha256"))
