"""The registry of protocols, built in or from a user's file.

`ProtocolKind` holds all that the rest of the program needs to know. A new protocol needs its
machine (`consensus.messages.Restorable`) and a row in the table, or a file of its own.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, Final, Literal

from tclearn.config.user_code.plugins import load_plugin
from tclearn.consensus.messages import Restorable
from tclearn.consensus.proofs.forensics import Rule, contradiction
from tclearn.consensus.protocols.authority import AuthorityNode
from tclearn.consensus.protocols.majority import MajorityNode
from tclearn.consensus.protocols.pbft import PbftNode, PbftTimeouts
from tclearn.consensus.protocols.scp import ScpNode, ScpTimeouts

from .node_config import WAIT_US_MAX, Me
from .own_properties import OwnProperties, find_properties
from .plugin_snapshot import PluginSnapshots
from .protocol_plugin import ProtocolPlugin, build_contradiction_rule

Turns = Literal["order", "lots"]
"""The choice of leaders: in rotation, or pseudorandomly."""


@dataclass(frozen=True, slots=True)
class ProtocolKind:
    """How to build a consensus protocol's state machine, and what the protocol guarantees."""

    make: Callable[[Me, Mapping[str, Any]], Restorable]
    """Makes the machine of a hospital, with the arguments that a scenario gives."""
    turns: Turns | None = None
    """The choice of leaders; None for a protocol without leaders."""
    phases: tuple[str, ...] = ()
    """The names of the kinds of statement; for a custom protocol, a short run finds them."""
    contradicts: Rule = contradiction
    """The rule for two statements that convict their signer."""
    terminates: bool | None = False
    """Whether the protocol promises a decision once the network has healed and Byzantine nodes are
    silent; None if a custom protocol does not say."""
    terminates_under_attack: bool = True
    """Whether termination, where it is checked, must also hold while the liars go on. If not, a
    livelock is a note and no violation."""
    properties: OwnProperties = OwnProperties()  # noqa: RUF009 (immutable)
    """The properties that a user's file declares."""


def _fit_scp_timeouts(me: Me) -> ScpTimeouts:
    """Return SCP's timeouts, with a cap that is at least the first timeout.

    A lower cap would end every ballot before its messages arrive.
    """
    return ScpTimeouts(me.wait_us, me.wait_us, me.wait_us, me.wait_us, max(WAIT_US_MAX, me.wait_us))


def _fit_pbft_timeouts(me: Me) -> PbftTimeouts:
    return PbftTimeouts(me.wait_us, max(me.wait_max_us, me.wait_us))


BUILT_IN: Final[Mapping[str, ProtocolKind]] = {
    "majority": ProtocolKind(lambda me, _: MajorityNode(me.name, me.trust), phases=("vote",)),
    "authority": ProtocolKind(
        lambda me, _: AuthorityNode(me.name, me.trust, me.authority or me.name), phases=("vote",)
    ),
    "pbft": ProtocolKind(
        lambda me, _: PbftNode(me.name, me.trust, _fit_pbft_timeouts(me)),
        "order",
        ("pre-prepare", "view-prepare", "view-commit", "view-change", "new-view"),
        terminates=True,
    ),
    "scp": ProtocolKind(
        lambda me, _: ScpNode(me.name, me.trust, _fit_scp_timeouts(me)),
        "lots",
        ("nominate", "prepare", "confirm", "externalize"),
        terminates=True,
        # Mazières, The Stellar Consensus Protocol, theorem 16, needs attackers that pause.
        terminates_under_attack=False,
    ),
}
"""The protocols that are built in: those of `config.schema.sections.BuiltIn`."""


def protocol_kind(name: str, *, ledger: bool = False) -> ProtocolKind:
    """The description of a built-in protocol, or of the one in a user's file.

    With `ledger`, a user's protocol may decide only what it can certify.

    Raises:
        PluginError: The file may not run, cannot be run, or has no protocol.
    """
    if name in BUILT_IN:
        return BUILT_IN[name]
    protocol = load_plugin(name, "Protocol")
    terminates = getattr(protocol.made, "terminates", None)
    if not isinstance(terminates, bool | None):
        protocol.fail(f"expected True or False as 'terminates', found {terminates!r:.100}")
    under_attack = getattr(protocol.made, "terminates_under_attack", True)
    if not isinstance(under_attack, bool):
        found = f"{under_attack!r:.100}"
        protocol.fail(f"expected True or False as 'terminates_under_attack', found {found}")
    return ProtocolKind(
        make=partial(ProtocolPlugin, protocol, PluginSnapshots(), ledger=ledger),
        turns="order",
        contradicts=build_contradiction_rule(protocol),
        terminates=terminates,
        terminates_under_attack=under_attack,
        properties=find_properties(protocol),
    )
