"""Captures all messages between hospitals as the bytes on the wire.

Where the scenario encrypts messages, every two instances have a session (`crypto.channel`) from a
real handshake. Its secrets follow from the run's secret, as all keys of a simulation do: an
observer is given the keys that it would have, and opens the bytes with them.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, fields, is_dataclass, replace
from enum import Enum
from typing import Final, TypeAlias

from tclearn.config.errors import SimulationError
from tclearn.config.faults import hospital_of
from tclearn.config.rng import Secret
from tclearn.consensus.messages import Input, Output
from tclearn.crypto.channel import (
    Link,
    PendingSession,
    Receiver,
    Sender,
    SessionKeys,
    Suite,
    accept,
    answer,
    decrypt_broadcast,
    encrypt_broadcast,
    kem_key,
    offer,
    x25519_part,
)
from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.encoding import Value, decode, encode
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.pair import PrivateKey
from tclearn.ledger.format.notice import EvidenceNotice
from tclearn.ledger.format.versions.format import Format

from ...coalition.learning.training.summaries import SummarisedDelta
from ...coalition.monitor.handshakes import SESSION_EPOCH
from ...coalition.wire.drafts import Draft
from ...coalition.wire.messages import DecidedBlock, MissedAnswer
from ...coalition.wire.restarts import as_sent, evidence_as_sent
from ...engine.trace import TraceField

KIND: Final = "kind"
"""The key under which an encoded value names its type."""
MESSAGE_SIZE_MAX: Final = 2**30
"""The most bytes of a message. A request for a decryption holds the updates of all hospitals."""
_MESSAGE: Final = "message"

Content: TypeAlias = Mapping[str, Value]
"""A message as it is read off the wire."""


@dataclass(frozen=True, slots=True)
class WireFrame:
    """One message on the wire."""

    sender: str
    """The instance that sent the message."""
    receivers: tuple[str, ...]
    """The instances that the message went to."""
    body: bytes
    """The message: in plaintext, or encrypted once for all receivers."""
    records: tuple[bytes, ...]
    """The wrapped key for each receiver; empty for a plaintext message."""

    @property
    def size(self) -> int:
        """Bytes on the wire."""
        return len(self.body) * len(self.receivers) + sum(map(len, self.records))


@dataclass(frozen=True, slots=True)
class RecordedHandshake:
    """The handshake of a session, as it was on the wire."""

    link: Link
    """The chain, epoch, instances and cipher suite of the session."""
    offered: bytes
    """The first message of the handshake."""
    answered: bytes
    """The second message of the handshake."""


class Wiretap:
    """Records every message of a run as bytes on the wire. Satisfies `coalition.run.Follower`."""

    def __init__(
        self, seed: Secret, chain: Digest, keys: Mapping[NodeId, PrivateKey], suite: Suite | None
    ) -> None:
        """Start without any traffic.

        Args:
            seed: The run's secret.
            chain: The chain id.
            keys: The voting keys of the hospitals, which sign handshakes.
            suite: The cipher suite of the messages; None for plaintext.
        """
        self.frames: list[WireFrame] = []
        """The recorded frames, in the order in which they were sent."""
        self.exchanges: dict[tuple[str, str], RecordedHandshake] = {}
        """The recorded handshakes, by the sorted pair of instances."""
        self._seed, self._chain, self._keys, self._suite = seed, chain, keys, suite
        self._sent_count = 0
        self._sessions: dict[tuple[str, str], SessionKeys] = {}
        self._senders: dict[tuple[str, str], Sender] = {}

    def stepped(
        self, instance: str, time_us: int, event: Input, outputs: tuple[Output, ...]
    ) -> None:
        """Ignore events inside a hospital: they are not on the wire."""

    def traced(
        self, time_us: int, event: str, instance: str, words: Mapping[str, TraceField]
    ) -> None:
        """Ignore trace lines: they are not on the wire."""

    def sent(self, sender: str, receivers: tuple[str, ...], message: object) -> None:
        """Encode a message, encrypt it if the run does, and record its frame."""
        body = encode(to_wire_value(message), size_max=MESSAGE_SIZE_MAX)
        records: tuple[bytes, ...] = ()
        if self._suite is not None:
            senders = [self._sender(sender, receiver) for receiver in receivers]
            key = self._secret("message", self._sent_count)
            body, records = encrypt_broadcast(senders, _MESSAGE, body, key)
        self._sent_count += 1
        self.record(WireFrame(sender, receivers, body, records))

    def record(self, frame: WireFrame) -> None:
        """Keep a frame."""
        self.frames.append(frame)

    def session_of(self, one: str, other: str) -> SessionKeys:
        """The keys that two instances have for each other."""
        pair = (one, other) if one < other else (other, one)
        if pair not in self._sessions:
            self._sessions[pair] = self._shake_hands(*pair)
        return self._sessions[pair]

    def broken_session(
        self, exchange: RecordedHandshake, *, x25519_only: bool = False
    ) -> SessionKeys:
        """The session keys as an attacker derives them who breaks the handshake's KEM key.

        Raises:
            ChannelError: The attacker breaks X25519 only, and that is not enough.
        """
        link = exchange.link
        key = kem_key(link.suite, self._secret("offer", link.low, link.high))
        pending = PendingSession(link, exchange.offered, x25519_part(key) if x25519_only else key)
        return accept(pending, exchange.answered, self._key(link.high).public_key)

    def _shake_hands(self, low: str, high: str) -> SessionKeys:
        if self._suite is None:
            raise SimulationError("expected a run that encrypts its messages")
        link = Link(self._chain, SESSION_EPOCH, NodeId(low), NodeId(high), self._suite)
        pending = offer(link, self._secret("offer", low, high), self._key(low))
        secret, offerer = self._secret("answer", low, high), self._key(low).public_key
        answered, _ = answer(link, pending.message, secret, self._key(high), offerer)
        self.exchanges[low, high] = RecordedHandshake(link, pending.message, answered)
        return accept(pending, answered, self._key(high).public_key)

    def _sender(self, sender: str, receiver: str) -> Sender:
        if (sender, receiver) not in self._senders:
            keys = self.session_of(sender, receiver)
            self._senders[sender, receiver] = Sender(keys, NodeId(sender))
        return self._senders[sender, receiver]

    def _key(self, instance: str) -> PrivateKey:
        return self._keys[NodeId(hospital_of(instance))]

    def _secret(self, *words: str | int) -> Digest:
        return digest("tclearn/session-secret/v1", [self._seed, self._chain, *words])


def read_frames(
    frames: Sequence[WireFrame],
    session: Callable[[str, str], SessionKeys | None],
) -> Iterator[tuple[WireFrame, Content]]:
    """Yield what an observer can read, each message with its frame.

    Args:
        frames: The recorded traffic.
        session: The keys that it has of the session of two instances, if any.
    """
    receivers: dict[tuple[str, str], Receiver | None] = {}
    for frame in frames:
        if not frame.records:
            yield frame, _read(frame.body)
            continue
        for receiver, record in zip(frame.receivers, frame.records, strict=True):
            pair = (frame.sender, receiver)
            if pair not in receivers:
                keys = session(*pair)
                receivers[pair] = None if keys is None else Receiver(keys, NodeId(frame.sender))
            opener = receivers[pair]
            if opener is not None:
                yield frame, _read(decrypt_broadcast(opener, _MESSAGE, record, frame.body))
                break


def to_wire_value(value: object) -> Value:
    """Convert a message to plain lists, mappings and scalars, which can be encoded for the wire."""
    if isinstance(value, Format):
        return value.number
    if isinstance(value, SummarisedDelta):
        return bytes(4 * len(value))  # only a resumed run has one, and its wiretap only counts
    value = _without_nonces(value)
    if is_dataclass(value) and not isinstance(value, type):
        names = (field.name for field in fields(value) if field.init)  # the others are caches
        parts = {name: to_wire_value(getattr(value, name)) for name in names}
        return {KIND: type(value).__name__, **parts}
    if isinstance(value, Enum):
        return str(value.value)
    if isinstance(value, Mapping):
        return {str(name): to_wire_value(item) for name, item in value.items()}
    if isinstance(value, (set, frozenset)):
        return [to_wire_value(item) for item in sorted(value)]
    if isinstance(value, (list, tuple)):
        return [to_wire_value(item) for item in value]
    if value is None or isinstance(value, (bool, int, bytes, str)):
        return value
    raise SimulationError(f"expected a part of a message, found {type(value).__name__}")


def _without_nonces(part: object) -> object:
    """A part of a message without restart nonces, which take no traffic (`wire.restarts`)."""
    if isinstance(part, MissedAnswer | DecidedBlock):
        return replace(part, blocks=tuple(as_sent(*block) for block in part.blocks))
    if isinstance(part, Draft) and isinstance(part.candidate, EvidenceNotice):
        return replace(part, file=evidence_as_sent(part.file))
    return part


def _read(data: bytes) -> Content:
    content = decode(data, size_max=MESSAGE_SIZE_MAX)
    if not isinstance(content, dict):
        raise SimulationError("expected a message on the wire")
    return content
