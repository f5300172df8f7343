"""Encrypts every message of a run in real sessions, and measures what an outsider reads of them."""

from collections.abc import Mapping
from contextlib import suppress

from tclearn.config.errors import SimulationError
from tclearn.config.faults import PluginLie
from tclearn.config.rng import Secret
from tclearn.config.scenario import Scenario
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.crypto.channel import ChannelError, SessionKeys, Suite
from tclearn.crypto.digest import Digest
from tclearn.crypto.encoding import decode
from tclearn.crypto.errors import EncodingError, TooLargeError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.pair import PrivateKey

from ...coalition.bootstrap import Coalition
from ..summary_parts.part import WireBytes
from .wiretap import MESSAGE_SIZE_MAX, WireFrame, Wiretap, read_frames


class WireMeter(Wiretap):
    """A wiretap that only counts bytes: sent, readable now, and readable if X25519 is broken."""

    def __init__(
        self,
        seed: Secret,
        chain: Digest,
        keys: Mapping[NodeId, PrivateKey],
        suite: Suite | None,
        *,
        has_custom_messages: bool,
    ) -> None:
        super().__init__(seed, chain, keys, suite)
        self.counted: WireBytes | None = WireBytes(0, 0, 0)
        """The bytes so far; None once a message could not be measured."""
        self._expected_errors: tuple[type[Exception], ...] = (
            (EncodingError, SimulationError) if has_custom_messages else (TooLargeError,)
        )
        """The errors that only end the measurement. Custom code may send what has no encoding."""
        self._broken: dict[tuple[str, str], SessionKeys | None] = {}

    def sent(self, sender: str, receivers: tuple[str, ...], message: object) -> None:
        """Count a message. One that is too large, or custom and unencodable, ends all counting."""
        try:
            if receivers and self.counted is not None:
                super().sent(sender, receivers, message)
        except self._expected_errors:
            self.counted = None

    def record(self, frame: WireFrame) -> None:
        """Count a frame."""
        if self.counted is None:
            return
        is_readable = _is_plaintext(frame.body)
        is_readable_later = is_readable or any(read_frames([frame], self._without_x25519))
        self.counted = WireBytes(
            self.counted.sent + frame.size,
            self.counted.readable + is_readable * frame.size,
            self.counted.readable_later + is_readable_later * frame.size,
        )

    def _without_x25519(self, one: str, other: str) -> SessionKeys | None:
        """The keys of a session, if breaking X25519 yields them from its handshake."""
        pair = min(one, other), max(one, other)
        if pair not in self._broken:
            self._broken[pair] = None
            with suppress(ChannelError):
                self._broken[pair] = self.broken_session(self.exchanges[pair], x25519_only=True)
        return self._broken[pair]


def make_wire_meter(scenario: Scenario, coalition: Coalition) -> WireMeter | None:
    """Create the `WireMeter` of a run; None if its messages are not encrypted."""
    if scenario.protection is None or not scenario.seals_messages:
        return None
    suite = Suite(scenario.protection.transport)
    has_custom_liar = any(isinstance(fault, PluginLie) for fault in scenario.faults)
    is_custom = has_custom_liar or is_plugin(scenario.protocol.name)
    return WireMeter(
        coalition.secret, coalition.chain_id, coalition.keys, suite, has_custom_messages=is_custom
    )


def _is_plaintext(body: bytes) -> bool:
    try:
        return isinstance(decode(body, size_max=MESSAGE_SIZE_MAX), dict)
    except EncodingError:
        return False
