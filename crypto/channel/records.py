"""The numbered records of a session, with replay protection.

    record = u64 number | ChaCha20-Poly1305(key of the direction, nonce = 0^4 | number, about, data)
    about  = [chain, epoch, sender, receiver, kind, number]

Messages may overtake one another: the receiver remembers the last 1,024 numbers and refuses
replayed and older ones. If order matters, it takes the next number only.

Source: RFC 8439 for the cipher; RFC 6479 for the window.
"""

import struct
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from ..encoding import encode
from ..errors import ChannelError
from ..keys.identity import NodeId
from .handshake import Link, SessionKeys

WINDOW: Final = 1024
"""How many of the latest record numbers a receiver remembers."""

RECORDS_MAX: Final = 2**32
"""The maximum number of records under one key. More need a new session."""

OVERHEAD: Final = 24
"""Bytes that a record adds to its message: number and tag."""

_NUMBER: Final = struct.Struct(">Q")


class Sender:
    """Encrypts and numbers the messages that one member sends in a session."""

    def __init__(self, keys: SessionKeys, sender: NodeId) -> None:
        self._link = keys.link
        self._sender = sender
        self._next = 0
        self._cipher = ChaCha20Poly1305(keys.key_of(sender))

    def encrypt(self, kind: str, data: bytes) -> bytes:
        """Encrypt a message as the session's next numbered record.

        Raises:
            ChannelError: The session has had all its records.
        """
        number = self._next
        if number >= RECORDS_MAX:
            raise ChannelError(
                f"expected at most {RECORDS_MAX} records of a session, asked for more"
            )
        self._next += 1
        about = _associated_data(self._link, self._sender, kind, number)
        return _NUMBER.pack(number) + self._cipher.encrypt(_nonce(number), data, about)


class Receiver:
    """Decrypts the messages from one member of a session, and refuses replayed ones."""

    def __init__(self, keys: SessionKeys, sender: NodeId, *, ordered: bool = False) -> None:
        self._link = keys.link
        self._sender = sender
        self._ordered = ordered
        self._cipher = ChaCha20Poly1305(keys.key_of(sender))
        self._next = 0
        self._seen = 0  # bit i: number _next - 1 - i was received

    def decrypt(self, kind: str, record: bytes) -> bytes:
        """Check a record's number against replays, and return the decrypted message.

        Raises:
            ChannelError: The record is truncated, altered or of another kind, direction, epoch or
                session; or it was seen before, is too old to know, or out of order. It changes
                nothing then.
        """
        if len(record) < OVERHEAD:
            raise ChannelError(
                f"expected a record of {OVERHEAD} bytes or more, found {len(record)}"
            )
        (number,) = _NUMBER.unpack_from(record)
        self._check_number(number)
        about = _associated_data(self._link, self._sender, kind, number)
        try:
            data = self._cipher.decrypt(_nonce(number), record[_NUMBER.size :], about)
        except InvalidTag:
            raise ChannelError(
                f"record {number}: expected one of kind {kind} from {self._sender} in epoch "
                f"{self._link.epoch}, found one that fails to decrypt"
            ) from None
        self._remember(number)
        return data

    def _check_number(self, number: int) -> None:
        if number >= RECORDS_MAX:
            raise ChannelError(f"record {number}: expected a number below {RECORDS_MAX}")
        if self._ordered and number != self._next:
            raise ChannelError(f"record {number}: expected number {self._next}, the next one")
        age = self._next - 1 - number
        if age >= WINDOW:
            raise ChannelError(f"record {number}: too old, {self._next - 1} was already received")
        if age >= 0 and self._seen >> age & 1:
            raise ChannelError(f"record {number}: replayed, it was already received")

    def _remember(self, number: int) -> None:
        """Mark a number as received, and slide the window forward if it is the highest so far."""
        ahead = number + 1 - self._next
        if ahead > 0:
            self._seen = (self._seen << min(ahead, WINDOW)) & ((1 << WINDOW) - 1)
            self._next = number + 1
        self._seen |= 1 << (self._next - 1 - number)


def _nonce(number: int) -> bytes:
    return bytes(4) + _NUMBER.pack(number)


def _associated_data(link: Link, sender: NodeId, kind: str, number: int) -> bytes:
    receiver = link.high if sender == link.low else link.low
    return encode([link.chain, link.epoch, sender, receiver, kind, number])
