"""Every message type describes itself, and has exactly one handler."""

import inspect
import pkgutil
from collections.abc import Iterator
from importlib import import_module

import pytest

from tclearn.ledger import secure_aggregation as hiding
from tclearn.ledger.wire import WireMessage
from tclearn.simulation import coalition
from tclearn.simulation.coalition.wire.handlers import find_handler_names


def classes() -> Iterator[type]:
    for package in (coalition, hiding):
        for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
            for _, each in inspect.getmembers(import_module(module.name), inspect.isclass):
                if each.__module__ == module.name:
                    yield each


CLASSES = tuple(classes())
MESSAGES = [each for each in CLASSES if issubclass(each, WireMessage)]


@pytest.mark.parametrize("message", MESSAGES)
def test_a_message_states_its_slot_size_purpose_and_disclosure(message: type) -> None:
    assert {"slot", "size_bytes", "purpose", "discloses"} <= set(dir(message))


def test_every_message_has_exactly_one_handler() -> None:
    """A hospital drops a message without a handler, and a second handler would hide the first."""
    # A saboteur's class inherits its handlers: those are the same methods, not second ones.
    handlers = {
        (kind, getattr(owner, name))
        for owner in CLASSES
        for kind, name in find_handler_names(owner).items()
    }
    handled = [kind.__name__ for kind, _ in handlers]
    assert "UpdateMessage" in handled
    assert sorted(handled) == sorted(each.__name__ for each in MESSAGES)
