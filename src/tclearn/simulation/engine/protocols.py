"""The registry of protocols, built in or from a user's file.

`ProtocolKind` holds all that the rest of the program needs to know. A new protocol needs its
machine (`consensus.messages.Restorable`) and a row in the table, or a file of its own.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, Final, Literal

from tclearn.config.plugins import load_plugin
from tclearn.consensus.messages import Restorable
from tclearn.consensus.proofs.forensics import Rule, contradiction
from tclearn.consensus.protocols.authority import AuthorityNode
from tclearn.consensus.protocols.majority import MajorityNode
from tclearn.consensus.protocols.pbft import PbftNode, PbftTimeouts
from tclearn.consensus.protocols.scp import ScpNode, ScpTimeouts

from .node_config import Me
from .plugin_snapshot import PluginSnapshots
from .protocol_plugin import ProtocolPlugin, build_contradiction_rule

Turns = Literal["order", "lots"]
"""The choice of leaders: in rotation, or pseudorandomly."""


@dataclass(frozen=True, slots=True)
class ProtocolKind:
    """The description of a protocol."""

    make: Callable[[Me, Mapping[str, Any]], Restorable]
    """Makes the machine of a hospital, with the arguments that a scenario gives."""
    turns: Turns | None = None
    """The choice of leaders; None for a protocol without leaders."""
    phases: tuple[str, ...] = ()
    """The names of its kinds of statement; a trial determines them for a user's protocol."""
    contradicts: Rule = contradiction
    """The rule for two statements that convict their signer."""


BUILT_IN: Final[Mapping[str, ProtocolKind]] = {
    "majority": ProtocolKind(lambda me, _: MajorityNode(me.name, me.trust), phases=("vote",)),
    "authority": ProtocolKind(
        lambda me, _: AuthorityNode(me.name, me.trust, me.authority or me.name), phases=("vote",)
    ),
    "pbft": ProtocolKind(
        lambda me, _: PbftNode(me.name, me.trust, PbftTimeouts(me.wait_us, me.wait_max_us)),
        "order",
        ("pre-prepare", "view-prepare", "view-commit", "view-change", "new-view"),
    ),
    "scp": ProtocolKind(
        lambda me, _: ScpNode(me.name, me.trust, ScpTimeouts(*4 * (me.wait_us,))),
        "lots",
        ("nominate", "prepare", "confirm", "externalize"),
    ),
}
"""The protocols that are built in: those of `config.sections.BuiltIn`."""


def protocol_kind(name: str) -> ProtocolKind:
    """The description of a built-in protocol, or of the one in a user's file.

    Raises:
        OwnCodeError: The file may not run, cannot be run, or has no protocol.
    """
    if name in BUILT_IN:
        return BUILT_IN[name]
    protocol = load_plugin(name, "Protocol")
    return ProtocolKind(
        partial(ProtocolPlugin, protocol, PluginSnapshots()),
        "order",
        (),
        build_contradiction_rule(protocol),
    )
