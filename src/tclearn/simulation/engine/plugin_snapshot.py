"""Saves and restores the state of a user's object, without its cooperation.

The state is pickled as a whole, which preserves aliasing. Immutable parts (texts, bytes, messages
and the hospital itself) are interned as numbers. Equal bytes therefore mean equal states.
"""

import pickle
from io import BytesIO
from typing import Any, Final

from tclearn.consensus.statements import Growing, Message

from .node_config import Me

_SHARED: Final = frozenset({str, bytes, Message, Growing, Me})


class PluginSnapshots:
    """Takes snapshots of objects of one class."""

    def __init__(self) -> None:
        self._numbers = _Numbers()

    def save(self, state: object) -> bytes:
        """Take a snapshot; an object that cannot be pickled raises the error of `pickle`."""
        written = BytesIO()
        _Pickler(written, self._numbers).dump(state)
        return written.getvalue()

    def restore(self, snapshot: bytes) -> Any:
        """Rebuild the state of a snapshot."""
        return _Unpickler(BytesIO(snapshot), self._numbers.values_in_order).load()


class _Numbers(dict[object, int]):
    """Assigns a number to each value, in the order of first use."""

    def __init__(self) -> None:
        self.values_in_order: list[object] = []

    def __missing__(self, value: object) -> int:
        number = self[value] = len(self.values_in_order)
        self.values_in_order.append(value)
        return number


class _Pickler(pickle.Pickler):
    def __init__(self, written: BytesIO, numbers: _Numbers) -> None:
        self._numbers = numbers
        super().__init__(written, pickle.HIGHEST_PROTOCOL)

    def persistent_id(self, value: object) -> int | None:
        return self._numbers[value] if type(value) in _SHARED else None


class _Unpickler(pickle.Unpickler):
    def __init__(self, snapshot: BytesIO, values: list[object]) -> None:
        self._values = values
        super().__init__(snapshot)

    def persistent_load(self, number: int) -> object:
        return self._values[number]
