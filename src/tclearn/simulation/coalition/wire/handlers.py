"""Routes each message type to the method that is marked with `handles`."""

from collections.abc import Callable, Iterable, Mapping
from functools import cache
from typing import Any

from tclearn.config.faults import hospital_of
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.wire import WireMessage

from ...engine.payload import Effect

Handler = Callable[[str, Any], Iterable[Effect]]
"""Takes the sender and the message. Raises `SignatureError` or `Violation` to refuse it."""


def handles[Method: Callable[[Any, str, Any], Iterable[Effect]]](
    *kinds: type[WireMessage],
) -> Callable[[Method], Method]:
    """Mark a method as the handler of these message types."""

    def mark(method: Method) -> Method:
        vars(method)["handles"] = kinds
        return method

    return mark


def check_sender(sender: str, author: NodeId) -> None:
    """Check that a message which nobody relays comes from its author, as the channel shows.

    Raises:
        Violation: ``BAD_AUTHOR``.
    """
    if hospital_of(sender) != author:
        raise Violation(Code.BAD_AUTHOR, f"{hospital_of(sender)}, who sent it", author)


@cache
def find_handler_names(owner: type) -> Mapping[type[WireMessage], str]:
    """The names of the handlers of a class, by message type."""
    return {
        kind: name
        for name in dir(owner)
        for kind in getattr(getattr(owner, name, None), "handles", ())
    }


def collect_handlers(*parts: object) -> dict[type[WireMessage], Handler]:
    """The handlers of some objects, by message type."""
    handlers: dict[type[WireMessage], Handler] = {}
    for part in parts:
        owner: type = type(part)
        handlers.update(
            (kind, getattr(part, name)) for kind, name in find_handler_names(owner).items()
        )
    return handlers
