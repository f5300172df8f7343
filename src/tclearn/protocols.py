"""The API for custom protocols: write a file with a class `Protocol`.

    class Protocol:
        def __init__(self, me): ...     # which hospital it is, and whom it trusts: `Me`
        def step(self, event): ...      # handles an input, returns the outputs

Inputs are `Begin`, `Justified`, `Receive`, `TimerExpired` and, after a crash, `Recall`. Outputs are
``say(Message(…))``, `Persist`, `Externalize`, `SetTimer`, `CancelTimer` and `Reject`. `always` and
`sometimes` declare properties. docs/reference/protocols.md is the guide, and examples/ has
Tendermint and HotStuff.
"""

import sys
from collections.abc import Iterable
from dataclasses import dataclass, field

from tclearn.consensus import messages
from tclearn.consensus.messages import (
    Begin,
    CancelTimer,
    Justified,
    Output,
    Persist,
    Recall,
    Receive,
    Reject,
    TimerExpired,
)
from tclearn.consensus.statements import Growing, Message, OwnStatement
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.engine.node_config import Me
from tclearn.simulation.engine.own_properties import always, sometimes

__all__ = [
    "Begin",
    "CancelTimer",
    "Externalize",
    "Growing",
    "Justified",
    "Me",
    "Message",
    "Persist",
    "Recall",
    "Receive",
    "Reject",
    "SetTimer",
    "TimerExpired",
    "always",
    "say",
    "sometimes",
]


def _line() -> int:
    """Return the line in the user's file that creates an output, for use in error messages."""
    return sys._getframe(2).f_lineno


@dataclass(frozen=True, slots=True)
class _Record(messages.Record):
    line: int = 0


@dataclass(frozen=True, slots=True)
class Externalize(messages.Externalize):
    """The slot is decided."""

    line: int = field(default_factory=_line, repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class SetTimer(messages.SetTimer):
    """Wake this hospital later, with a `TimerExpired` of this name."""

    line: int = field(default_factory=_line, repr=False, compare=False)


def say(
    message: OwnStatement,
    *supporting: tuple[NodeId, OwnStatement],
    to: NodeId | Iterable[NodeId] | None = None,
) -> tuple[Output, ...]:
    """Sign a message, record it, and send it to other hospitals.

    Args:
        supporting: Messages of others, with their authors, that receivers process first.
        to: One receiver or several; by default all. The sender never receives its own message.
    """
    receivers = None if to is None else frozenset([to] if isinstance(to, str) else to)
    record = _Record(message, sys._getframe(1).f_lineno)
    return record, messages.Broadcast(message, supporting, receivers)
