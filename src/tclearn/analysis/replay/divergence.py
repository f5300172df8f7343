"""Finds the first field in which two block cores (blocks without their signatures) differ."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from tclearn.crypto.encoding import Value
from tclearn.ledger.format.block import Core, core_value

SHOWN_MAX = 80
"""The maximum number of characters shown of a value."""


@dataclass(frozen=True, slots=True)
class Divergence:
    """A field in which two block cores differ, with both values."""

    field: str
    """The field's path in the encoded core, such as ``body.candidate.model.tensors``."""
    first: str
    """The value in the first core."""
    second: str
    """The value in the second core."""

    def __str__(self) -> str:
        return f"{self.field} is {self.first} in the first, {self.second} in the second"


def first_divergence(first: Core, second: Core) -> Divergence | None:
    """The first field that differs, in the order in which a core is written; None if none does."""
    return _compare(core_value(first), core_value(second), ())


def _compare(first: Value, second: Value, path: tuple[str, ...]) -> Divergence | None:
    """Compare two values of the encoding; its nesting is limited, and so is the recursion."""
    ours, theirs = _entries(first), _entries(second)
    if not ours or [key for key, _ in ours] != [key for key, _ in theirs]:
        same = type(first) is type(second) and first == second
        return (
            None
            if same
            else Divergence(".".join(path), _format_value(first), _format_value(second))
        )
    divergences = (
        _compare(value, other, (*path, key))
        for (key, value), (_, other) in zip(ours, theirs, strict=True)
    )
    return next((divergence for divergence in divergences if divergence is not None), None)


def _entries(value: Value) -> list[tuple[str, Value]]:
    """Return the (key, item) pairs of a map or list; empty for any other value."""
    if isinstance(value, Mapping):
        return list(value.items())
    if isinstance(value, Sequence) and not isinstance(value, bytes | str):
        return [(str(number), item) for number, item in enumerate(value)]
    return []


def _format_value(value: Value) -> str:
    if value is None:
        return "nothing"
    if isinstance(value, bytes):
        text = value.hex()
    elif isinstance(value, Mapping):
        text = f"a map of {', '.join(value)}"
    elif isinstance(value, Sequence) and not isinstance(value, str):
        text = f"a list of {len(value)}"
    else:
        text = str(value)
    return text[:SHOWN_MAX]
