"""Small-scope mutation: one field of one message differs a little from what the protocol says.

Source: Winter et al., Randomized Testing of Byzantine Fault Tolerant Algorithms (ByzzFuzz), 2023.
The random choice depends on the seed, sender, receiver and statement, not on earlier messages: a
retransmitted statement is mutated in the same way.
"""

from collections.abc import Iterator, Sequence
from dataclasses import fields, replace
from typing import Any, Final

from tclearn.consensus.statements import COUNTER_MAX, KINDS, Ballot, Statement
from tclearn.crypto.digest import Digest, digest

ANY_FIELD: Final = "any"
"""Selects any field that `mutate` can change."""

_IMMUTABLE_FIELDS: Final = frozenset({"reason", "scores"})
MUTABLE_FIELDS: Final = {
    ANY_FIELD,
    *(f.name for kind in KINDS for f in fields(kind)),
} - _IMMUTABLE_FIELDS
"""The fields that a mutation may change."""


def mutate_statement(
    statement: Statement, field: str, values: Sequence[Digest], choice: int
) -> Statement:
    """Return the statement with one small mutation of `field`, or unchanged if none is possible.

    `choice` selects the mutation. `values` are the values that the slot can decide.
    """
    choices = list(_choices(statement, field, values))
    if not choices:
        return statement
    name, value = choices[choice % len(choices)]
    return replace(statement, **{name: value})


def _choices(
    statement: Statement, target: str, values: Sequence[Digest]
) -> Iterator[tuple[str, Any]]:
    """Yield every possible small mutation as a field's name and its new value."""
    for field in fields(statement):
        if field.name in _IMMUTABLE_FIELDS or target not in (ANY_FIELD, field.name):
            continue
        least = 1 if field.name == "slot" else 0
        for value in _nearby_values(getattr(statement, field.name), values, least):
            yield field.name, value


def _nearby_values(original: Any, values: Sequence[Digest], least: int) -> Iterator[Any]:
    """Values of the same type, close to the original."""
    if isinstance(original, bool):
        yield not original
    elif isinstance(original, int):
        yield from (near for near in (original - 1, original + 1) if least <= near <= COUNTER_MAX)
    elif isinstance(original, bytes):
        yield from (value for value in values if value != original)
        yield digest("tclearn/mutation/v1", [original])
    elif isinstance(original, Ballot):
        for counter in _nearby_values(original.counter, values, 1):
            yield Ballot(counter, original.value)
        for value in _nearby_values(original.value, values, 0):
            yield Ballot(original.counter, value)
    elif isinstance(original, tuple):
        yield from (original[:index] + original[index + 1 :] for index in range(len(original)))
