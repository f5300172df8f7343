"""The exceptions of ``crypto``: one family, by cause.

Every exception keeps the default ``__init__``, so that simpy can raise it again by its arguments.
No message shows a secret.
"""

from tclearn.errors import Error


class CryptoError(Error):
    """The base class of this package's errors; never raised itself."""


class EncodingError(CryptoError):
    """Bytes are not a canonical encoding, or a value cannot be encoded."""


class CutShortError(EncodingError):
    """The bytes end inside the encoding of a value."""


class TooLargeError(EncodingError):
    """An encoding has more bytes, or more arrays and maps, than its limit."""


class SignatureError(CryptoError):
    """A signature or a proof of possession does not verify, or a key is malformed."""

    def __init__(self, message: str, *, found: str | None = None) -> None:
        super().__init__(message)
        self.found = found or message
        """A description of what was found, for callers that word the expectation themselves."""


class ProviderError(CryptoError):
    """No usable library for an algorithm; the message says how to get one."""


class IdentityError(CryptoError):
    """A node name is malformed, unknown, or not the only one with its key."""


class MerkleError(CryptoError):
    """A Merkle proof does not verify, or was requested for a tree that cannot have it."""


class TensorFileError(CryptoError):
    """A safetensors file is not the strict form that is read here."""


class ProofError(CryptoError):
    """A norm proof does not verify, is malformed, or was requested for a false statement."""


class MaskingError(CryptoError):
    """A seed, a share or a packet of a masked sum does not match its commitment."""


class HomomorphicError(CryptoError):
    """A ciphertext is malformed or has no multiplication left, or numbers are out of range."""


class ChannelError(CryptoError):
    """An encrypted message, a handshake or a record is rejected, or a key is invalid."""


class EncryptedFileError(CryptoError):
    """An encrypted file fails to decrypt."""
